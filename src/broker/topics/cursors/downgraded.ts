import { routingName } from '../../../base/tenant-names.js';
import { topicOfFrame } from '../../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { noteFilter, noteRecord } from './turn.js';

/*
  A subscription that is replaced by one with QoS 0 loses no message by that (MQTT-3.8.4-4), though nothing is kept for QoS 0. Its filter stays indexed
  until the client has what waited, or goes away. Until then new messages take the same way, so that they come once and behind the others.
*/

/** Whether the message in this frame comes to the session by the log, although with QoS 0. */
export function isOfDowngraded(context: ShardContext, session: Session, bytes: Uint8Array, offset: number): boolean {
  const downgraded = session.durable?.downgraded ?? null;
  if (downgraded === null || ((bytes[offset] >> 1) & 3) === 0) return false;
  const routing = routingName(session.tenant, topicOfFrame(bytes, offset));
  return context.broker.receiverOf(session, routing, ({ filter }) => downgraded.has(filter)) !== null;
}

/** Nothing is kept for them any more. */
export function dropDowngraded(context: ShardContext, session: Session, durable: DurableSession): void {
  // The session may have pulled runs that this shard is still gathering. Without its cursors it would get them again.
  if (session.slot >= 0 && !context.gathering.hasDelivered(durable.pulledUpToSerial)) {
    if (durable.downgraded !== null) context.gathering.afterGathered(() => session.drain());
    return;
  }
  for (const filter of durable.downgraded ?? []) {
    if (!durable.removeFilter(filter)) continue;
    noteFilter(session, filter);
    noteRecord(context, session);
  }
  if (durable.downgraded !== null) context.plans.onSessionChanged(session);
  durable.forgetDowngraded();
}

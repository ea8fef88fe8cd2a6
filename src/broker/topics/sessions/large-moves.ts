import { frameLength } from '../../../wire/frame/frame.js';
import { LARGE_BYTES } from '../../../wire/frame/large-frames.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { isShared } from '../shared/places.js';
import type { DurableSession } from './durable-session.js';
import type { InFlight } from './outbound.js';
import { flightsToStore, storesQos1 } from './stored-flights.js';

/* A fleet that reconnects during a download moves to other shards. A copy of the message in each session's state would overflow the links. */

/**
 * Returns the deliveries in flight as the session's row has them, so that the next shard fetches their messages as after a restart.
 * Returns null if none is large, or if that form would lose one.
 */
export function flightsByReference(context: ShardContext, session: Session): DurableSession['restored'] {
  const { outbound, durable } = session;
  if (outbound === null || durable === null || durable.restored !== null || !storesQos1(session)) return null;
  const inFlight = outbound.list(true);
  if (!inFlight.some(isLarge)) return null;
  if (inFlight.some(({ group }) => group >= 0 && (isShared(group) || context.journal.isVolatile(group)))) return null;
  const flights = flightsToStore(context, session);
  const isWhole =
    flights.length === inFlight.length && flights.every(({ message }, at) => message !== null || inFlight[at].delivery === null);
  return isWhole ? { flights, nextPacketId: outbound.nextPacketId } : null;
}

/** Whether the session's state has to carry a large message all the same. */
export function carriesLargeMessage(context: ShardContext, session: Session): boolean {
  if (session.queue?.entries().some(isLarge) === true) return true;
  return session.outbound?.list(true).some(isLarge) === true && flightsByReference(context, session) === null;
}

function isLarge({ delivery, offset }: Pick<InFlight, 'delivery' | 'offset'>): boolean {
  return delivery !== null && frameLength(delivery.run.bytes, offset) >= LARGE_BYTES;
}

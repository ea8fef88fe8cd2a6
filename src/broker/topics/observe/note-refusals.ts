import { routingName } from '../../../base/tenant-names.js';
import type { DropName } from '../../../telemetry/metrics/drops.js';
import type { Connection } from '../clients/connection.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { SubscribeRefusal } from './session-refusals.js';

/** Remembers that publishes of a client were refused, for `explain`. */
export function notePublishRefused(context: ShardContext, { session }: Connection, topic: string, why: DropName, count: number): void {
  if (session === null) return;
  session.openRefusals().publishes.note(topic, why, count, context.nowMs);
  context.observers.refusedTopics.note(routingName(session.tenant, topic), session.clientId, why, count, context.nowMs);
}

/** Remembers what a SUBSCRIBE came to. @param refusal null: the filter was granted. */
export function noteSubscribeAnswer(context: ShardContext, session: Session, filter: string, refusal: SubscribeRefusal | null): void {
  if (refusal === null) {
    session.refusals?.filters.forget(filter);
    return;
  }
  session.openRefusals().filters.note(filter, refusal, 1, context.nowMs);
  context.observers.recentEvents.note(session.key, 'subscription-refused', `${filter}: ${refusal}`, context.nowMs);
}

import { awaitEach } from '../../../base/ask-all.js';
import type { SubscribeRequest } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { noteRows } from '../cursors/turn.js';
import { joinShared } from '../shared/membership.js';
import { restoreExclusive } from './exclusive.js';
import { resumeFilters } from './follow.js';

/** A session that has come from another front or from its rows, with the subscriptions that this front does not route yet. */
export interface Arrival {
  readonly session: Session;
  readonly subscriptions: readonly SubscribeRequest[];
  /** It has slept, so its rows need not be written before it changes. */
  readonly hasSlept: boolean;
}

/**
 * Gives the session its subscriptions, its queues and the positions of its filters, and reads no retained messages.
 * @param done called when every shard routes to it, unless it has ended or left by then.
 */
export function restoreSubscriptions(context: ShardContext, { session, subscriptions, hasSlept }: Arrival, done: () => void): void {
  const requests = subscriptions.map(asRestored);
  const { durable } = session;
  restoreExclusive(context, session, requests);
  if (!hasSlept) noteRows(context, session);
  session.beginArrival();
  const steps = [
    (settle: () => void) => context.broker.subscribe(session, requests, settle),
    (settle: () => void) => joinShared(context, session, requests, settle),
    (settle: () => void) => (durable === null ? settle() : resumeFilters(context, session, durable, durable.takeComing(), settle)),
  ];
  awaitEach(steps, () => {
    const waiting = session.endArrival();
    if (!session.hasEnded) done();
    for (const goOn of waiting) goOn();
  });
}

/** A subscription with Retain Handling 2 gets no retained messages. */
export function asRestored({ filter, options, sinceMs = 0 }: SubscribeRequest): SubscribeRequest {
  return { filter, options: { ...options, retainHandling: 2 }, sinceMs };
}

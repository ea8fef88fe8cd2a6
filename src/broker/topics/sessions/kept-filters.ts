import { awaitEach } from '../../../base/ask-all.js';
import type { SubscribeRequest, SubscriptionOptions } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { dropDowngraded } from '../cursors/downgraded.js';
import { noteFilter, noteRecord } from '../cursors/turn.js';
import { joinShared } from '../shared/membership.js';
import { isShared } from '../shared/shared-keys.js';
import type { DurableSession } from './durable-session.js';
import { followNew } from './follow.js';
import { isKept } from './rows.js';

/** Whether a persistent session has this very subscription, with all that its SUBACK promised. Devices repeat theirs at each connection. */
export function isRepeated(context: ShardContext, session: Session, request: SubscribeRequest): boolean {
  const { durable } = session;
  const { filter, options } = request;
  const known = context.broker.subscriptionOf(session, filter)?.options;
  if (durable === null || known === undefined || !isSameDelivery(known, options)) return false;
  if (!context.broker.filters.versions.hasActive) return false; // Other shards may publish by streams that this one does not know.
  if (!durable.hasCommittedWatches || durable.following > 0 || session.openSubscribes?.has(filter) === true || isShared(filter))
    return false;
  return isKept(request) ? durable.isFollowing(filter) : !durable.filters.has(filter);
}

/** Retain Handling concerns only the moment of subscribing. */
function isSameDelivery(left: SubscriptionOptions, right: SubscriptionOptions): boolean {
  return (
    left.qos === right.qos &&
    left.noLocal === right.noLocal &&
    left.retainAsPublished === right.retainAsPublished &&
    left.identifier === right.identifier &&
    left.isExclusive === right.isExclusive
  );
}

/** Before the broker is asked for them: what waits for the session is not for those that are new, and still for those that are replaced. */
export function announceFilters({ durable }: Session, requests: readonly SubscribeRequest[]): void {
  if (durable === null) return;
  for (const request of requests) {
    const { filter } = request;
    if (!durable.filters.has(filter)) {
      if (isKept(request)) durable.beginOpening(filter);
    } else if (isKept(request)) durable.downgraded?.delete(filter);
    else durable.downgrade(filter);
  }
}

/**
 * After the broker has granted them: `done` when every log has committed its row for the filters and the session has its positions, and shared
 * subscriptions have their queues.
 */
export function addFilters(context: ShardContext, session: Session, requests: readonly SubscribeRequest[], done: () => void): void {
  const { durable } = session;
  for (const { filter } of requests) noteFilter(session, filter);
  const steps = [
    (settle: () => void) => joinShared(context, session, requests, settle),
    (settle: () => void) => (durable === null || session.hasEnded ? settle() : keepFilters(context, session, durable, requests, settle)),
  ];
  awaitEach(steps, () => {
    noteRecord(context, session); // A caller that waits for the rows after this has a commit to wait for.
    if (durable === null && session.shares === null) done();
    else context.streamChanges.whenActive(done);
  });
}

function keepFilters(
  context: ShardContext,
  session: Session,
  durable: DurableSession,
  requests: readonly SubscribeRequest[],
  done: () => void,
): void {
  for (const request of requests) {
    const { filter } = request;
    // Several SUBSCRIBEs of one filter may be in flight, and the last one counts.
    if (isKept(request) || !durable.filters.has(filter)) continue;
    const current = context.broker.subscriptionOf(session, filter);
    if (current === undefined || !isKept(current)) durable.downgrade(filter);
  }
  const kept = requests.filter(isKept).map(({ filter }) => filter);
  if (kept.length > 0) followNew(context, session, durable, kept, done);
  if (session.slot < 0 || (durable.isLive && session.isReady)) dropDowngraded(context, session, durable);
  noteRecord(context, session);
  if (kept.length === 0) done();
}

/** The caller notes that the session's row has changed. */
export function dropFilter(session: Session, filter: string): void {
  const { durable } = session;
  if (durable === null) return;
  durable.endOpening(filter);
  durable.downgraded?.delete(filter);
  durable.removeFilter(filter);
  noteFilter(session, filter);
}

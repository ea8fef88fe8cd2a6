import { awaitEach } from '../../../base/ask-all.js';
import type { SubscribeRequest } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { dropDowngraded } from '../cursors/downgraded.js';
import { noteRecord } from '../cursors/turn.js';
import { joinShared } from '../shared/membership.js';
import type { DurableSession } from './durable-session.js';
import { followNew } from './follow.js';
import { isKept } from './rows.js';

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
    const isKeptStill = (now: SubscribeRequest): boolean => now.filter === filter && isKept(now);
    if (isKept(request) || !durable.filters.has(filter)) continue;
    if (!context.broker.subscriptionsOf(session).some(isKeptStill)) durable.downgrade(filter);
  }
  const kept = requests.filter(isKept).map(({ filter }) => filter);
  if (kept.length > 0) followNew(context, session, durable, kept, done);
  if (session.slot < 0 || (durable.isLive && session.isReady)) dropDowngraded(context, session, durable);
  noteRecord(context, session);
  if (kept.length === 0) done();
}

/** The caller notes that the session's row has changed. */
export function dropFilter(durable: DurableSession, filter: string): void {
  durable.endOpening(filter);
  durable.downgraded?.delete(filter);
  durable.filters.delete(filter);
}

import type { SubscribeRequest } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { countBacklog } from '../cursors/backlog.js';
import { dropDowngraded } from '../cursors/downgraded.js';
import { forgetPulls } from '../cursors/pull.js';
import { forgetReceivedOf } from '../cursors/received-ids.js';
import { noteRecord } from '../cursors/turn.js';
import { joinShared } from '../shared/membership.js';
import { isShared } from '../shared/places.js';
import { DurableSession } from './durable-session.js';
import { followNew } from './follow.js';
import { encodeTransient, isKept } from './rows.js';

const TWO_TO_21 = 2 ** 21;

/** The session outlives its connection from now on, if it does: it has rows in the journal. */
export function openDurable(context: ShardContext, session: Session): void {
  if (session.durable === null && session.expirySeconds > 0) {
    const uid = context.random.nextU32() * TWO_TO_21 + (context.random.nextU32() % TWO_TO_21) + 1;
    session.durable = new DurableSession(uid);
    session.durable.mayHaveReceived = false;
    session.durable.followGaps(context.lastPushGap);
  }
  storeSessionRow(context, session);
}

/** Stores the row of a session that is durable or has a will. */
export function storeSessionRow(context: ShardContext, session: Session): void {
  const will = session.connection?.will ?? null;
  if (session.durable !== null) noteRecord(context, session);
  else if (will !== null) {
    const unsaved = context.holder.unsavedOf(session);
    if (unsaved !== null) unsaved.transientRow = encodeTransient(context, session, will);
  }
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
  let open = 2;
  const settle = (): void => {
    open -= 1;
    if (open > 0) return;
    noteRecord(context, session); // Whoever waits for rows after this has a commit to wait for.
    if (durable === null && session.shares === null) done();
    else context.streamChanges.whenActive(done);
  };
  joinShared(context, session, requests, settle);
  if (durable === null || session.hasEnded) {
    settle();
    return;
  }
  for (const request of requests) {
    const { filter } = request;
    // Several SUBSCRIBEs of one filter may be under way: the last one counts.
    const isKeptStill = (now: SubscribeRequest): boolean => now.filter === filter && isKept(now);
    if (isKept(request) || !durable.filters.has(filter)) continue;
    if (!context.broker.subscriptionsOf(session).some(isKeptStill)) durable.downgrade(filter);
  }
  const kept = requests.filter(isKept).map(({ filter }) => filter);
  if (kept.length > 0) {
    open += 1;
    followNew(context, session, durable, kept, settle);
  }
  if (session.slot < 0 || (durable.isLive && session.isReady)) dropDowngraded(context, session, durable);
  noteRecord(context, session);
  settle();
}

/** The caller notes that the session's row has changed. */
export function dropFilter(durable: DurableSession, filter: string): void {
  durable.endOpening(filter);
  durable.downgraded?.delete(filter);
  durable.filters.delete(filter);
}

/** The client went away: what waits for it is in the log, so it need not be in memory. */
export function onOffline(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null) return;
  durable.leftAtMs = context.nowMs;
  forgetPulls(context, durable);
  dropDowngraded(context, session, durable);
  session.queue?.dropLogged(
    ({ group }) => !isShared(group),
    (places, from) => durable.giveBack(places, from),
  );
  durable.goBehind();
  durable.heldPublishes = [];
  durable.heldReleases = [];
  durable.postponedReleases = null;
  noteRecord(context, session);
  durable.isProgressDirty = true;
  context.holder.offline.add(session);
}

/** The client is back: what was in flight has gone out again, and the rest follows. */
export function onOnline(context: ShardContext, session: Session): void {
  if (session.durable !== null) countBacklog(context, session);
}

/** The session has ended, or has left this front. */
export function endDurable(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null) return;
  forgetPulls(context, durable);
  durable.goBehind();
  if (!session.isMoving) context.leftoverCounts.add(durable);
  durable.filters.clear();
  context.holder.offline.delete(session);
  if (!session.isMoving) forgetReceivedOf(context, durable);
}

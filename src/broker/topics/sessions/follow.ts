import { eachInSteps, type Task } from '../../../base/task.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { GroupPositions } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { pull } from '../cursors/pull.js';
import { noteFilter, noteProgress } from '../cursors/turn.js';
import { REFUSED } from '../homes/ports.js';
import { FOLLOW, type Follow, type Followed } from '../homes/requests.js';
import { type DurableSession, UNPLACED } from './durable-session.js';
import { changesWorthRewriting } from './row-changes.js';

/*
  A session gets a cursor in every group that indexes one of its filters. Its home has the filters watched, and passes the positions on.
*/

/** Fronts do not confirm the hash of a new filter (filters/README.md). Within this time they have it, or their link has timed out. */
const HASH_SPREAD_MS = 2000;
const FOLLOW_STEP = 64;

/** Adds filters to a session, or confirms those that it has. `done` when it has its positions and every group has committed its row. */
export function followNew(
  context: ShardContext,
  session: Session,
  durable: DurableSession,
  filters: readonly string[],
  done: () => void,
): void {
  const added = new Map<string, Map<GroupId, Sequence>>();
  for (const filter of filters) {
    if (durable.filters.has(filter)) continue;
    const since = new Map<GroupId, Sequence>();
    added.set(filter, since);
    durable.addFilter(filter, since);
    durable.beginOpening(filter);
    noteFilter(session, filter);
  }
  ask(context, session, durable, filters, 'now', (followed) => {
    for (const filter of added.keys()) beginKeeping(context, session, durable, filter);
    if (added.size > 0) {
      durable.openedCount += 1;
      noteProgress(context, session); // The stored cursors may be older than those that the new filters rely on.
    }
    if (added.size > 0 && context.peers.isClustered) durable.awakeUntilMs = context.clock.monotonicMs() + HASH_SPREAD_MS;
    if (followed !== null) place(context, session, durable, followed, (at) => added.get(filters[at]));
    for (const [filter, since] of added) durable.releaseSince(filter, since);
    maybePassLateFilters(context, session, durable);
    // A filter that was given up meanwhile must not be added to the home again.
    const kept = filters.filter((filter) => durable.filters.has(filter));
    // Later filters are watched by their own requests.
    if (!durable.hasCommittedWatches && new Set(kept).size === durable.filters.size) durable.hasCommittedWatches = true;
    if (kept.length === 0 || followed?.isCommitted === true) done();
    else ask(context, session, durable, kept, 'committed', done);
  });
}

/** A cursor passes older messages too, so only the time of the subscription shows whether the session has acknowledged one. */
function beginKeeping(context: ShardContext, session: Session, durable: DurableSession, filter: string): void {
  durable.endOpening(filter);
  const subscription = context.broker.subscriptionOf(session, filter);
  if (subscription === undefined) return;
  subscription.sinceMs = context.nowMs;
  session.holding?.amendedFilters?.add(filter);
}

/**
 * A cursor moves only with the session's own messages, so on a busy node each new filter begins ahead of the cursors, and the progress row
 * has to say where. A pull moves them all. It costs as much as all filters, so it is made for many at a time.
 */
function maybePassLateFilters(context: ShardContext, session: Session, durable: DurableSession): void {
  if (session.slot < 0 || !durable.isLive || durable.lateCount <= changesWorthRewriting(durable.filters.size)) return;
  durable.goBehind();
  pull(context, session);
}

/** Filters that the session has had before, on another front or in another process: `done` when it has a position in each of their logs. */
export function resumeFilters(
  context: ShardContext,
  session: Session,
  durable: DurableSession,
  filters: readonly (readonly [string, GroupPositions])[],
  done: () => void,
): void {
  for (const [filter, since] of filters) durable.restoreFilter(filter, since);
  // Only a session that has slept through no change of streams comes with a revision.
  if (Number.isFinite(durable.placedRevision)) done();
  else followAgain(context, session, durable, done);
}

/** Groups in memory have begun anew, so the sessions need new positions there. */
export function relocateFilters(context: ShardContext): Task {
  return eachInSteps(context.sessions.values(), FOLLOW_STEP, (session) => {
    const { durable, holding } = session;
    // Requests to a home that is down would pile up. Its return causes another call.
    if (durable !== null && holding !== null && !context.peers.isDown(holding.home)) followAgain(context, session, durable, () => {});
  });
}

export function followAgain(context: ShardContext, session: Session, durable: DurableSession, done: () => void): void {
  durable.placedRevision = Number.POSITIVE_INFINITY;
  if (durable.filters.size === 0) {
    done();
    return;
  }
  const filters = [...durable.filters.keys()];
  ask(context, session, durable, filters, 'soon', (followed) => {
    for (const [at, group, first] of followed?.later ?? []) if (!durable.cursors.has(group)) durable.setSince(filters[at], group, first);
    if (followed !== null) place(context, session, durable, followed, () => undefined);
    if (followed?.isCommitted === true) durable.hasCommittedWatches = true;
    done();
  });
}

/** A change of streams has brought topics of the session to these groups. */
export function onPlaced(context: ShardContext, session: Session, starts: GroupPositions): void {
  takeStarts(context, session, starts);
  // A cursor in a group in memory is stored with the time at which its leader began, and only an answer of the home has that time.
  if (session.durable !== null && starts.some(([group]) => context.journal.isVolatile(group)))
    followAgain(context, session, session.durable, () => {});
}

/** The session begins at these sequences in groups where it has no cursor yet. Messages may wait there already. */
function takeStarts(context: ShardContext, session: Session, starts: GroupPositions): void {
  const { durable } = session;
  const missing = starts.filter(([group]) => durable?.cursors.has(group) === false);
  if (durable === null || missing.length === 0) return;
  for (const [group, first] of missing) durable.cursors.begin(group, first, false);
  durable.becomeBehind();
  noteProgress(context, session);
  if (session.slot >= 0) pull(context, session);
}

/** @param sinceOf gives the map that notes where a new filter begins, by the filter's place in the request. */
function place(
  context: ShardContext,
  session: Session,
  durable: DurableSession,
  { positions, starts, newestLeadMs, revision = UNPLACED }: Followed,
  sinceOf: (at: number) => Map<GroupId, Sequence> | undefined,
): void {
  durable.newestLeadMs = Math.max(durable.newestLeadMs, newestLeadMs); // It is saved with the first change of a cursor.
  durable.placedRevision = Math.min(durable.placedRevision, revision);
  // The sequences of a group in memory may have begun anew since the start was stored.
  const nextOf = new Map(starts.length === 0 ? [] : positions.flat());
  const reachable = starts.map(([group, first]) => [group, Math.min(first, nextOf.get(group) ?? first)] as const);
  const gathered = session.slot < 0 || context.gathering.isEmpty ? null : context.gathering.firstSequences();
  for (const [at, placed] of positions.entries()) {
    const since = sinceOf(at);
    for (const [group, next] of placed) {
      const floor = durable.cursors.floorOf(group) ?? reachable.find(([other]) => other === group)?.[1];
      // What is before is not for a new filter: the index may be older, for other sessions have it too. What was taken may be read again.
      if (floor === undefined) {
        // The pushes that came before this answer may still be gathered, and would have begun the cursor.
        const first = since === undefined ? next : Math.min(next, gathered?.get(group) ?? next);
        durable.cursors.begin(group, first, session.slot >= 0);
        if (session.slot < 0) durable.becomeBehind();
        if (first < next) since?.set(group, next);
      } else if (since !== undefined && floor < next) since.set(group, next);
      else continue;
      noteProgress(context, session);
    }
  }
  takeStarts(context, session, reachable);
}

/** @param done gets null if this front no longer holds the session. */
function ask(
  context: ShardContext,
  session: Session,
  durable: DurableSession,
  filters: readonly string[],
  when: Follow['when'],
  done: (followed: Followed | null) => void,
): void {
  const { holding } = session;
  if (holding === null) {
    done(null);
    return;
  }
  const { key, epoch, home } = holding;
  const { cursors, newestLeadMs } = durable;
  durable.following += 1;
  context.holder.reports.beforeRequest(holding);
  context.peers.ask(FOLLOW, home, { key, epoch, filters, read: cursors.groups(), when, newestLeadMs }, (followed) => {
    durable.following -= 1;
    if (followed === REFUSED) context.holder.fence(holding);
    done(followed === REFUSED || session.holding === null ? null : followed);
  });
}

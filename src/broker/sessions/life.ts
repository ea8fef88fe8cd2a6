import type { GroupId, Sequence } from '../../journal/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { countBacklog } from '../cursors/backlog.js';
import { dropDowngraded } from '../cursors/downgraded.js';
import { forgetPulls } from '../cursors/pull.js';
import { noteProgress, noteRecord } from '../cursors/turn.js';
import type { ShardId, SubscribeRequest } from '../model.js';
import { joinShared } from '../shared/membership.js';
import { isShared } from '../shared/places.js';
import { DurableSession } from './durable-session.js';
import { deleteRows, readSession, writeTransient } from './rows.js';

const TWO_TO_21 = 2 ** 21;

/** The session outlives its connection from now on, if it does: it has rows in the journal. */
export function openDurable(context: ShardContext, session: Session): void {
  if (session.durable === null && session.expirySeconds > 0) {
    const uid = context.random.nextU32() * TWO_TO_21 + (context.random.nextU32() % TWO_TO_21) + 1;
    session.durable = new DurableSession(uid, context.journal.sessionGroups[0]);
  }
  const will = session.connection?.will ?? null;
  if (session.durable !== null) noteRecord(context, session);
  else if (will !== null) {
    writeTransient(context.journal.sessionGroups[0], session, will);
    session.hasTransientRow = true;
  }
}

/** Filters whose messages are kept while the client is away. */
export function isKept({ filter, options }: SubscribeRequest): boolean {
  return options.qos > 0 && !filter.startsWith('$share/');
}

/** Before the broker is asked for them: what waits for the session is not for those that are new, and still for those that are replaced. */
export function announceFilters({ durable }: Session, requests: readonly SubscribeRequest[]): void {
  if (durable === null) return;
  for (const request of requests) {
    const { filter } = request;
    if (!durable.filters.has(filter)) {
      if (isKept(request)) durable.opening.add(filter);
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
  const { watches } = context;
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
    if (isKept(request)) addFilter(context, session, durable, filter);
    else {
      // Several SUBSCRIBEs of one filter may be under way: the last one counts.
      const isKeptStill = (now: SubscribeRequest): boolean => now.filter === filter && isKept(now);
      if (durable.filters.has(filter) && !context.broker.subscriptionsOf(session).some(isKeptStill)) durable.downgrade(filter);
    }
  }
  if (session.slot < 0 || (durable.isLive && session.isReady)) dropDowngraded(context, durable);
  noteRecord(context, session);
  watches.whenCommitted(settle);
  watches.send(); // The client's next packet may be a publish to the filter.
}

function addFilter(context: ShardContext, session: Session, durable: DurableSession, filter: string): void {
  if (durable.filters.has(filter)) {
    followFilter(context, session, durable, filter); // The watch of an earlier SUBSCRIBE may not be committed yet.
    return;
  }
  const since = new Map<number, number>();
  durable.filters.set(filter, since);
  durable.opening.add(filter);
  context.watches.add(durable.home, filter);
  context.watches.watch(durable.home, filter, durable.cursors, (positions) => {
    durable.opening.delete(filter);
    for (const [group, next] of positions) {
      const cursor = durable.cursors.get(group);
      // What is before is not for this filter: the index may be older, for other sessions have it too. What was taken may be read again.
      if (cursor === undefined) durable.cursorAt(group, context.ownerOfGroup(group), next).isLive = session.slot >= 0;
      else if (cursor.floor < next) since.set(group, next);
    }
    noteProgress(context, session);
  });
}

/** Watches a filter that the session has. In a group where the session has no position yet it begins now: nothing was promised there. */
function followFilter(context: ShardContext, session: Session, durable: DurableSession, filter: string): void {
  context.watches.watch(durable.home, filter, durable.cursors, (positions) => {
    for (const [group, next] of positions) {
      if (durable.cursors.has(group)) continue;
      durable.cursorAt(group, context.ownerOfGroup(group), next).isLive = session.slot >= 0;
      noteProgress(context, session);
    }
  });
}

/** Filters that the session has had before, on another shard or in another process: `done` when it has a position in each of their logs. */
export function resumeFilters(
  context: ShardContext,
  session: Session,
  durable: DurableSession,
  filters: readonly (readonly [string, Iterable<readonly [GroupId, Sequence]>])[],
  done: () => void,
): void {
  for (const [filter, since] of filters) {
    durable.filters.set(filter, new Map(since));
    context.watches.add(durable.home, filter);
    followFilter(context, session, durable, filter);
  }
  if (filters.length === 0) done();
  else context.watches.whenPlaced(done);
}

/** Messages of the filters that are meant may be in other groups too from now on. */
export function relocateFilters(context: ShardContext, isMeant: (filter: string) => boolean): void {
  for (const session of context.sessions.values()) {
    const { durable } = session;
    if (durable === null) continue;
    for (const filter of durable.filters.keys()) if (isMeant(filter)) followFilter(context, session, durable, filter);
  }
}

export function dropFilter(context: ShardContext, durable: DurableSession, filter: string): void {
  durable.opening.delete(filter);
  durable.downgraded?.delete(filter);
  if (durable.filters.delete(filter)) context.watches.remove(durable.home, filter);
}

/** The client went away: what waits for it is in the log, so it need not be in memory. */
export function onOffline(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null) return;
  forgetPulls(context, durable);
  dropDowngraded(context, durable);
  session.queue?.dropLogged(
    ({ group }) => !isShared(group),
    (places, from) => durable.giveBack(places, from),
  );
  durable.goBehind();
  durable.heldPublishes = [];
  durable.heldReleases = [];
  noteRecord(context, session);
  durable.isProgressDirty = true;
}

/** The client is back: what was in flight has gone out again, and the rest follows. */
export function onOnline(context: ShardContext, session: Session): void {
  if (session.durable !== null) countBacklog(context, session);
}

/** The session has ended: its rows and indexes go. */
export function endDurable(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null) {
    dropTransient(context, session);
    return;
  }
  forgetPulls(context, durable);
  for (const filter of durable.filters.keys()) context.watches.remove(durable.home, filter);
  durable.filters.clear();
  deleteRows(durable.home, session.key);
  for (const shard of context.shards) context.broker.sendQueueMessage(shard, { kind: 'forget-session', session: durable.uid });
}

/** The will of a session that ends with its connection was published, or is not due any more. */
export function dropTransient(context: ShardContext, session: Session): void {
  if (!session.hasTransientRow) return;
  session.hasTransientRow = false;
  deleteRows(context.journal.sessionGroups[0], session.key);
}

/** The session moves to another shard; until that one has its rows, ours stay, and so do the indexes. */
export function leaveDurable(context: ShardContext, session: Session, claimant: ShardId): void {
  const { durable } = session;
  if (durable === null) return;
  forgetPulls(context, durable);
  durable.goBehind();
  context.moving.set(durable.uid, { clientId: session.key, claimant, home: durable.home, filters: [...durable.filters.keys()] });
  durable.filters.clear(); // They are the entry's now: a late UNSUBSCRIBE must not remove them a second time.
}

export function onSessionMoved(context: ShardContext, uid: number): void {
  const left = context.leftBehind.get(uid);
  context.leftBehind.delete(uid);
  if (left !== undefined) context.broker.forget(left);
  const moving = context.moving.get(uid);
  if (moving === undefined) return;
  context.moving.delete(uid);
  for (const filter of moving.filters) context.watches.remove(moving.home, filter);
  const row = readSession(moving.home, moving.clientId);
  const here = context.sessions.get(moving.clientId)?.durable; // If it came back, then maybe not to the same rows.
  if (row?.uid === uid && (here?.uid !== uid || here.home !== moving.home)) deleteRows(moving.home, moving.clientId);
  context.streamChanges.checkDepartures();
}

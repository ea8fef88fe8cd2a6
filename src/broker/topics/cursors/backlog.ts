import type { QueueLimits } from '../../../auth/ports.js';
import type { GroupId, GroupLog, RecordVisitor } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { indexesOf } from '../filters/filter-indexes.js';
import { ACTIVE_MS } from '../limits.js';
import { dropFor } from '../observe/drop-for.js';
import type { FilterPositions } from '../ports.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { mergeArrivals } from './merge.js';
import { pull } from './pull.js';
import { type Backlog, QueueRoom } from './queue-room.js';
import { COUNT_WAITING, type CountedGroup, type CountRequest, RESTING_GROUPS, WEIGH_WAITING, type WeighedGroup } from './requests.js';
import { firstIn, wantedOf } from './serve-pull.js';
import { sampleBuckets } from './serve-survey.js';
import { noteProgress } from './turn.js';

/*
  The limits of a session's queue, where the queue is the log: when the client is back, its groups are asked how much they have for it.

    count-waiting     at most so much, quickly. That is below the limits nearly always, and nothing is dropped. A group without
                      waiting records has caught up, so a device usually pulls from one leader only
    weigh-waiting     else exactly, so that the session begins where the limits allow

  What is too much is then passed over one by one, in the order of publishing (queue-room.ts, merge.ts).
*/

/** Records that are looked at to know how long the others are. */
const SAMPLE_RECORDS = 32;
const SAMPLE_BYTES_MAX = 256 * 1024;
const SAMPLES_MAX = 16;
const DISTINCT_RECORDS_MAX = 16_384;
/** From this share of the limit on an estimate is not good enough. */
const DOUBTFUL_SHARE = 0.25;

/** A bridge has its own limits, and a client that was away only briefly has those of an active reader. */
export function limitsOf({ limits }: ShardContext, session: Session, returnedAtMs: number = session.claimedAtMs): QueueLimits {
  const { identity, durable } = session;
  const own = identity === null ? durable?.queueLimits : identity.queueLimits;
  if (own) return own;
  if (returnedAtMs - (durable?.leftAtMs ?? 0) >= ACTIVE_MS) return limits;
  return { queueMessagesMax: limits.activeMessagesMax, queueBytesMax: limits.activeBytesMax };
}

/** Whether the limits have room for all that was published since the client left. The backlog that it had by then does not count. */
export function fitsSinceLeft(groups: readonly WeighedGroup[], { queueMessagesMax, queueBytesMax }: QueueLimits): boolean {
  let messages = 0;
  let bytes = 0;
  for (const { sinceLeft } of groups) {
    messages += sinceLeft[0];
    bytes += sinceLeft[1];
  }
  return messages <= queueMessagesMax && bytes <= queueBytesMax;
}

/** Whether a backlog that was only counted must be weighed. */
export function mayExceed({ messages, bytes }: Pick<Backlog, 'messages' | 'bytes'>, limits: QueueLimits): boolean {
  return messages > limits.queueMessagesMax || bytes > limits.queueBytesMax * DOUBTFUL_SHARE;
}

/** Asks, unless the session has missed no push. `pull` follows the last answer. */
export function countBacklog(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null || durable.isLive) return;
  durable.goBehind();
  const filters = durable.positions();
  const { openedCount } = durable;
  const { cursors } = durable;
  // The progress row names where late filters begin until the cursors have passed those positions, and resting groups do not move.
  const moving = durable.lateCount > 0 ? cursors.active() : cursors.open.values();
  const open = Array.from(moving, ({ group, next }) => [group, next] as const);
  askLeaders(context, session, durable, [...open, ...cursors.restingPositions()], {
    kind: COUNT_WAITING,
    weighed: null,
    requestOf: (from) => ({ filters, from, listsEmpty: true, resting: from.filter(([group]) => !cursors.open.has(group)).length }),
    take: (backlog, groups, from) => {
      // An answer for fewer filters would move a cursor past the messages of a new subscription.
      const isCurrent = durable.openedCount === openedCount;
      for (const [id, count, bytes, end, lost = 0] of groups) {
        backlog.messages += count;
        backlog.bytes += bytes;
        const cursor = durable.cursors.get(id);
        if (cursor === undefined) continue;
        if (count + lost > 0) cursor.waitedBelow = end;
        else if (isCurrent) cursor.catchUp(end);
      }
      if (isCurrent && groups.at(-1)?.[0] === RESTING_GROUPS) for (const [group] of from) durable.cursors.noteEmpty(group);
      // A cursor that has passed only the records of others is not worth a row: the stored one finds the same messages.
      if (durable.lateCount > 0) durable.noteProgress();
    },
  });
}

function weighBacklog(context: ShardContext, session: Session, durable: DurableSession): void {
  const { queueMessagesMax: messagesMax, queueBytesMax: bytesMax } = limitsOf(context, session);
  const filters = durable.positions();
  const weighed: WeighedGroup[] = [];
  const all = Array.from(durable.cursors.active(), ({ group, next, waitedBelow }) => [group, next, waitedBelow] as const);
  askLeaders(context, session, durable, all, {
    kind: WEIGH_WAITING,
    weighed,
    requestOf: (stretches) => ({ session: durable.uid, filters, stretches, messagesMax, bytesMax, leftUs: durable.leftAtMs * 1000 }),
    take: (_backlog, groups) => weighed.push(...groups),
  });
}

/** One question to all groups of a session. Each leader gets the places that begin with its groups. */
interface Round<Place, Request, Answer> {
  readonly kind: RequestKind<Request, Answer>;
  readonly weighed: Backlog['weighed'];
  requestOf(places: readonly Place[]): Request;
  take(backlog: Backlog, answer: Answer, places: readonly Place[]): void;
}

function askLeaders<Place extends readonly [GroupId, ...number[]], Request, Answer>(
  context: ShardContext,
  session: Session,
  durable: DurableSession,
  all: readonly Place[],
  round: Round<Place, Request, Answer>,
): void {
  const batches = context.peers.byLeader(all, ([group]) => group);
  if (batches.length === 0) {
    pull(context, session);
    return;
  }
  const backlog: Backlog = { awaited: batches.length, messages: 0, bytes: 0, weighed: round.weighed };
  durable.useBacklog(backlog);
  for (const places of batches) {
    // No pull begins during a round, so one group can stand for all of its leader.
    context.cursors.pulls.ask(durable, round.kind, [places[0][0]], round.requestOf(places), (answer) => {
      if (durable.backlog !== backlog) return;
      // If a lead has ended, the messages of its groups are not counted.
      if (answer !== null) round.take(backlog, answer, places);
      backlog.awaited -= 1;
      if (backlog.awaited === 0) onAllAnswered(context, session, durable, backlog);
    });
  }
}

/** On the shard that leads the groups. @throws StoreError busy. */
export function countWaiting(
  call: Call<unknown>,
  { filters, from: positions, isExact, skipsBytes, resting = 0 }: CountRequest,
  listsEmpty: boolean,
): CountedGroup[] {
  const groups: CountedGroup[] = [];
  // A group that has another leader by now is not listed either, and must not be taken for empty.
  const firstResting = positions.every(([id]) => call.logOf(id) !== undefined) ? positions.length - resting : positions.length;
  for (const [at, [id, start]] of positions.entries()) {
    const log = call.logOf(id);
    if (log === undefined) continue;
    let count = 0;
    let lost = 0;
    for (const [filter, since] of filters) {
      for (const index of indexesOf(log, filter)) {
        const first = firstIn(log, since, start);
        if (index.last >= first) count += index.countFrom(first, isExact);
        lost += index.countLost(first, log.nextSequence);
      }
    }
    if (count > 0 && isExact === true) count = distinctOf(log, filters, start, count);
    if (count + lost > 0)
      groups.push([id, count, skipsBytes === true ? 0 : count * meanBytes(log, filters, start), log.nextSequence, lost]);
    else if (listsEmpty && at < firstResting) groups.push([id, 0, 0, log.nextSequence]);
  }
  if (listsEmpty && firstResting < positions.length) groups.push([RESTING_GROUPS, 0, 0, 0]);
  return groups;
}

/** @param count the entries of all their indexes, which is also the answer if they are too many to be read. */
function distinctOf(log: GroupLog, filters: FilterPositions, start: number, count: number): number {
  // After a crash even one index can count a record twice: in its remains, and in the segment that was about to be removed.
  const distinct = count > DISTINCT_RECORDS_MAX ? count : wantedOf(log, filters, start, count).count;
  return Math.round(distinct * (sampleBuckets(log, filters, start)?.share ?? 1));
}

/** Estimates the size of a waiting record. A long backlog is also sampled further on, because its oldest records may be gone or unusual. */
function meanBytes(log: GroupLog, filters: FilterPositions, start: number): number {
  let bytes = 0;
  let count = 0;
  const add: RecordVisitor = (_sequence, _partition, batch) => {
    bytes += Math.max(0, batch.keyLength) + Math.max(0, batch.valueLength);
    count += 1;
    return true;
  };
  for (let from = start, samples = 0; samples < SAMPLES_MAX; from = Math.ceil((from + log.nextSequence) / 2)) {
    const wanted = wantedOf(log, filters, from, SAMPLE_RECORDS);
    log.readRecords(wanted.sequences, 0, wanted.count, SAMPLE_BYTES_MAX, add);
    samples += 1;
    if (!wanted.isCut || (samples > 1 && count > 0)) break;
    from = Math.max(from, wanted.sequences[0]);
  }
  return count === 0 ? 0 : bytes / count;
}

function onAllAnswered(context: ShardContext, session: Session, durable: DurableSession, backlog: Backlog): void {
  durable.useBacklog(null);
  const limits = limitsOf(context, session);
  const { queueMessagesMax, queueBytesMax } = limits;
  if (backlog.weighed === null && mayExceed(backlog, limits)) {
    weighBacklog(context, session, durable);
    return;
  }
  if (backlog.weighed !== null && !fitsSinceLeft(backlog.weighed, limits)) {
    if (context.limits.queueDropsOldest) begin(context, session, durable, backlog.weighed);
    else durable.limitTo(new QueueRoom(false, queueMessagesMax, queueBytesMax));
  }
  // If every group is empty, no pull follows, so the session must become live here.
  mergeArrivals(context, session, durable);
  // A backlog this short was just read for its sample. It leaves in the same write as CONNACK.
  const isShort = backlog.messages > 0 && backlog.messages <= SAMPLE_RECORDS && backlog.bytes <= SAMPLE_BYTES_MAX;
  if (isShort) context.cursors.pulls.atOnce(() => pull(context, session));
  else pull(context, session);
  if (durable.isProgressDirty) context.cursors.lateProgress.add(session);
  session.updateReady();
  session.drain();
}

/** Begins in each group with the newest stretches that the limits reach; the rest of what is too much goes one by one. */
function begin(context: ShardContext, session: Session, durable: DurableSession, groups: readonly WeighedGroup[]): void {
  const { queueMessagesMax, queueBytesMax } = limitsOf(context, session);
  const reached = countReached(groups, queueMessagesMax, queueBytesMax);
  if (reached === null) return;
  let messages = 0;
  let bytes = 0;
  let dropped = 0;
  for (const { group, count, stretches } of groups) {
    const cursor = durable.cursors.get(group);
    if (cursor === undefined) continue;
    let start = cursor.next;
    let older = count;
    let weight = 0;
    // Also the one that is partly older: it may have newer messages.
    for (const stretch of stretches.slice(0, (reached.get(group) ?? 0) + 1)) {
      start = stretch.first;
      older -= stretch.messages;
      weight += stretch.bytes;
    }
    const taken = cursor.countFrom(start); // In flight or settled already: they do not come again.
    messages += count - older - taken;
    bytes += weight * (1 - taken / Math.max(1, count - older));
    // Resumed deliveries are among the older messages, and are not dropped.
    dropped += Math.max(0, older - (cursor.countFrom(cursor.next) - taken));
    if (older > 0) cursor.skipTo(start);
  }
  durable.limitTo(new QueueRoom(true, messages - queueMessagesMax, bytes - queueBytesMax));
  if (dropped === 0) return;
  durable.noteGap(dropped);
  dropFor(context, session, DROP.queueFull, dropped);
  noteProgress(context, session);
}

/** How many of its newest stretches each group has within the limits; null: all. */
export function countReached(groups: readonly WeighedGroup[], messagesMax: number, bytesMax: number): ReadonlyMap<number, number> | null {
  const all = groups.flatMap(({ group, stretches }) => {
    // Times are a producer's word: what comes later in a log is not older.
    let order = Number.NEGATIVE_INFINITY;
    const rising = stretches.toReversed().map((stretch) => {
      order = Math.max(order, stretch.order);
      return { ...stretch, group, order };
    });
    return rising.reverse();
  });
  const reached = new Map<number, number>();
  let [messages, bytes] = [0, 0];
  for (const stretch of all.sort((left, right) => right.order - left.order)) {
    messages += stretch.messages;
    bytes += stretch.bytes;
    if (messages > messagesMax || bytes > bytesMax) return reached;
    reached.set(stretch.group, (reached.get(stretch.group) ?? 0) + 1);
  }
  return null;
}

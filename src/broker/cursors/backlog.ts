import type { QueueLimits } from '../../auth/ports.js';
import type { GroupLog, RecordBatch } from '../../journal/ports.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { ShardId } from '../model.js';
import { dropFor } from '../observe/drop-for.js';
import type { QueueMessage, WeighedGroup } from '../ports.js';
import type { DurableSession } from '../sessions/durable-session.js';
import type { GroupCursor } from './group-cursor.js';
import { pull } from './pull.js';
import { type Backlog, QueueRoom } from './queue-room.js';
import { wantedOf } from './serve-pull.js';
import { noteProgress } from './turn.js';

/*
  The limits of a session's queue, where the queue is the log: when the client is back, the owners of logs are asked how much they have for it.

    count-waiting -> waiting     at most so much, quickly. That is below the limits nearly always, and nothing is dropped
    weigh-waiting -> weighed     else, if the oldest go: exactly, so that the session begins where the limits allow

  What is too much is then passed over one by one, in the order of publishing (queue-room.ts, merge.ts).
*/

type CountWaiting = Extract<QueueMessage, { kind: 'count-waiting' }>;
type Waiting = Extract<QueueMessage, { kind: 'waiting' }>;
type Weighed = Extract<QueueMessage, { kind: 'weighed' }>;

/** Records that are looked at to know how long the others are. */
const SAMPLE_RECORDS = 32;
const SAMPLE_BYTES_MAX = 256 * 1024;
/** From this share of the limit on an estimate is not good enough. */
const DOUBTFUL_SHARE = 0.25;

/** A bridge has its own. */
function limitsOf({ limits }: ShardContext, { identity }: Session): QueueLimits {
  return identity?.queueLimits ?? limits;
}

/** Asks; `pull` follows the last answer. */
export function countBacklog(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null) return;
  ask(context, session, durable, null, (filters, cursors, ticket) => {
    return { kind: 'count-waiting', ticket, filters, from: cursors.map(({ group, next }) => [group, next] as const) };
  });
}

function weighBacklog(context: ShardContext, session: Session, durable: DurableSession): void {
  const { queueMessagesMax: messagesMax, queueBytesMax: bytesMax } = limitsOf(context, session);
  const { uid } = durable;
  ask(context, session, durable, [], (filters, cursors, ticket) => {
    const stretches = cursors.map(({ group, next, waitedBelow }) => [group, next, waitedBelow] as const);
    return { kind: 'weigh-waiting', ticket, session: uid, filters, stretches, messagesMax, bytesMax };
  });
}

function ask(
  context: ShardContext,
  session: Session,
  durable: DurableSession,
  weighed: WeighedGroup[] | null,
  questionOf: (filters: CountWaiting['filters'], cursors: readonly GroupCursor[], ticket: number) => QueueMessage,
): void {
  const owners = new Set([...durable.cursors.values()].map(({ owner }) => owner));
  if (owners.size === 0) {
    pull(context, session);
    return;
  }
  durable.backlog = { awaited: owners, messages: 0, bytes: 0, weighed };
  const filters = durable.positions();
  for (const owner of [...owners]) {
    const ticket = context.takeTicket();
    durable.pulls.set(owner, ticket);
    context.pulls.set(ticket, session);
    const cursors = [...durable.cursors.values()].filter((cursor) => cursor.owner === owner);
    context.broker.sendQueueMessage(owner, questionOf(filters, cursors, ticket));
  }
}

export function onCountWaiting(context: ShardContext, from: ShardId, { ticket, filters, from: positions }: CountWaiting): void {
  const groups: [number, number, number, number][] = [];
  for (const [id, start] of positions) {
    const log = context.journal.group(id);
    if (log === undefined) continue;
    let count = 0;
    for (const [filter, since] of filters) {
      const index = log.index(filter);
      if (index === undefined) continue;
      let first = start;
      for (const [group, later] of since) if (group === id) first = Math.max(first, later);
      if (index.last >= first) count += index.countFrom(first);
    }
    if (count > 0) groups.push([id, count, count * meanBytes(log, filters, start), log.nextSequence]);
  }
  context.broker.sendQueueMessage(from, { kind: 'waiting', ticket, groups });
}

/** Of a record that the filters have. */
function meanBytes(log: GroupLog, filters: CountWaiting['filters'], start: number): number {
  const wanted = wantedOf(log, filters, start, SAMPLE_RECORDS);
  let bytes = 0;
  let count = 0;
  log.readRecords(wanted.sequences, 0, wanted.count, SAMPLE_BYTES_MAX, (_sequence, _partition, batch: RecordBatch) => {
    bytes += Math.max(0, batch.keyLength) + Math.max(0, batch.valueLength);
    count += 1;
    return true;
  });
  return count === 0 ? 0 : bytes / count;
}

export function onWaiting(context: ShardContext, from: ShardId, { ticket, groups }: Waiting): void {
  const asked = sessionOf(context, from, ticket);
  if (asked === null) return;
  const { session, durable, backlog } = asked;
  for (const [id, count, bytes, end] of groups) {
    backlog.messages += count;
    backlog.bytes += bytes;
    const cursor = durable.cursors.get(id);
    if (cursor !== undefined) cursor.waitedBelow = end;
  }
  ownerAnswered(context, session, durable, from);
}

export function onWeighed(context: ShardContext, from: ShardId, { ticket, groups }: Weighed): void {
  const asked = sessionOf(context, from, ticket);
  if (asked === null) return;
  const { session, durable, backlog } = asked;
  backlog.weighed?.push(...groups);
  ownerAnswered(context, session, durable, from);
}

function sessionOf(
  context: ShardContext,
  from: ShardId,
  ticket: number,
): { readonly session: Session; readonly durable: DurableSession; readonly backlog: Backlog } | null {
  const session = context.pulls.get(ticket);
  context.pulls.delete(ticket);
  const durable = session?.durable ?? null;
  if (session === undefined || durable === null) return null;
  durable.pulls.delete(from);
  const { backlog } = durable;
  return backlog === null ? null : { session, durable, backlog };
}

/** An owner has told what it has, or is gone: then its messages are not counted. */
export function ownerAnswered(context: ShardContext, session: Session, durable: DurableSession, owner: ShardId): void {
  const { backlog } = durable;
  if (backlog === null || !backlog.awaited.delete(owner) || backlog.awaited.size > 0) return;
  durable.backlog = null;
  const { queueMessagesMax, queueBytesMax } = limitsOf(context, session);
  const { queueDropsOldest } = context.limits;
  const mayBeTooMuch = backlog.messages > queueMessagesMax || backlog.bytes > queueBytesMax * DOUBTFUL_SHARE;
  if (backlog.weighed !== null) begin(context, session, durable, backlog.weighed);
  else if (mayBeTooMuch && queueDropsOldest) {
    weighBacklog(context, session, durable);
    return;
  } else if (mayBeTooMuch) durable.room = new QueueRoom(false, queueMessagesMax, queueBytesMax);
  pull(context, session);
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
    dropped += older;
    if (older > 0) cursor.passTo(start);
  }
  durable.room = new QueueRoom(true, messages - queueMessagesMax, bytes - queueBytesMax);
  if (dropped === 0) return;
  durable.gap += dropped;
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

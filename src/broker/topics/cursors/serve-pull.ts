import type { GroupId, GroupLog, RecordBatch, RecordVisitor, Sequence } from '../../../journal/ports.js';
import { NOT_LOADED, unlessNotLoaded } from '../../../storage/ports.js';
import { LARGE_BYTES } from '../../../wire/frame/large-frames.js';
import type { Call } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import { indexesOf, recordTestOf } from '../filters/filter-indexes.js';
import { addMessage, addPlainRecord, isPlainRecord, orderOf, readMessage } from '../messages/record.js';
import type { FilterPositions } from '../ports.js';
import type { Gap } from './counted-losses.js';
import { PullAnswer } from './pull-answer.js';
import type { LargeRecord, Pulled, PullRequest } from './requests.js';
import type { TopicFinder } from './serve-delivered.js';

/** No session has this number. */
const NOBODY = 0;

/** Reads what the indexes of a session's filters have. A group whose records are not loaded gives none. @throws StoreError busy. */
export function readPulled(context: ShardContext, call: Call<unknown>, answer: PullAnswer, message: PullRequest): Pulled {
  const add = collect(context, answer, message.session);
  let isWaiting = false;
  let hasProgress = false;
  for (const [id, start] of message.from) {
    const log = call.logOf(id);
    if (log === undefined) continue;
    const before = answer.count;
    const wanted = wantedOf(log, message.filters, start, message.messagesMax);
    const isMatch = wanted.count === 0 ? null : recordTestOf(log, message.filters);
    const lossesFrom = message.lossesFrom?.find(([group]) => group === id)?.[1] ?? start;
    const missing: Sequence[] = [];
    let reached = 0;
    const visit: RecordVisitor = (sequence, partition, batch) => {
      for (; wanted.sequences[reached] < sequence; reached += 1) missing.push(wanted.sequences[reached]);
      reached += 1;
      if (isMatch !== null && !isMatch(batch)) return true;
      const large = message.takesReferences === true ? referenceOf(id, sequence, batch, message.session, context.nowMs) : null;
      if (large === null) return add(sequence, partition, batch);
      answer.large.push(large);
      return false;
    };
    const taken = unlessNotLoaded(() => log.readRecords(wanted.sequences, 0, wanted.count, message.bytesMax, visit), 0);
    for (; reached < taken; reached += 1) missing.push(wanted.sequences[reached]);
    const addLosses = (end: Sequence): void => {
      const gaps = gapsOf(log, message.filters, wanted, missing, lossesFrom, end);
      if (gaps.length > 0) answer.losses.push([id, gaps]);
    };
    const large = answer.large.at(-1);
    if (large?.[0] === id) {
      hasProgress = true;
      addLosses(large[1]);
      answer.groups.push([id, answer.count - before, large[1], false]);
      continue;
    }
    const isCaughtUp = taken === wanted.count && !wanted.isCut;
    const next = isCaughtUp ? Math.max(start, log.nextSequence) : taken === 0 ? start : wanted.sequences[taken - 1] + 1;
    addLosses(next);
    isWaiting ||= taken === 0 && wanted.count > 0;
    hasProgress ||= taken > 0 || isCaughtUp;
    answer.groups.push([id, answer.count - before, next, isCaughtUp]);
  }
  // An answer without anything would be followed by the same request at once.
  if (isWaiting && !hasProgress) throw NOT_LOADED;
  return answer.take();
}

/** Returns null unless the record is a large message that the session gets. @param nowMs 0 includes expired messages. */
function referenceOf(group: GroupId, sequence: Sequence, batch: RecordBatch, session: number, nowMs: number): LargeRecord | null {
  const message = batch.valueLength < LARGE_BYTES ? null : readMessage(batch);
  if (message === null || (message.notFor > 0 && message.notFor === session) || message.isExpired(nowMs)) return null;
  return [group, sequence, orderOf(batch), message.own > 0 && message.own === session];
}

interface ExactOptions {
  readonly includesExpired?: boolean;
  readonly takesReferences?: boolean;
  readonly findTopic?: TopicFinder;
}

/** Reads exactly these records, as far as they are there. The function that it returns goes on where it was stopped by StoreError busy. */
export function exactReader(
  context: ShardContext,
  log: GroupLog,
  wanted: readonly Sequence[],
  { includesExpired = false, takesReferences = false, findTopic }: ExactOptions = {},
): () => Pulled {
  const sequences = Float64Array.from(wanted);
  const answer = new PullAnswer();
  const add = collect(context, answer, NOBODY, includesExpired, findTopic);
  let at = 0;
  const visit: RecordVisitor = (sequence, partition, batch) => {
    while (sequences[at] <= sequence) at += 1;
    const large = takesReferences ? referenceOf(log.id, sequence, batch, NOBODY, includesExpired ? 0 : context.nowMs) : null;
    if (large === null) return add(sequence, partition, batch);
    answer.large.push(large);
    return true;
  };
  return () => {
    while (at < sequences.length) {
      const from = at;
      at = from + log.readRecords(sequences, from, sequences.length, Number.POSITIVE_INFINITY, visit);
    }
    return answer.take();
  };
}

/** @param session for which they are. */
function collect(
  context: ShardContext,
  answer: PullAnswer,
  session: number,
  includesExpired = false,
  findTopic?: TopicFinder,
): (sequence: Sequence, partition: number, batch: RecordBatch) => boolean {
  return (sequence, partition, batch) => {
    const named = findTopic?.(sequence, partition, batch) ?? null;
    if (named === null && isPlainRecord(batch)) {
      if (addPlainRecord(answer.frames, batch)) answer.added(sequence, orderOf(batch), false);
      return true;
    }
    const message = readMessage(batch, named);
    if (message === null || (message.notFor > 0 && message.notFor === session)) return true;
    if (!includesExpired && message.isExpired(context.nowMs)) {
      answer.expired += 1;
      return true;
    }
    addMessage(answer.frames, batch, message, context.nowMs, named);
    answer.added(sequence, orderOf(batch), message.own > 0 && message.own === session);
    return true;
  };
}

export interface Wanted {
  readonly sequences: Float64Array;
  readonly count: number;
  /** An index has more than was read. */
  readonly isCut: boolean;
}

/** Where a filter counts from in a log group: at the session's position, unless the filter was added later. */
export function firstIn(log: GroupLog, since: FilterPositions[number][1], start: Sequence): Sequence {
  let first = start;
  for (const [group, later] of since) if (group === log.id) first = Math.max(first, later);
  return first;
}

/** Lists the losses from `from` to before `to`. @param missing the wanted entries whose records were not found. */
function gapsOf(
  log: GroupLog,
  filters: FilterPositions,
  wanted: Wanted,
  missing: readonly Sequence[],
  from: Sequence,
  to: Sequence,
): Gap[] {
  const gaps = missing.map((sequence): Gap => [sequence + 1, 1]);
  let left = lostOf(log, filters, from, to);
  for (let at = 0, start = from; left > 0 && start < to; at += 1) {
    const end = at < wanted.count ? Math.min(to, wanted.sequences[at]) : to;
    const count = lostOf(log, filters, start, end);
    if (count > 0) gaps.push([end, count]);
    left -= count;
    start = end;
  }
  return gaps;
}

/** Counts the records of the filters that were removed with their segments. One that several filters match counts several times. */
export function lostOf(log: GroupLog, filters: FilterPositions, from: Sequence, to: Sequence): number {
  let lost = 0;
  for (const [filter, since] of filters) for (const index of indexesOf(log, filter)) lost += index.countLost(firstIn(log, since, from), to);
  return lost;
}

/** What the indexes of the filters have from `start` on, each record once, at most `limit`. */
export function wantedOf(log: GroupLog, filters: FilterPositions, start: Sequence, limit: number): Wanted {
  const lists: Float64Array[] = [];
  let end = Number.POSITIVE_INFINITY;
  for (const [filter, since] of filters) {
    for (const index of indexesOf(log, filter)) {
      const first = firstIn(log, since, start);
      if (index.last < first) continue;
      const list = new Float64Array(limit);
      const count = index.read(first, list);
      if (count === 0) continue;
      // Beyond what was read of one, nothing of the others may be taken either.
      if (count === limit) end = Math.min(end, list[count - 1]);
      lists.push(list.subarray(0, count));
    }
  }
  if (lists.length === 0) return { sequences: NOTHING, count: 0, isCut: false };
  if (lists.length === 1) return { sequences: lists[0], count: lists[0].length, isCut: lists[0].length === limit };
  const all = new Float64Array(lists.reduce((sum, list) => sum + list.length, 0));
  let filled = 0;
  for (const list of lists) {
    all.set(list, filled);
    filled += list.length;
  }
  all.sort();
  let count = 0;
  for (let i = 0; i < filled && all[i] <= end; i += 1) {
    if (count > 0 && all[count - 1] === all[i]) continue;
    if (count === limit) return { sequences: all, count, isCut: true };
    all[count] = all[i];
    count += 1;
  }
  return { sequences: all, count, isCut: end !== Number.POSITIVE_INFINITY };
}

const NOTHING = new Float64Array(0);

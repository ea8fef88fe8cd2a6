import type { ShardId } from '../../../../broker/core/model.js';
import type { ConsumerFacts, ConsumerPatterns, ReadPosition } from '../../../../broker/operator/consumers/ports.js';
import type { PartitionPlace } from '../../../../broker/topics/groups/ports.js';
import type { Offset } from '../../../../journal/ports.js';
import type { AskedNode } from './answerer.js';
import { PartitionSpans } from './partition-spans.js';

/* Lag of consumers that read by offset: their positions are on one shard, and the partitions on others. */

/** Records whose times one question asks for. */
const TIMES_PER_QUESTION = 2000;

export interface RecordPlace extends Pick<PartitionPlace, 'stream' | 'partition'> {
  readonly offset: Offset;
}

export interface Lag {
  readonly records: number;
  /** A partition with records has no committed offset, or its shard did not answer. */
  readonly isLowerBound: boolean;
  /** The first unread record of each partition that has one. */
  readonly unread: readonly RecordPlace[];
  /** The first record that an open transaction holds back, in each partition in which the consumer is not past it. */
  readonly blocked: readonly RecordPlace[];
}

export function lagAt(positions: readonly ReadPosition[], spans: PartitionSpans): Lag {
  const lag = { records: 0, isLowerBound: false, unread: [] as RecordPlace[], blocked: [] as RecordPlace[] };
  for (const position of positions) {
    const { stream, partition, settledAhead = 0 } = position;
    const share = spans.shareAt(position);
    const offset = share?.startOffset ?? position.offset;
    const span = spans.of(position);
    if (span === null) {
      lag.isLowerBound = true;
      continue;
    }
    const [start, end, , stableEnd] = span;
    if (stableEnd < end && isHeldBack(offset, stableEnd)) lag.blocked.push({ stream, partition, offset: stableEnd });
    if (offset === null) lag.isLowerBound ||= end > start;
    else if (offset < end && share?.lag !== 0) {
      lag.records += share?.lag ?? Math.max(0, end - offset - settledAhead);
      lag.unread.push({ stream, partition, offset });
    }
  }
  return lag;
}

/** The broker does not keep a consumer's isolation level. One that has committed past the first record evidently reads uncommitted. */
export function isHeldBack(committed: Offset | null, firstOfTransaction: Offset): boolean {
  return committed === null || committed <= firstOfTransaction;
}

export interface GroupPositions {
  readonly groups: readonly ConsumerFacts[];
  readonly isPartial: boolean;
  readonly silent: readonly ShardId[];
}

/** All matching consumer groups with their positions. */
export async function readGroupPositions(node: AskedNode, patterns: ConsumerPatterns): Promise<GroupPositions> {
  const { bodies, silent } = await node.askAll('consumers', {
    ...patterns,
    kind: 'consumer-group',
    sort: 'name',
    after: '',
    afterValue: 0,
    limit: 1,
  });
  return { groups: bodies.flatMap(([, { consumers }]) => consumers), isPartial: bodies.some(([, { isPartial }]) => isPartial), silent };
}

export function spansOf(node: AskedNode, consumers: readonly Pick<ConsumerFacts, 'positions'>[]): Promise<PartitionSpans> {
  return PartitionSpans.ask(
    node,
    consumers.flatMap(({ positions }) => positions),
  );
}

/** The timestamps of records, from the shards that have them. */
export class RecordTimes {
  readonly #times = new Map<string, number>();

  static async ask(node: AskedNode, wanted: readonly RecordPlace[]): Promise<RecordTimes> {
    const found = new RecordTimes();
    const distinct = [...new Map(wanted.map((place) => [keyOf(place), place]))];
    for (let from = 0; from < distinct.length; from += TIMES_PER_QUESTION) {
      const some = distinct.slice(from, from + TIMES_PER_QUESTION);
      const places = Float64Array.from(some.flatMap(([, { stream, partition, offset }]) => [stream, partition, offset]));
      const { bodies } = await node.askShards({ kind: 'record-times', places });
      for (const [, times] of bodies)
        for (const [at, [key]] of some.entries()) if (!Number.isNaN(times[at])) found.#times.set(key, times[at]);
    }
    return found;
  }

  /** The earliest timestamp of these records, in milliseconds since the epoch; null if none is known. */
  oldestOf(places: readonly RecordPlace[]): number | null {
    let oldestMs: number | null = null;
    for (const place of places) oldestMs = earlierOf(oldestMs, this.#times.get(keyOf(place)) ?? null);
    return oldestMs;
  }
}

function keyOf({ stream, partition, offset }: RecordPlace): string {
  return `${stream} ${partition} ${offset}`;
}

export function earlierOf(leftMs: number | null, rightMs: number | null): number | null {
  return leftMs === null || rightMs === null ? (leftMs ?? rightMs) : Math.min(leftMs, rightMs);
}

/** Producers set the timestamps of records, and their clocks may be ahead of ours. */
export function ageOf(node: AskedNode, atMs: number | null): number | null {
  return atMs === null ? null : Math.max(0, Math.round(node.clock.nowMs() - atMs));
}

import type { ShardId } from '../../../broker/core/model.js';
import type { PartitionPlace } from '../../../broker/topics/groups/ports.js';
import { partitionKeyOf } from '../../../journal/partition-key.js';
import type { PartitionKey } from '../../../journal/ports.js';
import type { PartitionName, PartitionSpan } from '../../shard/questions.js';
import type { AskedNode } from './answerer.js';

/** Partitions in one question. Where a time is may have to be read from the disk. */
const PARTITIONS_MAX = 5000;
const PARTITIONS_BY_TIME_MAX = 50;

/** Where partitions begin and end, by their shards. */
export class PartitionSpans {
  readonly silent: Set<ShardId> = new Set();
  readonly #spans = new Map<PartitionKey, PartitionSpan>();

  /** @param timestampMs and where that time is; null: nowhere. */
  static async ask(node: AskedNode, places: readonly PartitionPlace[], timestampMs: number | null = null): Promise<PartitionSpans> {
    const found = new PartitionSpans();
    const byShard = new Map<ShardId, PartitionName[]>();
    const asked = new Set<PartitionKey>();
    for (const { stream, partition } of places) {
      const key = partitionKeyOf(stream, partition);
      if (asked.has(key)) continue;
      asked.add(key);
      const owner = node.shardOfPartition(stream, partition);
      const names = byShard.get(owner);
      if (names === undefined) byShard.set(owner, [[stream, partition]]);
      else names.push([stream, partition]);
    }
    const step = timestampMs === null ? PARTITIONS_MAX : PARTITIONS_BY_TIME_MAX;
    for (let from = 0; byShard.size > 0; from += step) {
      const partOf = (shard: ShardId): readonly PartitionName[] => byShard.get(shard)?.slice(from, from + step) ?? [];
      const shards = [...byShard.keys()];
      const { bodies, silent } = await node.askSpans(shards, (shard) => ({ kind: 'spans', partitions: partOf(shard), timestampMs }));
      for (const [shard, spans] of bodies)
        for (const [at, [stream, partition]] of partOf(shard).entries()) found.#spans.set(partitionKeyOf(stream, partition), spans[at]);
      for (const shard of silent) found.silent.add(shard);
      for (const shard of shards) if (silent.includes(shard) || partOf(shard).length < step) byShard.delete(shard);
    }
    return found;
  }

  /** Null: its shard did not answer. */
  of({ stream, partition }: PartitionPlace): PartitionSpan | null {
    return this.#spans.get(partitionKeyOf(stream, partition)) ?? null;
  }
}

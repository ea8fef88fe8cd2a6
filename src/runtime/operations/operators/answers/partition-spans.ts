import type { ShardId } from '../../../../broker/core/model.js';
import type { ShareProgress } from '../../../../broker/queues/shares/ports.js';
import type { PartitionPlace } from '../../../../broker/topics/groups/ports.js';
import { partitionKeyOf } from '../../../../journal/partition-key.js';
import type { PartitionKey } from '../../../../journal/ports.js';
import type { PartitionName, PartitionSpan } from '../../../serving/shard/questions.js';
import type { AskedNode } from './answerer.js';

/** Partitions in one question. Where a time is may have to be read from the disk. */
const PARTITIONS_MAX = 5000;
const PARTITIONS_BY_TIME_MAX = 50;
const SHARE_PARTITIONS_MAX = 500;

/** Where partitions begin and end, and how far share groups are in them, as their shards report it. */
export class PartitionSpans {
  readonly silent: Set<ShardId> = new Set();
  readonly #spans = new Map<PartitionKey, PartitionSpan>();
  readonly #shares = new Map<string, ShareProgress>();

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
    await found.#askShares(node, places);
    return found;
  }

  /** Null: its shard did not answer. */
  of({ stream, partition }: PartitionPlace): PartitionSpan | null {
    return this.#spans.get(partitionKeyOf(stream, partition)) ?? null;
  }

  /** @returns null unless a share group has an offset at the place, and the partition's shard answered. */
  shareAt(place: PartitionPlace): ShareProgress | null {
    return place.share === undefined ? null : (this.#shares.get(shareKeyOf(place)) ?? null);
  }

  async #askShares(node: AskedNode, places: readonly PartitionPlace[]): Promise<void> {
    const shared = places.filter((place) => place.share !== undefined && this.of(place) !== null);
    for (let from = 0; from < shared.length; from += SHARE_PARTITIONS_MAX) {
      const some = shared.slice(from, from + SHARE_PARTITIONS_MAX);
      const { bodies, silent } = await node.askAll('share-progress', { places: some });
      for (const [, found] of bodies)
        for (const [at, progress] of found.entries()) if (progress !== null) this.#shares.set(shareKeyOf(some[at]), progress);
      for (const shard of silent) this.silent.add(shard);
      if (silent.length > 0) return; // Each further query would wait for the same shard.
    }
  }
}

function shareKeyOf({ stream, partition, share }: PartitionPlace): string {
  return `${stream} ${partition} ${share?.group}`;
}

import { streamOf } from '../partition-key.js';
import type { StreamId } from '../ports.js';
import type { Group } from './group.js';
import type { Partition } from './partition.js';
import { forgetStart } from './retention.js';

/**
 * Partitions of streams that were deleted: the journal keeps nothing of them, in memory or in its tables. That a stream is deleted is for the catalogue to
 * remember. A start finds what segments still have of it, and drops that again.
 */
export class DeletedStreams {
  readonly #groups: readonly Group[];
  readonly isDeleted: (stream: StreamId) => boolean;
  /** Batches may be under way to them. */
  readonly #leaving = new Set<Partition>();

  constructor(groups: readonly Group[], isDeleted: (stream: StreamId) => boolean) {
    this.#groups = groups;
    this.isDeleted = isDeleted;
  }

  /** Nobody finds their records from now on. */
  sweep(): void {
    const verdicts = new Map<StreamId, boolean>();
    for (const group of this.#groups)
      for (const partition of group.partitions()) {
        const stream = streamOf(partition.key);
        const isDeleted = verdicts.get(stream) ?? this.isDeleted(stream);
        verdicts.set(stream, isDeleted);
        if (isDeleted) this.#leave(partition, partition.nextOffset);
      }
  }

  /** Another shard may append before it knows. Offsets must rise all the same, and none was ever above the group's sequence. */
  onOpened(partition: Partition): void {
    if (this.isDeleted(streamOf(partition.key))) this.#leave(partition, partition.group.records.nextAssigned);
  }

  onTick(): void {
    if (this.#leaving.size === 0) return;
    const busy = new Set(this.#groups.flatMap(({ records }) => records.underWay().map(({ partition }) => partition)));
    for (const partition of this.#leaving) {
      if (busy.has(partition)) continue;
      this.#leaving.delete(partition);
      partition.forgetAll();
      forgetStart(partition);
      partition.group.drop(partition.key);
    }
  }

  #leave(partition: Partition, end: number): void {
    partition.startAt(end);
    this.#leaving.add(partition);
  }
}

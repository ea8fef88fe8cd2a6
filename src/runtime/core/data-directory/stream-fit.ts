import { groupOf, type JournalShape, shardOf } from '../../../journal/placement.js';
import type { StreamId } from '../../../journal/ports.js';

/*
  Sizes a built-in stream for a machine. With fixed defaults, a large machine would leave shards without a partition, and messages that no
  client waits for would fill a small disk.
*/

const MIB = 2 ** 20;
/** A stream may take this share of the space beside the journal's overhead. The rest is for indexes, sessions and other streams. */
const SHARE_OF_SPACE = 1 / 2;
/** Where the overhead alone nearly fills the disk, a smaller limit would lose messages and gain little. */
const SHARE_OF_DISK_MIN = 1 / 8;

/** The threads that write a journal: the shards of a single node, or the lanes of a cluster. */
export interface Writers {
  readonly shape: JournalShape;
  readonly count: number;
}

export interface JournalSpace {
  /** The space that the journal can have. */
  readonly diskBytes: number;
  /** The lanes that have their files on that disk. */
  readonly lanes: number;
  readonly segmentBytes: number;
  readonly freeBytesMin: number;
}

/** Counts the partitions of a stream for each writer that has log groups. */
export function partitionsByWriter(stream: StreamId, partitions: number, { shape, count }: Writers): number[] {
  const counts = new Array<number>(Math.min(count, shape.groupLanes, shape.groups)).fill(0);
  for (let partition = 0; partition < partitions; partition += 1) counts[shardOf(groupOf(stream, partition, shape), shape, count)] += 1;
  return counts;
}

/** The load of the busiest writer, relative to the average. It is 1 if all have the same number of partitions. */
export function imbalanceOf(stream: StreamId, partitions: number, writers: Writers): number {
  const counts = partitionsByWriter(stream, partitions, writers);
  return (Math.max(...counts) * counts.length) / partitions;
}

/**
 * Finds the smallest number of partitions, from `partitionsMin` on, that loads the writers most evenly. A multiple of the writers is not
 * always even, because the partitions wrap around at the last log group, and the writers may have unequal numbers of log groups.
 */
export function evenPartitions(stream: StreamId, partitionsMin: number, writers: Writers): number {
  const partitionsMax = partitionsMin + writers.shape.groups - 1;
  let best = partitionsMin;
  let bestImbalance = imbalanceOf(stream, best, writers);
  for (let partitions = best + 1; partitions <= partitionsMax && bestImbalance > 1; partitions += 1) {
    const imbalance = imbalanceOf(stream, partitions, writers);
    if (imbalance >= bestImbalance) continue;
    best = partitions;
    bestImbalance = imbalance;
  }
  return best;
}

/** The space that no size limit can use. Retention deletes whole segments, so each lane may exceed the limits by one. */
export function overheadBytesOf({ lanes, segmentBytes, freeBytesMin }: JournalSpace): number {
  return lanes * segmentBytes + freeBytesMin;
}

/** The size limit for each partition of a stream that fits the disk, in whole MiB. */
export function fittingBytes(partitions: number, space: JournalSpace): number {
  const streamBytes = Math.max((space.diskBytes - overheadBytesOf(space)) * SHARE_OF_SPACE, space.diskBytes * SHARE_OF_DISK_MIN);
  return Math.max(1, Math.floor(streamBytes / partitions / MIB)) * MIB;
}

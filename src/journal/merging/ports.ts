import type { Compression, PartitionKey } from '../ports.js';

export interface MergeRule extends Compression {
  /** Producers may have written to the partition. */
  readonly hasWholeBatches: boolean;
}

/** It crosses threads. */
export interface MergeTask {
  /** Blocks of one log group in the order of its log (../log/entry.ts). */
  readonly blocks: Uint8Array;
  /** The batches of other partitions stay as they are. */
  readonly rules: ReadonlyMap<PartitionKey, MergeRule>;
}

export interface Merger {
  /** Runs `mergeBlocks` on another thread. @returns null if that has failed. Never rejects. */
  merge(task: MergeTask): Promise<Uint8Array | null>;
  /** How much CPU time the node can spare now, from 0 at a peak to 1. Without it, that is always 1. */
  spareShare?(): number;
}

export interface Merging {
  readonly merger: Merger;
  /** The bytes per second that a lane reads for merging at most. It is 0 while no batch may be merged. */
  readonly rate: () => number;
}

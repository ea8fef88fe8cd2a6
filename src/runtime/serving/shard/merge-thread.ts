import { mergeBlocks } from '../../../journal/merging/merge-blocks.js';
import type { MergeTask } from '../../../journal/merging/ports.js';

export type { MergeTask };

/** Runs in the thread of merge-pool.ts. The copy has no spare memory, which would be sent back too. */
export function runMerge(task: MergeTask): Uint8Array {
  return mergeBlocks(task).slice();
}

import { chooseTimeSlice } from '../src/runtime/core/threads/time-slice.js';
import { type MergeTask, runMerge } from '../src/runtime/serving/shard/merge-thread.js';

/* Thread of the pool that merges and compresses batches. Started by runtime/serving/shard/merge-pool.ts, which calls `merge`. */
// With the usual time slice, a shard that wakes on this core would wait for some milliseconds.
chooseTimeSlice(true);

export function merge(task: MergeTask): Uint8Array {
  return runMerge(task);
}

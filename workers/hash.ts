import { chooseTimeSlice } from '../src/runtime/core/threads/time-slice.js';
import { type HashTask, verifyTask } from '../src/runtime/serving/auth/hash-thread.js';

/* Thread of the pool that verifies passwords. Started by runtime/serving/auth/hash-pool.ts, which calls `verify`. */
// Niceness alone would make a shard that wakes on this core wait for some milliseconds.
chooseTimeSlice(true);

export function verify(task: HashTask): boolean {
  return verifyTask(task);
}

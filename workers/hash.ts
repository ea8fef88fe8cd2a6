import { type HashTask, shortenTimeSlice, verifyTask } from '../src/runtime/serving/auth/hash-thread.js';

/* Thread of the pool that verifies passwords. Started by runtime/serving/auth/hash-pool.ts, which calls `verify`. */
shortenTimeSlice();

export function verify(task: HashTask): boolean {
  return verifyTask(task);
}

import { Hasher, type HashTask } from '../src/runtime/serving/auth/hash-thread.js';

/* Thread of the pool that verifies passwords. Started by runtime/serving/auth/hash-pool.ts, which calls `verify`. */
const hasher = new Hasher();
hasher.makeRoomSoon();

export function verify(task: HashTask): boolean {
  return hasher.verify(task);
}

import { verifyPassword } from '../../../auth/passwords/verify.js';
import type { StoredPassword } from '../../../base/stored-password.js';
import { loadNative } from '../../../native/binding.js';

/** One password that a thread of the pool verifies. */
export interface HashTask {
  readonly stored: StoredPassword;
  readonly password: Uint8Array;
}

/** The shortest time slice that Linux allows. */
const SLICE_NS = 100_000;

/**
 * Called when the thread starts. Its niceness decides its share of a busy machine, but not how soon it yields the core. With the default
 * time slice, a shard that wakes up to serve a client would wait for some milliseconds.
 */
export function shortenTimeSlice(): void {
  const native = loadNative();
  if (!('unavailable' in native)) native.setThreadSlice(SLICE_NS);
}

export function verifyTask({ stored, password }: HashTask): boolean {
  return verifyPassword(stored, password);
}

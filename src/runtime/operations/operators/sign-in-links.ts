import { createHash, randomBytes } from 'node:crypto';
import type { Clock } from '../../../base/clock.js';

/** Long enough for somebody who reads the terminal later; a lost one can be made anew. */
export const LINK_MS_MAX: number = 12 * 3600 * 1000;
const KEY_BYTES = 16;
/** The oldest one makes room. */
const KEYS_MAX = 100;

/** Keys of links that sign in to the dashboard once. On the main thread; they end with the process. */
export class SignInLinks {
  readonly #clock: Clock;
  /** Until when each holds, by its hash. */
  readonly #open = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  make(): { readonly key: string; readonly endsAtMs: number } {
    const key = randomBytes(KEY_BYTES).toString('base64url');
    const endsAtMs = this.#clock.nowMs() + LINK_MS_MAX;
    const [oldest] = this.#open.keys();
    if (this.#open.size >= KEYS_MAX) this.#open.delete(oldest);
    this.#open.set(hashOf(key), endsAtMs);
    return { key, endsAtMs };
  }

  /** @returns whether it holds. From now on it does not. */
  take(key: string): boolean {
    const hash = hashOf(key);
    const endsAtMs = this.#open.get(hash);
    this.#open.delete(hash);
    return endsAtMs !== undefined && this.#clock.nowMs() < endsAtMs;
  }
}

function hashOf(key: string): string {
  return createHash('sha256').update(key).digest('base64url');
}

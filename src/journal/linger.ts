import type { Clock } from '../base/clock.js';
import type { EventLoop, Timer } from '../base/event-loop.js';

/**
 * Spaces out the commits of a lightly loaded shard. With many shards each message of a quiet fleet would otherwise have a flush of its
 * own. A commit lingers only if all its records may wait, and never after the shard has been idle for the whole time.
 */
export class Linger {
  /** The bytes of the open commit whose publishers do not wait for the acknowledgement in order to send more. */
  unhurriedBytes = 0;
  readonly #clock: Clock;
  readonly #loop: EventLoop;
  readonly #flush: () => void;
  #sentMs: number = Number.NEGATIVE_INFINITY;
  #timer: Timer | null = null;

  constructor(clock: Clock, loop: EventLoop, flush: () => void) {
    this.#clock = clock;
    this.#loop = loop;
    this.#flush = flush;
  }

  /** Whether the open commit, which has that many bytes of records, waits. If so, `flush` is called when the time is over. */
  holds(openBytes: number, lingerMs: number): boolean {
    if (lingerMs === 0 || openBytes === 0 || openBytes !== this.unhurriedBytes) return false;
    const leftMs = Math.floor(this.#sentMs + lingerMs - this.#clock.monotonicMs());
    if (leftMs < 1) return false;
    this.#timer ??= this.#loop.after(leftMs, () => {
      this.#timer = null;
      this.unhurriedBytes = 0;
      this.#flush();
    });
    return true;
  }

  onSent(nowMs: number): void {
    this.#sentMs = nowMs;
    this.unhurriedBytes = 0;
    this.#timer?.cancel();
    this.#timer = null;
  }
}

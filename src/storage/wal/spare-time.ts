/** Between two ticks: more than one client that waits for a fast disk can bring. */
const STEPS_MAX = 1500;
/** Beside those that lead to a write: pings, and whoever connects now and then. */
const STEPS_SPARE = 10;

/**
 * Whether a thread has nothing to do while it waits for the disk. Then it may write and flush itself: to have another thread do it takes two wake-ups, and
 * where one client waits for each of its messages they cost more than the flush.
 */
export class SpareTime {
  /** As of the last tick. */
  hasAny = false;
  #steps = 0;
  #writes = 0;

  /** The thread was woken for `count` things. */
  noteSteps(count: number): void {
    this.#steps += count;
  }

  noteWrite(): void {
    this.#writes += 1;
  }

  /** Every 100 ms. */
  onTick(): void {
    this.hasAny = this.#steps <= Math.min(STEPS_MAX, 2 * this.#writes + STEPS_SPARE);
    this.#steps = 0;
    this.#writes = 0;
  }
}

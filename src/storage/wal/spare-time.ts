/** Between two ticks: more than one client that waits for a fast disk can bring. */
const STEPS_MAX = 1500;
/** Beside those that lead to a write: pings, and whoever connects now and then. */
const STEPS_SPARE = 10;

/** The milliseconds for which a thread's event loop has waited and worked so far. */
type LoopTime = () => { readonly idle: number; readonly active: number };

/**
 * Whether a thread has the time to write and flush by itself. To have another thread do it takes two wake-ups, which cost more than the
 * flush. It has the time if it would still be idle half of the time, or if it serves only a client that waits for each of its messages.
 */
export class SpareTime {
  /** As of the last tick. */
  hasAny = false;
  readonly #loopTime: LoopTime;
  #before: ReturnType<LoopTime>;
  #steps = 0;
  #writes = 0;
  #delegatedMs = 0;

  constructor(loopTime: LoopTime = () => performance.eventLoopUtilization()) {
    this.#loopTime = loopTime;
    this.#before = loopTime();
  }

  /** The thread was woken for `count` things. */
  noteSteps(count: number): void {
    this.#steps += count;
  }

  /** @param delegatedMs the time that it took in another thread, or 0. */
  noteWrite(delegatedMs: number): void {
    this.#writes += 1;
    this.#delegatedMs += delegatedMs;
  }

  /** Every 100 ms. */
  onTick(): void {
    const now = this.#loopTime();
    const isLight = now.idle - this.#before.idle - this.#delegatedMs > now.active - this.#before.active + this.#delegatedMs;
    this.hasAny = isLight || this.#steps <= Math.min(STEPS_MAX, 2 * this.#writes + STEPS_SPARE);
    this.#before = now;
    this.#steps = 0;
    this.#writes = 0;
    this.#delegatedMs = 0;
  }
}

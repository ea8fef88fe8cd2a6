import { type Clock, SystemClock } from './clock.js';

/** One moment by two clocks, taken on the main thread: threads that count from it agree to the microsecond. */
export interface ClockAnchor {
  /** Microseconds since the epoch. */
  readonly epochUs: number;
  /** Of the machine's monotonic clock, which all threads share. */
  readonly monotonicUs: number;
}

const READINGS = 16;
/** Other nodes can set this clock ahead by at most so much, so that one wrong clock does not spoil the stamps of all nodes. */
export const PULL_US_MAX = 60_000_000;

export function anchorClock(): ClockAnchor {
  return { epochUs: Date.now() * 1000, monotonicUs: monotonicUs() };
}

/**
 * Says in which order messages came, on whichever threads: one that was acknowledged before another was sent has the lower number. It does not
 * notice when the system's clock is set; a process that starts after that counts from the new time.
 */
export class ArrivalClock {
  #offsetUs: number;
  readonly #offsetUsMax: number;
  readonly #clock: Clock;
  #last = 0;
  #isHeld = false;

  /** @param zeroUs the time of the machine's monotonic clock at which `clock.monotonicMs()` was 0. */
  constructor(anchor: ClockAnchor, clock: Clock = new SystemClock(), zeroUs: number = originUs()) {
    this.#clock = clock;
    this.#offsetUs = anchor.epochUs - anchor.monotonicUs + zeroUs;
    this.#offsetUsMax = this.#offsetUs + PULL_US_MAX;
  }

  /** @returns microseconds since the epoch, whole, more than at the call before. */
  next(): number {
    if (this.#isHeld) {
      this.#last += 1;
      return this.#last;
    }
    const now = Math.floor(this.#clock.monotonicMs() * 1000 + this.#offsetUs);
    this.#last = now > this.#last ? now : this.#last + 1;
    return this.#last;
  }

  /** Reads the clock once for messages that have all arrived already. Until `release`, their stamps count on from there. */
  hold(): void {
    this.next();
    this.#isHeld = true;
  }

  release(): void {
    this.#isHeld = false;
  }

  /** A message with this stamp came from another node. If that node's clock is ahead, this one runs on from there. */
  raiseTo(stampUs: number): void {
    if (!(stampUs > this.#last)) return;
    const elapsedUs = this.#clock.monotonicMs() * 1000;
    this.#offsetUs = Math.min(Math.max(this.#offsetUs, stampUs - elapsedUs), this.#offsetUsMax);
    this.#last = Math.max(this.#last, Math.floor(Math.min(stampUs, elapsedUs + this.#offsetUsMax)));
  }
}

function monotonicUs(): number {
  const [seconds, nanoseconds] = process.hrtime();
  return seconds * 1_000_000 + nanoseconds / 1000;
}

/** When `performance.now()` of this thread was 0. Of several readings the one that nothing came between. */
function originUs(): number {
  let origin = 0;
  let least = Number.POSITIVE_INFINITY;
  for (let i = 0; i < READINGS; i += 1) {
    const before = monotonicUs();
    const now = performance.now() * 1000;
    const width = monotonicUs() - before;
    if (width >= least) continue;
    least = width;
    origin = before + width / 2 - now;
  }
  return origin;
}

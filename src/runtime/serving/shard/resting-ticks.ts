import type { EventLoop, Timer } from '../../../base/event-loop.js';

export const TICK_MS = 100;
/** A shard rests after this number of ticks without any other turn. */
const IDLE_TICKS = 100;

/**
 * How far a shard without work may rest. With `bundle` and `skip` it wakes twice a second, so its timers are up to 400 ms late. With
 * `bundle` it runs five ticks back to back, because the timers of connections count ticks. With `skip` it runs one, and its housekeeping
 * slows down. With `sleep` no client is connected, and the shard wakes only every 2 s, for its heartbeat and its housekeeping.
 */
export type Rest = 'none' | 'bundle' | 'skip' | 'sleep';

/** The periods of TICK_MS between two wake-ups. */
const PERIODS: Readonly<Record<Rest, number>> = { none: 1, bundle: 5, skip: 5, sleep: 20 };

/** The timer of a shard's ticks. */
export class RestingTicks {
  readonly #loop: EventLoop;
  readonly #tick: (periods: number) => void;
  readonly #allowedRest: () => Rest;
  #timer: Timer;
  #rest: Rest = 'none';
  #isClosed = false;
  #quietTicks = 0;

  /** @param tick is told for how many periods of TICK_MS it stands. */
  constructor(loop: EventLoop, tick: (periods: number) => void, allowedRest: () => Rest) {
    this.#loop = loop;
    this.#tick = tick;
    this.#allowedRest = allowedRest;
    this.#timer = loop.every(TICK_MS, () => this.#onTimer());
  }

  /** Call it for each turn that is not a tick. Pending ticks are dropped, because they would shorten the timeouts that this turn starts. */
  onWork(): void {
    this.#quietTicks = 0;
    this.#setRest('none');
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
  }

  #onTimer(): void {
    this.#quietTicks += 1;
    this.#tick(this.#rest === 'bundle' ? 1 : PERIODS[this.#rest]);
    // A tick that causes work ends the rest, and the bundle with it.
    for (let tick = 1; tick < PERIODS.bundle && this.#rest === 'bundle' && !this.#isClosed; tick += 1) this.#tick(1);
    this.#setRest(this.#quietTicks >= IDLE_TICKS ? this.#allowedRest() : 'none');
  }

  #setRest(rest: Rest): void {
    if (rest === this.#rest || this.#isClosed) return;
    this.#rest = rest;
    this.#timer.cancel();
    this.#timer = this.#loop.every(PERIODS[rest] * TICK_MS, () => this.#onTimer());
  }
}

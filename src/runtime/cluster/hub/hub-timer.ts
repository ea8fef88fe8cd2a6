const PING_MS = 500;
const BUSY_TICK_MS = 50;
/** If a tick is later than this, the thread did not run. */
const LATE_MS_MAX = 150;

export interface HubTick {
  readonly nowMs: number;
  /** The time that the thread has been stalled since the last tick. */
  readonly pausedMs: number;
  readonly isPingDue: boolean;
}

/** Wakes the hub for its pings, and more often only while a link is being opened or a peer is overdue. */
export class HubTimer {
  readonly #onTick: (tick: HubTick) => boolean;
  #timer: NodeJS.Timeout | undefined;
  #dueMs = Number.POSITIVE_INFINITY;
  #pingAtMs = 0;

  /** @param onTick returns whether the next tick should follow soon. */
  constructor(onTick: (tick: HubTick) => boolean) {
    this.#onTick = onTick;
  }

  tickSoon(): void {
    this.#tickBy(performance.now() + BUSY_TICK_MS);
  }

  #tickBy(dueMs: number): void {
    if (dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(this.#tick, Math.max(1, Math.ceil(dueMs - performance.now())));
  }

  readonly #tick = (): void => {
    const nowMs = performance.now();
    const pausedMs = Math.max(0, nowMs - this.#dueMs - LATE_MS_MAX);
    const isPingDue = nowMs + BUSY_TICK_MS > this.#pingAtMs;
    // All nodes ping at the same times of the wall clock, so that a hub often reads the pings of its peers without another wake-up.
    if (isPingDue) this.#pingAtMs = nowMs + BUSY_TICK_MS + PING_MS - ((Date.now() + BUSY_TICK_MS) % PING_MS);
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.#tickBy(this.#onTick({ nowMs, pausedMs, isPingDue }) ? nowMs + BUSY_TICK_MS : this.#pingAtMs);
  };
}

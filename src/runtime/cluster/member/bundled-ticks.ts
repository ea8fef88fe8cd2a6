/** A shard is idle after this number of ticks without a request. */
const IDLE_TICKS = 100;
const BUNDLE_TICKS = 4;

/**
 * Runs the ticks of an idle shard back to back. Cache misses are most of the cost of an idle tick, so a bundle costs little more than one.
 * No tick is left out, and a timer is at most 300 ms late.
 */
export class BundledTicks {
  readonly #tick: () => void;
  #quietTicks = 0;
  #owed = 0;

  constructor(tick: () => void) {
    this.#tick = tick;
  }

  /** Every 100 ms. */
  onTick(mayRest: boolean): void {
    this.#quietTicks += 1;
    this.#owed += 1;
    if (!mayRest || this.#quietTicks <= IDLE_TICKS || this.#owed === BUNDLE_TICKS) this.#catchUp();
  }

  /** Call it before the shard handles a request. Ticks that came afterwards would end the request's timers early. */
  wake(): void {
    this.#quietTicks = 0;
    this.#catchUp();
  }

  #catchUp(): void {
    while (this.#owed > 0) {
      this.#owed -= 1;
      this.#tick();
    }
  }
}

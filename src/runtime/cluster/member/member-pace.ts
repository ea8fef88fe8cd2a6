const TICKS_PER_SECOND = 10;
/** While all copies rest, they get only one tick in this number. */
const RESTING_TICKS = 5;
/** Main threads forget a report after 5 s. */
const RESTING_REPORT_TICKS = 30;
const AWAKE_TICKS = 20;

/** Decides which periodic work a thread of a cluster does at each tick of 100 ms. */
export class MemberPace {
  #ticks = 0;
  #awakeUntilTick = AWAKE_TICKS;
  #isResting = false;

  get isResting(): boolean {
    return this.#isResting;
  }

  get isFullSecond(): boolean {
    return this.#ticks % TICKS_PER_SECOND === 0;
  }

  /** Whether to tick the copies, and to check the thread's state for changes. */
  get isCheckDue(): boolean {
    return !this.#isResting || this.#ticks % RESTING_TICKS === 0;
  }

  get isReportDue(): boolean {
    return this.#isResting ? this.#ticks % RESTING_REPORT_TICKS === 0 : this.isFullSecond;
  }

  onTick(mayRest: boolean): void {
    this.#ticks += 1;
    this.#isResting = mayRest && this.#ticks > this.#awakeUntilTick;
  }

  /** A shard has come or gone. */
  wake(): void {
    this.#awakeUntilTick = this.#ticks + AWAKE_TICKS;
  }
}

/** A sink that has stopped for refusals goes on after this time, so that a run of bad records cannot stop it for good. */
const PAUSE_MS = 300_000;

/** If the target refuses every record, its table is more likely to be wrong than the records. The sink then waits for a repair. */
export class RefusalStreak {
  #count = 0;
  #pausedAtMs: number | null = null;

  /** The target has taken a row. */
  end(): void {
    this.#count = 0;
    this.#pausedAtMs = null;
  }

  /** Counts refused records. @param countMax 0: no limit. @throws Error if the sink should wait. */
  add(records: number, reason: string, countMax: number): void {
    if (countMax === 0 || this.#count + records <= countMax) {
      this.#count += records;
      return;
    }
    this.#pausedAtMs ??= performance.now();
    if (performance.now() - this.#pausedAtMs < PAUSE_MS)
      throw new Error(`the target refused more than ${countMax} records in a row (option refusals_max): ${reason}`);
    this.end();
  }
}

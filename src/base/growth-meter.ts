/** Measures how fast a total grows between two looks. */
export class GrowthMeter {
  readonly #periodMs: number;
  #atMs: number;
  #total: number;

  /** @param periodMs the shortest time that is measured, above 0. */
  constructor(periodMs: number, atMs = 0, total = 0) {
    this.#periodMs = periodMs;
    this.#atMs = atMs;
    this.#total = total;
  }

  /** @returns the growth in a second since the last result, or null if that is more recent than the period. */
  perSecond(atMs: number, total: number): number | null {
    const elapsedMs = atMs - this.#atMs;
    if (elapsedMs < this.#periodMs) return null;
    const growth = total - this.#total;
    this.#atMs = atMs;
    this.#total = total;
    return (growth * 1000) / elapsedMs;
  }
}

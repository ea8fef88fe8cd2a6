/** What one listener gets of the messages of its filter. */
export const MESSAGES_EACH_SECOND = 200;
export const MESSAGE_BYTES_EACH_SECOND: number = 1024 * 1024;

/** How many events may still be told before it is renewed, and how many were not. */
export class EventBudget {
  readonly #eventsMax: number;
  readonly #bytesMax: number;
  #events = 0;
  #bytes = 0;
  #skipped = 0;

  constructor(eventsMax: number, bytesMax: number = Number.POSITIVE_INFINITY) {
    this.#eventsMax = eventsMax;
    this.#bytesMax = bytesMax;
  }

  get isSpent(): boolean {
    return this.#events >= this.#eventsMax || this.#bytes >= this.#bytesMax;
  }

  /** @returns whether it may be told; else it is counted. */
  take(bytes: number): boolean {
    if (this.isSpent) {
      this.#skipped += 1;
      return false;
    }
    this.#events += 1;
    this.#bytes += bytes;
    return true;
  }

  /** They were not told, elsewhere or here. */
  skip(count: number): void {
    this.#skipped += count;
  }

  /** @returns how many were not told since the last time. */
  renew(): number {
    const skipped = this.#skipped;
    this.#skipped = 0;
    this.#events = 0;
    this.#bytes = 0;
    return skipped;
  }
}

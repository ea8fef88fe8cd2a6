/** A Fetch gets this part of the room that is left for output if it is the only one, and a smaller part for each other one. */
const PARTS_MIN = 4;

/**
 * Divides the output budget among the Fetches of a shard. A response counts in that budget only when it is sent, so Fetches that are being
 * read at the same time must not each expect all of it. A Fetch counts for one to two ticks at most: after that it is waiting for records.
 */
export class FetchRoom {
  /** Unanswered Fetches that began in this tick, and in the one before. */
  #current = { count: 0 };
  #previous = { count: 0 };

  /** The most bytes that the next Fetch may return. */
  bytesMax(outputRoomBytes: number): number {
    return outputRoomBytes / (PARTS_MIN + this.#current.count + this.#previous.count);
  }

  /** @returns what to call when the Fetch is answered. */
  enter(): () => void {
    const tick = this.#current;
    tick.count += 1;
    return () => {
      tick.count -= 1;
    };
  }

  onTick(): void {
    this.#previous = this.#current;
    this.#current = { count: 0 };
  }
}

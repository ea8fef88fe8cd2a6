const CHUNK_BITS = 8;
export const CHUNK_ROWS: number = 1 << CHUNK_BITS;
const ROW_MASK = CHUNK_ROWS - 1;

/**
 * A list of numbers that grows with every commit. An array of that length would be copied as it grows, and scanned by every full garbage
 * collection. So only the last rows are in an array, and full chunks move out of the heap.
 */
export class Column {
  length = 0;
  /** Null until the first chunk is full: most columns of a stream with many partitions stay short. */
  #chunks: Float64Array[] | null = null;
  /** The rows behind the chunks. It is reused for each chunk. */
  readonly #last: number[] = [];

  get(row: number): number {
    const chunk = row >> CHUNK_BITS;
    return this.#chunks !== null && chunk < this.#chunks.length ? this.#chunks[chunk][row & ROW_MASK] : this.#last[row & ROW_MASK];
  }

  push(value: number): void {
    const at = this.length & ROW_MASK;
    this.#last[at] = value;
    this.length += 1;
    if (at < ROW_MASK) return;
    this.#chunks ??= [];
    this.#chunks.push(new Float64Array(this.#last));
  }

  /** Removes the last row and returns it. There must be one. */
  pop(): number {
    const reopened = (this.length & ROW_MASK) === 0 ? this.#chunks?.pop() : undefined;
    if (reopened !== undefined) for (let at = 0; at < CHUNK_ROWS; at += 1) this.#last[at] = reopened[at];
    this.length -= 1;
    return this.#last[this.length & ROW_MASK];
  }

  /** Removes the first rows, so that the others get lower numbers. @param count a multiple of CHUNK_ROWS. */
  dropFirst(count: number): void {
    this.#chunks?.splice(0, count >> CHUNK_BITS);
    this.length -= count;
  }

  clear(): void {
    this.#chunks = null;
    this.length = 0;
  }
}

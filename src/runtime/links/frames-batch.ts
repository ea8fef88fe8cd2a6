import { HEAD_WORDS } from './envelope.js';

/*
  The record of RUNS and APPENDS. The frames are adjacent, so the receiver can stage or deliver them in one piece:

    +0 number of runs  +4 unused  +8 for each run its head and the length of its frames  ... the frames of all runs
*/
export const BATCH_HEAD_BYTES = 8;
export const BATCH_ROW_BYTES: number = (HEAD_WORDS + 1) * 4;

/** Collects short runs for one shard. Its memory is allocated at the first run. */
export class FramesBatch {
  readonly type: number;
  count = 0;
  readonly #bytesMax: number;
  #rows: Int32Array = new Int32Array(0);
  #frames: Uint8Array = new Uint8Array(0);
  #filled = 0;

  constructor(type: number, bytesMax: number) {
    this.type = type;
    this.#bytesMax = bytesMax;
  }

  get byteLength(): number {
    return BATCH_HEAD_BYTES + this.count * BATCH_ROW_BYTES + this.#filled;
  }

  hasRoomFor(length: number): boolean {
    return this.byteLength + BATCH_ROW_BYTES + length <= this.#bytesMax;
  }

  add(head: Int32Array, bytes: Uint8Array, offset: number, length: number): void {
    if (this.#frames.length === 0) {
      this.#frames = new Uint8Array(this.#bytesMax);
      this.#rows = new Int32Array(this.#bytesMax >> 2);
    }
    const rows = this.#rows;
    const row = this.count * (HEAD_WORDS + 1);
    for (let word = 0; word < HEAD_WORDS; word += 1) rows[row + word] = head[word];
    rows[row + HEAD_WORDS] = length;
    this.#frames.set(bytes.subarray(offset, offset + length), this.#filled);
    this.#filled += length;
    this.count += 1;
  }

  /** Writes the record, and empties the batch. `bytes` and `words` are views of the same memory. */
  moveTo(bytes: Uint8Array, words: Int32Array, at: number): void {
    words[at >> 2] = this.count;
    words.set(this.#rows.subarray(0, this.count * (HEAD_WORDS + 1)), (at + BATCH_HEAD_BYTES) >> 2);
    bytes.set(this.#frames.subarray(0, this.#filled), at + BATCH_HEAD_BYTES + this.count * BATCH_ROW_BYTES);
    this.count = 0;
    this.#filled = 0;
  }
}

import { ShortCopier, wordsOf } from '../../../base/short-copier.js';
import {
  NOTE_LENGTH_SHIFT,
  RUN_COUNT,
  RUN_FLAGS,
  RUN_LENGTH,
  RUN_OFFSET,
  RUN_ROW_BYTES,
  RUN_WORDS,
  type RunRows,
  VERSION_MASK,
} from '../../../broker/topics/messages/run-rows.js';

/*
  A batch of runs, as it crosses a ring or the network. The frames are adjacent, so the receiver can stage or deliver them in one piece:

    +0 number of rows  +4 unused  +8 the rows (broker/topics/messages/run-rows.ts)  ... the frames of all rows, in their order

  The offsets in the rows mean nothing on the way. The receiver sets them with `placeRows`.
*/
export const BATCH_HEAD_BYTES = 8;
export const BATCH_HEAD_WORDS = 2;

const copier = new ShortCopier();
const HEAD = new Int32Array(BATCH_HEAD_WORDS + RUN_WORDS);
const HEAD_AS_BYTES = new Uint8Array(HEAD.buffer);

/** Collects short runs for one shard. Its memory is allocated at the first run. */
export class FramesBatch {
  readonly type: number;
  count = 0;
  readonly #bytesMax: number;
  /** The head of the batch, and its rows. */
  #rows: Int32Array = new Int32Array(0);
  #frames: Uint8Array = new Uint8Array(0);
  #frameWords: DataView = wordsOf(this.#frames);
  #filled = 0;

  constructor(type: number, bytesMax: number) {
    this.type = type;
    this.#bytesMax = bytesMax;
  }

  get byteLength(): number {
    return BATCH_HEAD_BYTES + this.count * RUN_ROW_BYTES + this.#filled;
  }

  hasRoomFor(length: number): boolean {
    return this.byteLength + RUN_ROW_BYTES + length <= this.#bytesMax;
  }

  /** Adds rows until one has no room or is longer than `lengthMax`. Adjacent frames are copied together. @returns that row, or `end`. */
  add({ words, bytes }: RunRows, first: number, end: number, lengthMax: number): number {
    if (this.#frames.length === 0) {
      this.#frames = new Uint8Array(this.#bytesMax);
      this.#frameWords = wordsOf(this.#frames);
      this.#rows = new Int32Array(this.#bytesMax >> 2);
    }
    const rows = this.#rows;
    let room = this.#bytesMax - this.byteLength;
    let target = BATCH_HEAD_WORDS + this.count * RUN_WORDS;
    let copyFrom = words[first + RUN_OFFSET];
    let copyTo = copyFrom;
    let at = first;
    for (; at < end; at += RUN_WORDS) {
      const offset = words[at + RUN_OFFSET];
      const length = words[at + RUN_LENGTH];
      room -= RUN_ROW_BYTES + length;
      if (room < 0 || length > lengthMax) break;
      if (offset !== copyTo) {
        this.#copy(bytes, copyFrom, copyTo);
        copyFrom = offset;
      }
      copyTo = offset + length;
      for (let word = 1; word < RUN_WORDS; word += 1) rows[target + word] = words[at + word];
      target += RUN_WORDS;
      this.count += 1;
    }
    this.#copy(bytes, copyFrom, copyTo);
    return at;
  }

  /** Empties the batch. @returns the pieces of its record, which the caller must copy at once. */
  takePieces(): Uint8Array[] {
    this.#rows[0] = this.count;
    const rows = new Uint8Array(this.#rows.buffer, 0, BATCH_HEAD_BYTES + this.count * RUN_ROW_BYTES);
    const frames = this.#frames.subarray(0, this.#filled);
    this.count = 0;
    this.#filled = 0;
    return [rows, frames];
  }

  #copy(bytes: Uint8Array, from: number, to: number): void {
    copier.copy(this.#frames, this.#frameWords, this.#filled, bytes, from, to - from);
    this.#filled += to - from;
  }
}

/** Returns the pieces of a batch that has only this row, without copying its frames. They are valid until the next call. */
export function piecesOfRun({ words, bytes }: RunRows, at: number): Uint8Array[] {
  HEAD[0] = 1;
  for (let word = 1; word < RUN_WORDS; word += 1) HEAD[BATCH_HEAD_WORDS + word] = words[at + word];
  return [HEAD_AS_BYTES, bytes.subarray(words[at + RUN_OFFSET], words[at + RUN_OFFSET] + words[at + RUN_LENGTH])];
}

/** The first row of the batch that begins at this byte. */
export function firstRowOf(start: number): number {
  return (start >> 2) + BATCH_HEAD_WORDS;
}

export function endOfRows(words: Int32Array, start: number): number {
  return firstRowOf(start) + words[start >> 2] * RUN_WORDS;
}

/** Sets the offsets of a received batch, which lies between two bytes of the memory of `words`. @returns false if it is malformed. */
export function placeRows(words: Int32Array, start: number, end: number): boolean {
  const first = firstRowOf(start);
  const rowsEnd = end - start > BATCH_HEAD_BYTES ? endOfRows(words, start) : first;
  let offset = rowsEnd * 4;
  if (rowsEnd <= first || offset >= end) return false;
  for (let at = first; at < rowsEnd; at += RUN_WORDS) {
    const flags = words[at + RUN_FLAGS];
    const length = words[at + RUN_LENGTH];
    const version = flags & VERSION_MASK;
    if ((version !== 4 && version !== 5) || length <= flags >>> NOTE_LENGTH_SHIFT || words[at + RUN_COUNT] <= 0) return false;
    words[at + RUN_OFFSET] = offset;
    offset += length;
  }
  return offset === end;
}

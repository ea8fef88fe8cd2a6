import { ShortCopier, wordsOf } from '../../../base/short-copier.js';
import { topicOffsetOf } from '../../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import { RUN_LENGTH, RUN_OFFSET, RUN_WORDS, RunRows } from '../messages/run-rows.js';
import type { Plan } from '../routes/ports.js';

const ROWS_FIRST = 256;
const BYTES_FIRST = 64 * 1024;

/** Copies of push rows and their frames, in the order in which they came. */
export class GatheredRows extends RunRows {
  size = 0;
  /** The bytes of all frames. */
  filled = 0;
  /** The rows are numbered from 1 as they come. */
  serialLast = 0;
  serials: Float64Array = new Float64Array(0);
  plans: (Plan | null)[] = [];
  /** The publisher of each row, if that is a client of this shard. */
  sessions: (Session | null)[] = [];
  #frameWords: DataView = wordsOf(this.bytes);
  readonly #copier = new ShortCopier();

  constructor() {
    super(0);
  }

  /** @returns the first word of the copy. */
  add({ words, bytes }: RunRows, from: number, plan: Plan, session: Session | null): number {
    const { size: row, filled } = this;
    const length = words[from + RUN_LENGTH];
    if (row === this.serials.length) this.#resizeRows(Math.max(ROWS_FIRST, 2 * row));
    if (filled + length > this.bytes.length) this.#resizeFrames(Math.max(BYTES_FIRST, 2 * filled + length));
    const at = row * RUN_WORDS;
    const target = this.words;
    for (let word = 1; word < RUN_WORDS; word += 1) target[at + word] = words[from + word];
    target[at + RUN_OFFSET] = filled;
    this.#copier.copy(this.bytes, this.#frameWords, filled, bytes, words[from + RUN_OFFSET], length);
    this.serialLast += 1;
    this.serials[row] = this.serialLast;
    this.plans[row] = plan;
    this.sessions[row] = session;
    this.size = row + 1;
    this.filled = filled + length;
    return at;
  }

  /** Whether the topic of a row may begin with these bytes. */
  hasTopicWith(start: Uint8Array): boolean {
    const { words, bytes } = this;
    for (let row = 0; row < this.size; row += 1) {
      const topic = topicOffsetOf(bytes, words[row * RUN_WORDS + RUN_OFFSET]);
      let equal = 0;
      while (equal < start.length && bytes[topic + equal] === start[equal]) equal += 1;
      if (equal === start.length) return true;
    }
    return false;
  }

  /** Removes the rows below `end` whose flag is set. */
  remove(isRemoved: Uint8Array, end: number): void {
    const { words, bytes, serials, plans, sessions, size } = this;
    let kept = 0;
    let filled = 0;
    for (let row = 0; row < size;) {
      const first = row;
      while (row < size && (row >= end || isRemoved[row] === 0)) row += 1;
      if (row === first) {
        row += 1;
        continue;
      }
      const from = words[first * RUN_WORDS + RUN_OFFSET];
      bytes.copyWithin(filled, from, row === size ? this.filled : words[row * RUN_WORDS + RUN_OFFSET]);
      words.copyWithin(kept * RUN_WORDS, first * RUN_WORDS, row * RUN_WORDS);
      for (let moved = first; moved < row; moved += 1, kept += 1) {
        words[kept * RUN_WORDS + RUN_OFFSET] = filled;
        filled += words[kept * RUN_WORDS + RUN_LENGTH];
        serials[kept] = serials[moved];
        plans[kept] = plans[moved];
        sessions[kept] = sessions[moved];
      }
    }
    plans.fill(null, kept, size);
    sessions.fill(null, kept, size);
    this.size = kept;
    this.filled = filled;
  }

  /** Gives back the memory that a burst has needed. */
  shrink(): void {
    if (this.serials.length > Math.max(ROWS_FIRST, 4 * this.size)) this.#resizeRows(Math.max(ROWS_FIRST, 2 * this.size));
    if (this.bytes.length > Math.max(BYTES_FIRST, 4 * this.filled)) this.#resizeFrames(Math.max(BYTES_FIRST, 2 * this.filled));
  }

  #resizeRows(rows: number): void {
    const { words, serials, plans, sessions, size } = this;
    this.words = new Int32Array(rows * RUN_WORDS);
    this.words.set(words.subarray(0, size * RUN_WORDS));
    this.serials = new Float64Array(rows);
    this.serials.set(serials.subarray(0, size));
    this.plans = plans.slice(0, size);
    this.sessions = sessions.slice(0, size);
  }

  #resizeFrames(length: number): void {
    const frames = this.bytes.subarray(0, this.filled);
    this.bytes = new Uint8Array(length);
    this.bytes.set(frames);
    this.#frameWords = wordsOf(this.bytes);
  }
}

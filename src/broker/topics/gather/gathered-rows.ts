import { ShortCopier, wordsOf } from '../../../base/short-copier.js';
import { topicOffsetOf } from '../../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import { RUN_LENGTH, RUN_OFFSET, RUN_ROW_BYTES, RUN_WORDS, RunRows } from '../messages/run-rows.js';
import type { Plan } from '../routes/ports.js';

const ROWS_FIRST = 256;
const BYTES_FIRST = 64 * 1024;
/** Fewer words are copied faster by a loop than through a new view. */
const BULK_WORDS_MIN = 4 * RUN_WORDS;

/** Copies of push rows and their frames, in the order in which they came. Adjacent rows with one plan are a *stretch*. */
export class GatheredRows extends RunRows {
  size = 0;
  /** The bytes of all frames. */
  filled = 0;
  /** A view of `bytes`. */
  frameWords: DataView = wordsOf(this.bytes);
  /** The rows are numbered from 1 as they come. */
  serialLast = 0;
  serials: Float64Array = new Float64Array(0);
  /** The publisher of each row, if that is a client of this shard. The caller of `add` sets it. */
  sessions: (Session | null)[] = [];
  /** The number of each row's stretch. */
  stretches: Int32Array = new Int32Array(0);
  /** The plan of each stretch, and the receivers that it had when the stretch came. */
  readonly plans: Plan[] = [];
  readonly receivers: Plan['receivers'][] = [];
  readonly #copier = new ShortCopier();

  constructor() {
    super(0);
  }

  get byteLength(): number {
    return this.filled + this.size * RUN_ROW_BYTES;
  }

  /** Appends the rows from word `first` to word `end`. */
  add({ words, bytes }: RunRows, first: number, end: number, plan: Plan): void {
    const count = (end - first) / RUN_WORDS;
    if (this.size + count > this.serials.length) this.#resizeRows(Math.max(ROWS_FIRST, 2 * this.size + count));
    const { words: target, serials, stretches } = this;
    const shift = this.size * RUN_WORDS - first;
    if (end - first >= BULK_WORDS_MIN) target.set(words.subarray(first, end), first + shift);
    else for (let word = first; word < end; word += 1) target[word + shift] = words[word];
    const stretch = this.plans.push(plan) - 1;
    this.receivers.push(plan.receivers);
    let copyFrom = words[first + RUN_OFFSET];
    let copyTo = copyFrom;
    for (let at = first, row = this.size; at < end; at += RUN_WORDS, row += 1) {
      if (words[at + RUN_OFFSET] !== copyTo) {
        this.#addFrames(bytes, copyFrom, copyTo);
        copyFrom = words[at + RUN_OFFSET];
        copyTo = copyFrom;
      }
      target[at + shift + RUN_OFFSET] = this.filled + copyTo - copyFrom;
      copyTo += words[at + RUN_LENGTH];
      serials[row] = this.serialLast + 1 + row - this.size;
      stretches[row] = stretch;
    }
    this.#addFrames(bytes, copyFrom, copyTo);
    this.serialLast += count;
    this.size += count;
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
    const { words, bytes, serials, sessions, stretches, plans, receivers, size } = this;
    let kept = 0;
    let filled = 0;
    let keptStretches = 0;
    for (let row = 0, stretch = -1; row < size; row += 1) {
      const first = row;
      while (row < size && (row >= end || isRemoved[row] === 0)) row += 1;
      if (row === first) continue;
      const from = words[first * RUN_WORDS + RUN_OFFSET];
      bytes.copyWithin(filled, from, row === size ? this.filled : words[row * RUN_WORDS + RUN_OFFSET]);
      words.copyWithin(kept * RUN_WORDS, first * RUN_WORDS, row * RUN_WORDS);
      for (let moved = first; moved < row; moved += 1, kept += 1) {
        if (stretches[moved] !== stretch) {
          stretch = stretches[moved];
          plans[keptStretches] = plans[stretch];
          receivers[keptStretches] = receivers[stretch];
          keptStretches += 1;
        }
        words[kept * RUN_WORDS + RUN_OFFSET] = filled;
        filled += words[kept * RUN_WORDS + RUN_LENGTH];
        serials[kept] = serials[moved];
        sessions[kept] = sessions[moved];
        stretches[kept] = keptStretches - 1;
      }
    }
    plans.length = keptStretches;
    receivers.length = keptStretches;
    sessions.fill(null, kept, size);
    this.size = kept;
    this.filled = filled;
  }

  /** Gives back the memory that a burst has needed. @param sizeMax and `filledMax` are the most that was needed lately. */
  shrink(sizeMax: number, filledMax: number): void {
    if (this.serials.length > Math.max(ROWS_FIRST, 4 * sizeMax)) this.#resizeRows(Math.max(ROWS_FIRST, 2 * sizeMax));
    if (this.bytes.length > Math.max(BYTES_FIRST, 4 * filledMax)) this.#resizeFrames(Math.max(BYTES_FIRST, 2 * filledMax));
  }

  #addFrames(bytes: Uint8Array, from: number, to: number): void {
    if (this.filled + to - from > this.bytes.length) this.#resizeFrames(Math.max(BYTES_FIRST, 2 * this.filled + to - from));
    this.#copier.copy(this.bytes, this.frameWords, this.filled, bytes, from, to - from);
    this.filled += to - from;
  }

  #resizeRows(rows: number): void {
    const { words, serials, stretches, sessions, size } = this;
    this.words = new Int32Array(rows * RUN_WORDS);
    this.words.set(words.subarray(0, size * RUN_WORDS));
    this.serials = new Float64Array(rows);
    this.serials.set(serials.subarray(0, size));
    this.stretches = new Int32Array(rows);
    this.stretches.set(stretches.subarray(0, size));
    this.sessions = Array.from({ length: rows }, (_, row) => sessions[row] ?? null);
  }

  #resizeFrames(length: number): void {
    const frames = this.bytes.subarray(0, this.filled);
    this.bytes = new Uint8Array(length);
    this.bytes.set(frames);
    this.frameWords = wordsOf(this.bytes);
  }
}

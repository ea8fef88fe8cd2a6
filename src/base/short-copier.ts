/** Up to this length a loop over words is faster than `set`, which needs a new view of the source for each copy. */
const WORDS_BYTES_MAX = 320;
/** Below this length even a loop over bytes is faster. */
const LOOP_BYTES_MAX = 32;
/** A longer source is not kept alive for the sake of its view. */
const SOURCE_BYTES_MAX = 4 * 1024 * 1024;
const NOTHING = new Uint8Array(0);

/** Copies short ranges without creating objects, when most of them have the same source, such as the frames of one slab. */
export class ShortCopier {
  #source: Uint8Array = NOTHING;
  #words: DataView = wordsOf(NOTHING);
  /** Another source, and how many copies in a row came from it. It takes over when a view of it would pay. */
  #candidate: Uint8Array = NOTHING;
  #candidateCopies = 0;

  /** @param targetWords is `wordsOf(target)`. */
  copy(target: Uint8Array, targetWords: DataView, at: number, source: Uint8Array, from: number, length: number): void {
    if (length >= 8 && length <= WORDS_BYTES_MAX && (source === this.#source || this.#adopts(source))) {
      copyWords(targetWords, at, this.#words, from, length);
    } else if (length < LOOP_BYTES_MAX) for (let i = 0; i < length; i += 1) target[at + i] = source[from + i];
    else target.set(source.subarray(from, from + length), at);
  }

  #adopts(source: Uint8Array): boolean {
    if (source.length > SOURCE_BYTES_MAX) return false;
    this.#candidateCopies = source === this.#candidate ? this.#candidateCopies + 1 : 1;
    this.#candidate = source;
    if (this.#candidateCopies < 4) return false;
    this.#source = source;
    this.#words = wordsOf(source);
    return true;
  }
}

/** Copies eight bytes a step. The last step may overlap the one before. */
function copyWords(target: DataView, at: number, source: DataView, from: number, length: number): void {
  const last = length - 8;
  for (let next = 0; next < length; next += 8) {
    const i = Math.min(next, last);
    const word = source.getFloat64(from + i, true);
    // Every number keeps its bits, except NaN.
    if (!Number.isNaN(word)) target.setFloat64(at + i, word, true);
    else {
      target.setInt32(at + i, source.getInt32(from + i, true), true);
      target.setInt32(at + i + 4, source.getInt32(from + i + 4, true), true);
    }
  }
}

export function wordsOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

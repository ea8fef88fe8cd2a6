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
    if (length >= 4 && length <= WORDS_BYTES_MAX && (source === this.#source || this.#adopts(source))) {
      const words = this.#words;
      const last = length - 4;
      for (let i = 0; i < last; i += 4) targetWords.setInt32(at + i, words.getInt32(from + i, true), true);
      targetWords.setInt32(at + last, words.getInt32(from + last, true), true);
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

export function wordsOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

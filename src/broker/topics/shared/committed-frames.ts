import type { Sequence } from '../../../journal/ports.js';
import { frameLength } from '../../../wire/frame/frame.js';

/** The members of a queue get no more than this from one log group in a turn. */
const FRAMES_MAX = 1024;
const NO_BYTES = new Uint8Array(0);

/**
 * The frames of the records that a log group has committed in this turn, by rising sequence. A queue that keeps pace gives these to its
 * members, and need not read the log. They lie in staging slabs, so they must be forgotten before the turn ends.
 */
export class CommittedFrames {
  /** The frame that `find` has found. */
  bytes: Uint8Array = NO_BYTES;
  offset = 0;
  version: 4 | 5 = 5;
  readonly #sequences: Sequence[] = [];
  /** Twice the offset of each frame, and one more for MQTT 5. */
  readonly #places: number[] = [];
  readonly #memories: Uint8Array[] = [];
  /** The arrays keep their length, because an emptied array would have to grow again in every turn. */
  #count = 0;
  #next = 0;

  add(sequence: Sequence, count: number, bytes: Uint8Array, offset: number, version: 4 | 5): void {
    const sequences = this.#sequences;
    const first = this.#count;
    if (first + count > FRAMES_MAX || (first > 0 && sequence <= sequences[first - 1])) return;
    this.#count += count;
    for (let index = 0, at = offset; index < count; index += 1) {
      sequences[first + index] = sequence + index;
      this.#places[first + index] = 2 * at + (version === 5 ? 1 : 0);
      this.#memories[first + index] = bytes;
      if (index + 1 < count) at += frameLength(bytes, at);
    }
  }

  /** Looks for a frame behind the one that was found last. */
  find(sequence: Sequence): boolean {
    const sequences = this.#sequences;
    while (this.#next < this.#count && sequences[this.#next] < sequence) this.#next += 1;
    const index = this.#next;
    if (index === this.#count || sequences[index] !== sequence) return false;
    this.bytes = this.#memories[index];
    this.offset = this.#places[index] >>> 1;
    this.version = (this.#places[index] & 1) === 1 ? 5 : 4;
    return true;
  }

  clear(): void {
    this.#memories.fill(NO_BYTES, 0, this.#count);
    this.#count = 0;
    this.#next = 0;
    this.bytes = NO_BYTES;
  }
}

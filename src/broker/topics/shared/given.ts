import { ShortCopier, wordsOf } from '../../../base/short-copier.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';

const BYTES_FIRST = 4096;

/** What one turn gives to one member. */
export class Given {
  readonly groups: [group: GroupId, count: number][] = [];
  readonly sequences: Sequence[] = [];
  /** Where the frames of each entry of `groups` end. */
  readonly #ends: number[] = [];
  bytes: Uint8Array = new Uint8Array(BYTES_FIRST);
  #words: DataView = wordsOf(this.bytes);
  readonly #copier = new ShortCopier();
  length = 0;
  /** Not to be sent before what was written with it is durable. */
  waitsForCommit = false;

  clear(): void {
    this.groups.length = 0;
    this.sequences.length = 0;
    this.#ends.length = 0;
    this.length = 0;
    this.waitsForCommit = false;
  }

  get frames(): Uint8Array {
    return this.bytes.subarray(0, this.length);
  }

  add(group: GroupId, sequence: Sequence, frame: Uint8Array, offset: number, length: number): void {
    const last = this.groups.length - 1;
    if (last >= 0 && this.groups[last][0] === group) this.groups[last][1] += 1;
    else this.groups.push([group, 1]);
    this.sequences.push(sequence);
    const end = this.length + length;
    if (end > this.bytes.length) {
      const grown = new Uint8Array(Math.max(end, this.bytes.length * 2));
      grown.set(this.frames);
      this.bytes = grown;
      this.#words = wordsOf(grown);
    }
    this.#copier.copy(this.bytes, this.#words, this.length, frame, offset, length);
    this.length = end;
    this.#ends[this.groups.length - 1] = end;
  }

  /** Takes out the messages of these groups. @returns how many. */
  remove(lost: readonly GroupId[]): number {
    const before = this.sequences.length;
    for (let entry = this.groups.length - 1, last = before; entry >= 0; entry -= 1) {
      const [group, count] = this.groups[entry];
      last -= count;
      if (!lost.includes(group)) continue;
      const [start, end] = [this.#ends[entry - 1] ?? 0, this.#ends[entry]];
      this.bytes.copyWithin(start, end, this.length);
      this.length -= end - start;
      this.sequences.splice(last, count);
      this.groups.splice(entry, 1);
    }
    return before - this.sequences.length;
  }
}

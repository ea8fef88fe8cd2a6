import { assert } from './assert.js';
import { PackedKey, unpackKey } from './packed-key.js';
import { SharedWords } from './shared-words.js';

/*
  An ordered map from strings to bytes in shared memory. One thread writes it and all threads read it, so no thread needs its own copy. It is a
  skip list whose nodes keep every version of their value. A reader names a revision, and sees the map as it was at that revision even while
  the writer changes it.

    node       next at level h-1 | ... | next at level 0 | newest version | key (packed-key.ts)
                                                          ^ the node's address
    version    earlier version | revision, high and low word | length in bytes, or DELETED | bytes

  The writer overwrites nothing but addresses. It first completes a new node or version, and then links it with an atomic store. Readers
  therefore need no lock and no retry, and the map stays readable if the writer dies. In return, replaced versions and deleted keys keep their
  memory until the writer copies the live entries to a new map.
*/

/** A reader that names this revision sees the newest value of every key. */
export const NEWEST: number = Number.POSITIVE_INFINITY;

/** Each level has a quarter of the nodes of the level below, so twelve levels are enough for 16 million keys. */
const LEVELS = 12;
/** The address of the head node, which has no key. Before it come the two words that identify the memory, and its links for all levels. */
const HEAD = 2 + LEVELS;
const NONE = 0;
const VERSION = { earlier: 0, revisionHigh: 1, revisionLow: 2, length: 3, bytes: 4 } as const;
const DELETED = 0xffff_ffff;
const WORD_BYTES = 4;
const WORD_RANGE = 2 ** 32;

/** The value is a view of the map's memory, and stays valid. It must not be changed. */
export type MapEntry = readonly [key: string, value: Uint8Array];

export class SharedMap {
  readonly #memory: SharedWords;
  readonly #isWriter: boolean;
  readonly #key = new PackedKey();
  /** For each level, the last node before the key of the latest search. */
  readonly #before = new Uint32Array(LEVELS);
  #garbageBytes = 0;
  /** The state of a xorshift generator, which chooses the heights of nodes. */
  #dice = 0x2545_f491;

  /** @param shared the result of the writer's `share`. Without it the map is new, and the caller is its writer. */
  constructor(shared?: ArrayBufferLike) {
    this.#memory = new SharedWords(shared);
    this.#isWriter = shared === undefined;
    if (this.#isWriter) assert(this.#memory.allocate(LEVELS + 1) + LEVELS === HEAD, 'the head is the first block');
  }

  /** The bytes that the writer has allocated, including garbage. */
  get usedBytes(): number {
    return this.#memory.usedBytes;
  }

  /** The bytes of replaced values and deleted keys, approximately. Only the writer counts them. */
  get garbageBytes(): number {
    return this.#garbageBytes;
  }

  share(): SharedArrayBuffer {
    return this.#memory.share();
  }

  hasMemoryOf(other: SharedMap): boolean {
    return this.#memory.isSameAs(other.#memory);
  }

  get(key: string, revision: number): Uint8Array | null {
    const node = this.#seek(key);
    return this.#hasKey(node) ? this.#valueOf(node, revision) : null;
  }

  /** Yields the entries from the first key that is not below `from`, and before `to`. The map may change between two entries. */
  *entries(from: string, to: string, revision: number): Generator<MapEntry, undefined> {
    const memory = this.#memory;
    for (let node = this.#seek(from); node !== NONE; node = memory.follow(node - 1)) {
      const value = this.#valueOf(node, revision);
      const key = unpackKey(memory.words, node + 1);
      if (key >= to) return;
      if (value !== null) yield [key, value];
    }
  }

  /**
   * Copies the newest values of up to `count` keys to another map, beginning at `from`. Deleted keys are not copied, but they count towards
   * `count`, so that the work of one call is bounded.
   * @returns the next key, or null at the end.
   */
  copyTo(target: SharedMap, from: string, count: number): string | null {
    const memory = this.#memory;
    let left = count;
    for (let node = this.#seek(from); node !== NONE; node = memory.follow(node - 1)) {
      const key = unpackKey(memory.words, node + 1);
      if (left === 0) return key;
      left -= 1;
      const value = this.#valueOf(node, NEWEST);
      if (value !== null) target.set(key, value, 0);
    }
    return null;
  }

  /**
   * @param value null deletes the key.
   * @param revision must be higher than any revision that another thread is reading, or that thread would see the change too early.
   */
  set(key: string, value: Uint8Array | null, revision: number): void {
    assert(this.#isWriter, 'only its writer changes a shared map');
    const memory = this.#memory;
    const found = this.#seek(key);
    if (!this.#hasKey(found)) {
      if (value !== null) this.#insert(this.#writeVersion(NONE, value, revision));
      return;
    }
    const earlier = memory.words[found];
    const length = memory.words[earlier + VERSION.length];
    const deletedWords = value === null ? this.#key.length + 2 : 0;
    this.#garbageBytes += (VERSION.bytes + deletedWords) * WORD_BYTES + (length === DELETED ? 0 : length);
    memory.publish(found, this.#writeVersion(earlier, value, revision));
  }

  /** Returns the first node whose key is at least `text`, and leaves the key and its predecessors in `#key` and `#before`. */
  #seek(text: string): number {
    const memory = this.#memory;
    const key = this.#key;
    key.set(text);
    let node = HEAD;
    let next = NONE;
    for (let level = LEVELS - 1; level >= 0; level -= 1) {
      const notBelow = next;
      next = memory.follow(node - 1 - level);
      while (next !== NONE && next !== notBelow && key.compareStored(memory.words, next + 1) < 0) {
        node = next;
        next = memory.follow(node - 1 - level);
      }
      this.#before[level] = node;
    }
    return next;
  }

  /** Whether the node has the key of the latest search. */
  #hasKey(node: number): boolean {
    return node !== NONE && this.#key.compareStored(this.#memory.words, node + 1) === 0;
  }

  #valueOf(node: number, revision: number): Uint8Array | null {
    const memory = this.#memory;
    let version = memory.follow(node);
    const { words, bytes } = memory; // The memory grows, but earlier versions have lower addresses and so lie within these views.
    while (version !== NONE && words[version + VERSION.revisionHigh] * WORD_RANGE + words[version + VERSION.revisionLow] > revision)
      version = words[version + VERSION.earlier];
    if (version === NONE || words[version + VERSION.length] === DELETED) return null;
    const start = (version + VERSION.bytes) * WORD_BYTES;
    return bytes.subarray(start, start + words[version + VERSION.length]);
  }

  #writeVersion(earlier: number, value: Uint8Array | null, revision: number): number {
    const version = this.#memory.allocate(VERSION.bytes + Math.ceil((value?.length ?? 0) / WORD_BYTES));
    const { words, bytes } = this.#memory;
    words[version + VERSION.earlier] = earlier;
    words[version + VERSION.revisionHigh] = Math.floor(revision / WORD_RANGE);
    words[version + VERSION.revisionLow] = revision % WORD_RANGE;
    words[version + VERSION.length] = value?.length ?? DELETED;
    if (value !== null && value.length > 0) bytes.set(value, (version + VERSION.bytes) * WORD_BYTES);
    return version;
  }

  /** Adds a node for the key of the latest search. It is linked from the lowest level up, so a reader that finds it can always descend from it. */
  #insert(version: number): void {
    const memory = this.#memory;
    const key = this.#key;
    const height = this.#drawHeight();
    const node = memory.allocate(height + 1 + key.length) + height;
    const { words } = memory;
    words[node] = version;
    for (let index = 0; index < key.length; index += 1) words[node + 1 + index] = key.words[index];
    for (let level = 0; level < height; level += 1) words[node - 1 - level] = words[this.#before[level] - 1 - level];
    for (let level = 0; level < height; level += 1) memory.publish(this.#before[level] - 1 - level, node);
  }

  #drawHeight(): number {
    this.#dice ^= this.#dice << 13;
    this.#dice ^= this.#dice >>> 17;
    this.#dice ^= this.#dice << 5;
    return Math.min(LEVELS, 1 + (Math.clz32(this.#dice) >>> 1));
  }
}

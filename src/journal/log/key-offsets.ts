import { randomInt } from 'node:crypto';
import { hashOfBytes } from '../../base/fnv.js';
import type { BatchView } from '../batch/batch-view.js';
import type { Offset } from '../ports.js';

export const NO_OFFSET: Offset = -1;

const KEYS_FIRST = 16;
/** A slot has the hash of a key, and the key's number plus one. A free slot has zero there. */
const SLOT_WORDS = 2;
/** The numbers of a key: its offset, and where its bytes end. */
const KEY_NUMBERS = 2;
const BYTES_GROWTH = 1.5;
/** The slots and numbers of a key, just after they have doubled. */
const KEY_EXTRA_BYTES = 2 * (2 * SLOT_WORDS * Int32Array.BYTES_PER_ELEMENT + KEY_NUMBERS * Float64Array.BYTES_PER_ELEMENT);

/** The most memory that `KeyOffsets` holds for a key of this length. */
export function memoryOfKey(length: number): number {
  return BYTES_GROWTH * length + KEY_EXTRA_BYTES;
}

type Keyed = Pick<BatchView, 'recordsBytes' | 'keyOffset' | 'keyLength'>;

/** An offset for each key of some records. A `Map` would need a string for each record, and V8 interns each string that it looks up. */
export class KeyOffsets {
  size = 0;
  /** Random, so that a producer cannot choose keys that collide. */
  readonly #seed = randomInt(2 ** 31);
  /** At most half of the slots are used. */
  #slots = new Int32Array(2 * KEYS_FIRST * SLOT_WORDS);
  #numbers = new Float64Array(KEYS_FIRST * KEY_NUMBERS);
  /** The keys, one behind the other. */
  #bytes = new Uint8Array(0);

  /** @returns NO_OFFSET if the record's key has none. */
  get(record: Keyed): Offset {
    const key = this.#slots[this.#slotOf(record, this.#hashOf(record)) + 1] - 1;
    return key < 0 ? NO_OFFSET : this.#numbers[key * KEY_NUMBERS];
  }

  /** @returns the offset that the record's key had before, or NO_OFFSET. */
  replace(record: Keyed, offset: Offset): Offset {
    const hash = this.#hashOf(record);
    const slot = this.#slotOf(record, hash);
    const key = this.#slots[slot + 1] - 1;
    if (key < 0) {
      this.#add(record, offset, slot, hash);
      return NO_OFFSET;
    }
    const before = this.#numbers[key * KEY_NUMBERS];
    this.#numbers[key * KEY_NUMBERS] = offset;
    return before;
  }

  ascendingOffsets(): Float64Array {
    return Float64Array.from({ length: this.size }, (_, key) => this.#numbers[key * KEY_NUMBERS]).sort();
  }

  #hashOf({ recordsBytes, keyOffset, keyLength }: Keyed): number {
    const hash = hashOfBytes(recordsBytes, keyOffset, keyOffset + keyLength, this.#seed);
    return hash ^ (hash >>> 15); // The low bits choose the slot, and those of FNV depend only on the low bits of each byte.
  }

  /** Finds the slot that has the key, or else the free one where it belongs. */
  #slotOf(record: Keyed, hash: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let slot = (hash * SLOT_WORDS) & mask;
    while (slots[slot + 1] !== 0 && !(slots[slot] === hash && this.#isKey(slots[slot + 1] - 1, record))) slot = (slot + SLOT_WORDS) & mask;
    return slot;
  }

  #isKey(key: number, { recordsBytes, keyOffset, keyLength }: Keyed): boolean {
    const bytes = this.#bytes;
    const start = this.#startOf(key);
    if (this.#startOf(key + 1) - start !== keyLength) return false;
    for (let at = 0; at < keyLength; at += 1) if (bytes[start + at] !== recordsBytes[keyOffset + at]) return false;
    return true;
  }

  #startOf(key: number): number {
    return key === 0 ? 0 : this.#numbers[key * KEY_NUMBERS - 1];
  }

  #add({ recordsBytes, keyOffset, keyLength }: Keyed, offset: Offset, slot: number, hash: number): void {
    const start = this.#startOf(this.size);
    const end = start + keyLength;
    if (end > this.#bytes.length) {
      const bytes = new Uint8Array(Math.ceil(BYTES_GROWTH * end));
      bytes.set(this.#bytes);
      this.#bytes = bytes;
    }
    this.#bytes.set(recordsBytes.subarray(keyOffset, keyOffset + keyLength), start);
    this.#numbers[this.size * KEY_NUMBERS] = offset;
    this.#numbers[this.size * KEY_NUMBERS + 1] = end;
    this.size += 1;
    this.#slots[slot] = hash;
    this.#slots[slot + 1] = this.size;
    if (this.size * KEY_NUMBERS === this.#numbers.length) this.#grow();
  }

  #grow(): void {
    const numbers = new Float64Array(2 * this.#numbers.length);
    numbers.set(this.#numbers);
    this.#numbers = numbers;
    const old = this.#slots;
    const slots = new Int32Array(2 * old.length);
    const mask = slots.length - 1;
    for (let from = 0; from < old.length; from += SLOT_WORDS) {
      if (old[from + 1] === 0) continue;
      let slot = (old[from] * SLOT_WORDS) & mask;
      while (slots[slot + 1] !== 0) slot = (slot + SLOT_WORDS) & mask;
      slots[slot] = old[from];
      slots[slot + 1] = old[from + 1];
    }
    this.#slots = slots;
  }
}

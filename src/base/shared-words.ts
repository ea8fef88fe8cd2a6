import { threadId } from 'node:worker_threads';
import { assert } from './assert.js';

const WORD_BYTES = 4;
const FIRST_BYTES = 4096;
/** Memory stays private up to this size unless it is shared, so that small maps reserve no address space. */
const PRIVATE_BYTES_MAX = 256 * 1024;
/** A view of bytes must be shorter than 4 GiB. Only the pages that were written take memory. */
const BYTES_MAX = 2 ** 32 - 2 ** 16;
/** The first two words identify the memory within the process, so no block has the address 0. */
const IDENTITY_WORDS = 2;

let sharedCount = 0;

/**
 * Memory that one thread allocates blocks from, and that other threads read. It grows in place, and no block is ever freed. An address counts
 * words of 32 bits.
 *
 * Invariant: no block spans a length that the memory once had. A reader whose views contain the address of a block therefore sees all of it.
 */
export class SharedWords {
  words: Uint32Array;
  bytes: Uint8Array;
  #buffer: ArrayBufferLike;
  #used = IDENTITY_WORDS;

  /** @param shared the result of `share` on another thread. Without it the memory is new, and the caller is its writer. */
  constructor(shared?: ArrayBufferLike) {
    this.#buffer = shared ?? new ArrayBuffer(FIRST_BYTES);
    this.words = new Uint32Array(this.#buffer, 0, this.#buffer.byteLength / WORD_BYTES);
    this.bytes = new Uint8Array(this.#buffer, 0, this.words.byteLength);
  }

  /** Only the writer knows it. */
  get usedBytes(): number {
    return this.#used * WORD_BYTES;
  }

  /** Each message between threads makes a new object for the same memory, so the objects cannot be compared. */
  isSameAs(other: SharedWords): boolean {
    return this.words[0] === other.words[0] && this.words[1] === other.words[1];
  }

  /** Returns the address of a block of zeros. It may replace `words` and `bytes`. @throws RangeError if the memory would exceed 4 GiB. */
  allocate(count: number): number {
    if (this.#used + count > this.words.length) this.#grow(count);
    const address = this.#used;
    this.#used += count;
    return address;
  }

  /** Reads an address that the writer has published, and makes sure that `words` and `bytes` contain its block. */
  follow(at: number): number {
    const address = Atomics.load(this.words, at);
    if (address >= this.words.length) {
      this.#view(this.#buffer);
      assert(address < this.words.length, 'a published address is within the memory');
    }
    return address;
  }

  /** Stores the address of a block that is completely written. */
  publish(at: number, address: number): void {
    Atomics.store(this.words, at, address);
  }

  /** Returns the memory for other threads. */
  share(): SharedArrayBuffer {
    if (this.#buffer instanceof SharedArrayBuffer) return this.#buffer;
    const shared = new SharedArrayBuffer(this.bytes.length, { maxByteLength: BYTES_MAX });
    this.#moveTo(shared);
    sharedCount += 1;
    this.words.set([threadId, sharedCount]);
    return shared;
  }

  #grow(count: number): void {
    const { length } = this.bytes;
    const needed = length + count * WORD_BYTES;
    if (needed > BYTES_MAX) throw new RangeError('the shared memory has reached its limit of 4 GiB');
    const grown = Math.min(BYTES_MAX, Math.max(needed, 2 * length));
    if (this.#buffer instanceof SharedArrayBuffer || grown > PRIVATE_BYTES_MAX) {
      const shared = this.share();
      shared.grow(grown);
      this.#view(shared);
    } else this.#moveTo(new ArrayBuffer(grown));
    this.#used = length / WORD_BYTES;
  }

  #moveTo(buffer: ArrayBufferLike): void {
    const { bytes } = this;
    this.#view(buffer);
    this.bytes.set(bytes);
  }

  /** The views have fixed lengths, because views that follow the length of their buffer are slow. */
  #view(buffer: ArrayBufferLike): void {
    this.#buffer = buffer;
    this.words = new Uint32Array(buffer, 0, buffer.byteLength / WORD_BYTES);
    this.bytes = new Uint8Array(buffer, 0, this.words.byteLength);
  }
}

import { hashOfText } from '../../../base/fnv.js';
import type { SessionPlaces } from '../../../broker/topics/sessions/ports.js';

/*
  Which shard has a persistent session in memory, as far as a small table in shared memory can tell. The hash of a session's key chooses its
  cell, and a later session takes the cell of an earlier one:

    bits 0 to 8    the shard, plus 1; 0 in a free cell
    bit 9          the session is large, and only another large one takes its cell
    bits 16 to 31  the rest of the hash

  A wrong or missing answer only means that the session moves to its client's shard.
*/
const CELLS = 2 ** 16;
const SHARD_MASK = 0x1ff;
const LARGE = 0x200;
const HASH_MASK = ~(CELLS - 1);
const LARGE_SUBSCRIPTIONS_MIN = 64;

export class PlaceCells implements SessionPlaces {
  readonly #cells: Int32Array;
  readonly #self: number;

  constructor(memory: SharedArrayBuffer, self: number) {
    this.#cells = new Int32Array(memory);
    this.#self = self;
  }

  static createMemory(): SharedArrayBuffer {
    return new SharedArrayBuffer(CELLS * Int32Array.BYTES_PER_ELEMENT);
  }

  note(key: string, subscriptions: number): void {
    const hash = hashOfText(key);
    const known = Atomics.load(this.#cells, hash & (CELLS - 1));
    const size = subscriptions >= LARGE_SUBSCRIPTIONS_MIN ? LARGE : 0;
    if ((known & LARGE) > size && ((known ^ hash) & HASH_MASK) !== 0) return;
    Atomics.store(this.#cells, hash & (CELLS - 1), (hash & HASH_MASK) | size | (this.#self + 1));
  }

  forget(key: string): void {
    const hash = hashOfText(key);
    const known = Atomics.load(this.#cells, hash & (CELLS - 1));
    if (shardIn(known, hash) === this.#self) Atomics.compareExchange(this.#cells, hash & (CELLS - 1), known, 0);
  }

  /** @returns -1 unless another shard has the session. */
  otherShardOf(key: string): number {
    const hash = hashOfText(key);
    const shard = shardIn(Atomics.load(this.#cells, hash & (CELLS - 1)), hash);
    return shard === this.#self ? -1 : shard;
  }
}

function shardIn(cell: number, hash: number): number {
  return ((cell ^ hash) & HASH_MASK) === 0 ? (cell & SHARD_MASK) - 1 : -1;
}

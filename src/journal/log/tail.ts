import { assert } from '../../base/assert.js';
import { CHUNK_ROWS, Column } from './column.js';
import { type EntryMemory, heldBytes } from './entry-builder.js';

/** The number of dropped rows at the front of a list at which they are removed from it. */
const FRONT_MAX = 4 * CHUNK_ROWS;

/** Entries of one group, by index, in columns: a hundred thousand views would keep the garbage collector busy. Those before `head` are gone. */
interface GroupTail {
  /** Index of the first row. */
  first: number;
  head: number;
  /** Null: it is gone. */
  readonly memories: (ArrayBufferLike | null)[];
  readonly offsets: Column;
  readonly lengths: Column;
}

/*
  The last entries of a lane, in memory, for readers that are close behind. The oldest goes first; what is not durable yet stays.

    group 0   first 17   [17] [18] [19]
    group 1   first 4    [4] [5]               order: 0 1 0 0 1
*/
export class Tail {
  readonly #groups = new Map<number, GroupTail>();
  readonly #memory: EntryMemory;
  readonly #bytesMax: number;
  /** The groups of the entries as they came, from `#front` on. */
  readonly #order = new Column();
  #front = 0;
  /** Entries at the front that may go. */
  #settled = 0;
  /** What the entries occupy, which may be more than they say: long ones have memory in powers of two. */
  bytes = 0;

  constructor(memory: EntryMemory, bytesMax: number) {
    this.#memory = memory;
    this.#bytesMax = bytesMax;
  }

  /** A new entry, which is not durable yet: the next of its group. */
  add(group: number, index: number, { buffer, byteOffset, length }: Uint8Array): void {
    let tail = this.#groups.get(group);
    if (tail === undefined) {
      tail = { first: index, head: 0, memories: [], offsets: new Column(), lengths: new Column() };
      this.#groups.set(group, tail);
    }
    assert(tail.first + tail.lengths.length === index, 'indexes of a group have no gaps');
    tail.memories.push(buffer);
    tail.offsets.push(byteOffset);
    tail.lengths.push(length);
    this.#order.push(group);
    this.bytes += heldBytes(buffer, length);
  }

  /** The oldest `count` entries of those that were under way are durable. */
  settle(count: number): void {
    this.#settled += count;
    while (this.bytes > this.#bytesMax && this.#settled > 0) this.#dropFirst();
  }

  /** All that are not durable are lost: the next ones have their indexes. */
  takeBack(): void {
    while (this.#order.length > this.#front + this.#settled) {
      const tail = this.#tailOf(this.#order.pop());
      this.#release(tail, tail.lengths.length - 1);
      for (const column of [tail.memories, tail.offsets, tail.lengths]) column.pop();
    }
  }

  /** The entry was written again, with less in it: whoever wants it reads that. */
  forget(group: number, index: number): void {
    if (!this.has(group, index)) return;
    const tail = this.#tailOf(group);
    this.#release(tail, index - tail.first);
  }

  has(group: number, index: number): boolean {
    const tail = this.#groups.get(group);
    return tail !== undefined && memoryAt(tail, index - tail.first) !== null;
  }

  find(group: number, index: number): Uint8Array | null {
    const tail = this.#groups.get(group);
    if (tail === undefined) return null;
    const row = index - tail.first;
    const memory = memoryAt(tail, row);
    return memory === null ? null : new Uint8Array(memory, tail.offsets.get(row), tail.lengths.get(row));
  }

  #tailOf(group: number): GroupTail {
    const tail = this.#groups.get(group);
    assert(tail !== undefined, 'every entry is of a group');
    return tail;
  }

  #dropFirst(): void {
    const tail = this.#tailOf(this.#order.get(this.#front));
    this.#front += 1;
    this.#settled -= 1;
    this.#release(tail, tail.head);
    tail.head += 1;
    if (tail.head === FRONT_MAX) {
      tail.memories.splice(0, FRONT_MAX);
      tail.offsets.dropFirst(FRONT_MAX);
      tail.lengths.dropFirst(FRONT_MAX);
      tail.first += FRONT_MAX;
      tail.head = 0;
    }
    if (this.#front === FRONT_MAX) {
      this.#order.dropFirst(FRONT_MAX);
      this.#front = 0;
    }
  }

  #release(tail: GroupTail, row: number): void {
    const memory = tail.memories[row];
    if (memory === null) return;
    tail.memories[row] = null;
    const held = heldBytes(memory, tail.lengths.get(row));
    this.bytes -= held;
    if (held === memory.byteLength) this.#memory.give(new Uint8Array(memory));
  }
}

function memoryAt({ head, memories }: GroupTail, row: number): ArrayBufferLike | null {
  return row < head || row >= memories.length ? null : memories[row];
}

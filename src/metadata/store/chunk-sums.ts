import type { Task } from '../../base/task.js';
import { type StateTableStore, StoreError } from '../../storage/ports.js';
import { crc32c } from '../../wire/crc32c.js';
import { ROW, rowKey, SLOT_COUNT } from './rows.js';

/** The running checksum of the chunks that have been read from one snapshot slot. It grows by one chunk at a time, so no turn is long. */
export class ChunkSums {
  /** Element n is the CRC-32C of the first n chunks. */
  readonly #sums: number[] = [0];

  get count(): number {
    return this.#sums.length - 1;
  }

  /** Returns the checksum of the first `count` chunks, or null if fewer have been read. */
  of(count: number): number | null {
    return this.#sums[count] ?? null;
  }

  /** Reads the next chunk of the slot. @returns false if it is missing or damaged. */
  readNext(table: StateTableStore, slot: number): boolean {
    const bytes = intactRow(table, rowKey(ROW.chunk, slot, this.count));
    if (bytes === null) return false;
    this.#sums.push(crc32c(bytes, 0, bytes.length, this.#sums[this.count]));
    return true;
  }
}

/** Reads each slot up to its first missing or damaged chunk, one chunk in each step. */
export function* sumSlots(table: StateTableStore): Task<readonly ChunkSums[]> {
  const slots = Array.from({ length: SLOT_COUNT }, () => new ChunkSums());
  for (const [slot, sums] of slots.entries()) while (sums.readNext(table, slot)) yield;
  return slots;
}

/** Returns null if the row is missing or damaged. */
export function intactRow(table: StateTableStore, key: Uint8Array): Uint8Array | null {
  try {
    return table.get(key);
  } catch (error) {
    if (error instanceof StoreError && error.fault === 'corrupt') return null;
    throw error;
  }
}

import { RUN_BYTES_MAX, writeInteger, writeRun } from '../index/run-codec.js';

const BYTES_FIRST = 128;

/** Writes the integers and runs of ../index/run-codec.ts into memory that grows. */
export class IntegerWriter {
  #bytes = new Uint8Array(BYTES_FIRST);
  #length = 0;

  write(...integers: readonly number[]): void {
    this.#reserve(integers.length * RUN_BYTES_MAX);
    for (const integer of integers) this.#length = writeInteger(this.#bytes, this.#length, integer);
  }

  writeRun(gap: number, count: number): void {
    this.#reserve(RUN_BYTES_MAX);
    this.#length = writeRun(this.#bytes, this.#length, gap, count);
  }

  /** Writes the length of the bytes, and then the bytes. */
  writeBytes(bytes: Uint8Array): void {
    this.write(bytes.length);
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /** Returns a copy of what was written, and starts again. */
  take(): Uint8Array {
    const bytes = this.#bytes.slice(0, this.#length);
    this.#length = 0;
    return bytes;
  }

  #reserve(more: number): void {
    if (this.#length + more <= this.#bytes.length) return;
    const grown = new Uint8Array(this.#bytes.length * 2 + more);
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
  }
}

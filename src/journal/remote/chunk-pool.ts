export const CHUNK_BYTES: number = 256 * 1024;

/**
 * The memory in which objects are built. It is shared, so the storage thread reads it where it is. Memory that is allocated and moved
 * for each upload makes both threads collect their whole heaps about every 12 MiB, which costs more than the upload itself.
 */
export class ChunkPool {
  #spare: Uint8Array[] = [];

  take(): Uint8Array {
    return this.#spare.pop() ?? new Uint8Array(new SharedArrayBuffer(CHUNK_BYTES));
  }

  /** The upload of these pieces has ended. A request that still reads one writes an object that no manifest will name. */
  give(pieces: readonly Uint8Array[]): void {
    for (const { buffer } of pieces) if (buffer instanceof SharedArrayBuffer) this.#spare.push(new Uint8Array(buffer));
  }

  clear(): void {
    this.#spare = [];
  }
}

import type { MemoryDisk, MemorySegment } from '../../../../src/storage/memory-disk.js';

/** Each store has a write-ahead log of this size. */
export const STORE_BYTES: number = 2 * 2 ** 20;

/** A disk whose free space follows from what the stores on it hold. */
export class FiniteDisk {
  totalBytes: number;
  /** The extremes since they were last reset. */
  freeBytesMin: number = Number.POSITIVE_INFINITY;
  dataBytesMax = 0;
  readonly #stores: ReadonlyMap<string, MemoryDisk>;

  constructor(totalBytes: number, stores: ReadonlyMap<string, MemoryDisk>) {
    this.totalBytes = totalBytes;
    this.#stores = stores;
  }

  /** The segments and tables. A segment that several lanes share counts once. */
  get dataBytes(): number {
    const counted = new Set<object>();
    let bytes = 0;
    for (const { table, segments } of this.#stores.values()) {
      bytes += table.bytes;
      for (const segment of segments.values()) {
        const file = fileOf(segment);
        if (!counted.has(file)) bytes += segment.bytes;
        counted.add(file);
      }
    }
    return bytes;
  }

  get freeBytes(): number {
    const { dataBytes } = this;
    const freeBytes = Math.max(0, this.totalBytes - this.#stores.size * STORE_BYTES - dataBytes);
    this.dataBytesMax = Math.max(this.dataBytesMax, dataBytes);
    this.freeBytesMin = Math.min(this.freeBytesMin, freeBytes);
    return freeBytes;
  }

  linksOf(segment: MemorySegment): number {
    const isShared = (other: MemorySegment | undefined): boolean => other !== undefined && fileOf(other) === fileOf(segment);
    return [...this.#stores.values()].filter(({ segments }) => isShared(segments.get(segment.id))).length;
  }
}

/** Linked segments share the memory of their entries. */
function fileOf(segment: MemorySegment): object {
  for (const { bytes } of segment.groups.values()) if (bytes.length > 0) return bytes[0];
  return segment;
}

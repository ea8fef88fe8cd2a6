import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import type { ObjectError } from '../../../storage/objects/ports.js';
import { Extent } from './extent.js';

const EXTENT_BYTES_MAX = 8 * 2 ** 20;
const FILES_MAX = 8192;
/** An extent with unread bytes is kept for its reader for this long after its last use. */
const WANTED_MS = 10_000;
/** After a write has failed, readers bypass the cache for this long. */
const PAUSE_MS = 5000;

export interface DiskCacheOptions {
  readonly directory: string;
  readonly limits: () => { readonly cacheBytes: number; readonly freeBytesMin: number };
  /** Null if the disk cannot be measured. */
  readonly freeBytes: () => number | null;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Decides which extents are on the disk. Readers cannot evict what others are about to read: when there are many, extents get shorter, and when
 * there is still no room, a reader gets no extent and asks the store for its own range.
 */
export class DiskCache {
  /** The full length of all extents, including the parts that have not come yet. */
  bytes = 0;
  readonly #options: DiskCacheOptions;
  /** The least recently used comes first. */
  readonly #extents = new Set<Extent>();
  /** The extents of one object never overlap. */
  readonly #byName = new Map<string, Set<Extent>>();
  #fileLast = 0;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: DiskCacheOptions) {
    this.#options = options;
    try {
      rmSync(options.directory, { recursive: true, force: true });
    } catch (error) {
      options.log.warn('storage.cache-not-cleared', 'cannot delete the old cache of the remote store', { error });
    }
  }

  find(name: string, position: number): Extent | null {
    for (const extent of this.#byName.get(name) ?? []) if (extent.offset <= position && position < extent.end) return extent;
    return null;
  }

  touch(extent: Extent): void {
    extent.usedMs = this.#options.clock.monotonicMs();
    if (this.#extents.delete(extent)) this.#extents.add(extent);
  }

  /**
   * Makes room for an extent that begins at `offset`, reaches `neededTo` and may reach `aheadTo`. It ends earlier if another extent begins there.
   * @returns null if there is no room.
   */
  add(name: string, offset: number, neededTo: number, aheadTo: number): Extent | null {
    const { directory, clock } = this.#options;
    if (clock.monotonicMs() < this.#pausedUntilMs) return null;
    const capacity = this.#capacity();
    const wanted = [...this.#extents].filter((extent) => this.#isWanted(extent));
    // Wanted extents get half of the cache, so that there is room for new readers and for those that follow another.
    const share = Math.min(EXTENT_BYTES_MAX, Math.floor(capacity / (2 * (wanted.length + 2))));
    let end = Math.max(neededTo, Math.min(aheadTo, offset + share));
    for (const other of this.#byName.get(name) ?? []) if (other.offset > offset) end = Math.min(end, other.offset);
    const wantedBytes = wanted.reduce((sum, extent) => sum + extent.end - extent.offset, 0);
    if (end <= offset || wantedBytes + end - offset > capacity || wanted.length >= FILES_MAX) return null;
    this.#evict(capacity - (end - offset), FILES_MAX - 1, (extent) => !this.#isWanted(extent));
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
    } catch {
      this.pause();
      return null;
    }
    this.#fileLast += 1;
    const extent = new Extent(join(directory, String(this.#fileLast)), name, offset, end);
    this.#extents.add(extent);
    this.#byName.set(name, (this.#byName.get(name) ?? new Set<Extent>()).add(extent));
    this.bytes += end - offset;
    this.touch(extent);
    return extent;
  }

  /** @param error see `Extent.drop`. */
  drop(extent: Extent, error: ObjectError | null = null): void {
    if (!this.#extents.delete(extent)) return;
    const siblings = this.#byName.get(extent.name);
    siblings?.delete(extent);
    if (siblings?.size === 0) this.#byName.delete(extent.name);
    this.bytes -= extent.end - extent.offset;
    extent.drop(error);
  }

  dropObject(name: string): void {
    for (const extent of this.#byName.get(name) ?? []) this.drop(extent);
  }

  /** The disk has refused a write. */
  pause(): void {
    const { clock, log, directory } = this.#options;
    if (!Number.isFinite(this.#pausedUntilMs))
      log.warn('storage.cache-failed', 'cannot write the cache of the remote store; reads bypass it meanwhile', { directory });
    this.#pausedUntilMs = clock.monotonicMs() + PAUSE_MS;
  }

  /** Gives space back when the disk fills or the limit was lowered. */
  tick(): void {
    if (this.#extents.size > 0) this.#evict(this.#capacity(), FILES_MAX, () => true);
  }

  #capacity(): number {
    const { cacheBytes, freeBytesMin } = this.#options.limits();
    if (cacheBytes === 0) return 0;
    let writtenBytes = 0;
    for (const { filledTo, offset } of this.#extents) writtenBytes += filledTo - offset;
    return Math.max(0, Math.min(cacheBytes, writtenBytes + (this.#options.freeBytes() ?? 0) - freeBytesMin));
  }

  #isWanted({ state, readTo, end, usedMs }: Extent): boolean {
    return state === 'filling' || (readTo < end && this.#options.clock.monotonicMs() - usedMs < WANTED_MS);
  }

  #evict(bytesMax: number, filesMax: number, mayGo: (extent: Extent) => boolean): void {
    for (const extent of this.#extents) {
      if (this.bytes <= bytesMax && this.#extents.size <= filesMax) return;
      if (mayGo(extent)) this.drop(extent);
    }
  }
}

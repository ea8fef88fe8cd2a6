import { checksum } from '../../../storage/checksum.js';
import { type ByteRange, ObjectError, type ObjectRange } from '../../../storage/objects/ports.js';
import type { DiskCache } from './disk-cache.js';
import type { Extent } from './extent.js';
import { Gate } from './gate.js';
import type { StoreHealth } from './store-health.js';
import { type Call, objectErrorOf, type StoreRequests } from './store-requests.js';

/** Each download takes a socket and a file, out of the descriptors that the node reserves for itself. */
const DOWNLOADS_MAX = 24;
/** Limits of the ranges that are being put together in memory. */
const LOADS_MAX = 1024;
const LOAD_BYTES_MAX = 64 * 2 ** 20;

/** Loads checked ranges of objects, through the disk cache where it has room and straight from the store where it has not. */
export class RangeLoader {
  hits = 0;
  misses = 0;
  readonly #requests: StoreRequests;
  readonly #health: StoreHealth;
  readonly #cache: DiskCache;
  readonly #downloads = new Gate(DOWNLOADS_MAX);
  readonly #loads = new Gate(LOADS_MAX, LOAD_BYTES_MAX);
  /** Downloads that bypass the cache, by their range. */
  readonly #direct = new Map<string, Promise<Uint8Array>>();

  constructor(requests: StoreRequests, health: StoreHealth, cache: DiskCache) {
    this.#requests = requests;
    this.#health = health;
    this.#cache = cache;
  }

  load(range: ObjectRange): Promise<Uint8Array> {
    const call = this.#requests.begin('read');
    return this.#loads.run(range.length, this.#requests.timeLeftMs(call), async () => {
      const outcome = { isHit: true };
      try {
        const cached = await this.#loadCached(call, range, outcome);
        if (cached !== null) return cached;
        outcome.isHit = false;
        return await this.#loadDirect(call, range);
      } catch (error) {
        outcome.isHit = false;
        throw error;
      } finally {
        if (outcome.isHit) this.hits += 1;
        else this.misses += 1;
      }
    });
  }

  /** The range may span several extents. @returns null if the cache cannot provide the right bytes. */
  async #loadCached(call: Call, range: ObjectRange, outcome: { isHit: boolean }): Promise<Uint8Array | null> {
    const { name, offset, length, aheadTo } = range;
    const end = offset + length;
    const bytes = new Uint8Array(length);
    const used: Extent[] = [];
    let isRead = true;
    for (let position = offset; position < end && isRead; position = used[used.length - 1].end) {
      const known = this.#cache.find(name, position);
      const extent = known ?? this.#startExtent(call, name, position, end, aheadTo);
      if (extent === null) return null;
      outcome.isHit &&= known !== null;
      used.push(extent);
      this.#cache.touch(extent);
      isRead = await extent.read(position, bytes.subarray(position - offset, Math.min(end, extent.end) - offset));
    }
    if (isRead && isIntact(bytes, range)) {
      if (used.length > 0) this.#maybeReadAhead(used[used.length - 1], range);
      return bytes;
    }
    if (isRead) this.#requests.counts.failures.damaged += 1;
    for (const extent of used) this.#cache.drop(extent);
    return null;
  }

  /** Starts the next extent when the reader is past the middle of its own. An extent shorter than the reader's range would only add a request. */
  #maybeReadAhead(extent: Extent, { name, offset, length, aheadTo }: ObjectRange): void {
    const next = extent.end;
    if ((offset + length) * 2 <= extent.offset + next || next >= aheadTo || this.#cache.find(name, next) !== null) return;
    if (!this.#downloads.hasRoom || this.#health.isFailing('read')) return;
    this.#startExtent(this.#requests.begin('read'), name, next, Math.min(aheadTo, next + length), aheadTo);
  }

  #startExtent(call: Call, name: string, offset: number, neededTo: number, aheadTo: number): Extent | null {
    const extent = this.#cache.add(name, offset, neededTo, aheadTo);
    if (extent !== null) void this.#fill(call, extent);
    return extent;
  }

  async #fill(call: Call, extent: Extent): Promise<void> {
    const take = (piece: Uint8Array): void => {
      if (extent.state !== 'filling' || extent.append(piece)) return;
      this.#cache.drop(extent);
      this.#cache.pause();
    };
    try {
      // An attempt continues where the one before it was cut.
      await this.#download(call, extent.name, take, () =>
        extent.state === 'filling' ? { offset: extent.filledTo, length: extent.end - extent.filledTo } : null,
      );
      if (extent.state === 'filling') this.#cache.drop(extent);
    } catch (thrown) {
      const error = objectErrorOf(thrown);
      // An object that is too short for the extent may still have the ranges that its readers want.
      this.#cache.drop(extent, error.fault === 'damaged' ? null : error);
    }
  }

  async #loadDirect(call: Call, range: ObjectRange): Promise<Uint8Array> {
    const key = `${range.name} ${range.offset} ${range.length} ${range.checksum}`;
    let loading = this.#direct.get(key);
    if (loading === undefined) {
      loading = this.#downloadChecked(call, range).finally(() => this.#direct.delete(key));
      this.#direct.set(key, loading);
    }
    return (await loading).slice(); // Each caller owns its memory.
  }

  /** Bytes can also be damaged on their way, so only the second mismatch counts. */
  async #downloadChecked(call: Call, range: ObjectRange): Promise<Uint8Array> {
    const { name, offset, length } = range;
    const bytes = new Uint8Array(length);
    for (let attempts = 1; ; attempts += 1) {
      let filled = 0;
      const take = (piece: Uint8Array): void => {
        if (filled + piece.length <= length) bytes.set(piece, filled);
        filled += piece.length;
      };
      await this.#download(call, name, take, () => (filled < length ? { offset: offset + filled, length: length - filled } : null));
      if (isIntact(bytes, range)) return bytes;
      const message = `the ${length} bytes at offset ${offset} of the object ${name} do not match their checksum`;
      const error = this.#requests.fail(call, new ObjectError('damaged', message));
      if (attempts === 2) throw error;
    }
  }

  /** @param rest the range that is still needed; null if there is none. */
  #download(call: Call, name: string, take: (piece: Uint8Array) => void, rest: () => ByteRange | null): Promise<void> {
    return this.#downloads.run(0, this.#requests.timeLeftMs(call), async () => {
      if (rest() === null) return;
      await this.#requests.retrying(call, async (store, signal) => {
        const range = rest();
        if (range !== null) await store.get(name, range, take, signal);
      });
      this.#requests.succeed(call);
      this.#health.onObjectFound(name);
    });
  }
}

function isIntact(bytes: Uint8Array, range: ObjectRange): boolean {
  return checksum(bytes, 0, bytes.length) === range.checksum >>> 0;
}

import { ObjectError, type ObjectRange, type RemoteStorage } from '../../storage/objects/ports.js';

/** A loaded range is pinned until its first read, for about this many ticks, so that its reader makes progress. */
const FRESH_TICKS = 10;
/** A range that could not be loaded is asked for again after this many ticks. */
const RETRY_TICKS = 10;
/** An unused range is evicted after this many ticks. */
const IDLE_TICKS = 300;
/** A queued load is cancelled if no reader has requested it for this many ticks. */
const UNWANTED_TICKS = 20;
/** Readers ask again, so more than this need not be remembered. */
const QUEUED_MAX = 4096;
const LOADS_MAX = 128;
/** The memory overhead of one cache entry. */
const EXTRA_BYTES = 512;

interface Cached<Value> {
  readonly value: Value;
  readonly bytes: number;
  isFresh: boolean;
  usedTick: number;
}

interface Wanted<Value> {
  readonly range: ObjectRange;
  readonly parse: (bytes: Uint8Array) => Value;
  askedTick: number;
}

/**
 * Ranges of objects in memory, by last use. Room for a range is reserved before it is loaded, and kept until its reader has come back. So many
 * readers queue instead of evicting each other's ranges. Buffers are never reused, so a value stays valid after its eviction.
 */
export class RangeCache<Value> {
  readonly #remote: RemoteStorage | null;
  readonly #bytesMax: number;
  readonly #onLoaded: () => void;
  /** The one that was used last is the last. */
  readonly #cached = new Map<string, Cached<Value>>();
  readonly #queued = new Map<string, Wanted<Value>>();
  readonly #loading = new Set<string>();
  /** The tick of each failure. */
  readonly #failed = new Map<string, number>();
  #cachedBytes = 0;
  /** Bytes that are being loaded, or are fresh. */
  #reservedBytes = 0;
  #tick = 0;
  #isClosed = false;

  /** @param remote null: nothing is ever loaded. */
  constructor(remote: RemoteStorage | null, bytesMax: number, onLoaded: () => void) {
    this.#remote = remote;
    this.#bytesMax = bytesMax;
    this.#onLoaded = onLoaded;
  }

  /** The range if it is in memory. Otherwise it is loaded, and the caller asks again. */
  find(range: ObjectRange, parse: (bytes: Uint8Array) => Value): Value | null {
    const key = keyOf(range);
    const cached = this.#cached.get(key);
    if (cached !== undefined) {
      this.#cached.delete(key);
      this.#cached.set(key, cached);
      cached.usedTick = this.#tick;
      this.#endFreshness(cached);
      this.#startQueued();
      return cached.value;
    }
    if (this.#remote === null || this.#loading.has(key) || this.#failed.has(key)) return null;
    if (this.#queued.has(key) || this.#queued.size < QUEUED_MAX) this.#queued.set(key, { range, parse, askedTick: this.#tick });
    this.#startQueued();
    return null;
  }

  /** Loads the range if that takes nothing from readers that wait. @returns it if it is in memory already, without counting that as a use. */
  readAhead(range: ObjectRange, parse: (bytes: Uint8Array) => Value): Value | null {
    const key = keyOf(range);
    const cached = this.#cached.get(key);
    if (cached !== undefined) return cached.value;
    const hasRoom = this.#reservedBytes + range.length <= this.#bytesMax / 2 && this.#loading.size < LOADS_MAX / 2;
    if (hasRoom && this.#queued.size === 0 && !this.#loading.has(key) && !this.#failed.has(key)) this.#load(key, range, parse);
    return null;
  }

  /** The range if it is in memory. It is not loaded otherwise, and this does not count as a use. */
  peek(range: ObjectRange): Value | null {
    return this.#cached.get(keyOf(range))?.value ?? null;
  }

  /** Takes a range that was just uploaded, so that it need not be loaded. */
  put(range: ObjectRange, value: Value): void {
    const bytes = range.length + EXTRA_BYTES;
    this.#cached.set(keyOf(range), { value, bytes, isFresh: false, usedTick: this.#tick });
    this.#cachedBytes += bytes;
    this.#shrink();
  }

  onTick(): void {
    this.#tick += 1;
    const tick = this.#tick;
    for (const [key, failedTick] of this.#failed) if (tick - failedTick >= RETRY_TICKS) this.#failed.delete(key);
    for (const [key, { askedTick }] of this.#queued) if (tick - askedTick >= UNWANTED_TICKS) this.#queued.delete(key);
    if (tick % FRESH_TICKS !== 0) return;
    for (const [key, cached] of this.#cached) {
      if (tick - cached.usedTick >= FRESH_TICKS) this.#endFreshness(cached);
      if (tick - cached.usedTick >= IDLE_TICKS) this.#drop(key, cached);
    }
    this.#startQueued();
  }

  close(): void {
    this.#isClosed = true;
  }

  #startQueued(): void {
    for (const [key, { range, parse }] of this.#queued) {
      const isFull = this.#reservedBytes > 0 && this.#reservedBytes + range.length > this.#bytesMax;
      if (isFull || this.#loading.size >= LOADS_MAX) return;
      this.#queued.delete(key);
      this.#load(key, range, parse);
    }
  }

  #load(key: string, { name, offset, length, checksum, aheadTo }: ObjectRange, parse: (bytes: Uint8Array) => Value): void {
    if (this.#remote === null || this.#isClosed) return;
    const bytes = length + EXTRA_BYTES;
    this.#loading.add(key);
    this.#reservedBytes += bytes;
    const onLoaded = (loaded: Uint8Array): void => {
      this.#loading.delete(key);
      this.#cached.set(key, { value: parse(loaded), bytes, isFresh: true, usedTick: this.#tick });
      this.#cachedBytes += bytes;
      this.#shrink();
      this.#startQueued();
      if (!this.#isClosed) this.#onLoaded();
    };
    const onFailed = (error: unknown): void => {
      if (!(error instanceof ObjectError)) throw error; // The storage thread raises the alarm.
      this.#loading.delete(key);
      this.#reservedBytes -= bytes;
      this.#failed.set(key, this.#tick);
      this.#startQueued();
    };
    void this.#remote.load({ name, offset, length, checksum, aheadTo }).then(onLoaded, onFailed);
  }

  #endFreshness(cached: Cached<Value>): void {
    if (cached.isFresh) this.#reservedBytes -= cached.bytes;
    cached.isFresh = false;
  }

  #shrink(): void {
    for (const [key, cached] of this.#cached) {
      if (this.#cachedBytes <= this.#bytesMax) return;
      if (!cached.isFresh) this.#drop(key, cached);
    }
  }

  #drop(key: string, { bytes }: Cached<Value>): void {
    this.#cached.delete(key);
    this.#cachedBytes -= bytes;
  }
}

function keyOf({ name, offset }: ObjectRange): string {
  return `${name} ${offset}`;
}

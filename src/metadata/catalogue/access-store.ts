import { type MapEntry, NEWEST, SharedMap } from '../../base/shared-map.js';

/** The store is compacted when it has this much garbage, and more garbage than live entries. */
const GARBAGE_BYTES_MIN = 16 * 1024 * 1024;
/** Lists pass over deleted keys, so this many deletions start a compaction too. */
const DELETIONS_MAX = 100_000;
const COUNTER_PREFIX = 'n';

/**
 * The entries behind the catalogue's users and access rules, and counters of them. The catalogue writes the store. A copy of the catalogue on
 * another thread reads the same memory, at the revision that the copy has reached.
 */
export class AccessStore {
  /** The revision that reads see. */
  revision: number;
  #map: SharedMap;
  /** The writer's counters. They are stored at `commit`, so that a batch leaves one version of each. */
  readonly #counters = new Map<string, number>();
  readonly #changedCounters = new Set<string>();
  #deletions = 0;
  /** Invariant: `target` has the newest value of every key before `next`. */
  #compaction: { readonly target: SharedMap; next: string } | null = null;

  /** @param shared the writer's memory and the revision to read. Without it the store is new, and the caller is its writer. */
  constructor(shared?: { readonly memory: ArrayBufferLike; readonly revision: number }) {
    this.#map = new SharedMap(shared?.memory);
    this.revision = shared?.revision ?? NEWEST;
  }

  get isWriter(): boolean {
    return this.revision === NEWEST;
  }

  share(): SharedArrayBuffer {
    return this.#map.share();
  }

  hasMemoryOf(other: AccessStore): boolean {
    return this.#map.hasMemoryOf(other.#map);
  }

  get(key: string): Uint8Array | null {
    return this.#map.get(key, this.revision);
  }

  /** Yields the entries whose keys begin with `prefix`, from `prefix + from` on. It may be continued after a compaction. */
  entries(prefix: string, from = '', revision: number = this.revision): Generator<MapEntry, undefined> {
    const end = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
    return this.#map.entries(prefix + from, end, revision);
  }

  /** @param value null deletes the key. */
  set(key: string, value: Uint8Array | null, revision: number): void {
    this.#map.set(key, value, revision);
    if (value === null) this.#deletions += 1;
    if (this.#compaction !== null && key < this.#compaction.next) this.#compaction.target.set(key, value, revision);
  }

  counter(name: string): number {
    if (this.isWriter) return this.#counters.get(name) ?? 0;
    const bytes = this.get(COUNTER_PREFIX + name);
    return bytes === null ? 0 : (bytes[0] << 24) | (bytes[1] << 16) | (bytes[2] << 8) | bytes[3];
  }

  add(name: string, amount: number): void {
    const count = this.counter(name) + amount;
    if (count === 0) this.#counters.delete(name);
    else this.#counters.set(name, count);
    this.#changedCounters.add(name);
  }

  /** Stores the counters. Call it before other threads hear of the revision. */
  commit(revision: number): void {
    if (this.#changedCounters.size === 0) return;
    for (const name of this.#changedCounters) {
      const count = this.counter(name);
      this.set(COUNTER_PREFIX + name, count === 0 ? null : Uint8Array.of(count >>> 24, count >>> 16, count >>> 8, count), revision);
    }
    this.#changedCounters.clear();
  }

  /**
   * Copies up to `keysMax` entries to new memory, if the store has enough garbage. Call it between two batches.
   * @returns true if the store has moved. Readers of the old memory can go on, but see no later revision there.
   */
  compactSome(keysMax: number): boolean {
    if (this.#compaction === null) {
      const { garbageBytes, usedBytes } = this.#map;
      if (garbageBytes < Math.max(GARBAGE_BYTES_MIN, usedBytes / 2) && this.#deletions < DELETIONS_MAX) return false;
      this.#compaction = { target: new SharedMap(), next: '' };
      this.#deletions = 0;
    }
    const next = this.#map.copyTo(this.#compaction.target, this.#compaction.next, keysMax);
    if (next !== null) {
      this.#compaction.next = next;
      return false;
    }
    this.#map = this.#compaction.target;
    this.#compaction = null;
    return true;
  }
}

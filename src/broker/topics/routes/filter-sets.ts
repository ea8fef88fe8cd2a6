import { ByteTrie } from './byte-trie.js';

interface Filter<V> {
  readonly id: number;
  /** The sets that contain the filter. Among a million subscriptions most have none or one, and need no Set. */
  sets: Set<FilterSet<V>> | FilterSet<V> | null;
  /** The value of the set that has only this filter, as that of a single device does. It saves the lookup. */
  alone: V | undefined;
}

interface FilterSet<V> {
  readonly hash: number;
  readonly filters: readonly Filter<V>[];
  readonly value: V;
  /** Another set with the same hash. */
  next: FilterSet<V> | undefined;
}

/**
 * Keeps one value for each set of filters that some topic has matched. Nothing is kept for a topic itself, and the change of a filter
 * drops only the sets that contain it. A new filter drops nothing, because its topics match a different set from then on.
 */
export class FilterSets<V> {
  readonly #filters: ByteTrie<Filter<V>>;
  readonly #seed: number;
  readonly #setsMax: number;
  readonly #onDropped: (value: V) => void;
  readonly #byHash = new Map<number, FilterSet<V>>();
  /** Walks over the sets from the oldest one, while they are at their limit. */
  #eviction: Iterator<FilterSet<V>> | null = null;
  /** The set that was found last. The messages of a fleet mostly match the same one. */
  #last: FilterSet<V> | undefined;
  #matchedCount = 0;
  #idLast = 0;

  constructor(seed: number, setsMax: number, onDropped: (value: V) => void) {
    this.#filters = new ByteTrie(seed);
    this.#seed = seed;
    this.#setsMax = setsMax;
    this.#onDropped = onDropped;
  }

  /** Returns the value of the filters that the topic matches. If there is none, the caller may `add` one before anything changes. */
  find(topic: Uint8Array, from: number, to: number): V | undefined {
    this.#matchedCount = this.#filters.match(topic, from, to);
    if (this.#matchedCount === 1) return this.#filters.matched[0].alone;
    if (this.#last !== undefined && this.#isMatched(this.#last)) return this.#last.value;
    let set = this.#byHash.get(this.#hashOfMatched());
    while (set !== undefined && !this.#isMatched(set)) set = set.next;
    this.#last = set;
    return set?.value;
  }

  /** Sets the value of the filters that the last `find` matched. */
  add(value: V): void {
    if (this.#byHash.size >= this.#setsMax) this.#evictOldest();
    else this.#eviction = null;
    const hash = this.#hashOfMatched();
    const set = { hash, filters: this.#filters.matched.slice(0, this.#matchedCount), value, next: this.#byHash.get(hash) };
    this.#byHash.set(hash, set);
    if (set.filters.length === 1) set.filters[0].alone = value;
    for (const filter of set.filters) {
      if (filter.sets === null) filter.sets = set;
      else if (filter.sets instanceof Set) filter.sets.add(set);
      else filter.sets = new Set([filter.sets, set]);
    }
  }

  has(name: string): boolean {
    return this.#filters.get(name) !== undefined;
  }

  /** Drops the values of a filter, and adds or removes the filter. */
  change(name: string, exists: boolean): void {
    const filter = this.#filters.get(name);
    const sets = filter?.sets ?? null;
    if (sets instanceof Set) for (const set of sets) this.#drop(set);
    else if (sets !== null) this.#drop(sets);
    if (!exists) this.#filters.delete(name);
    else if (filter === undefined) {
      this.#idLast = (this.#idLast + 1) & 0x3fff_ffff;
      this.#filters.set(name, { id: this.#idLast, sets: null, alone: undefined });
    }
  }

  /** Drops all values, and keeps the filters. */
  clear(): void {
    while (this.#byHash.size > 0) for (const set of this.#byHash.values()) this.#drop(set);
  }

  #evictOldest(): void {
    this.#eviction ??= this.#byHash.values();
    const oldest = this.#eviction.next();
    if (oldest.done === true) this.#eviction = null;
    else this.#drop(oldest.value);
  }

  #drop(set: FilterSet<V>): void {
    let before = this.#byHash.get(set.hash);
    while (before !== undefined && before.next !== set) before = before.next;
    if (before !== undefined) before.next = set.next;
    else if (set.next !== undefined) this.#byHash.set(set.hash, set.next);
    else this.#byHash.delete(set.hash);
    for (const filter of set.filters) {
      const { sets } = filter;
      if (sets === set || (sets instanceof Set && sets.delete(set) && sets.size === 0)) filter.sets = null;
    }
    if (set.filters.length === 1) set.filters[0].alone = undefined;
    if (this.#last === set) this.#last = undefined;
    this.#onDropped(set.value);
  }

  #isMatched({ filters }: FilterSet<V>): boolean {
    const { matched } = this.#filters;
    if (filters.length !== this.#matchedCount) return false;
    for (let at = 0; at < filters.length; at += 1) if (filters[at] !== matched[at]) return false;
    return true;
  }

  #hashOfMatched(): number {
    const { matched } = this.#filters;
    let hash = this.#seed;
    for (let at = 0; at < this.#matchedCount; at += 1) hash = Math.imul(hash ^ (hash >>> 15) ^ matched[at].id, 0x9e3779b1);
    return hash >> 1;
  }
}

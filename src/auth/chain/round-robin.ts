/** A queue in which parties take turns. Unlike `FairLine`, it never chooses whom to drop, so its cost does not grow with the number of parties. */
export class RoundRobin<T> {
  /** In the order of their turns. No set is empty. */
  readonly #parties = new Map<string, Set<T>>();
  #length = 0;

  get length(): number {
    return this.#length;
  }

  push(party: string, item: T): void {
    this.#parties.set(party, (this.#parties.get(party) ?? new Set<T>()).add(item));
    this.#length += 1;
  }

  /** Takes the oldest item of the next party; undefined if the queue is empty. */
  shift(): T | undefined {
    for (const [party, items] of this.#parties) {
      const [item] = items;
      this.remove(party, item);
      if (this.#parties.delete(party)) this.#parties.set(party, items);
      return item;
    }
    return undefined;
  }

  remove(party: string, item: T): void {
    const items = this.#parties.get(party);
    if (items?.delete(item) !== true) return;
    this.#length -= 1;
    if (items.size === 0) this.#parties.delete(party);
  }
}

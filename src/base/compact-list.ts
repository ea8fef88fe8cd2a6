const EMPTY: readonly never[] = [];

/** Returns a list for long keeping: without spare capacity, and the same one for all empty lists, so that it is in the processor's cache. */
export function compactList<Item>(items: readonly Item[]): readonly Item[] {
  return items.length === 0 ? EMPTY : items.slice();
}

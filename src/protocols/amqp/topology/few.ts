/** A set that costs no memory of its own while it has at most one item. Most queues and most binding keys have a single binding. */
export type Few<Item extends object> = Item | Set<Item> | undefined;

const NONE: readonly never[] = [];

export function withItem<Item extends object>(few: Few<Item>, item: Item): Few<Item> {
  if (few === undefined) return item;
  return few instanceof Set ? few.add(item) : new Set([few, item]);
}

/** @param item is one of the items. */
export function withoutItem<Item extends object>(few: Few<Item>, item: Item): Few<Item> {
  if (!(few instanceof Set)) return undefined;
  few.delete(item);
  return few.size === 0 ? undefined : few;
}

export function itemsOf<Item extends object>(few: Few<Item>): Iterable<Item> {
  if (few === undefined) return NONE;
  return few instanceof Set ? few : [few];
}

export function countOf<Item extends object>(few: Few<Item>): number {
  if (few === undefined) return 0;
  return few instanceof Set ? few.size : 1;
}

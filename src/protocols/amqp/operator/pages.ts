import type { KeyedRows, ListAsk } from './ports.js';
import type { OperatorSite } from './site.js';

/** A scan lets other work run when it has taken this long. */
const SLICE_MS = 4;
/** Items between two looks at the clock. */
const SLICE_CHECK_ITEMS = 64;

/** Joins the parts of a sort key. The separator sorts before every other character. */
export function keyOf(...parts: readonly string[]): string {
  return parts.join('\u0000');
}

/** Visits the items in slices, so that a long list does not hold the shard. Items that come or go meanwhile may be missed. */
export async function scan<Item>(site: OperatorSite, items: Iterable<Item>, visit: (item: Item) => void): Promise<void> {
  let sliceEndMs = site.monotonicMs() + SLICE_MS;
  let count = 0;
  for (const item of items) {
    visit(item);
    count += 1;
    if (count % SLICE_CHECK_ITEMS !== 0 || site.monotonicMs() < sliceEndMs) continue;
    await new Promise<void>((resolve) => site.after(0, resolve));
    sliceEndMs = site.monotonicMs() + SLICE_MS;
  }
}

/** Finds the first items behind `after`, and keeps at most two pages in memory. @param keyFor returns null for an item to leave out. */
export async function firstPage<Item, Row>(
  site: OperatorSite,
  { after, limit }: ListAsk,
  items: Iterable<Item>,
  keyFor: (item: Item) => string | null,
  rowOf: (item: Item) => Row,
): Promise<KeyedRows<Row>> {
  const kept = new Map<string, Item>();
  /** The last key of the page, once more than a page has been seen. */
  let bound: string | null = null;
  const trim = (): string[] => {
    const keys = [...kept.keys()].sort();
    if (keys.length > limit) bound = keys[limit - 1];
    for (const key of keys.splice(limit)) kept.delete(key);
    return keys;
  };
  await scan(site, items, (item) => {
    const key = keyFor(item);
    if (key === null || key <= after || (bound !== null && key > bound)) return;
    kept.set(key, item);
    if (kept.size > 2 * limit) trim();
  });
  const rows: (readonly [string, Row])[] = [];
  await scan(site, trim(), (key) => rows.push([key, rowOf(kept.get(key) as Item)]));
  return { rows, isCut: bound !== null };
}

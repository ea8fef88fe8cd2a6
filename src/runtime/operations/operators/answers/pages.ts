import type { Page, PageAsk } from '../../../../admin/questions/question.js';
import { parseBoundedJson } from '../../../../base/bounded-json.js';
import { BrokerError } from '../../../../base/errors.js';
import type { PlaceInOrder } from '../../../../broker/operator/ports.js';

/* Where a list goes on: opaque text, which is checked when it comes back. */

export function cursorOf(...parts: readonly string[]): string {
  return Buffer.from(JSON.stringify(parts)).toString('base64url');
}

/** @returns as many parts as are asked for, all empty for the first page. @throws BrokerError RMQ-1036. */
export function partsOf(cursor: string, count: number): string[] {
  if (cursor === '') return new Array<string>(count).fill('');
  try {
    const parts: unknown = parseBoundedJson(Buffer.from(cursor, 'base64url').toString());
    if (Array.isArray(parts) && parts.length === count && parts.every((part) => typeof part === 'string')) return parts;
  } catch (error) {
    throw notACursor(error);
  }
  throw notACursor();
}

export function notACursor(cause?: unknown): BrokerError {
  return new BrokerError('RMQ-1036', '(after: must be the `next` value of a page of this list)', { cause });
}

const FIRST = Number.POSITIVE_INFINITY;

/** Where a list goes on whose largest values come first. */
export function cursorInOrder(value: number, key: string): string {
  return cursorOf(String(value), key);
}

/** @param isByName nothing has a value. @throws BrokerError RMQ-1036. */
export function placeInOrder(cursor: string, isByName: boolean): PlaceInOrder {
  if (cursor === '') return { after: '', afterValue: isByName ? 0 : FIRST };
  const [value, after] = partsOf(cursor, 2);
  if (value === '' || !Number.isFinite(Number(value))) throw notACursor();
  return { after, afterValue: Number(value) };
}

/** Rows of several shards in one order, cut where a shard could have more: what is behind that comes with the next page. */
export function mergePages<Row>(
  pages: readonly { readonly rows: readonly Row[]; readonly isCut: boolean }[],
  limit: number,
  keyOf: (row: Row) => string,
  rankOf: (row: Row) => number = () => 0,
): { readonly rows: readonly Row[]; readonly isCut: boolean } {
  const all = pages.flatMap(({ rows }) => rows);
  all.sort((left, right) => rankOf(right) - rankOf(left) || (keyOf(left) < keyOf(right) ? -1 : 1));
  return { rows: all.slice(0, limit), isCut: all.length > limit || pages.some(({ isCut }) => isCut) };
}

/** A page of what is in the memory of main, by its place. */
export function pageOfAll<Row>(rows: readonly Row[], { after, limit }: PageAsk): Page<Row> {
  const from = /^\d{1,9}$/.test(after) ? Number(after) : 0;
  const items = rows.slice(from, from + limit);
  return { items, next: from + items.length < rows.length ? String(from + items.length) : null, silent: [] };
}

import type { ConsumerFacts, ConsumerSort } from './ports.js';

/* The order of the list of consumers. Shards and main must agree on it. */

/** The last time that a date can have. */
const TIME_MS_MAX = 8.64e15;

/** Orders consumers with equal ranks: by tenant, then by name. */
export function orderKeyOf({ tenant, name, kind, filter, protocol }: ConsumerFacts): string {
  return `${tenant}\0${name}\0${kind}\0${kind === 'reader' ? protocol : filter}`;
}

export function streamKeyOf(tenant: string, name: string): string {
  return `${tenant}\0${name}`;
}

/** The highest rank comes first. Times are ranked rather than ages, which would grow from one page to the next. */
export function rankOf(sort: ConsumerSort, lag: number, oldestAtMs: number | null): number {
  if (sort === 'lag') return lag;
  return sort === 'name' || oldestAtMs === null ? 0 : TIME_MS_MAX - oldestAtMs;
}

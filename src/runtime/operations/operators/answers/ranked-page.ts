import type { CountedPage, PageAsk } from '../../../../admin/questions/question.js';
import { cursorInOrder, placeInOrder } from './pages.js';

/** An entry of a sorted list. The highest rank comes first, and equal ranks are ordered by key. */
export interface Ranked {
  readonly key: string;
  readonly rank: number;
}

/** One page of a list that main has in memory. @throws BrokerError RMQ-1036 if `after` is not a cursor. */
export function rankedPage<Entry extends Ranked>(
  entries: readonly Entry[],
  { after: cursor, limit }: PageAsk,
): Omit<CountedPage<Entry>, 'silent'> {
  const { after, afterValue } = placeInOrder(cursor, false);
  const rest = entries.filter(({ key, rank }) => rank < afterValue || (rank === afterValue && key > after));
  rest.sort((left, right) => right.rank - left.rank || (left.key < right.key ? -1 : 1));
  const items = rest.slice(0, limit);
  const last = items.at(-1);
  return { items, next: rest.length > limit && last !== undefined ? cursorInOrder(last.rank, last.key) : null, total: entries.length };
}

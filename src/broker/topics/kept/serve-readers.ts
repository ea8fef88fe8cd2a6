import type { GroupLog } from '../../../journal/ports.js';
import type { Front } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import { HomeRows } from '../homes/home-rows.js';
import { isKept, progressRowOf, sessionRowOf } from '../sessions/rows.js';
import { LIST_READERS, type ReadersPage, type StoredReader } from './requests.js';

/** A page ends after this many sessions, filters and positions together. */
const PAGE_ITEMS = 2048;

/** Has the homes of this shard list their sessions. The rows count, because a session returns to them after a crash. */
export function serveReaders(context: ShardContext): void {
  const { peers, leadership } = context;
  const homes = leadership.addLasting((log) => log, 'on-disk');
  const listings = new Map<Front, { readonly listing: number; readonly readers: Iterator<StoredReader | null> }>();
  function* readersOf(logs: Iterable<GroupLog>): Iterator<StoredReader | null> {
    for (const log of logs) {
      const rows = new HomeRows(log);
      for (const key of rows.keys()) yield readerOf(rows, key);
    }
  }
  peers.onFrontLost((front) => listings.delete(front));
  peers.serve(LIST_READERS, ({ listing, isFirst }, call) => {
    if (isFirst) listings.set(call.from, { listing, readers: readersOf(homes.values()) });
    context.later(() => {
      const open = listings.get(call.from);
      const page = open?.listing === listing ? pageOf(open.readers, homes.size) : false;
      if (page !== false && page.homes !== null) listings.delete(call.from);
      call.answer(page);
    });
  });
}

function pageOf(all: Iterator<StoredReader | null>, homes: number): ReadersPage {
  const readers: StoredReader[] = [];
  for (let items = 0; items < PAGE_ITEMS; items += 1) {
    const { done, value } = all.next();
    if (done === true) return { readers, homes };
    if (value === null) continue;
    readers.push(value);
    items += value[0].length + value[1].length;
  }
  return { readers, homes: null };
}

/** @returns null if nothing is kept for the session. */
function readerOf(rows: HomeRows, key: string): StoredReader | null {
  const stored = rows.read(key);
  const row = stored === null ? null : sessionRowOf(stored.session);
  if (stored === null || row === null) return null;
  try {
    const filters = row.subscriptions.filter(isKept);
    if (filters.length === 0) return null;
    const progress = stored.progress === null ? null : progressRowOf(stored.progress);
    const since = new Map(progress?.since);
    const floors = new Map([...rows.startsOf(key), ...(progress?.cursors ?? []).map(([group, floor]) => [group, floor] as const)]);
    return [filters.map(({ filter }) => [filter, since.get(filter) ?? []] as const), [...floors], row.queueLimits ?? null];
  } catch {
    return null; // The rows are damaged, so the session cannot be resumed.
  }
}

import type { GroupId, GroupLog, Sequence } from '../../../journal/ports.js';
import type { Call } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import { indexesOf } from './filter-indexes.js';
import { filterRows, isFilterRowSaved } from './filter-rows.js';
import type { IndexedFilters } from './indexed-filters.js';
import {
  LIST_WATCHED,
  LOCATE,
  type Locate,
  type Located,
  PAGE_CHARACTERS_MAX,
  PAGE_FILTERS_MAX,
  UNWATCH,
  WATCH,
  type Watch,
  type Watched,
  type WatchedPage,
} from './watch-requests.js';

/** Has the groups of this shard answer the requests of homes. Called once, before the shard starts. */
export function serveWatches(context: ShardContext): void {
  const { peers, leadership, broker, nowMs: leadBeganMs } = context;
  leadership.add((log) => {
    broker.filters.indexed.begin(log);
    return { end: () => {} };
  });
  peers.serve(WATCH, (request, call) => {
    if (request.awaitsUploads === true) context.direct.whenPassed(() => onWatch(context, request, call, leadBeganMs));
    else onWatch(context, request, call, leadBeganMs);
  });
  peers.serve(LOCATE, (request, call) => call.answer({ ...locate(broker.filters.indexed, request, call), leadBeganMs }));
  peers.serve(UNWATCH, ({ home, filters }, call) => {
    for (const filter of filters) broker.filters.indexed.unwatch(call.log, filter, home);
    const onLost = (): void => broker.filters.indexed.onUnwatchLost(call.log, filters);
    leadership.whenCommitted(call.log, () => call.answer(true), onLost);
  });
  peers.serve(LIST_WATCHED, ({ homes, skip }, call) => call.answer(pageOf(call.log, new Set(homes), skip)));
}

function onWatch({ broker, leadership }: ShardContext, request: Watch, call: Call<Watched>, leadBeganMs: number): void {
  const { home, homes, filters, formerFilters, queues, awaitsCommit } = request;
  const { indexed } = broker.filters;
  const { log } = call;
  const kept = formerFilters.filter((filter) => indexed.has(log, filter));
  const watched = [...filters, ...kept];
  for (const [at, filter] of watched.entries()) indexed.watch(log, filter, homes?.[at] ?? [home]);
  for (const [key, group] of queues) broker.queues.extend(key, group);
  const logs = indexed.withSibling(log);
  const positions = logs.map(({ id, nextSequence }) => [id, nextSequence] as const);
  if (!awaitsCommit) {
    const isCommitted = queues.length === 0 && watched.every((filter) => isFilterRowSaved(log, filter));
    call.answer({ positions, kept, isCommitted, leadBeganMs });
    return;
  }
  let open = logs.length;
  const settle = (): void => {
    open -= 1;
    if (open === 0) call.answer({ positions, kept, isCommitted: true, leadBeganMs });
  };
  // Only the loss of the group on disk repeats the request. Nothing of its sibling is promised to last.
  for (const one of logs) leadership.whenCommitted(one, settle, one === log ? askedAgain : settle);
}

function locate(filtersOfShard: IndexedFilters, { groups, filters }: Locate, call: Call<Located>): Omit<Located, 'leadBeganMs'> {
  const positions: (readonly [GroupId, Sequence])[] = [];
  const indexed: (readonly [number, GroupId])[] = [];
  for (const group of groups) {
    const onDisk = call.logOf(group);
    for (const log of onDisk === undefined ? [] : filtersOfShard.withSibling(onDisk)) {
      positions.push([log.id, log.nextSequence]);
      if (log.indexCount === 0) continue;
      for (const [at, filter] of filters.entries()) if (indexesOf(log, filter).length > 0) indexed.push([at, log.id]);
    }
  }
  return { positions, indexed };
}

function pageOf(log: GroupLog, asked: ReadonlySet<GroupId>, skip: number): WatchedPage {
  const filters: string[] = [];
  const homes: GroupId[][] = [];
  let characters = 0;
  let rows = 0;
  for (const [filter, watchers] of filterRows(log, skip)) {
    if (filters.length === PAGE_FILTERS_MAX || characters >= PAGE_CHARACTERS_MAX) return { filters, homes, next: skip + rows };
    rows += 1;
    const found = watchers.filter((home) => asked.has(home));
    if (found.length === 0) continue;
    homes.push(found);
    filters.push(filter);
    characters += filter.length;
  }
  return { filters, homes, next: null };
}

/** The lead has ended, and its successor gets the request. */
function askedAgain(): void {}

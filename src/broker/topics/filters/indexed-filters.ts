import { compactList } from '../../../base/compact-list.js';
import { durableSiblingOf, memorySiblingOf } from '../../../journal/placement.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import { TopicTrie } from '../routes/topic-trie.js';
import { addHome, filterRows, hasFilterRow, removeHome } from './filter-rows.js';

const NO_FILTERS: readonly string[] = [];

export interface IndexedFiltersParts {
  readonly seed: number;
  /** Whether a shared queue reads the filter's index in the group. */
  isQueued(group: GroupId, filter: string): boolean;
  /** The plans of the filter must be compiled again. */
  onChanged(filter: string): void;
  /** A group has loaded its rows, so all plans must be compiled again. */
  onLoaded(): void;
}

/**
 * The filters that the log groups of this shard index. A group indexes a filter if its own tables say so: it has the filter's row
 * (filter-rows.ts) or a shared queue that reads it. So it needs nobody else to take its first append after a start.
 */
export class IndexedFilters {
  readonly #parts: IndexedFiltersParts;
  readonly #logs = new Map<GroupId, GroupLog>();
  /** Holds at least the filters of all groups. The tables decide, so a lost commit needs no undo here. */
  readonly #candidates: TopicTrie<string>;

  constructor(parts: IndexedFiltersParts) {
    this.#parts = parts;
    this.#candidates = new TopicTrie(parts.seed);
  }

  get isEmpty(): boolean {
    return this.#candidates.size === 0;
  }

  /** The filters whose indexes in a group get the records of a topic. None if another shard leads the group. */
  matching(group: GroupId, routing: string): readonly string[] {
    return this.among(this.candidatesOf(routing), group);
  }

  /** The filters that match a topic, and that some group of this shard may index. */
  candidatesOf(routing: string): readonly string[] {
    const filters: string[] = [];
    this.#candidates.match(routing, (filter) => filters.push(filter));
    return compactList(filters);
  }

  /** The candidates that a group does index. */
  among(candidates: readonly string[], group: GroupId): readonly string[] {
    return this.#logs.has(group) ? candidates.filter((filter) => this.#isIndexed(group, filter)) : NO_FILTERS;
  }

  isCandidate(filter: string): boolean {
    return this.#candidates.get(filter) !== undefined;
  }

  /** The lead of a group begins. */
  load(log: GroupLog): void {
    this.#logs.set(log.id, log);
    for (const [filter] of filterRows(log)) if (!this.isCandidate(filter)) this.onWanted(filter);
    this.#parts.onLoaded();
  }

  /** Whether the group on disk, or its sibling, may have index entries of the filter. Data of format 8 and before has indexes without rows. */
  has(log: GroupLog, filter: string): boolean {
    return hasFilterRow(log, filter) || this.withSibling(log).some((one) => one.index(filter) !== undefined);
  }

  watch(log: GroupLog, filter: string, home: GroupId): void {
    if (addHome(log, filter, home)) this.onWanted(filter);
  }

  unwatch(log: GroupLog, filter: string, home: GroupId): void {
    if (removeHome(log, filter, home)) this.onUnwanted(this.withSibling(log), filter);
  }

  /** A group has a new row or queue for the filter. */
  onWanted(filter: string): void {
    this.#candidates.set(filter, filter);
    this.#parts.onChanged(filter);
  }

  /** These groups have lost a row or a queue for the filter. Its index ends where that was the last. */
  onUnwanted(logs: readonly GroupLog[], filter: string): void {
    for (const log of logs) if (!this.#isIndexed(log.id, filter)) log.dropIndex(filter);
    if (![...this.#logs.keys()].some((id) => this.#isIndexed(id, filter))) this.#candidates.delete(filter);
    this.#parts.onChanged(filter);
  }

  /** Drops the indexes of format 8 and before that no home has claimed. Every home must have watched its filters by now. */
  dropUnclaimed(): void {
    for (const log of this.#logs.values())
      for (const filter of [...log.indexKeys()]) if (!this.#isIndexed(log.id, filter)) log.dropIndex(filter);
  }

  /** A group on disk, and its sibling in memory. */
  withSibling(log: GroupLog): readonly GroupLog[] {
    const sibling = this.#logs.get(memorySiblingOf(log.id));
    return sibling === undefined ? [log] : [log, sibling];
  }

  #isIndexed(group: GroupId, filter: string): boolean {
    const log = this.#logs.get(durableSiblingOf(group));
    return (log !== undefined && hasFilterRow(log, filter)) || this.#parts.isQueued(group, filter);
  }
}

import { compactList } from '../../../base/compact-list.js';
import { eachInSteps, type Task } from '../../../base/task.js';
import { durableSiblingOf, memorySiblingOf } from '../../../journal/placement.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import { TopicTrie } from '../routes/topic-trie.js';
import { BUCKETS_MARK, isBucket } from './filter-indexes.js';
import { addHomes, filterRows, hasFilterRow, removeHome } from './filter-rows.js';
import { isShape, patternOf, shapesOf } from './filter-shapes.js';

const NO_FILTERS: readonly string[] = [];
const LOAD_STEP = 256;
const SWEEP_STEP = 256;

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
  /** Holds at least the filters of all groups. The tables decide, so a filter whose row was lost with a commit may stay here. */
  readonly #candidates: TopicTrie<string>;
  /** The same for shapes, by their patterns. */
  readonly #shapes: TopicTrie<readonly string[]>;
  #isLoaded = false;
  #mayHaveUnclaimed = false;

  constructor(parts: IndexedFiltersParts) {
    this.#parts = parts;
    this.#candidates = new TopicTrie(parts.seed);
    this.#shapes = new TopicTrie(parts.seed);
  }

  get isEmpty(): boolean {
    return this.#candidates.size === 0 && this.#shapes.size === 0;
  }

  /** The filters and shapes whose indexes in a group get the records of a topic. None if another shard leads the group. */
  matching(group: GroupId, routing: string): readonly string[] {
    return this.among(this.candidatesOf(routing), group);
  }

  /** The filters and shapes that match a topic, and that some group of this shard may index. */
  candidatesOf(routing: string): readonly string[] {
    const filters: string[] = [];
    this.#candidates.match(routing, (filter) => filters.push(filter));
    this.#shapes.match(routing, (shapes) => filters.push(...shapes));
    return compactList(filters);
  }

  /** The candidates that a group does index. */
  among(candidates: readonly string[], group: GroupId): readonly string[] {
    return this.#logs.has(group) ? candidates.filter((filter) => this.#isIndexed(group, filter)) : NO_FILTERS;
  }

  /** Whether some group may index this filter, or a shape with this pattern. */
  isCandidate(filter: string): boolean {
    return this.#candidates.get(filter) !== undefined || this.#shapes.get(filter) !== undefined;
  }

  /** The lead of a group begins. Before the shard starts, the caller of `load` reads its rows. After a lost commit, see `onUnwatchLost`. */
  begin(log: GroupLog): void {
    this.#logs.set(log.id, log);
    if (this.#isLoaded) this.#parts.onLoaded();
  }

  /** Reads the rows of all groups. */
  *load(): Task {
    for (const log of this.#logs.values())
      yield* eachInSteps(filterRows(log), LOAD_STEP, ([filter]) => {
        if (this.#candidates.get(filter) === undefined) this.onWanted(filter);
      });
    this.#isLoaded = true;
    this.#parts.onLoaded();
  }

  /** Whether the group on disk, or its sibling, may have index entries of the filter. Data of format 8 and before has indexes without rows. */
  has(log: GroupLog, filter: string): boolean {
    return hasFilterRow(log, filter) || this.withSibling(log).some((one) => one.index(filter) !== undefined);
  }

  watch(log: GroupLog, filter: string, homes: readonly GroupId[]): void {
    if (addHomes(log, filter, homes)) this.onWanted(filter);
  }

  unwatch(log: GroupLog, filter: string, home: GroupId): void {
    if (removeHome(log, filter, home)) this.onUnwanted(this.withSibling(log), filter);
  }

  /** The commit that removed the rows of these filters is lost, so the group has them again. */
  onUnwatchLost(log: GroupLog, filters: readonly string[]): void {
    for (const filter of filters) if (hasFilterRow(log, filter)) this.onWanted(filter);
  }

  /** A group has a new row or queue for the filter or shape. */
  onWanted(name: string): void {
    const pattern = patternOf(name);
    if (isShape(name)) this.#shapes.set(pattern, [...this.#otherShapes(name), name]);
    else this.#candidates.set(name, name);
    this.#parts.onChanged(pattern);
  }

  /** These groups have lost a row or a queue. The index of a filter ends where that was the last, and those of a shape at the next sweep. */
  onUnwanted(logs: readonly GroupLog[], name: string): void {
    if (isShape(name)) this.#mayHaveUnclaimed = true;
    else for (const log of logs) if (!this.#isIndexed(log.id, name) && !this.#hasShapeOf(log.id, name)) log.dropIndex(name);
    if (![...this.#logs.keys()].some((id) => this.#isIndexed(id, name))) this.#forget(name);
    this.#parts.onChanged(patternOf(name));
  }

  /** Lets the next sweep drop the indexes that no home has claimed, such as those of format 8. Every home must have watched its filters. */
  onAllClaimed(): void {
    this.#mayHaveUnclaimed = true;
  }

  /**
   * Drops the indexes that no filter or shape claims, and those of shapes whose records or subscribers are gone.
   * @param mayBeSubscribed whether a session may have this filter by a shape.
   */
  *sweep(mayBeSubscribed: (filter: string) => boolean): Task {
    const checksClaims = this.#mayHaveUnclaimed;
    this.#mayHaveUnclaimed = false;
    if (!checksClaims && this.#shapes.size === 0) return;
    for (const log of this.#logs.values()) {
      yield* eachInSteps(log.indexKeys(), SWEEP_STEP, (key) => {
        if (key === BUCKETS_MARK) return;
        const isUnclaimed = (): boolean => (this.#hasShapeOf(log.id, key) ? !mayBeSubscribed(key) : checksClaims);
        const isUseless = log.index(key)?.isEmpty === true || (!isBucket(key) && isUnclaimed());
        if (isUseless && !this.#isIndexed(log.id, key)) log.dropIndex(key);
      });
    }
  }

  /** A group on disk, and its sibling in memory. */
  withSibling(log: GroupLog): readonly GroupLog[] {
    const sibling = this.#logs.get(memorySiblingOf(log.id));
    return sibling === undefined ? [log] : [log, sibling];
  }

  #forget(name: string): void {
    const pattern = patternOf(name);
    const others = this.#otherShapes(name);
    if (!isShape(name)) this.#candidates.delete(name);
    else if (others.length === 0) this.#shapes.delete(pattern);
    else this.#shapes.set(pattern, others);
  }

  #otherShapes(shape: string): readonly string[] {
    return (this.#shapes.get(patternOf(shape)) ?? NO_FILTERS).filter((other) => other !== shape);
  }

  #hasShapeOf(group: GroupId, filter: string): boolean {
    if (this.#shapes.size === 0) return false;
    const { numbered, loose } = shapesOf(filter);
    return (numbered !== null && this.#isIndexed(group, numbered)) || (loose !== null && this.#isIndexed(group, loose));
  }

  #isIndexed(group: GroupId, filter: string): boolean {
    const log = this.#logs.get(durableSiblingOf(group));
    return (log !== undefined && hasFilterRow(log, filter)) || this.#parts.isQueued(group, filter);
  }
}

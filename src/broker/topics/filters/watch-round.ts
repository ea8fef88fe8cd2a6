import { durableSiblingOf } from '../../../journal/placement.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { GroupRequests } from '../../core/peers/ports.js';
import { LOCATE, type Locate, PAGE_CHARACTERS_MAX, PAGE_FILTERS_MAX, WATCH, type Watch, type Watched } from './watch-requests.js';

type QueuePart = Watch['queues'][number];

const NO_GROUPS: readonly GroupId[] = [];
const NO_WISHES: Pick<Watch, 'filters' | 'formerFilters' | 'queues'> = { filters: [], formerFilters: [], queues: [] };

/**
 * Watches that are sent together. Each group answers at once with its position, so that a client can read while nothing can be committed.
 * A group that had to write a row is then asked again, and answers when the row is committed.
 */
export class WatchRound {
  /** Called when every group has told its position. */
  readonly onPlaced: (() => void)[] = [];
  /** Called after those, when every group has committed its rows. */
  readonly onCommitted: (() => void)[] = [];
  /** The time at which the newest of the asked leaders began. */
  newestLeadMs = 0;
  /** The log groups whose leaders were told the durable interest of the round's filters. Null means all. */
  #witnesses: Set<GroupId> | null = new Set();
  readonly #leadsBeganMs = new Map<GroupId, number>();
  /** The parts that shared queues get, by their home and the group on disk that is asked. */
  readonly #byHome = new Map<GroupId, Map<GroupId, QueuePart[]>>();
  readonly #positions = new Map<GroupId, Sequence>();
  /** The watches: for each group the filters and shapes, with the homes that watch them. */
  readonly #byGroup = new Map<GroupId, Map<string, Set<GroupId>>>();
  /** The groups on disk that are only asked for their positions, and the filters whose indexes they look for. */
  readonly #located = new Set<GroupId>();
  readonly #sought = new Set<string>();
  readonly #indexed = new Map<string, GroupId[]>();
  /** The groups that could not commit their rows, because their lanes are down. */
  readonly #down = new Set<GroupId>();
  /** The counts of unanswered requests. Each begins at 1 for the call of `send`. */
  #unplaced = 1;
  #uncommitted = 1;

  addQueuePart(home: GroupId, key: string, group: GroupId): void {
    const byGroup = this.#byHome.get(home) ?? new Map<GroupId, QueuePart[]>();
    this.#byHome.set(home, byGroup);
    const onDisk = durableSiblingOf(group);
    if (byGroup.get(onDisk)?.push([key, group]) === undefined) byGroup.set(onDisk, [[key, group]]);
  }

  /** One request carries the watches of all homes. It may still be called from `onPlaced`. */
  watch(home: GroupId, group: GroupId, name: string): void {
    const byName = this.#byGroup.get(group) ?? new Map<string, Set<GroupId>>();
    this.#byGroup.set(group, byName);
    byName.set(name, (byName.get(name) ?? new Set<GroupId>()).add(home));
  }

  /** The leaders of these groups, or all leaders for null, must prove with an answer that they have heard the earlier durable interest. */
  addWitnesses(groups: readonly GroupId[] | null): void {
    if (groups === null) this.#witnesses = null;
    else for (const group of groups) this.#witnesses?.add(group);
  }

  locate(groups: readonly GroupId[]): void {
    for (const group of groups) this.#located.add(durableSiblingOf(group));
  }

  /** The located groups say whether they have an index for the filter. */
  seek(filter: string): void {
    this.#sought.add(filter);
  }

  groupsWithIndexOf(filter: string): readonly GroupId[] {
    return this.#indexed.get(filter) ?? NO_GROUPS;
  }

  /** True within `onPlaced` if no row has to be waited for. */
  get isCommitted(): boolean {
    return this.#uncommitted === 1 && this.#byGroup.size === 0;
  }

  hasCommitted(group: GroupId): boolean {
    return !this.#down.has(group);
  }

  positionOf(group: GroupId): Sequence | undefined {
    return this.#positions.get(group);
  }

  /** See `Watched.leadBeganMs`. */
  leadBeganMsOf(group: GroupId): number {
    return this.#leadsBeganMs.get(group) ?? 0;
  }

  send(peers: GroupRequests): void {
    const witnesses = new Set(this.#witnesses === null ? peers.leaders : [...this.#witnesses].map((group) => peers.leaderOf(group)));
    for (const [home, byGroup] of this.#byHome)
      for (const [group, parts] of byGroup)
        for (const queues of pagesOf(parts, ([key]) => key)) this.#ask(peers, group, { ...NO_WISHES, home, queues, awaitsCommit: false });
    this.#byHome.clear();
    for (const [group, request] of this.#takeWatches()) this.#ask(peers, group, request);
    const pages = this.#sought.size === 0 ? [[]] : [...pagesOf(this.#sought, (filter) => filter)];
    if (this.#located.size > 0)
      for (const groups of peers.byLeader(this.#located, (group) => group)) {
        witnesses.delete(peers.leaderOf(groups[0]));
        for (const filters of pages) this.#locate(peers, { groups, filters });
      }
    for (const group of witnesses) this.#ask(peers, group, { ...NO_WISHES, home: group, awaitsCommit: false });
    this.#onePlaced(peers);
  }

  #ask(peers: GroupRequests, group: GroupId, request: Watch): void {
    this.#unplaced += 1;
    peers.ask(WATCH, group, request, (watched) => {
      if (watched !== null) this.#notePositions(watched);
      // The whole request is repeated, because the group's lead may end before the commit and take the rows with it.
      if (watched?.isCommitted !== true) this.#awaitCommit(peers, group, request);
      this.#onePlaced(peers);
    });
  }

  #awaitCommit(peers: GroupRequests, group: GroupId, request: Watch): void {
    this.#uncommitted += 1;
    peers.ask(WATCH, group, { ...request, awaitsCommit: true }, (committed) => {
      if (committed !== null) {
        this.#oneCommitted();
        return;
      }
      // A lane that is down gets the watches when it is back, and no message before them.
      this.#down.add(group);
      peers.fences.raise(group, () => this.#oneCommitted());
    });
  }

  #takeWatches(): (readonly [GroupId, Watch])[] {
    const requests: (readonly [GroupId, Watch])[] = [];
    for (const [group, byName] of this.#byGroup) {
      for (const page of pagesOf(byName, ([name]) => name)) {
        const filters = page.map(([name]) => name);
        const homes = page.map(([, watchers]) => [...watchers]);
        requests.push([group, { ...NO_WISHES, home: group, filters, homes, awaitsCommit: false }]);
      }
    }
    this.#byGroup.clear();
    return requests;
  }

  #locate(peers: GroupRequests, request: Locate): void {
    const { groups, filters } = request;
    this.#unplaced += 1;
    peers.ask(LOCATE, groups[0], request, (located) => {
      if (located === null) this.#onLaneDown(peers, groups[0]);
      else {
        this.#notePositions(located);
        for (const [at, group] of located.indexed) this.#indexed.set(filters[at], [...this.groupsWithIndexOf(filters[at]), group]);
        // A split may have given some of the groups another leader.
        const moved = groups.filter((group) => !located.positions.some(([id]) => id === group));
        for (const group of moved) this.#locate(peers, { groups: [group], filters });
      }
      this.#onePlaced(peers);
    });
  }

  /** The sessions get their positions in that lane when it is back, and it must take no message before that. */
  #onLaneDown(peers: GroupRequests, group: GroupId): void {
    this.#uncommitted += 1;
    peers.fences.raise(group, () => this.#oneCommitted());
  }

  #notePositions({ positions, leadBeganMs }: Pick<Watched, 'positions' | 'leadBeganMs'>): void {
    this.newestLeadMs = Math.max(this.newestLeadMs, leadBeganMs);
    for (const [id, next] of positions) {
      if (this.#positions.has(id)) continue;
      this.#positions.set(id, next);
      this.#leadsBeganMs.set(id, leadBeganMs);
    }
  }

  #onePlaced(peers: GroupRequests): void {
    this.#unplaced -= 1;
    if (this.#unplaced > 0) return;
    for (const done of this.onPlaced.splice(0)) done();
    for (const [group, request] of this.#takeWatches()) this.#awaitCommit(peers, group, request);
    this.#oneCommitted();
  }

  #oneCommitted(): void {
    this.#uncommitted -= 1;
    if (this.#uncommitted === 0) for (const done of this.onCommitted.splice(0)) done();
  }
}

/** Cuts a list into pages that fit into one request. */
export function* pagesOf<Item>(items: Iterable<Item>, nameOf: (item: Item) => string): Generator<Item[]> {
  let page: Item[] = [];
  let characters = 0;
  for (const item of items) {
    page.push(item);
    characters += nameOf(item).length;
    if (page.length < PAGE_FILTERS_MAX && characters < PAGE_CHARACTERS_MAX) continue;
    yield page;
    page = [];
    characters = 0;
  }
  if (page.length > 0) yield page;
}

import { assert } from '../../../base/assert.js';
import { durableSiblingOf, memorySiblingOf } from '../../../journal/placement.js';
import type { GroupId, GroupLog, Sequence } from '../../../journal/ports.js';
import type { Leads } from '../../core/leadership/ports.js';
import type { GroupPositions } from '../../core/model.js';
import type { Front, FrontRequests, GroupRequests } from '../../core/peers/ports.js';
import type { ShardLimits } from '../limits.js';
import { type Ended, EndedWants } from './ended-wants.js';
import type { ShardFilters } from './shard-filters.js';
import { type MemoryStart, type Want, Wants } from './wants.js';
import { LIST_WATCHED, UNWATCH } from './watch-requests.js';
import { pagesOf, WatchRound } from './watch-round.js';

/** The number of ended wants that one turn deletes. */
const UNWATCH_STEP = 512;
export const FIRST_SEQUENCE: Sequence = 1;

/** @param isComplete every group that may have records of the filter has answered, so the session may sleep. */
export type OnPlaced = (positions: GroupPositions, round: WatchRound, isComplete: boolean) => void;

interface Host {
  readonly broker: { readonly filters: ShardFilters };
  readonly peers: GroupRequests & FrontRequests;
  readonly leadership: Leads;
  readonly limits: Pick<ShardLimits, 'filterShapesFrom'>;
  later(run: () => void): void;
}

/*
  The side of the homes that this shard leads. A home has a filter watched in every group that may get messages for it:

    home                                              group with records
      a session subscribes ---- watch -------------->   the home is in the filter's row, and the filter is indexed
      positions into the session's rows  <-----------   the next sequence
      SUBACK, when the home has committed  <---------   the row is committed
      the last session gives it up, and that is committed
                           ---- unwatch ------------>   the row and the index end with their last home

  So a row exists for longer than any promise that depends on it. A crash can leave a row that no session needs; `sweep` removes it.
  If the groups have confirmed the rows already, as for all but the first devices of a fleet, each leader is only asked for its positions.
*/
export class Watches {
  readonly wants: Wants;
  readonly #host: Host;
  /** The round that collects watches, and those that are sent and not committed. */
  #open: WatchRound | null = null;
  readonly #inFlight = new Set<WatchRound>();
  /** The wants that are to be unwatched. */
  #ended: Ended[] = [];
  readonly #uncounted: EndedWants;

  constructor(host: Host) {
    this.#host = host;
    this.wants = new Wants(host);
    this.#uncounted = new EndedWants(host, (ended) => this.#onCounted(ended));
  }

  /** One more subscription of the home has the filter. */
  add(home: GroupLog, filter: string): Want {
    const want = this.retain(this.wants.forFilter(home, filter));
    this.noteFilter(want, filter);
    return want;
  }

  /** One more session has the filter, which the want covers. That lasts until `remove` names the filter, also while the session sleeps. */
  noteFilter(want: Want, filter: string): void {
    if (want.isShape) this.#host.broker.filters.shaped.add(filter);
  }

  /** The want has one more user. */
  retain(want: Want): Want {
    want.users += 1;
    if (want.users > 1) return want;
    this.#host.broker.filters.interest.add(want.name);
    want.confirmed.clear(); // The next watch must prove that the other shards have heard the interest.
    return want;
  }

  /**
   * The want has one user less. The session's rows must lose it in this turn.
   * @param filter the filter that the session gives up. There is none if it only falls asleep or wakes.
   */
  remove(want: Want, filter?: string): void {
    assert(want.users > 0, 'a want is retained before it is removed');
    if (filter !== undefined && want.isShape) this.#afterCommit(want.home, filter);
    want.users -= 1;
    if (want.users > 0) return;
    this.#host.broker.filters.interest.remove(want.name);
    this.#end(want);
  }

  /** Ends the stored wants that no session has claimed since the start. */
  endUnused(home: GroupId): void {
    for (const want of this.wants.of(home)) if (want.users === 0 && want.ends === 0) this.#end(want);
  }

  /** A front has saved sessions at a home of this shard, so it may be counting the messages of some that have ended. */
  noteSave(front: Front): void {
    this.#uncounted.noteSave(front);
  }

  onTick(): void {
    this.#uncounted.onTick();
  }

  #onCounted(ended: readonly Ended[]): void {
    if (this.#ended.length === 0) this.#host.later(() => this.#unwatchEnded());
    this.#ended = this.#ended.concat(ended);
  }

  #end(want: Want): void {
    want.ends += 1;
    this.#afterCommit(want.home, [want, want.ends]);
  }

  /** Unwatches after the home's next commit, when the messages in the indexes have been counted. */
  #afterCommit(home: GroupLog, ended: Ended): void {
    const onCommitted = (): void => this.#uncounted.add(ended);
    // A change that is lost is written again in the turn of the loss.
    const wait = (): void => this.#host.leadership.whenCommitted(home, onCommitted, wait);
    wait();
  }

  /**
   * Has a filter of a session watched wherever its messages may go.
   * @param read the groups that the session reads. Those that still have an index of the filter keep it for the session.
   * @param placed gets the next sequences of the groups that have the filter.
   */
  watch(want: Want, filter: string, read: readonly GroupId[], placed: OnPlaced): void {
    this.#confirm(want);
    const round = this.#round();
    const { versions, interest } = this.#host.broker.filters;
    if (want.isShape) round.addWitnesses(interest.places?.groupsNeeding(filter) ?? null);
    const groups = versions.groupsOf(filter);
    // A session that sleeps while its topics move reads a new group from the want's start, so it needs a cursor wherever older records are.
    const others = [...want.groups, ...read].filter((group) => !groups.includes(group));
    round.locate(groups);
    round.locate(others);
    // The sibling in memory of a located group may have older records too.
    if (others.length > 0 || versions.hasMemoryStreams) round.seek(filter);
    round.onPlaced.push(() => {
      const former = round.groupsWithIndexOf(filter).filter((group) => !groups.includes(group));
      const unwatched = former.map(durableSiblingOf).filter((group) => !want.groups.includes(group));
      if (unwatched.length > 0 && want.users > 0) this.#watchIn(round, want, unwatched, (run) => run());
      const positions = positionsIn(round, [...groups, ...former]);
      const isAnswered = (group: GroupId): boolean => round.positionOf(durableSiblingOf(group)) !== undefined;
      placed(positions, round, groups.every(isAnswered) && others.every(isAnswered));
    });
  }

  /** Repeats the watch of a want, whose messages may go to other groups now, or whose groups may have missed it. */
  renew(want: Want): void {
    if (want.users === 0) return;
    want.confirmed.clear();
    this.#confirm(want);
  }

  /** Gives a shared queue a part in a group. @param home a group that has a part already. */
  extendQueue(home: GroupId, key: string, group: GroupId): void {
    this.#round().addWitnesses(null);
    this.#round().addQueuePart(home, key, group);
  }

  /** `done` when the watches that are not sent yet have their positions. */
  whenPlaced(done: () => void): void {
    if (this.#open === null) done();
    else this.#open.onPlaced.push(done);
  }

  /** `done` when the watches that are not sent yet are committed. */
  whenCommitted(done: () => void): void {
    if (this.#open === null) done();
    else this.#open.onCommitted.push(done);
  }

  /** `done` when every watch up to now is committed. */
  whenAllCommitted(done: () => void): void {
    this.send();
    let open = this.#inFlight.size;
    if (open === 0) done();
    else
      for (const round of this.#inFlight)
        round.onCommitted.push(() => {
          open -= 1;
          if (open === 0) done();
        });
  }

  /** Sends the collected watches now. Otherwise they leave together, soon after this turn. */
  send(): void {
    const round = this.#open;
    if (round === null) return;
    this.#open = null;
    this.#inFlight.add(round);
    round.onCommitted.unshift(() => this.#inFlight.delete(round));
    this.#host.broker.filters.shaped.tell();
    round.send(this.#host.peers);
  }

  /** Removes each of the homes from the rows that none of its sessions needs. */
  sweep(homes: readonly GroupId[], group: GroupId): void {
    if (homes.length === 0) return;
    const found = new Map<GroupId, string[]>();
    const isUnwanted = (home: GroupId, filter: string): boolean => this.wants.named(home, filter)?.groups.includes(group) !== true;
    const list = (skip: number): void => {
      this.#host.peers.ask(LIST_WATCHED, group, { home: homes[0], homes, skip }, (page) => {
        for (const [at, filter] of (page?.filters ?? []).entries())
          for (const home of page?.homes[at] ?? [])
            if (isUnwanted(home, filter) && found.get(home)?.push(filter) === undefined) found.set(home, [filter]);
        const next = page?.next ?? null;
        if (next !== null) this.#host.later(() => list(next));
        else
          for (const [home, filters] of found)
            this.#unwatch(
              home,
              group,
              filters.filter((filter) => isUnwanted(home, filter)),
            );
      });
    };
    list(0);
  }

  /** Asks the groups that have not confirmed the row of a want. */
  #confirm(want: Want): void {
    const { confirmed } = want;
    const groups = this.#host.broker.filters.versions.groupsOf(want.pattern);
    if (confirmed.size === want.groups.length && groups.every((group) => confirmed.has(durableSiblingOf(group)))) return;
    const round = this.#round();
    this.#addWitnesses(round, want);
    const missing = [...new Set([...want.groups, ...groups.map(durableSiblingOf)])].filter((group) => !confirmed.has(group));
    this.#watchIn(round, want, missing, (run) => round.onPlaced.push(run));
  }

  #watchIn(round: WatchRound, want: Want, groups: readonly GroupId[], whenPlaced: (run: () => void) => void): void {
    for (const group of groups) {
      round.watch(want.home.id, group, want.name);
      if (!want.groups.includes(group)) want.groups.push(group);
    }
    whenPlaced(() => {
      const begun = positionsIn(round, groups).filter(([group]) => !want.since.has(group));
      for (const [group, next] of begun) want.since.set(group, next);
      if (begun.length === 0) return;
      const { revision } = this.#host.broker.filters.versions;
      const siblings = positionsIn(
        round,
        begun.map(([group]) => memorySiblingOf(group)),
      );
      const used = siblings.flatMap(([group, next]): MemoryStart[] => (next > FIRST_SEQUENCE ? [[group, next, revision]] : []));
      if (used.length > 0) want.sinceInMemory = [...want.sinceInMemory, ...used];
      this.wants.write(want);
    });
    round.onCommitted.push(() => {
      for (const group of groups) if (round.hasCommitted(group) && want.since.has(group)) want.confirmed.add(group);
    });
  }

  #addWitnesses(round: WatchRound, { pattern }: Want): void {
    round.addWitnesses(this.#host.broker.filters.interest.places?.groupsOf(pattern) ?? null);
  }

  #unwatchEnded(): void {
    const byHome = new Map<GroupId, Map<GroupId, string[]>>();
    for (const ended of this.#ended.splice(0, UNWATCH_STEP)) {
      if (typeof ended === 'string') {
        this.#host.broker.filters.shaped.remove(ended);
        continue;
      }
      const [want, endsThen] = ended;
      const { name: filter, groups } = want;
      const home = want.home.id;
      if (want.users > 0 || want.ends !== endsThen) continue;
      this.wants.delete(want);
      const byGroup = byHome.get(home) ?? new Map<GroupId, string[]>();
      byHome.set(home, byGroup);
      for (const group of groups) if (byGroup.get(group)?.push(filter) === undefined) byGroup.set(group, [filter]);
    }
    for (const [home, byGroup] of byHome) for (const [group, filters] of byGroup) this.#unwatch(home, group, filters);
    if (this.#ended.length > 0) this.#host.later(() => this.#unwatchEnded());
  }

  #unwatch(home: GroupId, group: GroupId, filters: readonly string[]): void {
    this.send(); // An unwatch must not overtake the watch of the same filter, or of its shape.
    for (const page of pagesOf(filters, (filter) => filter)) this.#host.peers.ask(UNWATCH, group, { home, filters: page }, () => {});
  }

  #round(): WatchRound {
    if (this.#open === null) {
      this.#open = new WatchRound();
      this.#host.later(() => this.send());
    }
    return this.#open;
  }
}

function positionsIn(round: WatchRound, groups: readonly GroupId[]): GroupPositions {
  const positions: (readonly [GroupId, Sequence])[] = [];
  for (const group of groups) {
    const next = round.positionOf(group);
    if (next !== undefined) positions.push([group, next]);
  }
  return positions;
}

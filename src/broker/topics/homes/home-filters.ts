import { assert } from '../../../base/assert.js';
import { eachInSteps, type Task, takeSteps } from '../../../base/task.js';
import { isMemoryGroup, memorySiblingOf } from '../../../journal/placement.js';
import type { GroupId, GroupLog, Sequence } from '../../../journal/ports.js';
import type { Leads } from '../../core/leadership/ports.js';
import type { GroupPositions } from '../../core/model.js';
import type { Front, FrontRequests } from '../../core/peers/ports.js';
import type { StreamVersions } from '../filters/stream-versions.js';
import type { Want } from '../filters/wants.js';
import { pagesOf, type WatchRound } from '../filters/watch-round.js';
import { FIRST_SEQUENCE, type OnPlaced, type Watches } from '../filters/watches.js';
import { cursorGroupsOf, floorsOf, keptFiltersOf } from '../sessions/rows.js';
import type { HomeRows, StoredSleep } from './home-rows.js';
import type { StoredSession } from './ports.js';
import { type Follow, type Followed, PLACE } from './requests.js';

export interface HomeFiltersParts {
  readonly log: GroupLog;
  readonly rows: HomeRows;
  readonly watches: Watches;
  readonly leads: Leads;
  readonly fronts: FrontRequests;
  readonly versions: Pick<StreamVersions, 'revision' | 'groupsOf' | 'isSettled' | 'hasMemoryStreams' | 'hasWideStreams'>;
  frontOf(key: string): Front | undefined;
  /** A front may have missed the starts of its sessions, so it must not go on with them. */
  onUntold(front: Front): void;
}

const NO_STARTS: GroupPositions = [];
const PLACE_STEP = 64;

/**
 * The filters of the sessions of one home. The home has them watched, whoever holds the sessions. When a change of streams brings a filter's
 * topics to a group that a session has never read, the home stores where the session starts there, and tells the holder. A sleeping
 * session is left alone: its wants note where they begin in new groups, and it gets its starts from them when it wakes.
 */
export class HomeFilters {
  readonly #parts: HomeFiltersParts;
  /** The filters of the sessions that do not sleep, each with the want that covers it. */
  readonly #filters = new Map<string, Map<string, Want>>();
  readonly #starts = new Map<string, GroupPositions>();
  /** Sessions with starts that their holders have not been sent. */
  readonly #untold = new Set<string>();
  /** The number of unanswered `PLACE` requests, and what waits for them. */
  #telling = 0;
  readonly #whenTold: (() => void)[] = [];
  #unheard = 0;
  readonly #whenHeard: (() => void)[] = [];

  constructor(parts: HomeFiltersParts) {
    this.#parts = parts;
  }

  /** The lead begins, and the session does not sleep. `relocate` must follow. */
  load(key: string): void {
    const stored = this.#parts.rows.read(key);
    if (stored === null) return;
    this.#loadStarts(key);
    this.#add(key, keptFiltersOf(stored.session));
  }

  /** The lead begins, and a session sleeps with these wants. */
  loadSleeping(key: string, sleep: StoredSleep): void {
    const { rows, watches } = this.#parts;
    const held = this.#wantsWith(sleep.wants);
    for (const want of held) watches.retain(want);
    const session = held.some(({ isShape }) => isShape) ? rows.readSession(key) : undefined;
    if (session !== undefined) for (const [filter, want] of this.#filtersOf(keptFiltersOf(session), held)) watches.noteFilter(want, filter);
  }

  /** Messages for the filters that are meant may go to other groups from now on. */
  *relocate(isMeant: (filter: string) => boolean): Task {
    const { log, watches } = this.#parts;
    yield* eachInSteps(watches.wants.of(log.id), PLACE_STEP, (want) => {
      if (isMeant(want.pattern)) watches.renew(want);
    });
    const placing = eachInSteps(this.#filters, PLACE_STEP, ([key, all]) => {
      const filters = [...all].filter(([filter]) => isMeant(filter));
      if (filters.length > 0) this.#place(key, filters);
    });
    for (let isDone = false; !isDone;) {
      isDone = takeSteps(placing).done === true;
      watches.whenPlaced(() => this.#tellHolders());
      if (!isDone) yield;
    }
  }

  /**
   * The session falls asleep with these filters, and keeps each of their wants once.
   * @returns the ids of the wants. Null means that it must be restored, because it has not taken its starts.
   */
  sleep(key: string, filters: readonly string[], progress: Uint8Array): number[] | null {
    const { watches } = this.#parts;
    this.set(key, filters);
    this.onProgress(key, progress);
    // A session without filters does not ask for its starts, so it would be restored again and again.
    if (filters.length === 0 && this.#starts.has(key)) this.#setStarts(key, NO_STARTS);
    const wants = new Set(this.#filters.get(key)?.values());
    const ids = Array.from(wants, ({ id }) => id);
    if (this.#starts.has(key)) return null;
    for (const want of wants) watches.retain(want);
    for (const want of this.#filters.get(key)?.values() ?? []) watches.remove(want);
    this.#filters.delete(key);
    return ids;
  }

  /** @returns whether the session has its positions already, so that it need not follow its filters. */
  wake(key: string, stored: StoredSession, filters: readonly string[], sleep: StoredSleep): boolean {
    const { watches, versions } = this.#parts;
    const held = this.#wantsWith(sleep.wants);
    const known = this.#filtersOf(filters, held);
    for (const want of known.values()) watches.retain(want);
    for (const want of held) watches.remove(want);
    if (known.size > 0) this.#filters.set(key, known);
    this.#loadStarts(key);
    const cursors = versions.hasMemoryStreams && stored.progress !== null ? floorsOf(stored.progress) : NO_STARTS;
    // A holder takes no cursors in groups in memory from the rows, because only the answer to its `follow` shows whether they still hold.
    this.#addStarts(
      key,
      cursors.filter(([group]) => isMemoryGroup(group)),
    );
    if (sleep.placedRevision === versions.revision && !this.#lacksCursors(known, stored.progress)) {
      const readsMemory = versions.hasMemoryStreams && [...known.keys()].some((filter) => versions.groupsOf(filter).some(isMemoryGroup));
      return !readsMemory && !this.#starts.has(key);
    }
    this.#startAtWants(key, known, stored.progress, sleep.placedRevision);
    // A want may be waiting for its position in a new group. The session must start there before the change of streams is active.
    if (!versions.isSettled) watches.whenAllCommitted(() => this.#startAtWantsAgain(key, known, sleep.placedRevision));
    return false;
  }

  /** Whether all log groups have confirmed the watches of a session that does not sleep. */
  areCommitted(key: string): boolean {
    for (const { confirmed, groups } of this.#filters.get(key)?.values() ?? [])
      if (confirmed.size < Math.max(1, groups.length)) return false;
    return true;
  }

  /** Calls back when the holders have taken all starts that were sent, or have died. */
  whenTold(done: () => void): void {
    if (this.#telling === 0) done();
    else this.#whenTold.push(done);
  }

  follow({ key, filters, read, when, newestLeadMs: knownMs }: Follow, answer: (followed: Followed) => void): void {
    const { watches, versions } = this.#parts;
    this.#add(key, filters);
    const groups = this.#withStarts(key, read);
    const positions: GroupPositions[] = [];
    const begunAnew = new Map<GroupId, Sequence>();
    const { revision } = versions;
    let isComplete = true;
    let placedBy: WatchRound | undefined;
    const placed: OnPlaced = (found, round, areAllFound) => {
      positions.push(found);
      placedBy = round;
      isComplete &&= areAllFound;
      // Such a group has indexed the filter from its first record on, and may have acknowledged publishes before this request came.
      for (const [group] of when === 'soon' ? found : [])
        if (isMemoryGroup(group) && round.leadBeganMsOf(group) > knownMs) begunAnew.set(group, FIRST_SEQUENCE);
    };
    for (const filter of filters) this.#watch(key, filter, groups, placed);
    if (when === 'committed') {
      watches.whenAllCommitted(() => answer({ positions: [], starts: NO_STARTS, newestLeadMs: 0 }));
      return;
    }
    watches.whenPlaced(() => {
      if (when === 'soon' && isComplete) this.#dropIdleStarts(key, filters, positions);
      const starts = [...begunAnew, ...(this.#starts.get(key) ?? NO_STARTS)];
      const newestLeadMs = placedBy?.newestLeadMs ?? 0;
      const isCommitted = placedBy?.isCommitted === true;
      const later = this.#laterStarts(key, filters);
      const followed: Followed = later.length === 0 ? { positions, starts, newestLeadMs } : { positions, starts, newestLeadMs, later };
      answer(isComplete ? { ...followed, revision, isCommitted } : followed);
    });
    if (when === 'now') watches.send();
  }

  /** The session's row has these filters as of this turn. */
  set(key: string, filters: readonly string[]): void {
    const wanted = new Set(filters);
    const dropped = [...(this.#filters.get(key)?.keys() ?? [])].filter((filter) => !wanted.has(filter));
    this.change(key, filters, dropped);
  }

  /** Like `set`, but the session's other filters stay. */
  change(key: string, kept: readonly string[], dropped: readonly string[]): void {
    const known = this.#filters.get(key);
    for (const filter of dropped) {
      const want = known?.get(filter);
      if (want !== undefined && known?.delete(filter) === true) this.#parts.watches.remove(want, filter);
    }
    if (known?.size === 0) this.#filters.delete(key);
    // Only a previous leader has heard the holder follow these.
    const added = this.#add(key, kept);
    for (const filter of added) this.#watch(key, filter, [], () => {});
    if (!added.some((filter) => this.#filters.get(key)?.get(filter)?.isShape === true)) return;
    this.#unheard += 1;
    this.#parts.watches.whenPlaced(() => {
      this.#unheard -= 1;
      if (this.#unheard === 0) for (const done of this.#whenHeard.splice(0)) done();
    });
  }

  /** Calls back when the other leaders have the hashes of the filters that `set` has added. Their topics are not indexed before that. */
  whenHeard(done: () => void): void {
    if (this.#unheard === 0) done();
    else this.#whenHeard.push(done);
  }

  /** A start is no longer needed once the session's progress has a cursor in its group. */
  onProgress(key: string, progress: Uint8Array): void {
    const starts = this.#starts.get(key);
    if (starts === undefined) return;
    const read = cursorGroupsOf(progress);
    const needed = starts.filter(([group]) => !read.includes(group));
    if (needed.length < starts.length) this.#setStarts(key, needed);
  }

  onEnded(key: string): void {
    this.set(key, []);
    this.#starts.delete(key);
  }

  /** @returns the filters that are new to the session. */
  #add(key: string, filters: readonly string[]): string[] {
    if (filters.length === 0) return [];
    const known = this.#filters.get(key) ?? new Map<string, Want>();
    this.#filters.set(key, known);
    return filters.filter((filter) => {
      if (known.has(filter)) return false;
      known.set(filter, this.#parts.watches.add(this.#parts.log, filter));
      return true;
    });
  }

  #watch(key: string, filter: string, read: readonly GroupId[], placed: OnPlaced): void {
    const want = this.#filters.get(key)?.get(filter);
    assert(want !== undefined, 'a filter is added before it is watched');
    this.#parts.watches.watch(want, filter, read, placed);
  }

  #wantsWith(ids: readonly number[]): Want[] {
    const { log, watches } = this.#parts;
    return ids.flatMap((id) => watches.wants.withId(log.id, id) ?? []);
  }

  /** Finds the want of each filter in a sleeping session's row, among the wants that the session holds. */
  #filtersOf(filters: readonly string[], held: readonly Want[]): Map<string, Want> {
    const { log, watches } = this.#parts;
    const isHeld = new Set(held);
    const known = new Map<string, Want>();
    for (const filter of filters) {
      const want = watches.wants.covering(log.id, filter, (one) => isHeld.has(one));
      if (want !== undefined) known.set(filter, want);
    }
    return known;
  }

  #loadStarts(key: string): void {
    const starts = this.#parts.rows.startsOf(key);
    if (starts.length > 0) this.#starts.set(key, starts);
  }

  /** A session that fell asleep before feature level 13 may have cursors in only some log groups of a wide stream. */
  #lacksCursors(filters: ReadonlyMap<string, Want>, progress: Uint8Array | null): boolean {
    const { versions } = this.#parts;
    if (!versions.hasWideStreams) return false;
    const read = new Set(progress === null ? [] : cursorGroupsOf(progress));
    return [...filters.keys()].some((filter) => versions.groupsOf(filter).some((group) => !isMemoryGroup(group) && !read.has(group)));
  }

  /** The streams have changed during the sleep, so the session's topics may have been in any group of its wants. */
  #startAtWants(key: string, filters: ReadonlyMap<string, Want>, progress: Uint8Array | null, placedRevision: number): void {
    const read = new Set(progress === null ? [] : cursorGroupsOf(progress));
    const starts = new Map<GroupId, Sequence>();
    for (const want of filters.values()) {
      const inMemory = this.#parts.versions.hasMemoryStreams ? startsInMemoryOf(want, placedRevision) : NO_STARTS;
      for (const [group, first] of [...want.since, ...inMemory])
        if (!read.has(group)) starts.set(group, Math.min(first, starts.get(group) ?? first));
    }
    this.#addStarts(key, [...starts]);
  }

  #startAtWantsAgain(key: string, known: ReadonlyMap<string, Want>, placedRevision: number): void {
    if (this.#filters.get(key) !== known) return; // The session has ended, or sleeps.
    this.#startAtWants(key, known, this.#parts.rows.read(key)?.progress ?? null, placedRevision);
  }

  /** A start is the earliest of all filters. What a group indexed for one of them before its want began there is not for the session. */
  #laterStarts(key: string, filters: readonly string[]): NonNullable<Followed['later']> {
    return (this.#starts.get(key) ?? NO_STARTS).flatMap(([group, start]) =>
      filters.flatMap((filter, at) => {
        const first = this.#filters.get(key)?.get(filter)?.since.get(group) ?? 0;
        return first > start ? [[at, group, first] as const] : [];
      }),
    );
  }

  /** Drops the starts of `#startAtWants` in groups that neither have records of the session's filters nor can get any. */
  #dropIdleStarts(key: string, filters: readonly string[], positions: readonly GroupPositions[]): void {
    const starts = this.#starts.get(key);
    if (starts === undefined) return;
    const needed = new Set(positions.flat().map(([group]) => group));
    const known = [...(this.#filters.get(key)?.keys() ?? [])];
    const followed = new Set(filters);
    if (!known.every((filter) => followed.has(filter))) return;
    for (const filter of known) for (const group of this.#parts.versions.groupsOf(filter)) needed.add(group);
    const kept = starts.filter(([group]) => needed.has(group));
    if (kept.length < starts.length) this.#setStarts(key, kept);
  }

  #place(key: string, filters: readonly (readonly [string, Want])[]): void {
    const { rows, watches } = this.#parts;
    const progress = rows.read(key)?.progress ?? null;
    const read = progress === null ? [] : cursorGroupsOf(progress);
    const known = this.#filters.get(key);
    const placed = (positions: GroupPositions): void => {
      if (this.#filters.get(key) !== known) return; // The session has ended, or sleeps.
      const unread = positions.filter(([group]) => !read.includes(group));
      if (this.#addStarts(key, unread)) this.#untold.add(key);
    };
    for (const [filter, want] of filters) watches.watch(want, filter, this.#withStarts(key, read), placed);
  }

  #withStarts(key: string, read: readonly GroupId[]): readonly GroupId[] {
    const starts = this.#starts.get(key);
    return starts === undefined ? read : [...new Set([...read, ...starts.map(([group]) => group)])];
  }

  /** @returns whether the session had no start yet in some of the groups. */
  #addStarts(key: string, more: GroupPositions): boolean {
    const starts = this.#starts.get(key) ?? NO_STARTS;
    const added = more.filter(([group]) => !starts.some(([other]) => other === group));
    if (added.length > 0) this.#setStarts(key, [...starts, ...added]);
    return added.length > 0;
  }

  #setStarts(key: string, starts: GroupPositions): void {
    const { log, rows, leads } = this.#parts;
    if (starts.length === 0) this.#starts.delete(key);
    else this.#starts.set(key, starts);
    rows.writeStarts(key, starts);
    // The groups would give later positions if they were asked again, so a lost row is written again.
    const again = (): void => this.#setStarts(key, this.#starts.get(key) ?? NO_STARTS);
    leads.whenCommitted(log, () => {}, again);
  }

  #tellHolders(): void {
    const { fronts, frontOf } = this.#parts;
    // A session without a holder gets its starts when its next holder follows its filters.
    const byFront = Map.groupBy(this.#untold, frontOf);
    this.#untold.clear();
    for (const [front, keys] of byFront) {
      if (front === undefined) continue;
      for (const page of pagesOf(keys, (key) => key)) {
        this.#telling += 1;
        const sessions = page.map((key) => [key, this.#starts.get(key) ?? NO_STARTS] as const);
        fronts.askFront(PLACE, front, sessions, (isTold) => {
          if (isTold === null) this.#parts.onUntold(front);
          this.#telling -= 1;
          if (this.#telling === 0) for (const done of this.#whenTold.splice(0)) done();
        });
      }
    }
  }
}

/**
 * Where a sleeping session begins in the groups in memory that watch its want. If such a group had records of its filter when the session
 * was placed, the session has a cursor there. So records can be too old for it only where the want began later.
 */
function startsInMemoryOf({ since, sinceInMemory }: Want, placedRevision: number): GroupPositions {
  return Array.from(since.keys(), memorySiblingOf).map((group) => {
    const later = sinceInMemory.find(([other, , revision]) => other === group && revision > placedRevision);
    return [group, later?.[1] ?? FIRST_SEQUENCE];
  });
}

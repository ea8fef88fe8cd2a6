import { randomUUID } from 'node:crypto';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { FilterTree } from '../../base/filter-tree.js';
import { type Cursor, cursorOf, LogReader, placeOfCursor, UNANSWERED_MS } from './log-reader.js';
import type { ConnectorSite, SinkRecord } from './ports.js';

/*
  A sink that selects by topic would read every record of its streams only to pass over most of them, and so would each further sink. The
  lookout reads new records once for all such sinks of a tenant on this thread. It wakes those that want a record, and tells each sink how
  far it may skip. It stores nothing and delivers nothing: a sink reads for itself whatever the lookout has not ruled out.
*/

/** The lookout costs as much as one more sink, so fewer sinks do without it. */
const FOLLOWERS_MIN = 3;
/** A sink stores its position after a wait, which lets retention go on. The lookout's own wait at the broker is shorter. */
const WAIT_MS = 1200;
/** Reads are at least so far apart, so that a steady flow is read in few large pieces. */
const READ_PAUSE_MS = 5;
const NONE = -1;

/** `nothing`: no record for the sink has come. `unknown`: the lookout cannot tell, and has not waited. */
export type Outlook = 'read' | 'nothing' | 'unknown';

/** The offsets at which one sink has records in one partition, as far as the lookout has read. */
interface Sighting {
  readonly watched: Cursor;
  /** The records from here to the lookout's position were all compared with the sink's filters. */
  since: number;
  /** The offsets between which the wanted ones among them lie, or NONE. */
  firstWanted: number;
  lastWanted: number;
  /** The sink's position at its last wait. */
  asked: number;
}

export class Follower {
  readonly filters: readonly string[];
  /** One sighting for each partition, by the key of its cursor. */
  readonly sightings: Map<string, Sighting> = new Map();
  /** Null unless the sink waits. */
  wake: (() => void) | null = null;
  readonly #lookout: Lookout;

  constructor(lookout: Lookout, filters: readonly string[]) {
    this.#lookout = lookout;
    this.filters = filters;
  }

  /** See `Lookout.wait`. */
  wait(cursors: readonly Cursor[]): Promise<Outlook> {
    return this.#lookout.wait(this, cursors);
  }

  /** @returns the first offset from `from` on that may have a record for the sink. */
  firstWantedFrom(key: string, from: number): number {
    const sighting = this.sightings.get(key);
    if (sighting === undefined || from < Math.max(sighting.since, sighting.asked)) return from;
    return Math.max(from, from > sighting.lastWanted ? sighting.watched.next : sighting.firstWanted);
  }

  noteWanted(watched: Cursor, offset: number): void {
    const sighting = this.sightings.get(watched.key);
    if (sighting?.watched !== watched || offset < sighting.asked) return;
    if (sighting.firstWanted === NONE) sighting.firstWanted = offset;
    sighting.lastWanted = offset;
    this.wake?.();
  }
}

export class Lookout {
  readonly #site: ConnectorSite;
  readonly #tenant: string;
  /** A new wait of a reader ends the one before it, so each lookout of a cluster has a name of its own. */
  readonly #name = randomUUID();
  readonly #followers = new Set<Follower>();
  /** The lookout's own positions. The filters of a stream decide which topics its records have, so they are part of the key. */
  readonly #watched = new Map<string, Cursor>();
  /** Null after the followers have changed. */
  #byFilter: FilterTree<Follower> | null = null;
  #isReading = false;
  /** The reads that all leaders have answered. If a wait sees none, its sink reads for itself, and so notices an outage. */
  #completeReads = 0;
  /** Ends the lookout's own wait, which does not cover a further partition. */
  #endWait: (() => void) | null = null;

  constructor(site: ConnectorSite, tenant: string) {
    this.#site = site;
    this.#tenant = tenant;
  }

  /** The sink is a follower until the work ends. */
  async follow(filters: readonly string[], work: (follower: Follower) => Promise<void>): Promise<void> {
    const follower = new Follower(this, filters);
    this.#followers.add(follower);
    this.#byFilter = null;
    try {
      await work(follower);
    } finally {
      this.#followers.delete(follower);
      follower.sightings.clear();
      this.#byFilter = null;
      const used = new Set([...this.#followers].flatMap(({ sightings }) => Array.from(sightings.values(), ({ watched }) => watched)));
      for (const [name, watched] of this.#watched) if (!used.has(watched)) this.#watched.delete(name);
      if (this.#followers.size < FOLLOWERS_MIN) this.#forgetAll();
    }
  }

  /** Waits until there may be a record for the sink beyond its cursors, or for `WAIT_MS`. */
  async wait(follower: Follower, cursors: readonly Cursor[]): Promise<Outlook> {
    if (this.#followers.size < FOLLOWERS_MIN || !this.#followers.has(follower)) return 'unknown';
    const sightings = cursors.map((cursor) => this.#sightingAt(follower, cursor));
    if (!this.#isReading) void this.#readWhileFollowed();
    if (sightings.some(({ asked, since }) => asked < since)) return 'unknown';
    if (sightings.some(({ lastWanted }) => lastWanted !== NONE)) return 'read';
    const readsBefore = this.#completeReads;
    const { promise, resolve } = Promise.withResolvers<Outlook>();
    const timer = setTimeout(() => resolve(this.#completeReads > readsBefore ? 'nothing' : 'read'), WAIT_MS);
    follower.wake = () => resolve('read');
    const outlook = await promise;
    follower.wake = null;
    clearTimeout(timer);
    return outlook;
  }

  #sightingAt(follower: Follower, { key, stream, partition, next }: Cursor): Sighting {
    let sighting = follower.sightings.get(key);
    // A sink moves back when its partition begins again. What was seen before then concerns other records.
    if (sighting === undefined || next < sighting.asked) {
      const name = JSON.stringify([key, stream.filters]);
      const watched = this.#watched.get(name) ?? cursorOf(stream, partition, next);
      if (!this.#watched.has(name)) this.#endWait?.();
      this.#watched.set(name, watched);
      sighting = { watched, since: Math.max(next, watched.next), firstWanted: NONE, lastWanted: NONE, asked: next };
      follower.sightings.set(key, sighting);
    }
    sighting.asked = next;
    if (next > sighting.lastWanted) {
      sighting.firstWanted = NONE;
      sighting.lastWanted = NONE;
    }
    return sighting;
  }

  /** Every sink then reads for itself, and reports what it finds missing. */
  #forgetAll(): void {
    this.#watched.clear();
    for (const follower of this.#followers) {
      follower.sightings.clear();
      follower.wake?.();
    }
  }

  async #readWhileFollowed(): Promise<void> {
    this.#isReading = true;
    await nextTurn();
    let reader: LogReader | null = null;
    while (this.#watched.size > 0) {
      const cursors = [...this.#watched.values()];
      // One reader goes on for as long as it can, because it lets the partitions take turns.
      if (reader?.cursors.length !== cursors.length || !reader.cursors.every((cursor, at) => cursor === cursors[at]))
        reader = new LogReader(this.#site, this.#tenant, cursors, () => this.#forgetAll());
      try {
        await this.#readOnce(reader);
      } catch {
        this.#forgetAll(); // The sinks meet the same error, and it is theirs to report.
        await sleep(UNANSWERED_MS);
      }
    }
    this.#isReading = false;
  }

  async #readOnce(reader: LogReader): Promise<void> {
    const { cursors } = reader;
    await new Promise<void>((resolve, reject) => {
      this.#endWait = resolve;
      this.#site
        .ask('wait', { tenant: this.#tenant, places: cursors.map(placeOfCursor), reader: this.#name })
        .then(() => resolve(), reject);
    });
    const starts = cursors.map(({ next }) => next);
    await reader.fill();
    if (reader.isAnswered) this.#completeReads += 1;
    for (let record = reader.next(); record !== null; record = reader.next()) this.#compare(reader.cursorOfRecord, record);
    if (cursors.some(({ next }, at) => next < starts[at])) this.#forgetAll();
    if (reader.isCaughtUp) await sleep(READ_PAUSE_MS);
  }

  #compare(watched: Cursor, { topic, offset }: SinkRecord): void {
    if (topic === null) return;
    this.#byFilter ??= treeOf(this.#followers);
    for (const follower of this.#byFilter.matching(topic)) follower.noteWanted(watched, offset);
  }
}

function treeOf(followers: Iterable<Follower>): FilterTree<Follower> {
  const tree = new FilterTree<Follower>();
  for (const follower of followers) for (const filter of follower.filters) tree.add(filter.split('/'), follower);
  return tree;
}

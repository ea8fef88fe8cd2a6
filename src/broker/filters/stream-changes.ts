import type { GroupId, GroupLog, Journal } from '../../journal/ports.js';
import type { Leads } from '../leadership/ports.js';
import type { GroupRequests, RequestKind } from '../peers/ports.js';
import type { SharedQueueOwner } from '../shared/ports.js';
import type { ShardFilters } from './shard-filters.js';
import { Stalls } from './stalls.js';
import { WATCH } from './watch-requests.js';
import type { Watches } from './watches.js';

/** The answer is the revision that the home has prepared: the one that was asked for, or a later one. */
const PREPARE: RequestKind<{ readonly revision: number }, number> = { name: 'prepare-streams', whenLeadEnds: 'ask-again' };

/* Table `streams` of each home: 'active' -> the revision that every home had prepared, as a big-endian 64-bit float. */
const TABLE = 'streams';
const ACTIVE = 'active';
/** Format 8 kept the filters of other shards here. */
const RETIRED_TABLE = 'durable-filter';

/** A session that has not arrived at its next home by then was lost on the way. */
const MOVE_MS_MAX = 30_000;

interface Host {
  readonly broker: { readonly filters: ShardFilters; readonly queues: Pick<SharedQueueOwner, 'missingParts'> };
  readonly journal: Pick<Journal, 'sessionGroups' | 'hasReserve'>;
  readonly peers: GroupRequests;
  readonly leadership: Leads;
  readonly watches: Watches;
  /** Sessions on their way to another home, by their numbers. */
  readonly moving: ReadonlyMap<number, { readonly home: GroupLog }>;
  readonly nowMs: number;
}

/** A report that waits for sessions on their way to other homes. */
interface Departures {
  readonly sessions: Set<number>;
  readonly untilMs: number;
  readonly done: () => void;
}

/*
  A stream that is created, changed or deleted exists at once, but topics move to it in two steps:

    prepared   The catalogue has the change. Each shard holds publishes to the topics that move (publish/held-runs.ts), and the old groups
               take what is already on its way. Each home has its filters and queues watched in the new groups.
    active     Every home has reported that this is committed, and the old groups have committed the shard's earlier appends. The shard
               notes the revision, and the held publishes go to the new groups.

  A shard that starts with another revision than the one it noted does not know which topics move, so all wait. That resumes a change after
  a crash. It also gives data of format 8 and before its rows before the first append.
*/
export class StreamChanges {
  /** Set once by the engine: a revision has become active, and held publishes may go on. */
  onActive: () => void = () => {};
  readonly stalls: Stalls;
  /** A full disk keeps a change from becoming active, so publishes to moving topics are refused instead of held. */
  isStalled = false;
  readonly #context: Host;
  #hasStarted = false;
  /** Work that waits until this shard has heard of a revision. */
  #unheard: { readonly revision: number; readonly run: () => void }[] = [];
  readonly #awaitingActive: (() => void)[] = [];
  readonly #departures = new Set<Departures>();

  constructor(context: Host) {
    this.#context = context;
    this.stalls = new Stalls(context);
    const { versions } = context.broker.filters;
    if (context.journal.sessionGroups.some((home) => readActive(home) === versions.revision)) versions.activate(versions.revision);
    context.peers.serve(PREPARE, ({ revision }, call) => this.#whenHeard(revision, () => this.#report(call.log, (to) => call.answer(to))));
  }

  /** The sessions of this shard are restored, and their filters are being watched. */
  start(): void {
    const { journal, broker, watches } = this.#context;
    this.#hasStarted = true;
    if (!broker.filters.versions.hasActive) this.#extendQueues(() => true);
    this.#onHeard();
    this.#activate(() => {
      broker.filters.indexed.dropUnclaimed();
      watches.resumeUnwatching();
      for (const home of journal.sessionGroups) {
        const retired = home.table(RETIRED_TABLE);
        for (const [filter] of [...retired.entries()]) retired.delete(filter);
        for (const group of broker.filters.groupsOnDisk) watches.sweep(home.id, group);
      }
    });
  }

  /** The streams have changed, and the sessions of this shard are following their topics. */
  onChange(): void {
    if (!this.#hasStarted) return;
    const { versions } = this.#context.broker.filters;
    this.#extendQueues((filter) => versions.hasNewGroups(filter));
    this.#onHeard();
    this.#activate(() => {});
  }

  /** `done` when no shard publishes by streams that this one does not know. Only a start between the two steps makes it wait. */
  whenActive(done: () => void): void {
    if (this.#context.broker.filters.versions.hasActive) done();
    else this.#awaitingActive.push(done);
  }

  /** Another home has a later state of a session. Its watches may not be committed yet, so ours stay until every home has reported. */
  onSessionOutdated(): void {
    const { watches } = this.#context;
    watches.pauseUnwatching();
    this.#askHomes(() => watches.resumeUnwatching());
  }

  onTick(): void {
    this.stalls.onTick();
    this.checkDepartures();
  }

  /** A session may have arrived at its next home. */
  checkDepartures(): void {
    const { moving, nowMs } = this.#context;
    for (const departures of this.#departures) {
      const { sessions, untilMs, done } = departures;
      for (const uid of sessions) {
        if (moving.has(uid)) break;
        sessions.delete(uid);
      }
      if ((sessions.size === 0 || nowMs >= untilMs) && this.#departures.delete(departures)) done();
    }
  }

  #extendQueues(isMeant: (filter: string) => boolean): void {
    const { broker, watches } = this.#context;
    for (const [home, key, group] of broker.queues.missingParts(isMeant)) watches.extendQueue(home, key, group);
  }

  /** Reports when the home's watches and positions are committed, also those of the sessions that are leaving it. */
  #report(home: GroupLog, answer: (revision: number) => void): void {
    const context = this.#context;
    const { revision } = context.broker.filters.versions;
    this.#whenSaved(home, () => {
      const sessions = new Set([...context.moving].filter(([, session]) => session.home === home).map(([uid]) => uid));
      // A session comes back if its next home dies, and then it is watched here again.
      const done = (): void => this.#whenSaved(home, () => answer(revision));
      if (sessions.size === 0) answer(revision);
      else this.#departures.add({ sessions, untilMs: context.nowMs + MOVE_MS_MAX, done });
    });
  }

  #whenSaved(home: GroupLog, done: () => void): void {
    const { watches, leadership } = this.#context;
    // After a lost commit the request comes again.
    watches.whenAllCommitted(() => leadership.whenCommitted(home, done, () => {}));
  }

  /** Makes the latest revision active when the homes have prepared it, and the groups have committed this shard's earlier appends. */
  #activate(done: () => void): void {
    const { broker, peers, journal } = this.#context;
    const { versions, groupsOnDisk } = broker.filters;
    const { revision } = versions;
    const endWait = this.stalls.wait(() => {
      this.isStalled = true;
    });
    let open = groupsOnDisk.length + 1;
    const settle = (): void => {
      open -= 1;
      if (open > 0) return;
      endWait();
      if (versions.activate(revision)) {
        if (versions.isSettled) this.isStalled = false;
        for (const home of journal.sessionGroups) writeActive(home, revision);
        broker.filters.onChanged();
        this.onActive();
        for (const run of this.#awaitingActive.splice(0)) run();
      }
      done();
    };
    const nothing = { home: 0, filters: [], formerFilters: [], queues: [], awaitsCommit: true };
    for (const group of groupsOnDisk) peers.ask(WATCH, group, nothing, settle);
    this.#askHomes(settle);
  }

  #askHomes(done: () => void): void {
    const { broker, peers } = this.#context;
    const { versions, homes } = broker.filters;
    const { revision } = versions;
    let open = homes.length;
    let latest = revision;
    const ask = (home: GroupId): number =>
      peers.ask(PREPARE, home, { revision }, (prepared) => {
        latest = Math.max(latest, prepared ?? revision);
        open -= 1;
        // A home that began with a later revision has never prepared ours. What differs between the two must count as moving first.
        if (open === 0) this.#whenHeard(latest, done);
      });
    if (open === 0) done();
    for (const home of homes) ask(home);
  }

  #whenHeard(revision: number, run: () => void): void {
    if (this.#hasStarted && this.#context.broker.filters.versions.revision >= revision) run();
    else this.#unheard.push({ revision, run });
  }

  #onHeard(): void {
    const waiting = this.#unheard;
    this.#unheard = [];
    for (const { revision, run } of waiting) this.#whenHeard(revision, run);
  }
}

function readActive(home: GroupLog): number | null {
  const value = home.table(TABLE).get(ACTIVE);
  return value?.length === Float64Array.BYTES_PER_ELEMENT ? Buffer.from(value).readDoubleBE() : null;
}

function writeActive(home: GroupLog, revision: number): void {
  if (readActive(home) === revision) return;
  const value = Buffer.alloc(Float64Array.BYTES_PER_ELEMENT);
  value.writeDoubleBE(revision);
  home.table(TABLE).put(ACTIVE, value);
}

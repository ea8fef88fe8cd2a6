import { askAll } from '../../../base/ask-all.js';
import type { Features } from '../../../base/features.js';
import type { GroupId, GroupLog, Journal } from '../../../journal/ports.js';
import type { Leads } from '../../core/leadership/ports.js';
import { askAllLeaders } from '../../core/peers/all-leaders.js';
import type { FrontRequests, GroupRequests, RequestKind } from '../../core/peers/ports.js';
import { TaskQueue } from '../../core/task-queue.js';
import type { Homes } from '../homes/ports.js';
import { DRAIN_PUSHES } from '../pushes/ports.js';
import type { SharedQueueOwner } from '../shared/ports.js';
import { ActiveVersionSearch, STREAMS_TABLE } from './active-version-search.js';
import type { ShardFilters } from './shard-filters.js';
import { Stalls } from './stalls.js';
import { WATCH } from './watch-requests.js';
import type { Watches } from './watches.js';

/** The answer is the revision that the home has prepared: the one that was asked for, or a later one. */
const PREPARE: RequestKind<{ readonly revision: number }, number> = {
  name: 'prepare-streams',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};

/*
  Table `streams` of each home:

    'active' -> the revision that every home had prepared, as a big-endian 64-bit float
    'wide'   -> the byte 1: every home had prepared all log groups of the wide streams (format 22; see `StreamVersions.hasWideStreams`)
*/
const ACTIVE = 'active';
const WIDE = 'wide';
/** Indexes that shapes no longer need are dropped once a minute. */
const INDEX_SWEEP_TICKS = 600;
/** A blocked shard without an active version asks for one each second. */
const SEARCH_TICKS = 10;

interface Host {
  readonly broker: { readonly filters: ShardFilters; readonly queues: Pick<SharedQueueOwner, 'missingParts'> };
  readonly journal: Pick<Journal, 'hasReserve'>;
  readonly peers: GroupRequests & FrontRequests;
  readonly features: Features;
  readonly leadership: Leads;
  readonly watches: Watches;
  readonly homes: Pick<Homes, 'whenTold'>;
  readonly nowMs: number;
  later(run: () => void): void;
}

/*
  A stream that is created, changed or deleted exists at once, but topics move to it in two steps:

    prepared   The catalogue has the change. Each shard holds publishes to the topics that move (publish/held-runs.ts), and the old groups
               take what is already on its way. Each home has its filters and queues watched in the new groups.
    active     Every home has reported that this is committed, and so are its shard's earlier appends. Then the fronts have delivered
               those. The shard notes the revision, and the held publishes go to the new groups.

  A shard that starts with another revision than the one it noted does not know which topics move, so all wait. That resumes a change after
  a crash. It also gives older data its missing rows before the first append: all rows up to format 8, and those of wide streams up to 21.

  No change becomes active while a lane is down, because the sessions of its homes would miss the topics that move. A shard that starts
  meanwhile learns the active version from elsewhere (active-version-search.ts).
*/
export class StreamChanges {
  /** Set once by the engine: a revision has become active, and held publishes may go on. */
  onActive: () => void = () => {};
  readonly stalls: Stalls;
  /** A lane that is down keeps a change from becoming active, so publishes to moving topics are refused instead of held. */
  isBlocked = false;
  readonly #context: Host;
  readonly #search: ActiveVersionSearch;
  #hasSwept = false;
  readonly #indexSweeps: TaskQueue;
  #ticks = 0;
  /** Counts the returns of lanes. Each begins a new activation. */
  #returns = 0;
  #hasStarted = false;
  /** Work that waits until this shard has heard of a revision. */
  #unheard: { readonly revision: number; readonly run: () => void }[] = [];
  readonly #awaitingActive: (() => void)[] = [];
  /** The groups have committed what this shard appended before it heard of this revision, and the reports that wait for that. */
  #flushedRevision = -1;
  #unflushed: { readonly revision: number; readonly run: () => void }[] = [];
  /** The homes that this shard leads. */
  readonly #homes: readonly GroupLog[];

  constructor(context: Host) {
    this.#context = context;
    this.#homes = [...context.leadership.addLasting((log) => log, 'on-disk').values()];
    this.stalls = new Stalls(context);
    this.#indexSweeps = new TaskQueue(context);
    const { versions } = context.broker.filters;
    const isPrepared = (home: GroupLog): boolean =>
      readActive(home) === versions.revision && (!versions.hasWideStreams || hasWideRow(home));
    if (this.#homes.some(isPrepared)) versions.activate(versions.revision);
    context.peers.serve(PREPARE, ({ revision }, call) => this.#whenHeard(revision, () => this.#report(call.log, (to) => call.answer(to))));
    this.#search = new ActiveVersionSearch({
      versions,
      peers: context.peers,
      homes: this.#homes,
      whenHeard: (revision, run) => this.#whenHeard(revision, run),
      onAdopted: () => {
        this.#search.store();
        this.#releaseWaiting();
      },
    });
    context.peers.fences.beforeLifting((done) => askAll(this.#homes, (home, settle) => this.#whenPlaced(home, settle, settle), done));
  }

  /** A full disk keeps a change from becoming active, with the same effect as `isBlocked`. */
  get isStalled(): boolean {
    return this.stalls.isStalled;
  }

  /** No start has made any streams active yet, so the data is new or was just converted. */
  get isFirstStart(): boolean {
    return this.#homes.every((home) => readActive(home) === null);
  }

  /** The homes of this shard have opened their rows, and their filters are being watched. */
  start(): void {
    const { broker } = this.#context;
    this.#hasStarted = true;
    if (!broker.filters.versions.hasActive) this.#extendQueues(() => true);
    this.#onHeard();
    this.#activate();
  }

  /** The lane of these groups was down. It has missed watches and unwatches, and the homes of this shard are repeating the former. */
  onLaneBack(groups: readonly GroupId[]): void {
    const { broker, watches } = this.#context;
    this.#returns += 1;
    this.#extendQueues(() => true);
    watches.send();
    // The row of a shape must be back before the rows of its filters go.
    const sweep = (): void => this.#sweep(broker.filters.groupsOnDisk.filter((group) => groups.includes(group)));
    if (this.#hasSwept) askAll(this.#homes, (home, settle) => this.#context.homes.whenTold(home, settle), sweep);
    this.isBlocked = false;
    this.#activate();
  }

  /** The streams have changed, and the homes of this shard are following their topics. */
  onChange(): void {
    if (!this.#hasStarted) return;
    const { versions } = this.#context.broker.filters;
    this.#extendQueues((filter) => versions.hasNewGroups(filter));
    this.#onHeard();
    this.#activate();
  }

  /** `done` when no shard publishes by streams that this one does not know. Only a start between the two steps makes it wait. */
  whenActive(done: () => void): void {
    if (this.#context.broker.filters.versions.hasActive || this.isBlocked) done();
    else this.#awaitingActive.push(done);
  }

  onTick(): void {
    this.stalls.onTick();
    this.#ticks += 1;
    if (this.isBlocked && this.#ticks % SEARCH_TICKS === 0) this.#search.askFronts();
    const isDue = this.#hasSwept && this.#ticks % INDEX_SWEEP_TICKS === 0 && this.#indexSweeps.isIdle;
    if (isDue) this.#indexSweeps.add(this.#context.broker.filters.sweepIndexes());
  }

  #extendQueues(isMeant: (filter: string) => boolean): void {
    const { broker, watches } = this.#context;
    for (const [home, key, group] of broker.queues.missingParts(isMeant)) watches.extendQueue(home, key, group);
  }

  /** Reports when the home's watches and starts are committed, and the holders of its sessions know the starts. */
  #report(home: GroupLog, answer: (revision: number) => void): void {
    const { revision } = this.#context.broker.filters.versions;
    // After a lost commit the request comes again.
    const onLost = (): void => {};
    this.#whenFlushed(revision, () => this.#whenPlaced(home, () => answer(revision), onLost));
  }

  #whenPlaced(home: GroupLog, done: () => void, onLost: () => void): void {
    const { watches, homes, leadership } = this.#context;
    const commit = (): void => leadership.whenCommitted(home, done, onLost);
    watches.whenAllCommitted(() => homes.whenTold(home, commit));
  }

  #sweep(groups: readonly GroupId[]): void {
    const homes = this.#homes.map(({ id }) => id);
    for (const group of groups) this.#context.watches.sweep(homes, group);
  }

  /** Makes the latest revision active when the homes have prepared it, and subscribers have what was appended before. */
  #activate(): void {
    const { broker, peers, features } = this.#context;
    const { versions } = broker.filters;
    const { revision } = versions;
    const preparesWideStreams = versions.hasWideStreams && features.has('wide-streams');
    const returns = this.#returns;
    const endWait = this.stalls.watch();
    const activate = (): void => {
      endWait();
      if (versions.activate(revision)) {
        for (const home of this.#homes) {
          writeActive(home, revision);
          if (preparesWideStreams && !hasWideRow(home)) home.table(STREAMS_TABLE).put(WIDE, Uint8Array.of(1));
        }
        this.#search.forgetStored();
        this.#releaseWaiting();
      }
      if (this.#hasSwept) return;
      this.#hasSwept = true;
      for (const { id } of this.#homes) this.#context.watches.endUnused(id);
      broker.filters.indexed.onAllClaimed();
      this.#indexSweeps.add(broker.filters.sweepIndexes());
      this.#sweep(broker.filters.groupsOnDisk);
    };
    const drain = (): void => askAllLeaders(peers, (leader, settle) => peers.ask(DRAIN_PUSHES, leader, null, settle), activate);
    this.#flush(revision);
    this.#askHomes((areAllPrepared) => {
      if (areAllPrepared) this.#whenFlushed(revision, drain);
      else {
        endWait();
        this.#becomeBlocked(returns);
      }
    });
  }

  /** @param returns the value of `#returns` when the activation began. */
  #becomeBlocked(returns: number): void {
    const { versions } = this.#context.broker.filters;
    this.#search.askLanes(() => {
      this.isBlocked ||= returns === this.#returns;
      if (this.isBlocked || versions.hasActive) this.#releaseWaiting();
      if (!this.isBlocked) return;
      this.#search.store();
      this.#search.askFronts();
    });
  }

  #releaseWaiting(): void {
    this.onActive();
    for (const run of this.#awaitingActive.splice(0)) run();
  }

  #flush(revision: number): void {
    const { broker, peers } = this.#context;
    const { groupsOnDisk } = broker.filters;
    const onFlushed = (): void => {
      this.#flushedRevision = Math.max(this.#flushedRevision, revision);
      for (const waiting of this.#unflushed.splice(0)) this.#whenFlushed(waiting.revision, waiting.run);
    };
    const nothing = { home: 0, filters: [], formerFilters: [], queues: [], awaitsCommit: true, awaitsUploads: true };
    askAll(groupsOnDisk, (group, settle) => peers.ask(WATCH, group, nothing, settle), onFlushed);
  }

  #whenFlushed(revision: number, run: () => void): void {
    if (this.#flushedRevision >= revision) run();
    else this.#unflushed.push({ revision, run });
  }

  #askHomes(done: (areAllPrepared: boolean) => void): void {
    const { broker, peers } = this.#context;
    const { versions, groupsOnDisk: homes } = broker.filters;
    const { revision } = versions;
    let latest = revision;
    let areAllPrepared = true;
    const ask = (home: GroupId, settle: () => void): number =>
      peers.ask(PREPARE, home, { revision }, (prepared) => {
        latest = Math.max(latest, prepared ?? revision);
        areAllPrepared &&= prepared !== null;
        settle();
      });
    if (homes.length === 0) done(true);
    // A home that began with a later revision has never prepared ours. What differs between the two must count as moving first.
    else askAll(homes, ask, () => this.#whenHeard(latest, () => done(areAllPrepared)));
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

function hasWideRow(home: GroupLog): boolean {
  return home.table(STREAMS_TABLE).get(WIDE) !== undefined;
}

function readActive(home: GroupLog): number | null {
  const value = home.table(STREAMS_TABLE).get(ACTIVE);
  return value?.length === Float64Array.BYTES_PER_ELEMENT ? Buffer.from(value).readDoubleBE() : null;
}

function writeActive(home: GroupLog, revision: number): void {
  if (readActive(home) === revision) return;
  const value = Buffer.alloc(Float64Array.BYTES_PER_ELEMENT);
  value.writeDoubleBE(revision);
  home.table(STREAMS_TABLE).put(ACTIVE, value);
}

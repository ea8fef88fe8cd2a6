import { assert } from '../base/assert.js';
import { SYSTEM_LOOP, type Timer } from '../base/event-loop.js';
import { SystemRandom } from '../base/random.js';
import { finishNow, type Task } from '../base/task.js';
import type { StoreError, WritableSegment } from '../storage/ports.js';
import { CommitGathering } from './commit-gathering.js';
import type { DirectUploads } from './direct/ports.js';
import { FreeSpaceWatch } from './free-space-watch.js';
import type { IndexReaders } from './index-readers.js';
import type { JournalLimits, ShardJournalOptions } from './journal-options.js';
import { Compaction } from './log/compaction.js';
import { DeletedStreams } from './log/deleted-streams.js';
import { EarlyClosing } from './log/early-closing.js';
import type { Group } from './log/group.js';
import { Lane } from './log/lane.js';
import { writeLastCheckpoints } from './log/last-checkpoints.js';
import { lendEntries } from './log/loan.js';
import type { Partition } from './log/partition.js';
import type { PendingBytes } from './log/pending-batch.js';
import { RecordKeeper } from './log/record-keeper.js';
import { Retention } from './log/retention.js';
import { partitionOf, streamOf } from './partition-key.js';
import { groupOf, isMemoryGroup, type JournalShape, laneCountAt, laneOfGroup, recordGroupsOf, shardOf } from './placement.js';
import type { CommitNumber, GroupId, Journal, JournalState, Loan, Offset, PartitionKey, PartitionSettings, StreamId } from './ports.js';
import { RemoteReader } from './remote/remote-reader.js';
import { JournalTiering } from './tiering/journal-tiering.js';
import { TIERING_LIMITS_DEFAULT } from './tiering/ports.js';

/** A second commit may be under way only when so much waits: below, waiting for the first costs less than a flush of its own. */
const OVERLAP_BYTES = 128 * 1024;
const FLIGHTS_MAX = 4;
/** So much is flushed without waiting for the interval. */
const INTERVAL_BYTES_MAX = 1024 * 1024;
/** The memory for pages of remote objects. They go half a minute after their last use. */
const REMOTE_CACHE_BYTES = 48 * 1024 * 1024;

interface Commit {
  readonly number: CommitNumber;
  lanes: number;
  /** When it was sent; 0: nothing of it goes to a disk. */
  sentMs: number;
  readonly recordBytes: number;
}

/** The journal of one shard: its lanes, and the commits that cover all of them. */
export class ShardJournal implements Journal {
  shape: JournalShape;
  groups: readonly Group[] = [];
  readonly allGroups: readonly GroupId[];
  /** This and the other fields without a value are set when the lanes are loaded. */
  tiering!: JournalTiering;
  readonly remoteReader: RemoteReader;
  openCommit: CommitNumber = 1;
  closedCommit: CommitNumber = 0;
  state: JournalState = 'writable';
  onClosingCommit: () => void = () => {};
  onCommitted: (commit: CommitNumber) => void = () => {};
  onFailed: (commit: CommitNumber, why: 'full' | 'failed') => void = () => {};
  onReopened: Journal['onReopened'] = () => {};
  onStateChanged: (state: JournalState) => void = () => {};
  onSizeLimit: Journal['onSizeLimit'] = () => {};
  /** A commit reached the disk, or failed: so long after it was sent. */
  onFlushed: (milliseconds: number) => void = () => {};
  #options: ShardJournalOptions;
  readonly #pending: PendingBytes = { pendingBytes: 0, sentBytes: 0, isAwaited: false };
  /** Flushes what nobody waits for. */
  #intervalTimer: Timer | null = null;
  readonly #isReplicated: boolean;
  /** Null unless the lane is replicated. */
  readonly #gathering: CommitGathering | null;
  readonly #lanes: readonly Lane[];
  readonly #byId = new Map<GroupId, Group>();
  #earlyClosing!: EarlyClosing;
  #retention!: Retention;
  #keeper!: RecordKeeper;
  #compaction!: Compaction;
  #deleted!: DeletedStreams;
  #commits: Commit[] = [];
  readonly #space: FreeSpaceWatch;
  /** The store said so; the tick finds out whether it still is. */
  #isStoreFull = false;
  /** The store was full, and a commit of rows is finding out whether it still is. */
  #isProbing = false;
  /** Why it failed. */
  fault: StoreError | null = null;
  #onIdle: () => void = () => {};
  isClosed = false;
  /** It rises when a partition is opened, or gets its first whole batch. */
  partitionChanges = 0;
  /** No commit is sent while a backup takes the snapshots of all shards. */
  isPaused = false;

  /** Like the constructor, for a thread that must not stand still meanwhile. No commit begins before the last step. */
  static *open(options: ShardJournalOptions): Task<ShardJournal> {
    const journal = new ShardJournal(options, false);
    yield* journal.#load();
    return journal;
  }

  /** Opens what is there. @throws StoreError. */
  constructor(options: ShardJournalOptions, loadsAtOnce = true) {
    const { lanes, shape, clock, log } = options;
    this.#options = options;
    this.shape = shape;
    const isReplicated = lanes.some(({ store }) => store.isReplicated === true);
    this.#isReplicated = isReplicated;
    this.#gathering = isReplicated ? new CommitGathering(clock, options.loop ?? SYSTEM_LOOP, () => this.isClosed || this.flush()) : null;
    this.#space = new FreeSpaceWatch(clock, () => this.#options.freeSpaceMin, isReplicated);
    this.allGroups = recordGroupsOf(shape);
    this.remoteReader = new RemoteReader(options.remote ?? null, REMOTE_CACHE_BYTES);
    this.#lanes = lanes.map(({ store, groups, limits }) => {
      return new Lane({
        journal: this,
        store,
        groups,
        groupCount: shape.groups,
        limits,
        clock,
        log,
        pending: this.#pending,
        openCommit: () => this.openCommit,
        isNeeded: (lane, segment) => this.tiering.isNeeded(lane, segment),
        onDone: (commit, error) => this.#onDone(commit, error),
        onRecordsLost: (lost, error) => this.#onRecordsLost(lost, error),
        onFault: (error) => this.#onFault(error),
      });
    });
    if (loadsAtOnce) finishNow(this.#load());
  }

  *#load(): Task {
    const options = this.#options;
    const { shape, isDeleted = () => false, clock, log } = options;
    const unsealed: WritableSegment[][] = [];
    for (const lane of this.#lanes) unsealed.push(yield* lane.load());
    for (const [at, lane] of this.#lanes.entries()) lane.begin(unsealed[at]);
    this.groups = this.#lanes.flatMap((lane) => lane.groups).sort((a, b) => a.id - b.id);
    for (const group of this.groups) this.#byId.set(group.id, group);
    this.#earlyClosing = new EarlyClosing(this.#lanes);
    const whenReadable = (done: () => void): void => this.whenReadable(done);
    const isDiskFull = (): boolean => this.state === 'full';
    this.#keeper = new RecordKeeper({
      lanes: this.#lanes,
      clock,
      isDiskFull,
      whenReadable,
      onRescued: (partition) => this.#retention.revisit(partition),
    });
    this.#retention = new Retention(this.#lanes, log, this.#keeper, (key, from, to) =>
      this.onSizeLimit(streamOf(key), partitionOf(key), from, to),
    );
    const { merger, mayMerge = () => true, loop = SYSTEM_LOOP } = options;
    const merging = merger && { merger, clock, loop, rate: () => (mayMerge() ? (this.#options.mergeRate ?? 0) : 0) };
    this.#compaction = new Compaction(this.#lanes, () => clock.nowMs(), log, undefined, loop, merging);
    if (options.compactionRoundMs !== undefined) this.#compaction.roundMs = options.compactionRoundMs;
    this.tiering = new JournalTiering(
      {
        journal: this,
        clock,
        log,
        loop,
        merging,
        random: options.random ?? new SystemRandom(),
        lanes: this.#lanes.filter(({ groups }) => groups.some(({ id }) => !isMemoryGroup(id))),
        limits: () => this.#options.tiering ?? TIERING_LIMITS_DEFAULT,
        groupCount: shape.groups,
        laneCount: Math.min(shape.groups, laneCountAt(this.groups.at(0)?.id ?? 0, shape)),
        checkpointTarget: options.checkpointTarget,
        isClosed: () => this.isClosed || this.state === 'failed',
      },
      options.remote ?? null,
    );
    this.#deleted = new DeletedStreams(this.groups, isDeleted);
    this.#deleted.sweep();
    // A node with a full disk can be elected, and its clients send their waiting records before the first tick.
    if (this.#isReplicated && this.#freeBytes < options.freeSpaceMin) this.#setState('full');
  }

  get #freeBytes(): number {
    return Math.min(...this.#lanes.map(({ store }) => store.freeBytes()));
  }

  get pendingBytes(): number {
    return this.#pending.pendingBytes;
  }

  get hasReserve(): boolean {
    return this.state !== 'failed' && !this.#isStoreFull && !this.#isProbing;
  }

  get isDurable(): boolean {
    return this.#commits.length === 0 && !this.#lanes.some(({ isDirty }) => isDirty);
  }

  /** Entries and segments that were found corrupt since the start. */
  get corruptEntries(): number {
    return this.#lanes.reduce((sum, lane) => sum + lane.segments.corruptEntries, 0);
  }

  get lanes(): readonly Lane[] {
    return this.#lanes;
  }

  /** Other limits from now on. */
  takeLimits(limits: JournalLimits): void {
    this.#options = { ...this.#options, ...limits };
    this.#space.measureAtNextTick();
    for (const lane of this.#lanes) lane.takeLimits(limits);
  }

  /** The lanes of the cluster have split. The journal of a lane outlives only the split of another lane. */
  takeShape(shape: JournalShape): void {
    const keeps = ({ id }: Group): boolean => laneOfGroup(id, shape) === laneOfGroup(id, this.shape);
    assert(this.groups.every(keeps), 'an open journal keeps its log groups');
    this.shape = shape;
    this.#options = { ...this.#options, shape, shardCount: shape.groupLanes };
  }

  ownerOf(group: GroupId): number {
    return shardOf(group, this.shape, this.#options.shardCount);
  }

  laneKeyOf(group: GroupId): number {
    return 2 * laneOfGroup(group, this.shape) + Number(isMemoryGroup(group));
  }

  isVolatile(group: GroupId): boolean {
    return isMemoryGroup(group);
  }

  groupOf(stream: StreamId, partition: number): GroupId {
    return groupOf(stream, partition, this.shape);
  }

  group(id: GroupId): Group | undefined {
    return this.#byId.get(id);
  }

  partition(stream: StreamId, partition: number, settings: PartitionSettings): Partition {
    const group = this.#byId.get(this.groupOf(stream, partition));
    assert(group !== undefined, 'a partition is opened on the shard that owns its group');
    return group.partition(stream, partition, settings);
  }

  directUploadsOf(group: Group): DirectUploads {
    return this.tiering.directUploadsOf(group);
  }

  onOpened(partition: Partition): void {
    this.partitionChanges += 1;
    this.#deleted.onOpened(partition);
  }

  find(key: PartitionKey): Partition | undefined {
    return this.#byId.get(this.#groupOfKey(key))?.find(key);
  }

  lend(use: (loan: Loan) => void, mayWait = true): void {
    lendEntries(this.#lanes, use, mayWait);
  }

  whenReadable(done: () => void): void {
    this.remoteReader.whenReadable(done);
  }

  /**
   * Ends the lead of a group as if another node had taken it, and begins it again from what is durable. Never call it within a turn.
   * @returns false if an entry of the group is under way. Then nothing happens.
   */
  endLead(group: Group): boolean {
    if (this.#lanes.some((lane) => lane.groups.includes(group) && lane.isWriting(group))) return false;
    this.#reopen([group], 'failed');
    return true;
  }

  isStreamDeleted(stream: StreamId): boolean {
    return this.#deleted.isDeleted(stream);
  }

  /** `isDeleted` is true of more streams than before. */
  onStreamsDeleted(): void {
    this.#deleted.sweep();
  }

  truncate(key: PartitionKey, below: Offset): void {
    const partition = this.find(key);
    if (partition === undefined) return;
    partition.group.kept.deleteBelow(key, below);
    this.#retention.truncate(partition, below);
  }

  keepFor(readers: IndexReaders): void {
    this.#keeper.readers = readers;
  }

  trim(key: PartitionKey, below: Offset): void {
    const partition = this.find(key);
    const first = partition?.sealed.find(({ end }) => end > partition.logStart);
    if (partition !== undefined && first !== undefined && first.end <= below) this.#retention.truncate(partition, below);
  }

  flush(): void {
    if (this.state === 'failed' || (this.#isStoreFull && !this.#mayRefuse)) return;
    if ((this.#commits.length > 0 && !this.#mayOverlap()) || this.#mayWait()) return;
    if (this.#gathering?.waits(this.#pending.pendingBytes) !== true) this.#send(this.#isStoreFull);
  }

  /** Also sends what would wait for its interval or for other commits. */
  flushAndPause(): void {
    this.#send();
    this.isPaused = true;
  }

  /** Each flush takes the disk's time, however short it is: one more is worth it for much, and for half as much as those before it have. */
  #mayOverlap(): boolean {
    const waitingBytes = this.#pending.pendingBytes - this.#pending.sentBytes;
    return this.#commits.length < FLIGHTS_MAX && waitingBytes >= Math.max(OVERLAP_BYTES, this.#pending.sentBytes / 2);
  }

  /** Whoever waits for what was appended before the store was full is told by a commit that fails. What nobody waits for waits for room. */
  get #mayRefuse(): boolean {
    return this.#pending.isAwaited && this.#pending.pendingBytes > 0 && this.#commits.length === 0;
  }

  /** Only streams with an interval have something to flush, and little of it. */
  #mayWait(): boolean {
    if (this.#pending.isAwaited || this.#pending.pendingBytes >= INTERVAL_BYTES_MAX) return false;
    for (const lane of this.#lanes) if (lane.hasDirtyTables) return false;
    if (this.#pending.pendingBytes > 0)
      this.#intervalTimer ??= (this.#options.loop ?? SYSTEM_LOOP).after(this.#options.intervalFlushMs, () => {
        this.#intervalTimer = null;
        if (!this.isClosed && this.state === 'writable' && this.#commits.length < FLIGHTS_MAX) this.#send();
      });
    return true;
  }

  /** @param isRefused what follows a lost commit is not written: a producer's batch would stand behind one that is missing. */
  #send(isRefused = false): void {
    const recordBytes = this.#pending.pendingBytes - this.#pending.sentBytes;
    const commit: Commit = { number: this.openCommit, lanes: 0, sentMs: 0, recordBytes };
    let isDirty = false;
    for (const lane of this.#lanes) if (lane.isDirty) isDirty = true;
    if (!isDirty || this.isPaused) return;
    this.onClosingCommit();
    this.#space.onSent(this.#pending.pendingBytes - this.#pending.sentBytes);
    this.#commits.push(commit);
    this.openCommit += 1;
    this.#pending.isAwaited = false;
    const nowMs = this.#options.clock.monotonicMs();
    for (const lane of this.#lanes) {
      if (!lane.send(commit.number, isRefused)) continue;
      commit.lanes += 1;
      if (lane.store.kind !== 'memory') commit.sentMs = nowMs;
    }
    if (this.#space.isDueBySize) this.#watchSpace();
  }

  onTick(nowMs: number): void {
    if (this.state === 'failed' || this.isClosed) return;
    // The front of a cluster has no lanes to look after.
    if (this.#lanes.length === 0) {
      this.remoteReader.onTick();
      return;
    }
    if (this.#space.onTick(nowMs)) this.#watchSpace();
    for (const lane of this.#lanes) lane.onTick(nowMs);
    this.#deleted.onTick();
    const areSettingsConfirmed = this.#options.areSettingsConfirmed?.() ?? true;
    this.#retention.onTick(nowMs, areSettingsConfirmed);
    this.#keeper.onTick(areSettingsConfirmed);
    this.remoteReader.onTick();
    this.tiering.onTick();
    if (!areSettingsConfirmed) return;
    if (this.state === 'writable') this.#earlyClosing.onTick(nowMs);
    // Some segments give the room of evicted records back only when they are rewritten, and the reserve is enough for that.
    if (this.state === 'writable') this.#compaction.onTick(nowMs, 'ample');
    else if (this.hasReserve) this.#compaction.onTick(nowMs, this.tiering.isInUse ? 'low' : 'reserve');
  }

  /** What was appended is flushed before the stores close. */
  async close(): Promise<void> {
    if (this.isClosed) return;
    while (this.state === 'writable' && !this.isDurable) {
      this.isPaused = false;
      this.#send();
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    this.isClosed = true;
    this.#intervalTimer?.cancel();
    this.#keeper.close();
    this.remoteReader.close();
    await this.#compaction.close();
    const { clock, loop = SYSTEM_LOOP } = this.#options;
    const lanes = this.#lanes.filter(({ pins, store }) => !pins.isTablePinned && store.isReplicated !== true);
    const tables = lanes.flatMap(({ groups }) => groups.map((group) => group.tables));
    if (this.state === 'writable') await writeLastCheckpoints(tables, clock, loop);
    for (const { segments } of this.#lanes) segments.close();
    for (const { store } of this.#lanes) await store.close();
  }

  #groupOfKey(key: PartitionKey): GroupId {
    return this.groupOf(streamOf(key), partitionOf(key));
  }

  #onDone(number: CommitNumber, error: StoreError | null): void {
    const commit = this.#commits.find((it) => it.number === number);
    assert(commit !== undefined, 'what is done was under way');
    commit.lanes -= 1;
    if (error !== null) this.#onFault(error);
    while (this.#commits.length > 0 && this.#commits[0].lanes === 0) {
      const first = this.#commits.shift() as Commit;
      this.closedCommit = first.number;
      if (first.sentMs > 0) this.onFlushed(this.#options.clock.monotonicMs() - first.sentMs);
      if (first.sentMs > 0) this.#gathering?.onCommitted(first.sentMs, first.recordBytes + this.#pending.pendingBytes);
    }
    if (this.#isProbing && this.#commits.length === 0) this.#watchSpace();
    if (error === null) this.onCommitted(number);
    else this.onFailed(number, causeOf(error));
    this.#onIdle();
  }

  #onRecordsLost(groups: readonly Group[], error: StoreError): void {
    this.#onFault(error);
    this.#reopen(groups, causeOf(error));
  }

  #reopen(groups: readonly Group[], why: 'full' | 'failed'): void {
    for (const group of groups) group.reopen();
    this.#deleted.sweep(); // Restored transactions may have brought back partitions of deleted streams.
    this.onReopened(groups, why);
  }

  #onFault(error: StoreError): void {
    if (error.fault === 'closed' && this.isClosed) return;
    if (error.fault === 'disk-full') {
      this.#isStoreFull = true;
      this.#isProbing = false;
      this.#setState('full');
      return;
    }
    if (this.fault === null) {
      this.fault = error;
      this.#options.log.error('journal.failed', 'the journal cannot be written: nothing is acknowledged any more', {
        code: 'RMQ-1020',
        fault: error.fault,
        why: error.message,
      });
    }
    this.#setState('failed');
  }

  #watchSpace(): void {
    const { freeSpaceMin } = this.#options;
    this.#space.onMeasured();
    const free = this.#freeBytes;
    if (this.hasReserve) for (const lane of this.#lanes) lane.fitToRoom(free, freeSpaceMin);
    if (this.state === 'writable' && free < freeSpaceMin) this.#setState('full');
    else if (this.state === 'full' && this.#space.hasRoomAgain(free)) {
      // A quota does not show in the free space. So the rows that wait go first, and records are taken only when those were stored.
      this.#isProbing = this.#isStoreFull ? !this.isDurable : this.#isProbing && this.#commits.length > 0;
      this.#isStoreFull = false;
      if (!this.#isProbing) this.#setState('writable');
      else if (this.#commits.length === 0) this.#send();
    }
  }

  #setState(state: JournalState): void {
    if (this.state === state || this.state === 'failed') return;
    this.state = state;
    if (state === 'full') this.#space.onFull();
    if (state === 'full')
      this.#options.log.error('journal.full', 'the disk is full: publishes are refused until there is room again, reads go on', {
        code: 'RMQ-1019',
      });
    else if (state === 'writable') this.#options.log.info('journal.writable', 'there is room on the disk again: publishes are taken', {});
    this.onStateChanged(state);
  }
}

function causeOf({ fault }: StoreError): 'full' | 'failed' {
  return fault === 'disk-full' ? 'full' : 'failed';
}

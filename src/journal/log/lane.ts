import { assert } from '../../base/assert.js';
import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/logger.js';
import type { Task } from '../../base/task.js';
import {
  isBusy,
  refusedBefore,
  type SegmentEntry,
  type SegmentId,
  type SegmentStore,
  type StoreError,
  type WritableSegment,
} from '../../storage/ports.js';
import type { EntryPlace, FooterRow } from '../keeper.js';
import type { CommitNumber, GroupId } from '../ports.js';
import { ENTRY_HEAD_BYTES } from './entry.js';
import { EntryBuilder, EntryMemory } from './entry-builder.js';
import { ForeignData } from './foreign-data.js';
import { Group, type GroupHost, type GroupJournal } from './group.js';
import { InflatedBatches } from './inflated-batches.js';
import { LanePins } from './lane-pins.js';
import { type PendingBytes, Writers } from './pending-batch.js';
import { recover } from './recovery.js';
import { finishRewrite } from './rewrite.js';
import { Segments } from './segments.js';
import { SharedValues } from './shared-values.js';
import { TableTicks } from './table-ticks.js';
import { Tail } from './tail.js';

/** A small lane loads without a pause, because each pause delays a failover on a busy thread. */
const LOAD_STEP_ROWS = 4096;

/** Bytes of an entry beside its batches, at most, as a first guess. */
const ENTRY_SPARE_BYTES = 1024;
const PAGE_BYTES = 4096;
/** A segment that is closed for the sake of one stream is at least so old, and older by so much for each small one that there is: their number stays bearable. */
const CLOSED_AFTER_MS = 10_000;
const CLOSED_LATER_MS = 1000;
/** What is small, of a full one. */
const SMALL_SHARE = 1 / 8;
/** On a low disk, a segment closes at this share of the free space, but not below `LOW_DISK_SEGMENT_BYTES`. */
const ROOM_SHARE_MAX = 1 / 4;
const LOW_DISK_SEGMENT_BYTES = 8 * 2 ** 20;

export interface LaneLimits {
  readonly segmentBytes: number;
  readonly segmentAgeMs: number;
  readonly tailBytes: number;
  readonly cacheBytes: number;
}

export interface LaneOptions {
  readonly journal: GroupJournal;
  readonly store: SegmentStore;
  readonly groups: readonly GroupId[];
  /** The log groups on the disk in all lanes. */
  readonly groupCount: number;
  readonly limits: LaneLimits;
  readonly clock: Clock;
  readonly log: Logger;
  readonly pending: PendingBytes;
  readonly openCommit: () => CommitNumber;
  readonly isNeeded: (lane: Lane, segment: SegmentId) => boolean;
  /** What `send` sent is durable, or lost. In order. */
  readonly onDone: (commit: CommitNumber, error: StoreError | null) => void;
  /** These groups have to be reopened now. This comes before the `onDone` of the last lost commit. */
  readonly onRecordsLost: (groups: readonly Group[], error: StoreError) => void;
  /** A segment could not be sealed. */
  readonly onFault: (error: StoreError) => void;
}

/** What one commit wrote to this lane. */
interface Flight {
  readonly commit: CommitNumber;
  readonly segment: OpenSegment;
  readonly groups: readonly Group[];
  readonly places: readonly EntryPlace[];
  readonly recordBytes: number;
}

interface OpenSegment {
  readonly segment: WritableSegment;
  readonly createdMs: number;
  bytes: number;
  flights: number;
}

/*
  One store, one active segment, one flush for all its groups.

    turn:   append ... append | send: an entry per dirty group, one transaction | done: keepers hear of it, in order
                                                                                | or lost, with those behind it: see `#reopenLost`
    a full segment drains: what is under way lands, then its footers are written and it is sealed. The next one is in use meanwhile.
*/
export class Lane implements GroupHost {
  readonly journal: GroupJournal;
  readonly groups: Group[] = [];
  readonly clock: Clock;
  readonly segments: Segments;
  readonly writers: Writers;
  readonly inflated: InflatedBatches = new InflatedBatches();
  readonly sharedValues: SharedValues = new SharedValues(this);
  readonly pending: PendingBytes;
  readonly store: SegmentStore;
  /** By retention, since the start. */
  segmentsRemoved = 0;
  /** The segment that compaction reads now: it must not go meanwhile. */
  rewriting: SegmentId | null = null;
  /** The segment that compaction writes now. The store seals it before the journal knows its records, so it would look expired. */
  rewriteTarget: SegmentId | null = null;
  /** By compaction, since the start. */
  segmentsRewritten = 0;
  /** The size of all batches that were sent to the store since the start. */
  bytesSent = 0;
  /** The node is busy, and writes so fast that merging would slow it and gain little. */
  outrunsMerging = false;
  /** The commits that the store has refused since the start. */
  commitsLost = 0;
  readonly pins: LanePins = new LanePins();
  foreign!: ForeignData;
  #options: LaneOptions;
  readonly #tail: Tail;
  readonly #tableTicks: TableTicks;
  readonly #builder: EntryBuilder;
  /** Has every dirty group, in order of their ids, so that a turn costs nothing for the others. */
  readonly #listed: Group[] = [];
  #active!: OpenSegment;
  #draining: OpenSegment[] = [];
  #flights: Flight[] = [];
  /** Since the last that was durable, while more are under way. */
  readonly #lost: Flight[] = [];
  /** The commit that came back last. */
  #wasLost = false;
  #idLast: SegmentId = 0;

  constructor(options: LaneOptions) {
    const { store, limits, clock, log } = options;
    this.#options = options;
    this.journal = options.journal;
    this.store = store;
    this.clock = clock;
    this.#tableTicks = new TableTicks(this.groups, clock);
    this.pending = options.pending;
    this.writers = new Writers(limits.tailBytes / 2);
    const memory = new EntryMemory(Math.max(limits.tailBytes, 1 << 22));
    this.#builder = new EntryBuilder(memory);
    this.#tail = new Tail(memory, limits.tailBytes);
    this.segments = new Segments(store, this.#tail, memory, limits.cacheBytes, log);
  }

  /** Reads what the store has. Nothing else may be called before `begin`. @returns the segments that are not sealed. @throws StoreError. */
  *load(): Task<WritableSegment[]> {
    const { store, groups, groupCount, log } = this.#options;
    let rows = 0;
    for (const id of groups) {
      const group = new Group(id, store.table, this);
      this.groups.push(group);
      rows += group.tables.rowCount;
      if (rows < LOAD_STEP_ROWS) continue;
      rows = 0;
      yield;
    }
    this.foreign = new ForeignData(this, groupCount);
    this.#idLast = finishRewrite(store);
    return yield* recover(store, this.segments, this.groups, log);
  }

  /** Begins to write. @param segments the result of `load`. */
  begin(segments: readonly WritableSegment[]): void {
    const unsealed = segments.map((segment) => this.#track(segment, this.#hasEntries(segment) ? segment.bytes : 0));
    this.#active = unsealed.pop() ?? this.#create();
    this.#draining = unsealed;
    for (const draining of this.#draining.slice()) this.#maybeSeal(draining);
  }

  /** Of segments. What is in memory stays small. */
  takeLimits({ segmentBytes, segmentAgeMs }: Pick<LaneLimits, 'segmentBytes' | 'segmentAgeMs'>): void {
    const { limits } = this.#options;
    const isOnDisk = this.store.kind !== 'memory';
    this.#options = { ...this.#options, limits: { ...limits, segmentAgeMs, segmentBytes: isOnDisk ? segmentBytes : limits.segmentBytes } };
  }

  get openCommit(): CommitNumber {
    return this.#options.openCommit();
  }

  get isDirty(): boolean {
    const groups = this.#listed;
    for (let i = 0; i < groups.length; i += 1) if (groups[i].isDirty) return true;
    return false;
  }

  get hasDirtyTables(): boolean {
    for (const { tables } of this.#listed) if (tables.isDirty) return true;
    return false;
  }

  onDirty(group: Group): void {
    if (group.isListed) return;
    group.isListed = true;
    const listed = this.#listed;
    let at = listed.length;
    for (; at > 0 && listed[at - 1].id > group.id; at -= 1) listed[at] = listed[at - 1];
    listed[at] = group;
  }

  get isIdle(): boolean {
    return this.#flights.length === 0;
  }

  /** Whether an entry of the group is under way, or is lost with others still to come back. */
  isWriting(group: Group): boolean {
    return this.#lost.length > 0 || this.#flights.some(({ groups }) => groups.includes(group));
  }

  /**
   * Closes the commit here: everything dirty goes to the store. @returns false if there was nothing.
   * @param isRefused it is lost without a try, if the last one of this lane was. Nothing is under way.
   */
  send(commit: CommitNumber, isRefused: boolean): boolean {
    const entries: SegmentEntry[] = [];
    const groups: Group[] = [];
    const places: EntryPlace[] = [];
    const active = this.#active;
    let recordBytes = 0;
    for (const group of this.#listed.splice(0)) {
      group.isListed = false;
      if (!group.isDirty) continue;
      const place: EntryPlace = { segment: active.segment.id, group: group.id, index: group.nextIndex };
      group.nextIndex += 1;
      group.sentCommit = commit;
      const hasRecords = group.records.isDirty;
      const bytes = this.#build(group, place, commit);
      if (hasRecords) recordBytes += group.records.closedBytes;
      entries.push({ group: group.id, index: place.index, bytes });
      groups.push(group);
      places.push(place);
      this.#tail.add(group.id, place.index, bytes);
      active.bytes += bytes.length < PAGE_BYTES / 2 ? bytes.length + 24 : Math.ceil((bytes.length + 16) / PAGE_BYTES) * PAGE_BYTES;
    }
    if (entries.length === 0) return false;
    this.#flights.push({ commit, segment: active, groups, places, recordBytes });
    active.flights += 1;
    this.pending.sentBytes += recordBytes;
    this.bytesSent += recordBytes;
    if (isRefused && this.#wasLost) queueMicrotask(() => this.#onDone(refusedBefore()));
    else active.segment.append(entries, (error) => this.#onDone(error));
    if (active.bytes >= this.#options.limits.segmentBytes) this.#rotate();
    return true;
  }

  onTick(nowMs: number): void {
    if (!this.pins.isTablePinned) this.#tableTicks.onTick(nowMs);
    if (!this.pins.isTablePinned) this.foreign.deleteRows();
    this.segments.onTick(nowMs);
    this.inflated.onTick();
    this.sharedValues.onTick();
    const active = this.#active;
    if (active.bytes > 0 && nowMs - active.createdMs > this.#options.limits.segmentAgeMs) this.#rotate();
    for (const draining of this.#draining.slice()) this.#maybeSeal(draining);
  }

  /** The size at which a segment is closed. */
  get segmentBytes(): number {
    return this.#options.limits.segmentBytes;
  }

  /** The segment that is written to. */
  get active(): SegmentId {
    return this.#active.segment.id;
  }

  /** Closes the active segment, which has something in it, unless that would make too many small ones. */
  maybeClose(nowMs: number): void {
    const { segmentBytes } = this.#options.limits;
    const small = this.store.list().filter(({ bytes, isSealed }) => isSealed && bytes < segmentBytes * SMALL_SHARE).length;
    if (nowMs - this.#active.createdMs >= Math.max(CLOSED_AFTER_MS, small * CLOSED_LATER_MS)) this.#rotate();
  }

  /**
   * Keeps the last segments before a full disk small. Only sealed segments give space back, and a rewrite needs room for its copy, so the
   * small ones make room for rewriting the large ones.
   */
  fitToRoom(freeBytes: number, freeSpaceMin: number): void {
    const bytesMax = Math.max(LOW_DISK_SEGMENT_BYTES, (freeBytes - freeSpaceMin) * ROOM_SHARE_MAX);
    if (this.#active.bytes >= bytesMax && freeBytes >= 2 * LOW_DISK_SEGMENT_BYTES) this.#rotate();
  }

  /** For a segment that is not there yet: never the number of one that was, for caches and the table may still speak of it. */
  takeSegmentId(): SegmentId {
    this.#idLast += 1;
    return this.#idLast;
  }

  /** Whether what must outlive the segment is elsewhere: changes of tables in checkpoints, and how far sequences are. If not, it soon will be. */
  isCheckpointed(id: SegmentId): boolean {
    const lastIndexOf = (group: GroupId): number => this.segments.guarded(id, group, () => this.segments.reader(id).lastIndexOf(group), 0);
    const waiting = this.groups.filter(({ id: group, tables }) => tables.checkpointedIndex < lastIndexOf(group));
    for (const { tables } of waiting) tables.requestCheckpoint();
    const unmarked = this.groups.filter((group) => !group.isMarked(id));
    return waiting.length === 0 && unmarked.length === 0;
  }

  /** Whether a segment without local records must stay for evicted ones. @throws StoreError busy. */
  isNeeded(id: SegmentId): boolean {
    return this.#options.isNeeded(this, id);
  }

  isSealed(id: SegmentId): boolean {
    return id !== this.#active.segment.id && !this.#draining.some(({ segment }) => segment.id === id);
  }

  #build(group: Group, place: EntryPlace, commit: CommitNumber): Uint8Array {
    const builder = this.#builder;
    const first = group.records.nextAssigned;
    builder.start(place, ENTRY_SPARE_BYTES + group.records.pendingLength());
    for (const keeper of group.keepers) if (keeper.isDirty) keeper.collect(builder, commit);
    assert(builder.length > ENTRY_HEAD_BYTES, 'a dirty group has something to write');
    return builder.finish(group.term, first, group.records.nextAssigned - first);
  }

  #onDone(error: StoreError | null): void {
    const flight = this.#flights.shift();
    assert(flight !== undefined, 'the store answers once');
    const { commit, segment, groups, places } = flight;
    for (let i = 0; i < groups.length; i += 1) {
      for (const keeper of groups[i].keepers) {
        if (error === null) keeper.onDurable(commit, places[i]);
        else keeper.onLost(commit);
      }
      if (error === null) groups[i].durableCommit = commit;
      else groups[i].onLost();
    }
    this.#wasLost = error !== null;
    if (error !== null) this.#takeBack(flight);
    else {
      assert(this.#lost.length === 0, 'nothing is kept behind what is lost');
      this.#tail.settle(groups.length);
    }
    this.pending.pendingBytes -= flight.recordBytes;
    this.pending.sentBytes -= flight.recordBytes;
    segment.flights -= 1;
    if (error !== null && this.#flights.length === 0) this.#reopenLost(error);
    this.#options.onDone(commit, error);
    if (segment !== this.#active) this.#maybeSeal(segment);
  }

  /** What is under way behind it is lost too. When all of that is back, the next entries get the same indexes: a log has no gaps. */
  #takeBack(flight: Flight): void {
    this.#lost.push(flight);
    this.commitsLost += 1;
    if (this.#flights.length > 0) return;
    for (const { groups } of this.#lost.splice(0)) for (const group of groups) group.nextIndex -= 1;
    this.#tail.takeBack();
  }

  /** An entry is all or nothing. Rows alone are written again, but records are not, so the rows beside and behind them must go too. */
  #reopenLost(error: StoreError): void {
    const lost = this.groups.filter(({ records }) => records.hasLost);
    if (lost.length > 0) this.#options.onRecordsLost(lost, error);
  }

  #create(): OpenSegment {
    return this.#track(this.store.create(this.takeSegmentId()), 0);
  }

  #track(segment: WritableSegment, bytes: number): OpenSegment {
    this.segments.addWritable(segment);
    return { segment, createdMs: this.clock.nowMs(), bytes, flights: 0 };
  }

  /** The files of an empty segment have a size too. */
  #hasEntries(segment: WritableSegment): boolean {
    return this.groups.some(({ id }) => this.segments.guarded(segment.id, id, () => segment.lastIndexOf(id) > 0, true));
  }

  #rotate(): void {
    const full = this.#active;
    try {
      this.#active = this.#create();
    } catch (error) {
      if (!isBusy(error)) this.#options.onFault(error as StoreError);
      return; // No descriptor is free: it grows until there is one.
    }
    this.#draining.push(full);
    this.#maybeSeal(full);
  }

  #maybeSeal(draining: OpenSegment): void {
    // One after the other, and only when nothing is under way to it. Its flights count: sealing is one of them.
    if (draining.flights > 0 || this.#draining[0] !== draining) return;
    const { segment } = draining;
    const { id } = segment;
    const rows: FooterRow[] = [];
    for (const { keepers } of this.groups) for (const keeper of keepers) for (const row of keeper.footersOf(id)) rows.push(row);
    draining.flights += 1;
    segment.seal(rows, (error) => {
      draining.flights -= 1;
      if (error !== null) {
        this.#options.onFault(error); // If the disk is full, the tick tries again.
        return;
      }
      this.#draining.shift();
      this.segments.seal(id);
      for (const { keepers } of this.groups) for (const keeper of keepers) keeper.onSealed(id);
      if (this.#draining.length > 0) this.#maybeSeal(this.#draining[0]);
    });
  }
}

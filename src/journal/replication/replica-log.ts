import { assert } from '../../base/assert.js';
import { finishNow, type Task } from '../../base/task.js';
import { snapshotOf } from '../../raft/driver/snapshot-mark.js';
import { NO_BYTES } from '../../raft/make-message.js';
import {
  type ConfigurationState,
  EMPTY_HARD_STATE,
  type Entry,
  type HardState,
  type LogIndex,
  type Snapshot,
  type Term,
} from '../../raft/messages.js';
import type { LogReader } from '../../raft/ports.js';
import {
  type AppendDone,
  type FilePosition,
  type SegmentEntry,
  type SegmentId,
  type SegmentStore,
  type StoredVersion,
  StoreError,
  type WritableSegment,
} from '../../storage/ports.js';
import type { Inventory } from './inventory.js';
import type { ReplicaLimits } from './limits.js';
import { type EntrySlot, LogEntries } from './log-entries.js';
import { encodeLogRecord, type LogMark, type LogRecord, NO_MARK, type RecordedEntry, readLogRecord } from './log-record.js';
import { LogSegments } from './log-segments.js';
import { decodeOperation, isIntactOperation, type Operation } from './operation.js';
import { scanInSteps } from './scan-in-steps.js';
import { decodeWritten, fileFor, type Lender } from './write-once.js';

/*
  The Raft log of a lane is a store of its own that is only appended to. A tail that a new leader replaces stays on the disk, and a later
  record voids it. Segments are not sealed, because they are soon removed.

    group 0    records (log-record.ts), numbered without gaps
    group 1    the operations of their entries, as the leader encoded them

  A write that consists mostly of appends goes into the data file of the segment that they are for (write-once.ts).
*/
const RECORDS = 0;
const OPERATIONS = 1;
/** What a record takes of a segment at least, so that a segment has a bounded number of them. */
const RECORD_BYTES_MIN = 1024;
/** A further write begins while others are in flight only if so much waits. */
const OVERLAP_BYTES = 256 * 1024;
const FLIGHTS_MAX = 4;
const READ_STEP = 256;
/** The free space that a new segment with one record needs. */
const EMPTYING_BYTES = 256 * 1024;

interface Write {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
  /** Discards all entries. The next entry follows the index of this mark. */
  readonly reset: LogMark | null;
  /** False if nothing is written, and `done` only waits for the writes before it. */
  readonly isWritten: boolean;
  /** The write begins a new segment. */
  readonly endsSegment?: true;
  readonly done: () => void;
}

/** The durable state of Raft for one copy of a lane. */
export class ReplicaLog implements LogReader {
  /** Called once. Nothing is written after it, and no write is confirmed. */
  onFault: (error: StoreError) => void = () => {};
  /** The lane's store has the operations up to here. The next record says so. */
  applied: LogMark = NO_MARK;
  /** The durable content of the lane's store; null while it is not known. It changes with `applied`, and the next record has it. */
  inventory: Inventory | null = null;
  /** See `LogRecord.votesFrom`. */
  votesFrom: LogIndex = 0;
  /** The latest that was given, whether it is durable or not. */
  hardState: HardState = EMPTY_HARD_STATE;
  /** When the log was opened, it lacked records that had been durable. */
  hasLostRecords = false;
  readonly #store: SegmentStore;
  readonly #version: StoredVersion | null;
  readonly #limits: ReplicaLimits;
  readonly #lender: Lender | null;
  readonly #entries = new LogEntries();
  readonly #segments: LogSegments;
  /** The segment of the latest durable reset. The segments before it have nothing that is still valid. */
  #resetSegment: SegmentId = 0;
  /** The applied index at which the log was last emptied to free space. */
  #emptiedAt: LogIndex = 0;
  /** The inventory that this instance last wrote to the active segment. */
  #inventoryWritten: Inventory | null = null;
  #recordLast = 0;
  #operationLast = 0;
  /** The latest `applied` that a durable record has. */
  #appliedDurably: LogIndex = 0;
  #waiting: Write[] = [];
  #waitingBytes = 0;
  #flights = 0;
  #hasFailed = false;
  /** While the log is read: records are missing, and no later one has said where the entries end. */
  #isEndUnknown = false;
  /** While the log is read: a record is damaged, and no later one has repeated all of the state. */
  #isStateUnknown = false;
  /** While the log is read: the number of the last operation that a record has named. */
  #operationRead = 0;

  /**
   * Reads what the store has.
   * @param version keeps the number of the last durable record. @param isReadLater the caller takes the steps of `read`. @throws StoreError.
   */
  constructor(
    store: SegmentStore,
    limits: ReplicaLimits,
    version: StoredVersion | null = null,
    lender: Lender | null = null,
    isReadLater = false,
  ) {
    this.#lender = lender;
    this.#version = version;
    this.#store = store;
    this.#limits = limits;
    this.#segments = new LogSegments(store, limits, lender);
    if (!isReadLater) finishNow(this.read());
  }

  /** Reads the store once, before anything else uses the log. @throws StoreError. */
  *read(): Task {
    for (const { id, isSealed } of this.#store.list()) {
      if (isSealed) throw new StoreError('corrupt', `segment ${id} of the Raft log cannot be read`);
      yield* this.#load(this.#store.reopen(id));
    }
    this.#anchor();
    const expected = this.#version?.version ?? 0;
    this.hasLostRecords = this.#recordLast < expected;
    // A log that replaces a lost one continues its numbers, so that an earlier copy of the lost one cannot pass for the latest.
    if (this.hasLostRecords && this.isEmpty) this.#recordLast = expected;
  }

  get configuration(): ConfigurationState {
    return this.applied.configuration;
  }

  get firstIndex(): LogIndex {
    return this.#entries.baseIndex + 1;
  }

  get lastIndex(): LogIndex {
    return this.#entries.lastIndex;
  }

  /** The copy has never been filled, or has forgotten its log. */
  get isEmpty(): boolean {
    return this.applied.index === 0;
  }

  termAt(index: LogIndex): Term | null {
    return index === this.#entries.baseIndex ? this.#entries.baseTerm : (this.#entries.at(index)?.term ?? null);
  }

  /** @throws StoreError. */
  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[] | null {
    const entries: Entry[] = [];
    let bytes = 0;
    for (let index = from; index < to; index += 1) {
      const slot = this.#entries.at(index);
      if (slot === undefined) return null;
      const data = slot.data ?? this.#read(slot);
      bytes += data.length;
      if (entries.length > 0 && bytes > bytesMax) break;
      entries.push({ index, term: slot.term, type: slot.type, data });
    }
    return entries;
  }

  /** Decodes the data of an entry. The result says where its appends are, if the lane's store need not write them again. */
  operationOf(index: LogIndex, term: Term, data: Uint8Array): Operation {
    const slot = this.#entries.at(index);
    return slot?.term === term && slot.written !== null ? decodeWritten(data, slot.written) : decodeOperation(data);
  }

  /** The operations after the applied mark, whether they are committed or not. @throws StoreError. */
  *unappliedOperations(): Generator<Operation> {
    for (let index = this.applied.index + 1; index <= this.lastIndex; index += 1) {
      const entry = this.entries(index, index + 1, 0)?.[0];
      if (entry?.type === 'normal' && entry.data.length > 0) yield decodeOperation(entry.data);
    }
  }

  snapshot(): Snapshot | null {
    return this.isEmpty ? null : snapshotOf({ ...this.applied, chunkCount: 0, bytes: 0, checksum: 0 });
  }

  /** Calls back when the hard state and the entries are durable, in the order of the calls. */
  append(entries: readonly Entry[], done: () => void): void {
    for (const { data } of entries) this.#waitingBytes += data.length;
    this.#add({ hardState: this.hardState, entries, reset: null, isWritten: true, done });
  }

  /** Voids all entries. The log goes on after the mark, which the lane's store has reached. */
  reset(mark: LogMark, done: () => void): void {
    this.applied = mark;
    this.hardState = { ...this.hardState, commit: mark.index };
    this.#add({ hardState: this.hardState, entries: [], reset: mark, isWritten: true, done });
  }

  /** Calls back when all earlier writes are durable, which may be at once. */
  afterWrites(done: () => void): void {
    this.#add({ hardState: this.hardState, entries: [], reset: null, isWritten: false, done });
  }

  /**
   * Frees memory and segments.
   * @param wantedFrom the first entry that another copy still needs.
   * @param segmentsMax the number of segments beyond which that copy's need does not count.
   * @param isDiskLow keeps nothing that no copy needs now.
   */
  trim(wantedFrom: LogIndex, segmentsMax: number, isDiskLow = false): void {
    const entries = this.#entries;
    const segments = this.#segments;
    segments.isDiskLow = isDiskLow;
    entries.shrink(Math.min(wantedFrom - 1, this.applied.index), this.#limits.cacheBytes);
    // An idle lane writes no record by itself, and only a stored mark lets the segments go.
    if (this.#flights === 0 && this.#appliedDurably < this.applied.index && segments.holdsRemovedFile) this.append([], () => {});
    // The segment before the active one stays for a copy that is a little behind when the lead moves here.
    while (segments.count > (isDiskLow ? 1 : 2) || segments.holdsRemovedFile) {
      if (segments.oldest >= this.#resetSegment) {
        const last = entries.lastIn(segments.oldest);
        // A start takes the first entry that it finds for the one before the first, so that one must be applied too.
        if (last >= this.#appliedDurably || (last + 1 >= wantedFrom && segments.count <= segmentsMax)) break;
        entries.dropThrough(last);
      }
      segments.removeOldest();
      assert(entries.baseIndex <= this.applied.index || this.isEmpty, 'the log keeps every entry that is not applied');
    }
    if (isDiskLow && wantedFrom > this.lastIndex) this.#maybeEmpty();
  }

  close(): Promise<void> {
    this.#hasFailed = true;
    this.#version?.close();
    return this.#store.close();
  }

  /** Once all entries are applied, a reset in a new segment lets all other segments go. */
  #maybeEmpty(): void {
    const { applied, hardState } = this;
    const isSettled = this.#flights === 0 && this.#waiting.length === 0 && applied.index === this.lastIndex;
    if (!isSettled || applied.index <= this.#emptiedAt || !this.#segments.hasWaste || this.#store.freeBytes() < EMPTYING_BYTES) return;
    this.#emptiedAt = applied.index;
    this.#add({ hardState, entries: [], reset: applied, isWritten: true, endsSegment: true, done: () => {} });
  }

  #add(write: Write): void {
    this.#waiting.push(write);
    this.#maybeWrite();
  }

  #maybeWrite(): void {
    if (this.#hasFailed || this.#waiting.length === 0) return;
    if (this.#flights > 0 && (this.#flights >= FLIGHTS_MAX || this.#waitingBytes < OVERLAP_BYTES)) return;
    const writes = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    if (!writes.some(({ isWritten }) => isWritten)) {
      for (const { done } of writes) done();
      return;
    }
    const segment = this.#activeSegment(writes);
    if (segment === null) return;
    const rows: SegmentEntry[] = [];
    const operationFirst = this.#operationLast + 1;
    const records = writes.map((write) => (write.isWritten ? this.#encode(write, rows) : null));
    const recordLast = this.#recordLast;
    this.#flights += 1;
    const onWritten: AppendDone = (error, positions) => {
      this.#flights -= 1;
      if (error !== null) this.#fail(error);
      if (!this.#hasFailed) this.#version?.write(recordLast);
      const written = positions?.filter((_, at) => rows[at].group === OPERATIONS);
      const positionOf = (stored: number): FilePosition | null => written?.[stored - operationFirst] ?? null;
      for (const [at, write] of writes.entries()) {
        if (this.#hasFailed) return;
        const record = records[at];
        if (record !== null) this.#take(record, segment, write.entries, positionOf);
        write.done();
      }
      this.#maybeWrite();
    };
    segment.append(rows, onWritten, this.#lender === null ? null : fileFor(rows, OPERATIONS, this.#lender));
  }

  #encode({ hardState, entries, reset }: Write, rows: SegmentEntry[]): LogRecord {
    const recorded = entries.map(({ term, type, data }): RecordedEntry => {
      if (type === 'configuration' || data.length === 0) return { term, type, stored: 0, inline: data };
      this.#operationLast += 1;
      this.#segments.activeBytes += data.length;
      rows.push({ group: OPERATIONS, index: this.#operationLast, bytes: data });
      return { term, type, stored: this.#operationLast, inline: NO_BYTES };
    });
    const applied = reset ?? this.applied;
    const { inventory } = this;
    const record: LogRecord = {
      hardState,
      votesFrom: this.votesFrom,
      applied,
      inventory: inventory !== null && inventory === this.#inventoryWritten ? 'unchanged' : inventory,
      isReset: reset !== null,
      first: entries[0]?.index ?? 0,
      entries: recorded,
    };
    this.#recordLast += 1;
    this.#inventoryWritten = inventory;
    const bytes = encodeLogRecord(record);
    this.#segments.activeBytes += Math.max(RECORD_BYTES_MIN, bytes.length);
    rows.push({ group: RECORDS, index: this.#recordLast, bytes });
    return record;
  }

  /** A record is durable. @param given its entries, if they are in memory. */
  #take(
    { applied, isReset, first, entries }: LogRecord,
    { id: segment }: WritableSegment,
    given: readonly Entry[] | null,
    positionOf: (stored: number) => FilePosition | null,
  ): void {
    this.#appliedDurably = applied.index;
    if (isReset) {
      this.#entries.reset(applied.index, applied.term);
      this.#resetSegment = segment;
    }
    if (entries.length === 0) return;
    const dataOf = ({ stored, inline }: RecordedEntry, at: number): Uint8Array | null => given?.[at].data ?? (stored === 0 ? inline : null);
    this.#entries.put(
      first,
      entries.map(
        (entry, at): EntrySlot => ({
          term: entry.term,
          type: entry.type,
          segment,
          stored: entry.stored,
          data: dataOf(entry, at),
          written: positionOf(entry.stored),
        }),
      ),
    );
  }

  #activeSegment(writes: readonly Write[]): WritableSegment | null {
    const segments = this.#segments;
    const endsEarly = writes.some(
      ({ entries, endsSegment }) => endsSegment ?? entries.some((entry) => segments.removesBorrowedFile(entry)),
    );
    try {
      const segment = segments.active(endsEarly);
      if (segments.activeBytes === 0) this.#inventoryWritten = null;
      return segment;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#fail(error);
      return null;
    }
  }

  #read({ segment, stored }: EntrySlot): Uint8Array {
    const data = this.#segments.find(segment)?.read(OPERATIONS, stored) ?? null;
    if (data === null || !isIntactOperation(data))
      throw new StoreError('corrupt', `an entry in segment ${segment} of the Raft log is damaged`);
    return data;
  }

  #fail(error: StoreError): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.onFault(error);
  }

  *#load(segment: WritableSegment): Task {
    this.#segments.add(segment);
    this.#operationLast = Math.max(this.#operationLast, segment.lastIndexOf(OPERATIONS));
    yield* scanInSteps(segment.scan.bind(segment), READ_STEP, (group, number, bytes) => {
      if (group === RECORDS) this.#loadRecord(segment, number, bytes);
      return group === RECORDS;
    });
  }

  #loadRecord(segment: WritableSegment, number: number, bytes: Uint8Array): void {
    const entries = this.#entries;
    const record = readLogRecord(bytes);
    if (record === null) {
      // Damage to a data file of the lane's store must not cost the log, if it only hits records that are no longer needed.
      if ((segment.borrowed?.length ?? 0) === 0) throw new StoreError('corrupt', DAMAGED_RECORD);
      this.#isStateUnknown = true;
      return;
    }
    // A truncated data file that has grown again can show a later record in the place of a lost one.
    const operation = record.entries.findLast(({ stored }) => stored > 0)?.stored;
    const isOutOfOrder = operation !== undefined && operation <= this.#operationRead;
    this.#operationRead = operation ?? this.#operationRead;
    // Earlier records were removed or lost, so what came before this record is not known.
    if (number !== this.#recordLast + 1 || isOutOfOrder) {
      entries.reset(0, UNKNOWN_TERM);
      this.#isEndUnknown = true;
    }
    if (record.isReset || record.entries.length > 0) this.#isEndUnknown = false;
    const { first } = record;
    if (record.entries.length > 0 && (first <= entries.baseIndex || first > entries.lastIndex + 1)) entries.reset(first - 1, UNKNOWN_TERM);
    this.#recordLast = number;
    this.#take(record, segment, null, () => null);
    this.hardState = record.hardState;
    this.votesFrom = record.votesFrom;
    this.applied = record.applied;
    if (record.inventory !== 'unchanged') {
      this.inventory = record.inventory;
      this.#isStateUnknown = false;
    }
  }

  /** Finds the entry before the first, after all records were read. */
  #anchor(): void {
    const entries = this.#entries;
    const { index, term } = this.applied;
    if (this.#isStateUnknown) throw new StoreError('corrupt', DAMAGED_RECORD);
    // `trim` never removes the segment of the last entry.
    if (this.#isEndUnknown && index > 0) throw new StoreError('corrupt', 'the Raft log lacks the segment of its last entry');
    if (entries.baseIndex > index) throw new StoreError('corrupt', 'the Raft log lacks entries that are not applied yet');
    if (entries.lastIndex < index) entries.reset(index, term);
    else if (entries.baseIndex === index) entries.baseTerm = term;
    else if (entries.baseTerm === UNKNOWN_TERM) entries.dropThrough(entries.baseIndex + 1);
    // A record may know of a commit whose entries were to follow in a later write.
    this.hardState = { ...this.hardState, commit: Math.max(index, Math.min(this.hardState.commit, entries.lastIndex)) };
  }
}

const UNKNOWN_TERM = -1;
const DAMAGED_RECORD = 'a record of the Raft log is damaged';

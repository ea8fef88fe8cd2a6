import { assert } from '../../base/assert.js';
import type { Clock } from '../../base/clock.js';
import type { SegmentId, SegmentStore, StateTableStore } from '../../storage/ports.js';
import type { BatchWriter } from '../batch/batch-writer.js';
import type { DirectUploads } from '../direct/ports.js';
import { SequenceIndexes } from '../index/sequence-indexes.js';
import type { BlockKeeper, EntryPlace } from '../keeper.js';
import { partitionKeyOf } from '../partition-key.js';
import { durableSiblingOf, MEMORY_STREAMS_FROM, memorySiblingOf } from '../placement.js';
import type {
  CommitNumber,
  GroupId,
  GroupLog,
  Journal,
  Offset,
  PartitionKey,
  PartitionSettings,
  RecordVisitor,
  Sequence,
  SequenceIndex,
  StateTable,
  StreamId,
} from '../ports.js';
import { Manifest } from '../remote/manifest.js';
import type { RemoteReader } from '../remote/remote-reader.js';
import { StateTables } from '../state/state-tables.js';
import { ENTRY_HEAD_BYTES, forEachBlock } from './entry.js';
import { storedGeneration } from './generation.js';
import type { InflatedBatches } from './inflated-batches.js';
import { KeptRecords } from './kept-records.js';
import { HOUSEKEEPING_TABLES, LEAD_TABLE } from './own-tables.js';
import { Partition, type RowVisitor, WHOLE_TABLE } from './partition.js';
import type { PendingBatch, PendingBytes, Writers } from './pending-batch.js';
import { type Footers, readBatches } from './record-footers.js';
import { BlockFinder, Records, type RecordsOwner } from './records.js';
import { restoreRemote } from './remote-parts.js';
import type { Segments } from './segments.js';
import { SequenceMark } from './sequence-mark.js';
import { SequenceReader } from './sequence-reader.js';
import type { SharedValues } from './shared-values.js';
import { restoreTransactions } from './transactions.js';

/** What a group needs of the journal of its shard. */
export interface GroupJournal extends Pick<Journal, 'group' | 'groupOf' | 'truncate' | 'trim'> {
  readonly remoteReader: RemoteReader;
  directUploadsOf(group: Group): DirectUploads;
  onOpened(partition: Partition): void;
  partitionChanges: number;
}

/** What a group needs of its lane. */
export interface GroupHost {
  readonly journal: GroupJournal;
  readonly clock: Clock;
  readonly store: Pick<SegmentStore, 'isReplicated'>;
  readonly segments: Segments;
  readonly writers: Writers;
  readonly inflated: InflatedBatches;
  readonly sharedValues: SharedValues;
  readonly pending: PendingBytes;
  readonly openCommit: CommitNumber;
  /** The group has new records or rows. Its indexes change only together with its records. */
  onDirty(group: Group): void;
}

/** Footers have room for times up to the year 37,000, and for their differences. */
const TIME_MS_MAX = 2 ** 50;

/** Of a partition that was found on the disk and not opened yet. */
const UNKNOWN_SETTINGS: PartitionSettings = {
  flush: 'commit',
  retention: { timeMs: 0, bytes: 0, records: 0 },
  isCompacted: false,
  tombstoneMs: 0,
};

/** One group on its shard: its keepers, its partitions, and the ways to its records. */
export class Group implements GroupLog, RecordsOwner {
  readonly id: GroupId;
  readonly generation: number;
  readonly records: Records;
  readonly indexes: SequenceIndexes;
  readonly tables: StateTables;
  readonly manifest: Manifest;
  readonly kept: KeptRecords = new KeptRecords(this);
  /** In the order of their blocks in an entry. */
  readonly keepers: readonly BlockKeeper[];
  /** Of the entry that the next commit will write. */
  nextIndex = 1;
  /** Of the entries that are written now. Terms of Raft are those of the lane's own log (../replication), so this one never changes. */
  readonly term = 1;
  durableCommit: CommitNumber = 0;
  /** The commit of the last entry that went to the store. */
  sentCommit: CommitNumber = 0;
  /** The lane has the group in its list for the next commit. */
  isListed = false;
  /** How often the group has dropped its uncommitted changes. */
  reopenings = 0;
  readonly #host: GroupHost;
  readonly #partitions = new Map<PartitionKey, Partition>();
  /** Offsets that a partition may have had in a segment that was set aside. */
  #lostOffsets = 0;
  readonly #sequenceMark: SequenceMark;
  readonly #finder = new BlockFinder();
  readonly #reader: SequenceReader;

  /** Loads the checkpoint of its tables. @throws StoreError. */
  constructor(id: GroupId, table: StateTableStore, host: GroupHost) {
    this.id = id;
    this.generation = storedGeneration(table);
    this.#host = host;
    this.records = new Records(this);
    this.tables = new StateTables(id, table, host.clock);
    this.tables.onDirty = () => host.onDirty(this);
    this.tables.loadCheckpoint();
    this.#sequenceMark = new SequenceMark(this.tables);
    this.indexes = new SequenceIndexes(id, this.tables, (segment) => this.guardedFooters(segment));
    this.manifest = new Manifest(this.tables);
    this.#reader = new SequenceReader(this, host.inflated);
    this.keepers = [this.records, this.indexes, this.tables];
  }

  get nextSequence(): Sequence {
    return this.records.committed;
  }

  get writtenCommit(): CommitNumber {
    return this.isDirty ? this.openCommit : this.sentCommit;
  }

  get openCommit(): CommitNumber {
    return this.#host.openCommit;
  }

  get nowMs(): number {
    return this.#host.clock.nowMs();
  }

  get segments(): Segments {
    return this.#host.segments;
  }

  get remoteReader(): RemoteReader {
    return this.#host.journal.remoteReader;
  }

  get directUploads(): DirectUploads {
    return this.#host.journal.directUploadsOf(this);
  }

  get inflated(): InflatedBatches {
    return this.#host.inflated;
  }

  get writers(): Writers {
    return this.#host.writers;
  }

  get sharedValues(): SharedValues {
    return this.#host.sharedValues;
  }

  get pendingBytes(): PendingBytes {
    return this.#host.pending;
  }

  get isDirty(): boolean {
    return this.records.isDirty || this.indexes.isDirty || this.tables.isDirty;
  }

  passSkipped(sequence: Sequence): Sequence {
    return this.#sequenceMark.passSkipped(sequence);
  }

  index(key: string): SequenceIndex | undefined {
    return this.indexes.find(key);
  }

  openIndex(key: string): SequenceIndex {
    return this.indexes.open(key);
  }

  dropIndex(key: string): void {
    this.indexes.drop(key);
  }

  indexKeys(): IterableIterator<string> {
    return this.indexes.keys();
  }

  get indexCount(): number {
    return this.indexes.count;
  }

  table(name: string): StateTable {
    return this.tables.table(name);
  }

  confirmLead(): void {
    if (this.#host.store.isReplicated === true && !this.isDirty) this.table(LEAD_TABLE).put('', new Uint8Array(0));
  }

  isSaved(table: string, key: string): boolean {
    return this.tables.isSaved(table, key);
  }

  partitions(): Iterable<Partition> {
    return this.#partitions.values();
  }

  get onDisk(): GroupLog {
    return this.#sibling(durableSiblingOf(this.id));
  }

  holderOf(stream: StreamId): GroupLog {
    return stream < MEMORY_STREAMS_FROM ? this.onDisk : this.#sibling(memorySiblingOf(durableSiblingOf(this.id)));
  }

  partition(stream: StreamId, partition: number, settings: PartitionSettings): Partition {
    const key = partitionKeyOf(stream, partition);
    const known = this.#partitions.get(key);
    if (known !== undefined) {
      known.settings = settings;
      return known;
    }
    assert(this.#host.journal.groupOf(stream, partition) === this.id, 'a partition is opened in its own group');
    const opened = this.open(key, settings);
    this.#host.journal.onOpened(opened);
    return opened;
  }

  truncate(key: PartitionKey, below: Offset): void {
    this.#host.journal.truncate(key, below);
  }

  trim(key: PartitionKey, below: Offset): void {
    this.#host.journal.trim(key, below);
  }

  find(key: PartitionKey): Partition | undefined {
    return this.#partitions.get(key);
  }

  /** One that it has not got. */
  open(key: PartitionKey, settings: PartitionSettings): Partition {
    const partition = new Partition(key, this, settings);
    partition.nextOffset = this.#lostOffsets;
    this.#partitions.set(key, partition);
    return partition;
  }

  partitionFor(key: PartitionKey): Partition {
    return this.#partitions.get(key) ?? this.open(key, UNKNOWN_SETTINGS);
  }

  onPartitionChanged(): void {
    this.#host.journal.partitionChanges += 1;
  }

  drop(key: PartitionKey): void {
    this.#partitions.delete(key);
  }

  takeWriter(): BatchWriter {
    return this.#host.writers.take();
  }

  addPending(batch: PendingBatch): void {
    this.records.add(batch);
    this.#host.onDirty(this);
  }

  /** The time by which a batch is found, and expires. A producer may say none (-1), or nanoseconds. */
  rowTimeOf(maxTimestamp: number): number {
    return maxTimestamp < 0 ? this.#host.clock.nowMs() : Math.min(maxTimestamp, TIME_MS_MAX);
  }

  noteUnsealed(segment: SegmentId, partition: Partition): void {
    this.records.noteUnsealed(segment, partition);
  }

  footers(segment: SegmentId): Footers {
    return this.segments.reader(segment);
  }

  /** Visits rows of a sealed segment. @returns whether the visitor wants more; 'corrupt' if the segment cannot be read. */
  sealedRows(segment: SegmentId, key: PartitionKey, offset: number, visit: RowVisitor): boolean | 'corrupt' {
    return this.segments.guarded<boolean | 'corrupt'>(
      segment,
      this.id,
      () => readBatches(this.footers(segment), this.id, key, offset, visit, this.segments.pages.read),
      'corrupt',
    );
  }

  /** Whether the segment can go without a sequence being given twice; if not, it soon can. */
  isMarked(segment: SegmentId): boolean {
    return this.#sequenceMark.covers(this.records.endOf(segment), this.records.nextAssigned);
  }

  /** A commit failed. No entry has its sequences, and a start does not give them again once this row is saved. */
  onLost(): void {
    this.#sequenceMark.write(this.records.nextAssigned);
  }

  /** Drops all records and rows that are not durable, and rebuilds what follows from the rows. No entry may be under way. */
  reopen(): void {
    this.reopenings += 1;
    this.records.hasLost = false;
    this.records.discardPending();
    this.indexes.discardPending();
    this.tables.reopen((name) => HOUSEKEEPING_TABLES.has(name));
    this.sentCommit = this.durableCommit;
    for (const partition of this.#partitions.values()) partition.clearTransactions();
    restoreTransactions(this, (key) => this.partitionFor(key).transactions);
  }

  #sibling(id: GroupId): GroupLog {
    const group = id === this.id ? this : this.#host.journal.group(id);
    assert(group !== undefined, 'siblings have one leader');
    return group;
  }

  /** What cannot be read is not there. */
  guardedFooters(segment: SegmentId): Footers {
    const { id, segments } = this;
    return {
      footerAtOrBefore: (key, prefixLength) =>
        segments.guarded(segment, id, () => segments.reader(segment).footerAtOrBefore(key, prefixLength), null),
      scanFooters: (prefix, visit) => segments.guarded(segment, id, () => segments.reader(segment).scanFooters(prefix, visit), undefined),
    };
  }

  /** The entry, good until the next one is asked for; null if it cannot be read as it was written. */
  entryAt(segment: SegmentId, index: number): Uint8Array | null {
    return this.segments.entry(segment, this.id, index);
  }

  /** @param from the end of a batch before it. @returns where the batch is in the entry, and its length in `foundLength`; -1 if it is not there. */
  findBatch(bytes: Uint8Array, key: PartitionKey, baseOffset: number, from: number = ENTRY_HEAD_BYTES): number {
    return this.#finder.findBatch(bytes, from, key, baseOffset) ? this.#finder.at : -1;
  }

  get foundLength(): number {
    return this.#finder.to - this.#finder.at;
  }

  get foundSequence(): Sequence {
    return this.#finder.firstSequence;
  }

  readRecords(sequences: Float64Array, from: number, to: number, bytesMax: number, visit: RecordVisitor): number {
    return this.#reader.read(sequences, from, to, bytesMax, visit, false);
  }

  sampleRecords(sequences: Float64Array, from: number, to: number, bytesMax: number, visit: RecordVisitor): number {
    return this.#reader.read(sequences, from, to, bytesMax, visit, true);
  }

  evictedTimeOf(sequence: Sequence): number | null {
    return this.manifest.evictedAround(sequence).at(0)?.maxTimestamp ?? null;
  }

  prefetchRecords(sequences: Float64Array, from: number, to: number): Promise<void> {
    return this.#reader.prefetch(sequences.subarray(from, to));
  }

  /** The end of the start. @param lost how many indexes, sequences and offsets may have been in segments that were set aside, at most. */
  onReplayed(lost: number): void {
    // What a checkpoint covers is not replayed: an entry may not have such an index again.
    this.nextIndex = Math.max(this.nextIndex, this.tables.position + 1);
    this.tables.onReplayed(this.nextIndex - 1);
    this.nextIndex += lost;
    this.records.skipTo(this.#sequenceMark.next);
    restoreRemote(this);
    if (lost > 0) {
      this.records.skipTo(this.records.nextAssigned + lost);
      for (const partition of this.#partitions.values()) partition.nextOffset += lost;
      this.#lostOffsets = lost;
    }
    this.indexes.onReplayed();
    this.records.skipTo(this.indexes.last + 1); // Directories of before have no mark.
    this.records.skipTo(this.#sequenceMark.enterGeneration(this.generation, this.records.nextAssigned));
    for (const [key] of this.table(WHOLE_TABLE).entries()) this.partitionFor(Number(key)).hasWholeBatches = true;
    restoreTransactions(this, (key) => this.partitionFor(key).transactions);
  }

  /** At the start: an entry of a segment that is not sealed, checked. */
  replay(place: EntryPlace, bytes: Uint8Array): void {
    this.nextIndex = Math.max(this.nextIndex, place.index + 1);
    forEachBlock(bytes, (kind, from, to) => {
      for (const keeper of this.keepers) if (keeper.kind === kind) keeper.replay(place, bytes, from, to);
    });
  }

  /** At the start: an entry of a sealed segment that may have changes of tables which no checkpoint has. */
  replayTables(place: EntryPlace, bytes: Uint8Array): void {
    forEachBlock(bytes, (kind, from, to) => {
      if (kind === this.tables.kind) this.tables.replay(place, bytes, from, to);
    });
  }
}

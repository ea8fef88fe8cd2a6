import type { FileName } from '../base/file-ranges.js';
import type { BatchPlace } from '../wire/batch-places.js';
import type { BatchView } from './batch/batch-view.js';
import type { BatchWriter } from './batch/batch-writer.js';
import type { DirectUploads, UploadedBatch } from './direct/ports.js';
import type { IndexReaders, KeptUse } from './index-readers.js';

/*
  What the broker, the protocols and the runtime see of the journal. One journal per shard, called on its shard's thread only.

    stream       named log of a tenant, with partitions; settings: flush policy, retention, compaction, storage
    partition    ordered records with offsets; belongs to a group by hash, for good
    group        unit of order, flush and replication: the records of all its partitions in one sequence. A shard owns some groups
    entry        the records and rows that one group wrote in one commit; durable or lost as a whole
    commit       the entries that a shard closed together, numbered from 1. Groups share a flush, but no caller may rely on that
    index        of a group: the sequences of the records that somebody will want, by key (MQTT: the filter of durable subscriptions)
    table        of a group: small durable state by key; every change rides in the commit of its turn
*/

/** One record batch, positioned at one of its records; the batch room reads it, others see it under this name. */
export type RecordBatch = BatchView;

export type StreamId = number;
export type GroupId = number;
/** Place of a record in its partition, from 0. Gaps are legal. */
export type Offset = number;
/** Place of a record in its group, from 1. Given when the commit is closed, not when the record is appended. Gaps are legal. */
export type Sequence = number;
export type CommitNumber = number;
/** Stream and partition in one number, fit for a Map: stream * 2^20 + partition. */
export type PartitionKey = number;

export const PARTITIONS_PER_STREAM_MAX: number = 2 ** 20;

/**
 * commit: acknowledged when flushed. interval: acknowledged when appended, flushed within `journal.interval_flush` ms.
 * none: memory only, gone with the process.
 */
export type FlushPolicy = 'commit' | 'interval' | 'none';

/** 0 means no limit, everywhere. */
export interface RetentionLimits {
  readonly timeMs: number;
  readonly bytes: number;
  readonly records: number;
}

/** How soon records go that are not wanted any more. Where it says 0, the journal does as it finds best. */
export interface CleaningPace {
  /** The segment is closed when the partition's oldest record in it is so old, or when it has so many bytes there: only closed ones are cleaned. */
  readonly segmentMs: number;
  readonly segmentBytes: number;
  /** Compaction leaves a record alone for so long, and begins for one that is older than the other. */
  readonly lagMsMin: number;
  readonly lagMsMax: number;
  /** Compaction begins when so large a share of the closed bytes is new. */
  readonly dirtyShare: number;
}

/** Records go to the remote store, and stay on the local disk only within these limits. 0 means no limit. */
export interface TierSettings {
  /** behind: records are uploaded after their commit. direct: they are uploaded before it, and the log has references (direct/README.md). */
  readonly mode: 'behind' | 'direct';
  readonly localTimeMs: number;
  readonly localBytes: number;
}

export interface Compression {
  /** See `CODEC` in batch/layout.ts. */
  readonly codec: number;
  /** Null: the codec's own. */
  readonly level: number | null;
}

export interface PartitionSettings {
  readonly flush: FlushPolicy;
  readonly retention: RetentionLimits;
  /** Only the last record of each key is kept; a record without value (tombstone) goes too after `tombstoneMs`. */
  readonly isCompacted: boolean;
  readonly tombstoneMs: number;
  /** Undefined: nothing is said of it. */
  readonly pace?: CleaningPace | undefined;
  /** Undefined: new records stay on the local disk. Compacted streams and those in memory have none. */
  readonly tier?: TierSettings | undefined;
  /** How small batches are compressed when they are merged (merging/README.md). Undefined: they stay as they are. */
  readonly compression?: Compression | undefined;
}

/** The sequences of the records of one batch. */
export interface BatchSequences {
  of(offsetDelta: number): Sequence;
  /** From the last result of `of` to before this one, the next offsets have the next sequences. It may lie beyond the batch. */
  readonly runEnd: Sequence;
}

/** The records that this turn appends to one partition: one record batch of the commit. */
export interface OpenBatch {
  readonly partition: PartitionLog;
  readonly commit: CommitNumber;
  /** Append records here, then tell `count` by `added`. Key, value and headers as the stream's readers expect them. */
  readonly writer: BatchWriter;
  /** Of the first record of this batch. */
  readonly baseOffset: Offset;
  /** Records so far; the index of the next one. */
  readonly count: number;
  /** Of the first record; 0 until the commit is closed, so use it from `onCommitted` on. */
  readonly baseSequence: Sequence;
  added(count: number): void;
}

/** A transaction of a producer that is not over in a partition. */
export interface OpenTransaction {
  readonly epoch: number;
  /** Of its first record; -1: it has none yet. */
  readonly first: Offset;
  /** Whoever appended some of its records wants to look at them when they are certain. */
  readonly isNoted: boolean;
}

export interface AbortedTransaction {
  readonly producerId: number;
  readonly first: Offset;
  /** Of the marker that ended it. */
  readonly last: Offset;
}

/** Transactions of producers in one partition. What changes takes effect here at once, and durably with the open commit. */
export interface PartitionTransactions {
  /** By producer id. */
  readonly open: ReadonlyMap<number, OpenTransaction>;
  begin(producerId: number, epoch: number): void;
  /** Records of it were appended, from this offset on. */
  wrote(producerId: number, offset: Offset, isNoted: boolean): void;
  /** The marker was appended. */
  end(producerId: number, marker: Offset, isCommitted: boolean): void;
  /** Those that have records from `from` to before `to`, by their first records. */
  abortedIn(from: Offset, to: Offset): readonly AbortedTransaction[];
  /** Nobody is to see the records of the batch. */
  isAborted(batch: RecordBatch): boolean;
}

export type ReadStatus = 'ok' | 'out-of-range' | 'corrupt';

export interface PartitionLog {
  readonly key: PartitionKey;
  readonly group: GroupLog;
  readonly settings: PartitionSettings;
  /** First offset that can be read. */
  readonly logStart: Offset;
  /** Records below it are only in the remote store, and those below `uploadedEnd` are there too. */
  readonly localStart: Offset;
  readonly uploadedEnd: Offset;
  /** Readers see records below it: the end of what is committed. */
  readonly highWatermark: Offset;
  /** Records from here on may be of transactions that are not over: who wants certain ones ends here, and passes over those that were aborted. */
  readonly stableEnd: Offset;
  readonly transactions: PartitionTransactions;
  /** Records below it are in sealed segments, where compaction reaches them. */
  readonly sealedEnd: Offset;
  /** Some of its records may be as a producer sent them. Else the broker wrote all. */
  readonly hasWholeBatches: boolean;
  /** The offset the next record will get. */
  readonly nextOffset: Offset;
  /** Bytes of batches between logStart and highWatermark, and the number of their records. */
  readonly bytes: number;
  readonly records: number;
  /**
   * The batch of this partition in the open commit, made at first use. `nowMs` becomes its base timestamp. Only while the journal is `writable`.
   * @param isInOrder its next records get higher sequences than all that the group has so far. That takes a new batch if another was begun since.
   */
  open(nowMs: number, isInOrder?: boolean): OpenBatch;
  /**
   * Like `open`, for exactly one record, which the caller appends with an empty value. `read` shows it with `value`, of which a segment
   * stores one copy for all partitions. Reads by sequence, loans and tiering do not support such records. A view that is
   * passed again must have the same bytes, because it is not read again.
   */
  openShared(nowMs: number, value: Uint8Array): OpenBatch;
  /**
   * Lets the journal free the records from `from` to before `to`, although earlier ones are still needed. Readers may find them or not.
   * The fact that makes them unnecessary must be committed. The journal does not store the ranges, so repeat them when a lead begins.
   */
  discard(from: Offset, to: Offset): void;
  /**
   * A whole batch as a producer sent it, validated by the caller; stored untouched but for its base offset. Nothing can be written to what is returned.
   * @param maxTimestampMs of its newest record, where its head may say something else.
   */
  appendBatch(bytes: Uint8Array, from: number, to: number, recordCount: number, maxTimestampMs?: number): OpenBatch;
  /**
   * Appends a reference to a batch in the remote store, which `directUploads.isKept` has just confirmed. Readers get the batch itself.
   * @param isWhole a producer sent it, and the broker has not written it.
   */
  appendReference(uploaded: UploadedBatch, isWhole: boolean): OpenBatch;
  /**
   * Committed batches from the one that contains `offset` on, whole, until `bytesMax` is passed (the first comes in any case) or `visit`
   * returns false. The view is valid during the call of `visit`, and so are the sequences.
   * @throws StoreError busy, also after some batches were visited: ask again later. Remote records are being loaded by then.
   * @param places gets the place of each batch that is stored whole on the disk, just before that batch is visited.
   * @param visitInFile gets long batches in place of `visit`, if they can stay in their files.
   */
  read(
    offset: Offset,
    bytesMax: number,
    visit: (batch: BatchView, sequences: BatchSequences) => boolean,
    places?: BatchPlace[],
    visitInFile?: FileBatchVisitor,
  ): ReadStatus;
  /** Brings what `read` would read from the local disk into memory without blocking the thread. Never rejects. */
  prefetch(offset: Offset, bytesMax: number): Promise<void>;
  /** The first record with this timestamp or a later one; null if there is none. @throws StoreError busy. */
  offsetForTimestamp(timestampMs: number): { readonly offset: Offset; readonly timestampMs: number } | null;
  /** Where a reader goes on whose read at this offset was `corrupt`: after the batch, or after the segment if its footers are damaged. */
  offsetAfterDamage(offset: Offset): Offset;
  /** A view of a batch that `read` is visiting, for a reader that takes it in several turns. It may be inflated already, and at any record. */
  keptViewOf(batch: BatchView): BatchView;
  /** Calls back once when highWatermark passes `offset`. @returns what takes the waiter away. */
  whenPast(offset: Offset, done: () => void): () => void;
}

/** Durable sequences of one key in one group. Made by the first who wants it, dropped by the last. */
export interface SequenceIndex {
  readonly key: string;
  /** Committed entries that can still be read. */
  readonly count: number;
  /**
   * How many of them are `from` or later. Those of the sealed segment that `from` falls into count as if they lay evenly, unless `isExact`
   * has its footers read. @throws StoreError busy.
   */
  countFrom(from: Sequence, isExact?: boolean): number;
  /** Counts the entries from `from` to before `to` that were removed with their segments, and not kept (index/remains.ts). */
  countLost(from: Sequence, to: Sequence): number;
  /** Last committed sequence; 0 if there was none. */
  readonly last: Sequence;
  /** It has no entries, and no commit that is open or under way adds any. */
  readonly isEmpty: boolean;
  /** The records `from` to `from + count - 1` of the batch, which is of the open commit, belong to this index. In rising order within a batch. */
  add(batch: OpenBatch, from: number, count: number): void;
  /** Committed sequences >= `from` in rising order, at most `into.length`. @returns how many. @throws StoreError busy. */
  read(from: Sequence, into: Float64Array): number;
  /** Entries below are not wanted by anybody any more: they need not survive. */
  trim(below: Sequence): void;
}

export interface StateTable {
  readonly name: string;
  readonly size: number;
  get(key: string): Uint8Array | undefined;
  /** Takes effect here at once, and durably with the open commit. The bytes are the table's from now on. */
  put(key: string, value: Uint8Array): void;
  delete(key: string): void;
  entries(): IterableIterator<[string, Uint8Array]>;
}

export type RecordVisitor = (sequence: Sequence, partition: PartitionKey, batch: BatchView) => boolean;

export interface GroupLog {
  readonly id: GroupId;
  /** Sequence that the next committed record will get at least: everything below is committed. */
  readonly nextSequence: Sequence;
  /** Rises when the lane is recovered from a copy that may lack commits (log/generation.ts). */
  readonly generation: number;
  /** Returns the end of the sequences that the latest recovery skipped if this is one of them, and otherwise the sequence itself. */
  passSkipped(sequence: Sequence): Sequence;
  /** The commit that has, or will have, the group's latest change. */
  readonly writtenCommit: CommitNumber;
  /** The commit of the group's last durable entry. Other groups may be ahead of it or behind it. */
  readonly durableCommit: CommitNumber;
  /** This group, or for one in memory its sibling on the disk, which has the same leader and keeps its rows and its outbox. */
  readonly onDisk: GroupLog;
  /** Only a group on the disk has them. */
  readonly directUploads: DirectUploads;
  /** This group or its sibling, depending on whether the stream is on the disk or in memory. */
  holderOf(stream: StreamId): GroupLog;
  /** Opens a partition of this group at first use. The settings of an open partition are replaced. */
  partition(stream: StreamId, partition: number, settings: PartitionSettings): PartitionLog;
  /** Finds a partition that has data or was opened. */
  find(key: PartitionKey): PartitionLog | undefined;
  /** Records before `below`, which is not behind the end, are gone for all readers, durably with the open commit. */
  truncate(key: PartitionKey, below: Offset): void;
  /** Records before `below` are not wanted by anybody: segments of the partition that have no others may go. */
  trim(key: PartitionKey, below: Offset): void;
  index(key: string): SequenceIndex | undefined;
  /** Existing or new; new with the open commit. */
  openIndex(key: string): SequenceIndex;
  dropIndex(key: string): void;
  indexKeys(): IterableIterator<string>;
  readonly indexCount: number;
  readonly kept: KeptUse;
  table(name: string): StateTable;
  /**
   * Makes the group's next commit prove that this node still leads it, so that an answer which waits for that commit is not that of a deposed
   * leader. It does nothing in a group without copies.
   */
  confirmLead(): void;
  /** Whether what a row says now would be so after a crash. */
  isSaved(table: string, key: string): boolean;
  /**
   * The records of `sequences[from..to)`, rising. `batch` is positioned at the record and valid during the call. Records that are gone (retention,
   * corruption) are skipped: the caller sees which did not come. Ends when `visit` returns false or after about `bytesMax` of batches were
   * read. It also ends before an evicted record that is not loaded yet, and throws if that is the first.
   * @returns how many of the sequences were dealt with. @throws StoreError busy: ask again later.
   */
  readRecords(sequences: Float64Array, from: number, to: number, bytesMax: number, visit: RecordVisitor): number;
  /** Like `readRecords`, but it skips evicted records. It is for estimates, which must not wait for the remote store. */
  sampleRecords(sequences: Float64Array, from: number, to: number, bytesMax: number, visit: RecordVisitor): void;
  /** If the record may have been evicted, a timestamp that is not much later than its own. */
  evictedTimeOf(sequence: Sequence): number | null;
  /** Brings the records into memory in the background. Never rejects. */
  prefetchRecords(sequences: Float64Array, from: number, to: number): Promise<void>;
}

/**
 * writable: all is well. full: the disk is; nothing is appended until there is room again, reads go on. failed: a flush failed; nothing
 * is acknowledged any more and the shard ends.
 */
export type JournalState = 'writable' | 'full' | 'failed';

/** A batch in a data file, whose entry has just passed its checksum. */
export interface FileBatch extends Readonly<Pick<RecordBatch, 'baseOffset' | 'lastOffset' | 'recordCount' | 'byteLength'>> {
  readonly key: PartitionKey;
  readonly file: FileName;
  /** The position of the batch in the file. */
  readonly from: number;
}

/** @returns whether the reader wants more batches. */
export type FileBatchVisitor = (batch: FileBatch) => boolean;

/** See `Journal.lend`. */
export interface Loan {
  /** So much was brought from the store that the reader should stop: short batches may lie in long entries, among those of others. */
  readonly isSpent: boolean;
}

/** What all parts of the broker may know of the journal. It gives no access to a log: the services and roles of a group are handed theirs. */
export type JournalView = Pick<
  Journal,
  'state' | 'hasReserve' | 'pendingBytes' | 'allGroups' | 'isVolatile' | 'laneKeyOf' | 'groupOf' | 'lend' | 'whenReadable' | 'onSizeLimit'
>;

export interface Journal {
  readonly state: JournalState;
  /** The store takes writes. That is also so while the journal is `full` only because free space is below `journal.free_space_min`. */
  readonly hasReserve: boolean;
  /** This shard's, ascending. */
  readonly groups: readonly GroupLog[];
  /** The groups with records of the whole node, on the disk and in memory. */
  readonly allGroups: readonly GroupId[];
  /** Number of the shard that has the group. */
  ownerOf(group: GroupId): number;
  /** Log groups with the same key are committed together. Those in memory have other keys than those on the disk. It is not negative. */
  laneKeyOf(group: GroupId): number;
  /** Its records are gone, and its sequences begin anew, with the shard that has it. */
  isVolatile(group: GroupId): boolean;
  /** The id of a deleted stream is never used again. */
  isStreamDeleted(stream: StreamId): boolean;
  /** Whose partition of a stream is; the same on every shard. */
  groupOf(stream: StreamId, partition: number): GroupId;
  /** The group, if this shard owns it. */
  group(id: GroupId): GroupLog | undefined;
  /** Opened at first use. The group must be this shard's. Settings of an open partition are replaced. */
  partition(stream: StreamId, partition: number, settings: PartitionSettings): PartitionLog;
  /** Partition that is known (has data or was opened); undefined else. */
  find(key: PartitionKey): PartitionLog | undefined;
  /**
   * The bytes of all batches that are read within `use` stay where they are until it returns.
   * @param mayWait false: where the store can tell that a read would wait for the disk, it is `busy`. After a `prefetch` it would not.
   */
  lend(use: (loan: Loan) => void, mayWait?: boolean): void;
  /** Calls back once, when a read that was `busy` is worth another try. That is within a tick, and may be outside a turn. */
  whenReadable(done: () => void): void;
  /** Records before `below`, which is not behind the end, are gone for all readers, durably with the open commit. */
  truncate(key: PartitionKey, below: Offset): void;
  /** Records before `below` are not wanted by anybody: segments of the partition that have no others may go. */
  trim(key: PartitionKey, below: Offset): void;
  /** The commit that collects what is appended now. */
  readonly openCommit: CommitNumber;
  /** Every commit up to this one is durable (or failed and told). */
  readonly closedCommit: CommitNumber;
  /** All that was written is durable: no commit comes unless something is written. */
  readonly isDurable: boolean;
  /** Bytes appended and not yet durable. Above `journal.pending_bytes_max` stop reading who feeds it. */
  readonly pendingBytes: number;
  /** End of a turn: what it appended goes to the disk, together. Nothing to do costs a comparison. */
  flush(): void;
  /** Set once. The open commit is about to be closed, and rows that are written within this call still join it. It may be outside a turn. */
  onClosingCommit: () => void;
  /** Set once. One lane's part of a commit is durable, so `durableCommit` of some groups has moved. It is never called within `flush`. */
  onCommitted: (commit: CommitNumber) => void;
  /** Set once. One lane's part of a commit was lost. A group that lost only rows writes them again later. Other groups are reopened. */
  onFailed: (commit: CommitNumber, why: 'full' | 'failed') => void;
  /** Set once. The groups have dropped all records and rows that were not durable. Memory that was derived from those must go too. */
  onReopened: (groups: readonly GroupLog[], why: 'full' | 'failed') => void;
  /** Set once. */
  onStateChanged: (state: JournalState) => void;
  /** Set once. A limit of bytes or records has deleted the offsets from `from` up to, but not including, `to`. Called within `onTick`. */
  onSizeLimit: (stream: StreamId, partition: number, from: Offset, to: Offset) => void;
  /** From now on, a size limit keeps the records that these readers wait for. */
  keepFor(readers: IndexReaders): void;
  /** Every 100 ms: interval flushes, rotation, retention, compaction, free space. Bounded work. */
  onTick(nowMs: number): void;
  close(): Promise<void>;
}

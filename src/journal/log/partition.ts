import { assert } from '../../base/assert.js';
import type { BatchPlace } from '../../wire/batch-places.js';
import type { BatchView } from '../batch/batch-view.js';
import type { BatchWriter } from '../batch/batch-writer.js';
import { AT, readI32, readI64, setBaseOffset } from '../batch/layout.js';
import { normalizeHead } from '../batch/seal.js';
import { SettledPages } from '../cursor/settled-pages.js';
import type { UploadedBatch } from '../direct/ports.js';
import { encodeReference } from '../direct/reference.js';
import { addSpan, bytesFrom, SPANS_TABLE, type Span, spansOf } from '../direct/spans.js';
import type { FileBatchVisitor, Offset, PartitionKey, PartitionLog, PartitionSettings, ReadStatus } from '../ports.js';
import type { RemoteLog } from '../remote/remote-log.js';
import type { BatchVisitor } from '../remote/remote-reader.js';
import { BatchRows, type SealedPart } from './batch-rows.js';
import type { Group } from './group.js';
import { findAfterDamage, findByTime, prefetchPartition, readPartition, type TimedOffset } from './partition-reader.js';
import { PendingBatch } from './pending-batch.js';
import { forgetExpiredParts } from './remote-parts.js';
import { Transactions } from './transactions.js';

/** Visits rows of a segment from `offset` on. @returns false if the visitor ended it, or an entry could not be read. */
export type RowVisitor = (baseOffset: Offset, end: Offset, entry: number, maxTimestamp: number) => boolean;

interface Waiter {
  readonly offset: Offset;
  readonly done: () => void;
}

/** Keys of the partitions that were ever given a whole batch. */
export const WHOLE_TABLE = 'whole-batches';
const NO_PARTS: SealedPart[] = [];
const NO_ROWS: BatchRows[] = [];

/*
  The batches of a partition, by offset:

    logStart                localStart                                     highWatermark   nextOffset
    | in the remote store   | sealed parts: rows in footers | unsealed: rows in memory | under way |
*/
export class Partition implements PartitionLog {
  readonly key: PartitionKey;
  readonly group: Group;
  settings: PartitionSettings;
  logStart: Offset = 0;
  /** What ends before it may go from the disk: a crash would not bring it back. At most `logStart` or `localStart`. */
  keptFrom: Offset = 0;
  highWatermark: Offset = 0;
  nextOffset: Offset = 0;
  /** The batches on the local disk. */
  localBytes = 0;
  localRecords = 0;
  /** Null: it has nothing in the remote store. */
  remote: RemoteLog | null = null;
  hasWholeBatches = false;
  /** Of the open commit; records go to it. */
  batch: PendingBatch | null = null;
  sealed: SealedPart[] = NO_PARTS;
  unsealed: BatchRows[] = NO_ROWS;
  /** The offsets that the owner has discarded. Null for a partition that only retention and compaction clean. */
  discarded: SettledPages | null = null;
  #waiters: Waiter[] | null = null;
  /** Null: there never were any. */
  #transactions: Transactions | null = null;

  constructor(key: PartitionKey, group: Group, settings: PartitionSettings) {
    this.key = key;
    this.group = group;
    this.settings = settings;
  }

  get stableEnd(): Offset {
    if (this.#transactions === null) return this.highWatermark;
    // Records of an open transaction may have been deleted: the last stable offset never falls below the start of the log.
    return Math.max(this.logStart, Math.min(this.#transactions.firstOpen, this.highWatermark));
  }

  get localStart(): Offset {
    return Math.max(this.logStart, this.remote?.localStart ?? 0);
  }

  get uploadedEnd(): Offset {
    return this.remote?.end ?? 0;
  }

  get uploadFrom(): Offset {
    return Math.max(this.logStart, this.uploadedEnd);
  }

  /** References are gathered into parts even if the stream's tier is off by now. */
  get isTiered(): boolean {
    return (this.settings.tier !== undefined && !this.settings.isCompacted) || (this.#spans.at(-1)?.end ?? 0) > this.uploadFrom;
  }

  get bytes(): number {
    return this.remote === null ? this.localBytes + this.#referredBytes : this.remote.bytes + this.lagBytes;
  }

  /** The local batches were longer by this much before they were merged. */
  get savedBytes(): number {
    return this.sealed.reduce((sum, part) => sum + part.savedBytes, 0);
  }

  get records(): number {
    return this.remote === null ? this.localRecords : this.remote.records + this.#shareToUpload('records');
  }

  /** About how many bytes are not in the parts of the manifest. It is 0 only if all are. */
  get lagBytes(): number {
    return this.#shareToUpload('bytes') + this.#referredBytes;
  }

  get #spans(): readonly Span[] {
    return spansOf(this.group.table(SPANS_TABLE), this.key);
  }

  /** The bytes of the batches that are only in direct objects. */
  get #referredBytes(): number {
    return bytesFrom(this.#spans, this.uploadFrom);
  }

  get sealedEnd(): Offset {
    return this.unsealed[0]?.baseOffsets.get(0) ?? this.highWatermark;
  }

  get transactions(): Transactions {
    this.#transactions ??= new Transactions(this.key, this.group);
    return this.#transactions;
  }

  open(nowMs: number, isInOrder = false): PendingBatch {
    const open = this.batch;
    if (open !== null && (!isInOrder || open === this.group.records.pending.at(-1))) {
      open.maxTimestamp = nowMs;
      return open;
    }
    const { group } = this;
    const writer = group.takeWriter();
    writer.begin(this.nextOffset, nowMs);
    if (this.settings.flush !== 'interval') group.pendingBytes.isAwaited = true;
    this.batch = new PendingBatch(this, group.openCommit, nowMs, writer, false, group.pendingBytes);
    group.addPending(this.batch);
    return this.batch;
  }

  openShared(nowMs: number, value: Uint8Array): PendingBatch {
    this.discarded ??= new SettledPages();
    this.batch = null;
    const batch = this.open(nowMs);
    this.batch = null;
    batch.share(this.group.sharedValues.intern(value));
    return batch;
  }

  discard(from: Offset, to: Offset): void {
    this.discarded ??= new SettledPages();
    this.discarded.settleRange(from, to);
  }

  /** Counts the offsets in [from, to) whose records may go. The last record stays until it is truncated: a start finds the next offset by it. */
  countDiscarded(from: Offset, to: Offset): number {
    return this.discarded?.countBetween(from, Math.min(to, this.highWatermark - 1)) ?? 0;
  }

  /** Estimates the bytes of the records that are not discarded, as if all were of equal length. It is 0 only if there are none. */
  liveBytesOf({ first, end, records, bytes }: SealedPart): number {
    const live = end - first - this.countDiscarded(first, end);
    return live >= records ? bytes : Math.ceil((bytes * live) / records);
  }

  /** Gives up the sealed parts whose records are all discarded. */
  forgetDiscarded(): void {
    const { discarded, highWatermark } = this;
    if (discarded === null || discarded.beyond === 0) return;
    for (const { segment } of this.sealed.filter(({ first, end }) => end < highWatermark && discarded.nextUnsettled(first) >= end))
      this.replaceSealed(segment, null);
  }

  appendBatch(bytes: Uint8Array, from: number, to: number, recordCount: number, maxTimestampMs?: number): PendingBatch {
    const writer = this.group.takeWriter();
    this.#noteWholeBatch();
    writer.load(bytes.subarray(from, to));
    normalizeHead(writer.bytes, writer.length, maxTimestampMs);
    return this.#appendComplete(writer, recordCount);
  }

  appendReference({ bytes, range, epoch }: UploadedBatch, isWhole: boolean): PendingBatch {
    const { group, key, nextOffset: first } = this;
    const writer = group.takeWriter();
    const recordCount = readI32(bytes, AT.recordCount);
    if (isWhole) this.#noteWholeBatch();
    writer.load(encodeReference(bytes, range));
    addSpan(group.table(SPANS_TABLE), key, { epoch, first, end: first + recordCount, bytes: bytes.length });
    group.remoteReader.keep(range, bytes);
    return this.#appendComplete(writer, recordCount);
  }

  read(offset: Offset, bytesMax: number, visit: BatchVisitor, places?: BatchPlace[], visitInFile?: FileBatchVisitor): ReadStatus {
    return readPartition(this, offset, bytesMax, visit, places, visitInFile);
  }

  prefetch(offset: Offset, bytesMax: number): Promise<void> {
    return prefetchPartition(this, offset, bytesMax);
  }

  offsetForTimestamp(timestampMs: number): TimedOffset | null {
    return findByTime(this, timestampMs);
  }

  offsetAfterDamage(offset: Offset): Offset {
    return findAfterDamage(this, offset);
  }

  keptViewOf(batch: BatchView): BatchView {
    return this.group.inflated.viewOf(this.key, batch);
  }

  whenPast(offset: Offset, done: () => void): () => void {
    const waiter: Waiter = { offset, done };
    if (this.#waiters === null) this.#waiters = [];
    this.#waiters.push(waiter);
    return () => {
      this.#waiters = this.#waiters?.filter((it) => it !== waiter) ?? null;
    };
  }

  /** A batch is durable, or was found at the start. */
  addRow(segment: number, entry: number, baseOffset: Offset, end: Offset, maxTimestamp: number, records: number, bytes: number): void {
    if (this.unsealed === NO_ROWS) this.unsealed = [];
    let rows = this.unsealed.at(-1);
    if (rows === undefined || rows.segment !== segment) {
      rows = new BatchRows(segment);
      this.unsealed.push(rows);
      this.group.noteUnsealed(segment, this);
    }
    assert(baseOffset >= rows.end, 'offsets of a partition rise');
    rows.add(baseOffset, end, entry, this.group.rowTimeOf(maxTimestamp), records, bytes);
    this.localBytes += bytes;
    this.localRecords += records;
    this.highWatermark = Math.max(this.highWatermark, end); // Less if it was deleted while it was under way.
    if (this.#waiters !== null) this.#wake();
  }

  /** Readers find nothing before this offset any more. */
  startAt(offset: Offset): void {
    if (offset <= this.logStart) return;
    this.logStart = offset;
    this.highWatermark = Math.max(this.highWatermark, offset);
    this.nextOffset = Math.max(this.nextOffset, offset);
    this.#transactions?.forgetBelow(offset);
  }

  /** That the partition begins at `logStart` is on the disk: what ends before it goes. */
  forgetDeleted(): void {
    this.#forgetLocal(this.logStart);
    this.unsealed = this.unsealed.filter((rows) => {
      if (rows.end > this.logStart) return true;
      this.#forget(rows);
      return false;
    });
    forgetExpiredParts(this);
  }

  /** That its records below `localStart` are in the remote store is on the disk: their local copies go. */
  forgetEvicted(): void {
    this.#forgetLocal(this.remote?.localStart ?? 0);
  }

  /** The group is reopened, and reads its transactions from its tables again. */
  clearTransactions(): void {
    this.#transactions?.clear();
  }

  /** Its stream was deleted, and nothing is under way to it. */
  forgetAll(): void {
    this.startAt(this.nextOffset);
    this.forgetDeleted();
    this.#transactions?.forgetAll();
    this.group.table(WHOLE_TABLE).delete(String(this.key));
  }

  /** The rows of the segment are in its footers. */
  seal(segment: number): void {
    const at = this.unsealed.findIndex((rows) => rows.segment === segment);
    if (at < 0) return;
    const [rows] = this.unsealed.splice(at, 1);
    if (rows.length > 0) this.addSealed(rows.summary());
  }

  addSealed(part: SealedPart): void {
    if (this.sealed === NO_PARTS) this.sealed = [];
    this.sealed.push(part);
    this.group.records.countAlive(part.segment, 1);
    if (this.sealed.length > 1 && this.sealed[this.sealed.length - 2].first > part.first) this.sealed.sort((a, b) => a.first - b.first);
  }

  /** A segment was written again. @param part what is left there; null if nothing. */
  replaceSealed(segment: number, part: SealedPart | null): void {
    const at = this.sealed.findIndex((it) => it.segment === segment);
    if (at < 0) return;
    const [old] = this.sealed.splice(at, 1);
    this.group.records.countAlive(segment, -1);
    this.#forget(old);
    if (part === null) return;
    this.sealed.splice(at, 0, part);
    this.group.records.countAlive(part.segment, 1);
    this.localBytes += part.bytes;
    this.localRecords += part.records;
  }

  rowsOf(segment: number): BatchRows | undefined {
    return this.unsealed.find((rows) => rows.segment === segment);
  }

  #noteWholeBatch(): void {
    if (this.hasWholeBatches) return;
    this.group.table(WHOLE_TABLE).put(String(this.key), new Uint8Array(0));
    this.hasWholeBatches = true;
    this.group.onPartitionChanged();
  }

  /** @param writer has a batch that is complete but for its base offset. */
  #appendComplete(writer: BatchWriter, recordCount: number): PendingBatch {
    const { group } = this;
    setBaseOffset(writer.bytes, 0, this.nextOffset);
    if (this.settings.flush !== 'interval') group.pendingBytes.isAwaited = true;
    this.batch = null; // Later records go into a new batch after this one.
    const batch = new PendingBatch(this, group.openCommit, readI64(writer.bytes, AT.maxTimestamp), writer, true, group.pendingBytes);
    group.addPending(batch);
    batch.added(recordCount);
    return batch;
  }

  #forget(part: { readonly bytes: number; readonly records: number }): void {
    this.localBytes -= part.bytes;
    this.localRecords -= part.records;
  }

  #forgetLocal(offset: Offset): void {
    this.keptFrom = Math.max(this.keptFrom, offset);
    while (this.sealed.length > 0 && this.sealed[0].end <= offset) {
      const part = this.sealed.shift() as SealedPart;
      this.group.records.countAlive(part.segment, -1);
      this.#forget(part);
    }
  }

  /** The segment in which the uploaded records end counts as if its records were of equal length. */
  #shareToUpload(measure: 'bytes' | 'records'): number {
    const from = this.uploadFrom;
    const shareOf = (first: Offset, end: Offset, whole: number): number =>
      end <= from ? 0 : Math.ceil(whole * Math.min(1, (end - from) / (end - first)));
    let sum = 0;
    for (const rows of this.unsealed) sum += shareOf(rows.baseOffsets.get(0), rows.end, rows[measure]);
    const { sealed } = this;
    for (let at = sealed.length - 1; at >= 0 && sealed[at].end > from; at -= 1)
      sum += shareOf(sealed[at].first, sealed[at].end, sealed[at][measure]);
    return sum;
  }

  #wake(): void {
    const waiters = this.#waiters ?? [];
    this.#waiters = null;
    for (const waiter of waiters) {
      if (waiter.offset < this.highWatermark) waiter.done();
      else {
        if (this.#waiters === null) this.#waiters = [];
        (this.#waiters as Waiter[]).push(waiter);
      }
    }
  }
}

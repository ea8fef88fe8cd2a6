import { BatchError } from '../../journal/batch/batch-error.js';
import { partitionOf, streamOf } from '../../journal/partition-key.js';
import type { BatchSequences, Offset, RecordBatch } from '../../journal/ports.js';
import { isBusy, StoreError, unlessBusy } from '../../storage/ports.js';
import { WireViolation } from '../../wire/violation.js';
import type { Call } from '../core/peers/ports.js';
import type { ShardCore } from '../core/shard-core.js';
import { whenTurnAllows } from '../core/turn-budget.js';
import type { PartitionReader, Streams } from '../topics/streams/ports.js';
import type { OffsetRange } from './partitions/ports.js';
import type { ReadStart } from './records/ports.js';

export const PAGE_BYTES = 256 * 1024;
/** The longest wait where no event may come: behind an open transaction, and for a stream that this shard does not know. */
const POLL_MS = 100;
/** The maximum number of markers and aborted batches that `last` looks back over. */
const BATCHES_BACK_MAX = 16;

export interface PartitionName {
  readonly tenant: string;
  readonly stream: string;
  readonly streamId: number;
  readonly partition: number;
}

/** One read of a partition. */
export interface Scan {
  readonly log: PartitionReader;
  readonly from: Offset;
  /** Limits the page of this partition in `read`. */
  readonly bytesMax?: number;
  /** Gets whole batches, so the first may begin before `from`. @returns whether to go on. */
  take(batch: RecordBatch, sequences: BatchSequences): boolean;
  /** Called after the last batch, while the bytes of all batches are still valid. */
  finish?(): void;
}

export interface Scanned {
  /** The offset at which the read began: see `resumeAt`. */
  readonly from: Offset;
  readonly next: Offset;
  readonly bytes: number;
  /** The record at `from` cannot be read, and `next` skips it. */
  readonly isDamaged?: true;
  /** Nothing could be read yet, for this reason. */
  readonly busy?: Error;
}

export type Caller = Pick<Call<never>, 'log' | 'from' | 'isOpen'>;

/**
 * Reads committed records on the leader of their partitions, for RocketMQ, sinks, AMQP streams and operators. It keeps nothing about a
 * consumer, so every request can be repeated. A deposed leader has an old end of the log without knowing it, so an answer that could move
 * a consumer back waits until the lead is confirmed. Call it within a turn.
 */
export class CommittedReader {
  readonly #core: ShardCore;
  readonly #streams: Streams;
  /** The deadlines of open waits, by the function that ends each. */
  readonly #waits = new Map<() => void, number>();

  constructor(core: ShardCore, streams: Streams) {
    this.#core = core;
    this.#streams = streams;
    const onTick = (): void => {
      const nowMs = core.clock.monotonicMs();
      for (const [end, deadlineMs] of this.#waits) if (deadlineMs <= nowMs) end();
    };
    core.extensions.push({ onTick, endTurn: () => false });
  }

  /** Returns null if the stream is deleted, or so new that this shard has not heard of it. */
  find({ tenant, stream, streamId, partition }: PartitionName): PartitionReader | null {
    const target = this.#streams.logOf(tenant, { name: stream }, partition);
    if (target?.stream !== streamId) return null;
    const partitions = this.#streams.partitionsOf(target);
    return partitions === 'not-leader' ? null : partitions.open(target);
  }

  range(call: Caller, log: PartitionReader, done: (range: OffsetRange) => void): void {
    this.#core.whenLeadConfirmed(call.log, () => done(readableRangeOf(log)));
  }

  /** Finds the offset at which a new consumer begins. @throws StoreError busy, so call it within `serve`. */
  locate(call: Caller, log: PartitionReader, start: ReadStart, done: (offset: Offset) => void): void {
    const offset = offsetOf(log, start);
    if (start === 'first') done(offset);
    else this.#core.whenLeadConfirmed(call.log, () => done(offset));
  }

  /** Returns the offset at which a consumer continues. One that is before `from` is valid only after the lead is confirmed. */
  resumeAt(log: PartitionReader, from: Offset): Offset {
    const { journal, peers } = this.#core;
    if (from <= log.highWatermark) return Math.max(from, log.logStart);
    if (peers.isClustered && !journal.hasReserve) return from; // A full disk cannot confirm the lead.
    // A stream in memory has begun again with its shard, or a repair has shortened a log on the disk.
    return journal.isVolatile(journal.groupOf(streamOf(log.key), partitionOf(log.key))) ? log.logStart : log.stableEnd;
  }

  /**
   * Reads a page of each partition, the earlier ones first if `bytesMax` does not suffice for all. Records on the disk are loaded in the
   * background. It does not wait for the remote store, which may be away: those pages are `busy`.
   */
  read(call: Caller, scans: readonly Scan[], bytesMax: number, done: (pages: readonly Scanned[]) => void): void {
    const pages: Scanned[] = [];
    const attempt = (isLoaded: boolean): void => {
      const loads: Promise<void>[] = [];
      let bytesLeft = bytesMax;
      for (const [at, scan] of scans.entries()) {
        const limit = Math.min(bytesLeft, PAGE_BYTES, scan.bytesMax ?? PAGE_BYTES);
        if (!isLoaded || pages[at].busy) pages[at] = this.readNow(scan, limit, isLoaded);
        if (!isLoaded && pages[at].busy) loads.push(scan.log.prefetch(pages[at].from, limit));
        bytesLeft -= pages[at].busy ? limit : pages[at].bytes;
      }
      if (loads.length > 0) void Promise.all(loads).then(() => this.#core.later(() => this.serveRecords(call, () => attempt(true))));
      else if (pages.some(({ from }, at) => from < scans[at].from)) this.#core.whenLeadConfirmed(call.log, () => done(pages));
      else done(pages);
    };
    this.serveRecords(call, () => attempt(false));
  }

  /** One step of `read`. A consumer that moves back gets no records yet. @param mayWait whether the thread may wait for the disk. */
  readNow(scan: Scan, bytesMax: number, mayWait: boolean): Scanned {
    const { log } = scan;
    const from = this.resumeAt(log, scan.from);
    const end = log.stableEnd;
    const page = { from, next: from, bytes: 0 };
    if (from < scan.from || from >= end || bytesMax <= 0) return page;
    const visit = (batch: RecordBatch, sequences: BatchSequences): boolean => {
      if (batch.baseOffset >= end) return false;
      const goesOn = !isCommitted(log, batch) || scan.take(batch, sequences);
      page.next = batch.lastOffset + 1;
      page.bytes += batch.byteLength;
      return goesOn;
    };
    let isIntact = false;
    let busy: Error | undefined;
    this.#streams.lend(() => {
      try {
        isIntact = log.read(from, bytesMax, visit) === 'ok';
      } catch (error) {
        if (!isOfTheDisk(error)) throw error;
        if (isBusy(error)) busy = error;
      }
      if (page.next > from) scan.finish?.();
    }, mayWait);
    if (page.next > from) return page; // If an error ended it, the next read meets that error first.
    if (busy !== undefined) return { ...page, busy };
    if (isIntact) return { ...page, next: end }; // Compaction has removed the rest.
    this.#core.log.warn('stream.unreadable', 'a damaged record of a stream was skipped', { offset: from });
    return { ...page, next: from + 1, isDamaged: true };
  }

  /** Calls back in a later turn, when one of the logs may have grown or the time is over. @returns a function that ends the wait early. */
  wait(logs: readonly (PartitionReader | null)[], waitMs: number, done: () => void): () => void {
    const end = (): void => {
      if (!this.#waits.delete(end)) return;
      for (const cancel of cancels) cancel?.();
      this.#core.later(done);
    };
    const cancels = logs.map((log) => log?.whenPast(log.highWatermark, end));
    const mustPoll = logs.some((log) => log === null || log.stableEnd < log.highWatermark);
    this.#waits.set(end, this.#core.clock.monotonicMs() + (mustPoll ? POLL_MS : waitMs));
    return end;
  }

  /** Runs work soon after the next tick. It is for conditions whose end nothing announces. */
  afterTick(work: () => void): void {
    this.wait([], 0, work);
  }

  /** Runs work for an open call as soon as a turn has time. The work is repeated later if it throws because the store is busy. */
  serve(call: Caller, work: () => void): void {
    whenTurnAllows(this.#core, () => {
      if (call.isOpen && unlessBusy(work, 'busy') === 'busy') this.#streams.readLater(() => this.serve(call, work));
    });
  }

  /** Like `serve`, for work that may answer with megabytes. It also waits until the link to the caller has room. */
  serveRecords(call: Caller, work: () => void): void {
    this.serve(call, () => (this.#core.isLinkFull(call) ? this.afterTick(() => this.serveRecords(call, work)) : work()));
  }
}

export function readableRangeOf({ logStart, stableEnd }: PartitionReader): OffsetRange {
  return { start: logStart, end: Math.max(logStart, stableEnd) };
}

/** Whether consumers may see a batch that lies before the stable end. */
export function isCommitted(log: PartitionReader, batch: RecordBatch): boolean {
  return !batch.isControl && !log.transactions.isAborted(batch);
}

export function isOfTheDisk(error: unknown): error is StoreError | BatchError | WireViolation {
  return error instanceof StoreError || error instanceof BatchError || error instanceof WireViolation;
}

/** Like `locate`, for a caller that confirms the lead once for many partitions. @throws StoreError busy. */
export function offsetOf(log: PartitionReader, start: ReadStart): Offset {
  const { logStart, stableEnd } = log;
  const within = (offset: Offset): Offset => Math.max(logStart, Math.min(offset, stableEnd));
  if (start === 'first') return logStart;
  if (start === 'next') return within(stableEnd);
  if (start === 'last') return within(lastBatchOf(log));
  return within('offset' in start ? start.offset : (log.offsetForTimestamp(start.timeMs)?.offset ?? stableEnd));
}

function lastBatchOf(log: PartitionReader): Offset {
  let first = log.stableEnd;
  let isFound = false;
  for (let left = BATCHES_BACK_MAX; left > 0 && !isFound && first > log.logStart; left -= 1) {
    first -= 1;
    log.read(first, 1, (batch) => {
      isFound = batch.baseOffset <= first && isCommitted(log, batch);
      if (!batch.isMerged) first = Math.min(first, batch.baseOffset); // A merged batch may have the messages of hours.
      return false;
    });
  }
  return first;
}

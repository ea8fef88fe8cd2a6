import type { Offset } from '../../../journal/ports.js';
import { isBusy } from '../../../storage/ports.js';
import type { LogTarget } from '../../core/model.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import type { PartitionReader, Streams } from '../../topics/streams/ports.js';
import type { ReadStart } from './ports.js';

/* The side of a partition's leader. It keeps nothing about a reader but its open request, so every request can be repeated. */

export interface PartitionName {
  readonly tenant: string;
  readonly stream: string;
  readonly streamId: number;
  readonly partition: number;
}

export interface Located {
  readonly offset: Offset;
  readonly count: number;
}

export interface Page {
  /** Whole batches, without markers and aborted transactions. The first may begin before the offset that was asked for. */
  readonly batches: readonly Uint8Array[];
  /** The next request goes on here. */
  readonly next: Offset;
  readonly hasMore: boolean;
}

/** The answer waits for a while if there is nothing to read. A probe gets no batches, and only asks whether there are some. */
type Read = PartitionName & { readonly from: Offset; readonly isProbe: boolean };

export const LOCATE: RequestKind<PartitionName & { readonly start: ReadStart }, Located> = {
  name: 'records-locate',
  whenLeadEnds: 'ask-again',
};
export const READ: RequestKind<Read, Page> = { name: 'records-read', whenLeadEnds: 'ask-again' };

const PAGE_BYTES = 256 * 1024;
const WAIT_MS = 5000;
/** The wait where no event may come: behind an open transaction, and for a stream that this shard does not know. */
const POLL_MS = 100;
/** The maximum number of markers and aborted batches that `last` looks back over. */
const BATCHES_BACK_MAX = 16;

export class ReadServer {
  readonly #context: ShardCore;
  readonly #streams: Streams;
  /** Ends a wait, by its deadline. */
  readonly #waits = new Map<() => void, number>();

  constructor(context: ShardCore, streams: Streams) {
    this.#context = context;
    this.#streams = streams;
    context.peers.serve(LOCATE, (request, call) => {
      const log = ledPartition(this.#streams, request);
      if (log === null) call.answer({ offset: 0, count: 0 });
      else {
        const count = log.highWatermark - log.logStart;
        this.#persist(call, () => call.answer({ offset: locate(log, request.start), count }));
      }
    });
    context.peers.serve(READ, (request, call) => this.#read(request, call, true));
  }

  onTick(): void {
    const nowMs = this.#context.clock.monotonicMs();
    for (const [end, deadlineMs] of [...this.#waits]) if (deadlineMs <= nowMs) end();
  }

  #read(request: Read, call: Call<Page>, mayWait: boolean): void {
    if (!call.isOpen) return;
    const log = ledPartition(this.#streams, request);
    // An offset beyond the end means that a stream in memory has begun again.
    const from = log === null ? request.from : request.from > log.highWatermark ? log.logStart : Math.max(request.from, log.logStart);
    const hasMore = log !== null && from < log.stableEnd;
    if (!hasMore && mayWait) this.#wait(log, () => this.#read(request, call, false));
    else if (log === null || !hasMore || request.isProbe) call.answer({ batches: [], next: from, hasMore });
    else this.#load(log, from, call);
  }

  #wait(log: PartitionReader | null, resume: () => void): void {
    const context = this.#context;
    const end = (): void => {
      if (!this.#waits.delete(end)) return;
      cancel?.();
      context.later(resume);
    };
    const waitMs = log === null || log.stableEnd < log.highWatermark ? POLL_MS : WAIT_MS;
    this.#waits.set(end, context.clock.monotonicMs() + waitMs);
    const cancel = log?.whenPast(log.highWatermark, () => {
      if (this.#waits.delete(end)) context.later(resume);
    });
  }

  /** A read that would wait for the disk is prepared in the background. */
  #load(log: PartitionReader, from: Offset, call: Call<Page>): void {
    const read = (mayWait: boolean): void => {
      let page: Page = { batches: [], next: from, hasMore: true };
      this.#streams.lend(() => {
        page = this.#pageOf(log, Math.max(from, log.logStart));
      }, mayWait);
      call.answer(page);
    };
    try {
      read(false);
    } catch (error) {
      if (!isBusy(error)) throw error;
      void log.prefetch(from, PAGE_BYTES).then(() => this.#context.later(() => this.#persist(call, () => read(true))));
    }
  }

  #pageOf(log: PartitionReader, from: Offset): Page {
    const { batches, next, isDamaged } = committedBatches(log, from, PAGE_BYTES);
    if (isDamaged) this.#context.log.warn('stream.unreadable', 'a damaged record of a stream was skipped', { offset: from });
    return { batches: batches.map((batch) => Buffer.from(batch)), next, hasMore: next < log.stableEnd };
  }

  /** Repeats `answer` until the records that it needs have come from the remote store. */
  #persist(call: Pick<Call<never>, 'isOpen'>, answer: () => void): void {
    if (!call.isOpen) return;
    try {
      answer();
    } catch (error) {
      if (!isBusy(error)) throw error;
      this.#streams.readLater(() => this.#persist(call, answer));
    }
  }
}

/** Null if the stream is deleted, or so new that this shard has not heard of it. */
export function ledPartition(streams: Streams, { tenant, stream, streamId, partition }: PartitionName): PartitionReader | null {
  const target: LogTarget | null = streams.logOf(tenant, { name: stream }, partition);
  if (target?.stream !== streamId) return null;
  const partitions = streams.partitionsOf(target);
  return partitions === 'not-leader' ? null : partitions.open(target);
}

/** Reads batches, whose bytes are valid within `Streams.lend`. `isDamaged`: the record at that offset cannot be read. @throws StoreError busy. */
export function committedBatches(
  log: PartitionReader,
  from: Offset,
  bytesMax: number,
): Omit<Page, 'hasMore'> & { readonly isDamaged: boolean } {
  const end = log.stableEnd;
  const batches: Uint8Array[] = [];
  let next = from;
  let hasReachedEnd = false;
  try {
    const status = log.read(from, bytesMax, (batch) => {
      hasReachedEnd = batch.baseOffset >= end;
      if (hasReachedEnd) return false;
      if (!batch.isControl && !log.transactions.isAborted(batch)) batches.push(batch.stored);
      next = batch.lastOffset + 1;
      return true;
    });
    if (status === 'corrupt' && next === from) return { batches, next: from + 1, isDamaged: true };
  } catch (error) {
    if (!isBusy(error) || next === from) throw error;
  }
  if (next === from || hasReachedEnd) next = Math.max(next, end); // Compaction has removed the rest.
  return { batches, next, isDamaged: false };
}

export function locate(log: PartitionReader, start: ReadStart): Offset {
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
      isFound = batch.baseOffset <= first && !batch.isControl && !log.transactions.isAborted(batch);
      first = Math.min(first, batch.baseOffset);
      return false;
    });
  }
  return first;
}

import type { Offset, RecordBatch } from '../../../journal/ports.js';
import { isBusy } from '../../../storage/ports.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import { committedBatches, ledPartition, locate } from '../../streams/records/serve-reads.js';
import type { PartitionReader, Streams } from '../../topics/streams/ports.js';
import type { ConnectorRequests, PartitionExtent, PlacesRequest, ReadPlace, RecordPage } from './ports.js';

type KindOf<K extends keyof ConnectorRequests> = RequestKind<Parameters<ConnectorRequests[K]>[0], ReturnType<ConnectorRequests[K]>>;

export const MEASURE_PLACES: KindOf<'measure'> = { name: 'connector-measure', whenLeadEnds: 'ask-again' };
export const LOCATE_PLACES: KindOf<'locate'> = { name: 'connector-locate', whenLeadEnds: 'ask-again' };
export const READ_PLACES: KindOf<'read'> = { name: 'connector-read', whenLeadEnds: 'ask-again' };
export const WAIT_FOR_PLACES: KindOf<'wait'> = { name: 'connector-wait', whenLeadEnds: 'ask-again' };

const PAGE_BYTES = 256 * 1024;
const WAIT_MS = 900;
/** A measurement reads the times of so many partitions at most. */
const TIMESTAMPS_MAX = 16;
const NO_BYTES = new Uint8Array(0);

/** Serves the partitions that this shard leads to connectors. One request covers all partitions of a connector that have this leader. */
export class PlaceServer {
  readonly #context: ShardCore;
  readonly #streams: Streams;
  readonly #waits = new Map<string, { readonly deadlineMs: number; readonly end: () => void }>();

  constructor(context: ShardCore, streams: Streams) {
    this.#context = context;
    this.#streams = streams;
    const { peers } = context;
    peers.serve(MEASURE_PLACES, (request, call) => call.answer(this.#measure(request)));
    peers.serve(LOCATE_PLACES, (request, call) => call.answer(this.#each(request, (log) => locate(log, { timeMs: request.timeMs }))));
    peers.serve(READ_PLACES, (request, call) => this.#read(request, call, false));
    peers.serve(WAIT_FOR_PLACES, (request, call) => this.#wait(request, call));
  }

  onTick(): void {
    for (const { deadlineMs, end } of this.#waits.values()) if (deadlineMs <= this.#context.clock.monotonicMs()) end();
  }

  #measure(request: PlacesRequest): (PartitionExtent | null)[] {
    let readsLeft = TIMESTAMPS_MAX;
    return this.#each(request, (log, { from }) => {
      const first = Math.max(from, log.logStart);
      const isRead = first < log.stableEnd && readsLeft > 0;
      if (isRead) readsLeft -= 1;
      return { start: log.logStart, end: log.stableEnd, timestampMs: isRead ? this.#timestampAt(log, first) : null };
    });
  }

  #timestampAt(log: PartitionReader, offset: Offset): number | null {
    let timestampMs: number | null = null;
    const note = (batch: RecordBatch): boolean => {
      timestampMs = batch.baseTimestamp;
      return false;
    };
    unlessBusy(() => this.#streams.lend(() => log.read(offset, 1, note), false));
    if (timestampMs === null) void log.prefetch(offset, 1);
    return timestampMs;
  }

  /** Records that are not in memory are loaded in the background, and then the request is served again. */
  #read(request: PlacesRequest & { readonly bytesMax: number }, call: Call<readonly (RecordPage | null)[]>, isLoaded: boolean): void {
    if (!call.isOpen) return;
    const loads: Promise<void>[] = [];
    let bytesLeft = request.bytesMax;
    const pages = this.#each(request, (log, place) => {
      const from = this.#startOf(log, place);
      if (bytesLeft <= 0 || from >= log.stableEnd) return { from, bytes: NO_BYTES, next: from, end: log.stableEnd };
      const bytesMax = Math.min(bytesLeft, PAGE_BYTES);
      const page = unlessBusy(() => this.#pageOf(log, from, bytesMax, isLoaded));
      if (page === null && !isLoaded) loads.push(log.prefetch(from, bytesMax));
      bytesLeft -= page?.bytes.length ?? bytesMax;
      return page;
    });
    if (loads.length === 0) call.answer(pages);
    else void Promise.all(loads).then(() => this.#context.later(() => this.#read(request, call, true)));
  }

  #startOf(log: PartitionReader, { from, streamId, partition }: ReadPlace): Offset {
    const { journal, peers } = this.#context;
    if (from <= log.highWatermark) return Math.max(from, log.logStart);
    if (journal.isVolatile(journal.groupOf(streamId, partition))) return log.logStart;
    // A repair has shortened the log. In a cluster it is a deposed leader that is behind, and going back would double records.
    return peers.isClustered ? from : log.stableEnd;
  }

  #pageOf(log: PartitionReader, from: Offset, bytesMax: number, mayWait: boolean): RecordPage {
    let page: RecordPage = { from, bytes: NO_BYTES, next: from, end: log.stableEnd };
    this.#streams.lend(() => {
      const { batches, next, isDamaged } = committedBatches(log, from, bytesMax);
      page = { from: isDamaged ? next : from, bytes: Buffer.concat(batches), next, end: page.end };
    }, mayWait);
    return page;
  }

  #wait(request: PlacesRequest & { readonly reader: string }, call: Call<true>): void {
    const { reader } = request;
    this.#waits.get(reader)?.end();
    if (this.#each(request, (log, { from }) => from < log.stableEnd).includes(true)) {
      call.answer(true);
      return;
    }
    const end = (): void => {
      if (this.#waits.get(reader)?.end !== end) return;
      this.#waits.delete(reader);
      for (const cancel of cancels) cancel?.();
      call.answer(true);
    };
    const cancels = this.#each(request, (log) => log.whenPast(log.highWatermark, () => this.#context.later(end)));
    this.#waits.set(reader, { deadlineMs: this.#context.clock.monotonicMs() + WAIT_MS, end });
  }

  #each<Answer>({ tenant, places }: PlacesRequest, answer: (log: PartitionReader, place: ReadPlace) => Answer): (Answer | null)[] {
    return places.map((place) => {
      const log = ledPartition(this.#streams, { tenant, ...place });
      return log && unlessBusy(() => answer(log, place));
    });
  }
}

function unlessBusy<Result>(read: () => Result): Result | null {
  try {
    return read();
  } catch (error) {
    if (!isBusy(error)) throw error;
    return null;
  }
}

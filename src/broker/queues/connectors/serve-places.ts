import type { Offset, RecordBatch } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import { type CommittedReader, offsetOf, readableRangeOf, type Scan } from '../../streams/committed-reader.js';
import type { PartitionReader } from '../../topics/streams/ports.js';
import type { ConnectorRequests, PartitionExtent, PlacesRequest, RecordPage } from './ports.js';

type KindOf<K extends keyof ConnectorRequests> = RequestKind<Parameters<ConnectorRequests[K]>[0], ReturnType<ConnectorRequests[K]>>;
type ReadRequest = Parameters<ConnectorRequests['read']>[0];

export const MEASURE_PLACES: KindOf<'measure'> = {
  name: 'connector-measure',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};
export const LOCATE_PLACES: KindOf<'locate'> = {
  name: 'connector-locate',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};
export const READ_PLACES: KindOf<'read'> = {
  name: 'connector-read',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};
export const WAIT_FOR_PLACES: KindOf<'wait'> = { name: 'connector-wait', whenLeadEnds: 'ask-again' };

const WAIT_MS = 900;
/** The maximum number of partitions whose timestamps one measurement reads. */
const TIMESTAMPS_MAX = 16;
const NO_BYTES = new Uint8Array(0);

/** Serves the partitions that this shard leads to connectors. One request covers all partitions of a connector that have this leader. */
export function servePlaces(core: ShardCore, reader: CommittedReader, onRead?: (bytes: number) => void): void {
  const logsOf = ({ tenant, places }: PlacesRequest): (PartitionReader | null)[] =>
    places.map((place) => reader.find({ tenant, ...place }));
  /** Ends the open wait of a connector's reader, by its name. */
  const waits = new Map<string, () => void>();

  core.peers.serve(MEASURE_PLACES, (request, call) => {
    let readsLeft = TIMESTAMPS_MAX;
    const measure = (log: PartitionReader, first: Offset): PartitionExtent => {
      const isRead = first < log.stableEnd && readsLeft > 0;
      if (isRead) readsLeft -= 1;
      return { ...readableRangeOf(log), timestampMs: isRead ? timestampAt(core, log, first) : null };
    };
    call.answer(logsOf(request).map((log, at) => log && measure(log, Math.max(request.places[at].from, log.logStart))));
  });

  core.peers.serve(LOCATE_PLACES, (request, call) => {
    const offsets = logsOf(request).map((log) => log && unlessBusy(() => offsetOf(log, { timeMs: request.timeMs }), null));
    core.whenLeadConfirmed(call.log, () => call.answer(offsets));
  });

  core.peers.serve(READ_PLACES, (request, call) => {
    const scans = logsOf(request).flatMap((log, at) => (log === null ? [] : [joiningScan(log, request, at)]));
    reader.read(call, scans, request.bytesMax, (scanned) => {
      const pages = request.places.map((): RecordPage | null => null);
      for (const [at, { from, next, isDamaged, busy }] of scanned.entries()) {
        const { log, place, bytes } = scans[at];
        if (!busy) pages[place] = { from: isDamaged ? next : from, bytes, next, end: log.stableEnd };
      }
      onRead?.(scanned.reduce((sum, { bytes }) => sum + bytes, 0));
      call.answer(pages);
    });
  });

  core.peers.serve(WAIT_FOR_PLACES, (request, call) => {
    const logs = logsOf(request);
    waits.get(request.reader)?.();
    if (logs.some((log, at) => log !== null && request.places[at].from < log.stableEnd)) call.answer(true);
    else {
      const end = reader.wait(logs, WAIT_MS, () => {
        if (waits.get(request.reader) === end) waits.delete(request.reader);
        call.answer(true);
      });
      waits.set(request.reader, end);
    }
  });
}

/** Copies the batches of a page into one buffer. @param place the index of the partition in its request. */
function joiningScan(log: PartitionReader, request: ReadRequest, place: number): Scan & { readonly place: number; bytes: Uint8Array } {
  const batches: Uint8Array[] = [];
  return {
    log,
    from: request.places[place].from,
    bytesMax: request.pageBytesMax ?? request.bytesMax,
    place,
    bytes: NO_BYTES,
    take: (batch) => batches.push(batch.stored) > 0,
    finish() {
      this.bytes = Buffer.concat(batches);
    },
  };
}

function timestampAt({ journal }: ShardCore, log: PartitionReader, offset: Offset): number | null {
  let timestampMs: number | null = null;
  const note = (batch: RecordBatch): boolean => {
    // The records of a merged batch may have come hours apart.
    timestampMs = batch.isMerged && batch.seekOffset(offset) ? batch.timestamp : batch.baseTimestamp;
    return false;
  };
  unlessBusy(() => journal.lend(() => log.read(offset, 1, note), false), null);
  if (timestampMs === null) void log.prefetch(offset, 1);
  return timestampMs;
}

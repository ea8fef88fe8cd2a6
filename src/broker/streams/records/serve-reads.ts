import type { Offset, RecordBatch } from '../../../journal/ports.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import { readLater } from '../../core/read-later.js';
import type { ShardCore } from '../../core/shard-core.js';
import { type CommittedReader, PAGE_BYTES, type PartitionName } from '../committed-reader.js';
import type { ReadStart } from './ports.js';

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

const WAIT_MS = 5000;

/** Serves the partitions that this shard leads to the readers of streams (stream-reader.ts). */
export function serveReads(core: ShardCore, reader: CommittedReader): void {
  function read(request: Read, call: Call<Page>, mayWait: boolean): void {
    const { from, isProbe } = request;
    const log = reader.find(request);
    const isIdle = log === null || reader.resumeAt(log, from) >= Math.max(from, log.stableEnd);
    if (isIdle && mayWait) reader.wait([log], WAIT_MS, () => read(request, call, false));
    else if (log === null) call.answer({ batches: [], next: from, hasMore: false });
    else {
      const batches: Uint8Array[] = [];
      const take = (batch: RecordBatch): boolean => batches.push(Buffer.from(batch.stored)) > 0;
      reader.read(call, [{ log, from, take }], isProbe ? 0 : PAGE_BYTES, ([{ next, busy }]) => {
        if (busy) readLater(core, () => read(request, call, false));
        // A probe beyond the end must wake its consumer, or it would be repeated at once and for ever.
        else call.answer({ batches, next, hasMore: next < log.stableEnd || next < from });
      });
    }
  }

  core.peers.serve(READ, (request, call) => read(request, call, true));
  core.peers.serve(LOCATE, (request, call) =>
    reader.serve(call, () => {
      const log = reader.find(request);
      if (log === null) call.answer({ offset: 0, count: 0 });
      else reader.locate(call, log, request.start, (offset) => call.answer({ offset, count: log.highWatermark - log.logStart }));
    }),
  );
}

import type { EventLoop } from '../../base/event-loop.js';
import { isBusy, isNotLoaded } from '../../storage/ports.js';
import type { Partition } from '../log/partition.js';
import { mergeRuleOf } from '../merging/merge-rules.js';
import type { Merging } from '../merging/ports.js';
import { UploadPage } from '../merging/upload-page.js';
import type { Journal, Offset } from '../ports.js';
import type { ChunkPool } from '../remote/chunk-pool.js';
import { PAGE_BYTES, PartBuilder } from '../remote/object-builder.js';

/** A pack that has read nothing for this many tries goes on with what it has. A try lasts up to a tick. */
const IDLE_TRIES_MAX = 100;

export interface PackTools {
  readonly journal: Pick<Journal, 'lend' | 'whenReadable'>;
  readonly loop: EventLoop;
  readonly isClosed: () => boolean;
  readonly merging: Merging | undefined;
}

interface Source {
  readonly partition: Partition;
  readonly part: PartBuilder;
  /** The size of the batches that were read, before any merging. */
  bytes: number;
  next: Offset;
  readonly end: Offset;
}

/**
 * Copies the records that wait for their upload, until about `bytesMax` are collected. Each page has a turn of its own. The partitions share
 * entries, so the one that is furthest behind goes first, and the others find those entries in the cache.
 * @param hasTime whether small batches may be merged on their way.
 * @returns the parts that have a batch.
 */
export async function packParts(
  tools: PackTools,
  partitions: readonly Partition[],
  bytesMax: number,
  pool: ChunkPool,
  hasTime: () => boolean,
): Promise<PartBuilder[]> {
  const all = partitions.map((partition): Source => {
    return { partition, part: new PartBuilder(partition.key, pool), bytes: 0, next: partition.uploadFrom, end: partition.stableEnd };
  });
  const open = new Set(all);
  let bytes = 0;
  let mayWait = false;
  for (let idleTries = 0; open.size > 0 && bytes < bytesMax && idleTries < IDLE_TRIES_MAX && !tools.isClosed();) {
    const source = [...open].reduce((first, other) => (other.part.endSequence < first.part.endSequence ? other : first));
    const before = source.bytes;
    const { merging } = tools;
    const rule = merging !== undefined && merging.rate() > 0 ? mergeRuleOf(source.partition) : null;
    const page = new UploadPage(source.partition, source.part, rule !== null && hasTime() ? rule : null);
    const outcome = readPage(tools, source, page, mayWait);
    if (merging !== undefined) await page.finish(merging.merger);
    bytes += source.bytes - before;
    idleTries = source.bytes > before || outcome === 'end' ? 0 : idleTries + 1;
    if (outcome === 'end') open.delete(source);
    if (outcome === 'on-disk' && !mayWait) await source.partition.prefetch(source.next, PAGE_BYTES);
    else if (outcome === 'on-disk' || outcome === 'remote') await untilReadable(tools);
    else await new Promise<void>((resolve) => tools.loop.soon(resolve));
    mayWait = outcome === 'on-disk';
  }
  return all.map(({ part }) => part).filter(({ first }) => first >= 0);
}

/**
 * A partition also ends where retention has overtaken the upload, or an entry is damaged. Nothing behind that is uploaded, so a damaged
 * record is never taken for one that the store has.
 */
function readPage({ journal }: PackTools, source: Source, page: UploadPage, mayWait: boolean): 'more' | 'end' | 'on-disk' | 'remote' {
  const { partition, end } = source;
  const before = source.next;
  let isReadable = true;
  try {
    journal.lend((loan) => {
      const status = partition.read(source.next, PAGE_BYTES, (batch, sequences) => {
        if (batch.baseOffset >= end) return false;
        page.add(batch, sequences, source.next);
        source.bytes += batch.byteLength;
        source.next = batch.lastOffset + 1;
        return source.next < end && !loan.isSpent;
      });
      isReadable = status === 'ok';
    }, mayWait);
  } catch (error) {
    if (!isBusy(error)) throw error;
    return isNotLoaded(error) ? 'remote' : 'on-disk';
  }
  return isReadable && source.next > before && source.next < end ? 'more' : 'end';
}

function untilReadable({ journal }: PackTools): Promise<void> {
  return new Promise((resolve) => journal.whenReadable(resolve));
}

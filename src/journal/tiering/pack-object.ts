import type { EventLoop } from '../../base/event-loop.js';
import { isBusy, isNotLoaded } from '../../storage/ports.js';
import type { Partition } from '../log/partition.js';
import type { Journal, Offset } from '../ports.js';
import type { ChunkPool } from '../remote/chunk-pool.js';
import { PAGE_BYTES, PartBuilder } from '../remote/object-builder.js';

/** A pack that has read nothing for this many tries goes on with what it has. A try lasts up to a tick. */
const IDLE_TRIES_MAX = 100;

export interface PackTools {
  readonly journal: Pick<Journal, 'lend' | 'whenReadable'>;
  readonly loop: EventLoop;
  readonly isClosed: () => boolean;
}

interface Source {
  readonly partition: Partition;
  readonly part: PartBuilder;
  next: Offset;
  readonly end: Offset;
}

/**
 * Copies the records that wait for their upload, until about `bytesMax` are collected. Each page has a turn of its own. The partitions share
 * entries, so the one that is furthest behind goes first, and the others find those entries in the cache.
 * @returns the parts that have a batch.
 */
export async function packParts(
  tools: PackTools,
  partitions: readonly Partition[],
  bytesMax: number,
  pool: ChunkPool,
): Promise<PartBuilder[]> {
  const all = partitions.map((partition): Source => {
    return { partition, part: new PartBuilder(partition.key, pool), next: partition.uploadFrom, end: partition.stableEnd };
  });
  const open = new Set(all);
  let bytes = 0;
  let mayWait = false;
  for (let idleTries = 0; open.size > 0 && bytes < bytesMax && idleTries < IDLE_TRIES_MAX && !tools.isClosed();) {
    const source = [...open].reduce((first, other) => (other.part.endSequence < first.part.endSequence ? other : first));
    const before = source.part.bytes;
    const outcome = readPage(tools, source, mayWait);
    bytes += source.part.bytes - before;
    idleTries = source.part.bytes > before || outcome === 'end' ? 0 : idleTries + 1;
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
function readPage({ journal }: PackTools, source: Source, mayWait: boolean): 'more' | 'end' | 'on-disk' | 'remote' {
  const { partition, part, end } = source;
  const before = source.next;
  let isReadable = true;
  try {
    journal.lend((loan) => {
      const status = partition.read(source.next, PAGE_BYTES, (batch, sequence) => {
        if (batch.baseOffset >= end) return false;
        part.add(batch, sequence, Math.floor(partition.group.rowTimeOf(batch.maxTimestamp)));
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

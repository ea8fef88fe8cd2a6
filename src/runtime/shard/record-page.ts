import { BatchError } from '../../journal/batch/batch-error.js';
import type { BatchView } from '../../journal/batch/batch-view.js';
import type { Partition } from '../../journal/log/partition.js';
import { partitionKeyOf } from '../../journal/partition-key.js';
import type { Offset, StreamId } from '../../journal/ports.js';
import type { ShardJournal } from '../../journal/shard-journal.js';
import { isBusy, isNotLoaded, StoreError } from '../../storage/ports.js';
import { WireViolation } from '../../wire/violation.js';
import type { PageRecord, PartitionPage, PartitionPlace, RecordLook } from './questions.js';
import { recordOf } from './record-fields.js';
import { RecordSieve } from './record-sieve.js';

/* Records of the log as operators read them: in pages, so that no turn and no answer is long. */

/** What is only looked at costs less than what is written as JSON. */
const LOOKS_PER_BYTE = 8;

type RecordBounds = Pick<RecordLook, 'fieldBytesMax' | 'recordsMax'>;
const EVERYTHING: RecordBounds = { fieldBytesMax: Number.POSITIVE_INFINITY, recordsMax: Number.POSITIVE_INFINITY };

/** Pages of those partitions that are of this shard, until about `bytesMax` are read; the first record comes in any case. */
export async function readPages(
  journal: ShardJournal,
  stream: StreamId,
  places: readonly PartitionPlace[],
  bytesMax: number,
  look: RecordLook | null = null,
): Promise<PartitionPage[]> {
  const sieve = look === null || (look.key === '' && look.search === '') ? null : new RecordSieve(look);
  const pages: PartitionPage[] = [];
  let rest = bytesMax;
  for (const [number, offset, until = Number.POSITIVE_INFINITY] of places) {
    const partition = journal.find(partitionKeyOf(stream, number));
    if (partition === undefined) {
      pages.push({ partition: number, status: 'ok', start: 0, end: 0, next: offset, scanned: 0, records: [] });
      continue;
    }
    const page = new Page(number, partition, [offset, until], sieve, look ?? EVERYTHING);
    if (rest > 0) rest -= await page.read(rest);
    pages.push(page.content);
  }
  return pages;
}

class Page {
  readonly #number: number;
  readonly #partition: Partition;
  readonly #records: PageRecord[] = [];
  #next: Offset;
  readonly #until: Offset;
  #status: PartitionPage['status'] = 'ok';
  #scanned = 0;
  readonly #sieve: RecordSieve | null;
  readonly #bounds: RecordBounds;

  constructor(
    number: number,
    partition: Partition,
    [offset, until]: readonly [Offset, Offset],
    sieve: RecordSieve | null,
    bounds: RecordBounds,
  ) {
    this.#sieve = sieve;
    this.#bounds = bounds;
    this.#number = number;
    this.#partition = partition;
    this.#next = offset;
    this.#until = until;
  }

  get content(): PartitionPage {
    const { logStart: start, stableEnd: end } = this.#partition;
    return { partition: this.#number, status: this.#status, start, end, next: this.#next, scanned: this.#scanned, records: this.#records };
  }

  /** @returns about how many bytes it took. */
  async read(bytesMax: number): Promise<number> {
    const partition = this.#partition;
    let rest = bytesMax;
    try {
      await partition.prefetch(this.#next, bytesMax);
      let hasMore = false;
      const end = partition.stableEnd; // What may still be aborted nobody sees.
      this.#status = partition.read(this.#next, bytesMax, (batch) => {
        hasMore = true;
        if (batch.baseOffset >= end) return false;
        rest -= this.#take(batch, rest);
        return rest > 0 && !this.#isFull && batch.lastOffset < this.#until;
      });
      // Records at the end may be gone, although their offsets were given.
      if (this.#status === 'ok' && !hasMore) this.#next = Math.max(this.#next, partition.highWatermark);
    } catch (error) {
      // The page ends where remote records are not loaded yet. Without a record the request is tried again.
      if (isNotLoaded(error) && this.#scanned > 0) return bytesMax - rest;
      // Without a free descriptor the request fails. Treating that as damage would skip sound records.
      if (!isOfTheDisk(error) || isBusy(error)) throw error;
      this.#status = 'corrupt';
    }
    if (this.#status === 'corrupt') this.#next = behindFault(partition, this.#next);
    else if (this.#status === 'out-of-range') this.#next = partition.logStart;
    return bytesMax - rest;
  }

  get #isFull(): boolean {
    return this.#records.length >= this.#bounds.recordsMax;
  }

  #take(batch: BatchView, bytesMax: number): number {
    let taken = 0;
    this.#sieve?.begin();
    const isCertain = !batch.isControl && !this.#partition.transactions.isAborted(batch);
    while (isCertain && taken < bytesMax && !this.#isFull && batch.next()) {
      if (batch.offset < this.#next) continue;
      if (batch.offset >= this.#until) break;
      this.#next = batch.offset + 1;
      this.#scanned += 1;
      if (this.#sieve !== null && !this.#sieve.isWanted(batch)) {
        taken += (batch.valueLength + batch.headersLength) / LOOKS_PER_BYTE;
        continue;
      }
      const record = recordOf(batch, this.#bounds.fieldBytesMax);
      taken += record.bytes;
      this.#records.push(record.content);
    }
    if (taken < bytesMax && !this.#isFull) this.#next = Math.max(this.#next, batch.lastOffset + 1);
    return taken;
  }
}

export function isOfTheDisk(error: unknown): error is StoreError | BatchError | WireViolation {
  return error instanceof StoreError || error instanceof BatchError || error instanceof WireViolation;
}

/** What can be read again behind a batch, or a segment, that cannot. */
function behindFault(partition: Partition, offset: Offset): Offset {
  for (const { segment, first, end } of partition.sealed) {
    if (end <= offset) continue;
    let behind = end;
    try {
      partition.group.sealedRows(segment, partition.key, Math.max(offset, first), (_base, batchEnd) => {
        behind = batchEnd;
        return false;
      });
    } catch (error) {
      if (!isOfTheDisk(error)) throw error;
    }
    return Math.max(behind, offset + 1);
  }
  for (const rows of partition.unsealed) {
    const row = rows.rowAfter(offset);
    if (row < rows.length) return Math.max(rows.ends.get(row), offset + 1);
  }
  return partition.highWatermark;
}

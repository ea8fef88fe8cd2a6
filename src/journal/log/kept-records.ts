import { BatchView } from '../batch/batch-view.js';
import { BatchWriter } from '../batch/batch-writer.js';
import type { KeptRecord, KeptUse } from '../index-readers.js';
import { partitionKeyOf, partitionOf, streamOf } from '../partition-key.js';
import type { Offset, PartitionKey, PartitionLog, RecordBatch, Sequence, StateTable, StreamId } from '../ports.js';
import { readU32, readU48, writeU32, writeU48 } from './entry.js';

/*
  Copies of the records that a size limit has removed while a reader was waiting for them (format 20). Only reads by sequence find them.

    kept-record    sequence      -> stream u32 | partition u32 | time u48 | a batch with this one record
    kept-bytes     stream        -> the cost of its kept records, u48
    kept-start     partition key -> the offset below which an operator has deleted the records, u48
*/
export const KEPT_TABLE = { records: 'kept-record', bytes: 'kept-bytes', starts: 'kept-start' } as const;
const TIME_AT = 8;
const BATCH_AT = 14;
const U48_BYTES = 6;
/** The memory of a row beside its value. */
const ROW_OVERHEAD_BYTES = 128;

const writer = new BatchWriter();

export interface KeptRecordsHost {
  readonly nowMs: number;
  table(name: string): StateTable;
  find(key: PartitionKey): Pick<PartitionLog, 'settings'> | undefined;
  rowTimeOf(timestampMs: number): number;
}

/** The kept records of one log group. */
export class KeptRecords implements KeptUse {
  readonly #host: KeptRecordsHost;
  readonly #view = new BatchView();

  constructor(host: KeptRecordsHost) {
    this.#host = host;
  }

  get count(): number {
    return this.#rows.size;
  }

  has(sequence: Sequence): boolean {
    return this.#rows.size > 0 && this.#rows.get(String(sequence)) !== undefined;
  }

  *sequences(): Iterable<Sequence> {
    for (const [key] of this.#rows.entries()) yield Number(key);
  }

  *bytesByStream(): Iterable<readonly [StreamId, number]> {
    for (const [stream, bytes] of this.#host.table(KEPT_TABLE.bytes).entries()) yield [Number(stream), readU48(bytes, 0)];
  }

  /** Copies the record at which the batch stands, unless it is too old or `admit` refuses its cost. */
  add(sequence: Sequence, partition: PartitionKey, batch: RecordBatch, admit: (bytes: number) => boolean): void {
    const timeMs = this.#host.rowTimeOf(batch.timestamp);
    if (this.has(sequence) || this.#isExpired(partition, timeMs)) return;
    writeRecord(batch);
    const length = BATCH_AT + writer.length;
    if (!admit(length + ROW_OVERHEAD_BYTES)) return;
    const row = new Uint8Array(length);
    writeU32(row, 0, streamOf(partition));
    writeU32(row, 4, partitionOf(partition));
    writeU48(row, TIME_AT, Math.min(timeMs, 2 ** 48 - 1));
    row.set(writer.bytes.subarray(0, writer.length), BATCH_AT);
    this.#rows.put(String(sequence), row);
    this.#count(row, 1);
  }

  /** @returns null also if the record has become too old, or was deleted with its stream or by an operator. */
  read(sequence: Sequence): KeptRecord | null {
    const row = this.#rows.size === 0 ? undefined : this.#rows.get(String(sequence));
    if (row === undefined) return null;
    const partition = partitionKeyOf(readU32(row, 0), readU32(row, 4));
    if (this.#isExpired(partition, readU48(row, TIME_AT))) return null;
    const batch = this.#view;
    batch.reset(row, BATCH_AT, row.length);
    return batch.baseOffset >= this.#startOf(partition) && batch.next() ? { partition, batch } : null;
  }

  delete(sequence: Sequence): void {
    const row = this.#rows.get(String(sequence));
    if (row === undefined) return;
    this.#count(row, -1);
    this.#rows.delete(String(sequence));
    if (this.#rows.size > 0) return;
    const starts = this.#host.table(KEPT_TABLE.starts);
    for (const [key] of starts.entries()) starts.delete(key);
  }

  /** Hides the records of a partition that are below the offset. The next sweep frees them. */
  deleteBelow(partition: PartitionKey, offset: Offset): void {
    const hasAny = this.#rows.size > 0 && this.#host.table(KEPT_TABLE.bytes).get(String(streamOf(partition))) !== undefined;
    if (hasAny && offset > this.#startOf(partition)) this.#host.table(KEPT_TABLE.starts).put(String(partition), u48Of(offset));
  }

  get #rows(): StateTable {
    return this.#host.table(KEPT_TABLE.records);
  }

  #startOf(partition: PartitionKey): Offset {
    const start = this.#host.table(KEPT_TABLE.starts).get(String(partition));
    return start === undefined ? 0 : readU48(start, 0);
  }

  #isExpired(partition: PartitionKey, timeMs: number): boolean {
    const ageMsMax = this.#host.find(partition)?.settings.retention.timeMs;
    return ageMsMax === undefined || (ageMsMax > 0 && timeMs < this.#host.nowMs - ageMsMax);
  }

  #count(row: Uint8Array, sign: 1 | -1): void {
    const totals = this.#host.table(KEPT_TABLE.bytes);
    const stream = String(readU32(row, 0));
    const before = totals.get(stream);
    const total = (before === undefined ? 0 : readU48(before, 0)) + sign * (row.length + ROW_OVERHEAD_BYTES);
    if (total > 0) totals.put(stream, u48Of(total));
    else totals.delete(stream);
  }
}

function writeRecord(batch: RecordBatch): void {
  writer.begin(batch.offset, batch.timestamp);
  writer.appendCopy(0, batch);
  writer.finish();
}

function u48Of(value: number): Uint8Array {
  const bytes = new Uint8Array(U48_BYTES);
  writeU48(bytes, 0, value);
  return bytes;
}

import { BatchError } from '../../journal/batch/batch-error.js';
import { BatchView } from '../../journal/batch/batch-view.js';
import { BatchWriter } from '../../journal/batch/batch-writer.js';
import { AT, BATCH_HEAD_BYTES, LENGTH_EXCLUDES, readI32 } from '../../journal/batch/layout.js';
import { recodeBatch } from '../../journal/batch/recode.js';
import { KafkaReader } from '../../protocols/kafka/wire/kafka-reader.js';
import { KafkaWriter } from '../../protocols/kafka/wire/kafka-writer.js';

/* Records as objects with keys and headers. Lengths are zig-zag varints, so they are written doubled, and null is 1. */

/** The integers of a record or a header at their longest. */
const RECORD_OVERHEAD_BYTES = 36;
const HEADER_OVERHEAD_BYTES = 10;
/** Each header becomes three objects, so a batch of empty headers would take a hundred times its size. */
const HEADERS_MAX = 100_000;

export interface KafkaRecord {
  readonly timestampMs: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly (readonly [name: string, value: Uint8Array])[];
}

export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
}

export interface ReadStep {
  /** The offset at which to go on. */
  readonly next: number;
  /** Null at the end of a batch, whose last offsets may be markers, aborted or compacted away. */
  readonly record: KafkaRecord | null;
}

/** Estimates the bytes that a record takes in a batch. */
export function sizeOfRecord({ key, value, headers }: KafkaRecord): number {
  let size = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const [name, bytes] of headers) size += HEADER_OVERHEAD_BYTES + name.length + bytes.length;
  return size;
}

export function encodeBatch(records: readonly KafkaRecord[], codec: number): Uint8Array {
  const batch = new BatchWriter();
  const block = new KafkaWriter();
  batch.begin(0, records[0].timestampMs);
  for (const { timestampMs, key, value, headers } of records) {
    block.reset();
    block.writeUvarint(2 * headers.length);
    for (const [name, bytes] of headers) {
      const nameLength = Buffer.byteLength(name);
      block.writeUvarint(2 * nameLength);
      block.writeText(name, nameLength);
      block.writeUvarint(2 * bytes.length);
      block.writeBytes(bytes);
    }
    batch.append(timestampMs, key, 0, key?.length ?? 0, value, 0, value?.length ?? 0, block.bytes, 0, block.position);
  }
  batch.finish();
  return recodeBatch(batch.bytes.subarray(0, batch.length), codec);
}

/** Reads what a Fetch brought for one partition, without aborted transactions. The last batch may be cut off. @throws BatchError. */
export function* committedRecords(bytes: Uint8Array, from: number, aborted: readonly AbortedTransaction[]): Generator<ReadStep> {
  const view = new BatchView();
  const ahead = aborted.toSorted((one, other) => one.firstOffset - other.firstOffset);
  const abortingProducers = new Set<number>();
  let passed = 0;
  for (let start = 0; start + BATCH_HEAD_BYTES <= bytes.length; start += view.byteLength) {
    const end = start + LENGTH_EXCLUDES + readI32(bytes, start + AT.batchLength);
    if (end > bytes.length) return;
    view.reset(bytes, start, end);
    if (!view.isIntact) throw new BatchError('bad-checksum', `the batch at offset ${view.baseOffset} has a wrong checksum`);
    for (; passed < ahead.length && ahead[passed].firstOffset <= view.lastOffset; passed += 1)
      abortingProducers.add(ahead[passed].producerId);
    if (view.isControl) abortingProducers.delete(view.producerId);
    const isSkipped = view.isControl || (view.isTransactional && abortingProducers.has(view.producerId));
    while (!isSkipped && view.next()) if (view.offset >= from) yield { next: view.offset + 1, record: recordOf(view) };
    if (view.lastOffset >= from) yield { next: view.lastOffset + 1, record: null };
  }
}

function recordOf(view: BatchView): KafkaRecord {
  const { recordsBytes, headersOffset, headersLength, headersCount } = view;
  if (headersCount > HEADERS_MAX) throw new BatchError('too-large', `the record at offset ${view.offset} has over ${HEADERS_MAX} headers`);
  const part = (at: number, length: number): Uint8Array | null => (length < 0 ? null : recordsBytes.subarray(at, at + length));
  const reader = new KafkaReader(recordsBytes, headersOffset, headersOffset + headersLength);
  const readPart = (): Uint8Array => reader.readBytes(reader.readUvarint() >>> 1);
  return {
    timestampMs: view.timestamp,
    key: part(view.keyOffset, view.keyLength),
    value: part(view.valueOffset, view.valueLength),
    headers: Array.from({ length: headersCount }, () => [Buffer.from(readPart()).toString(), readPart()]),
  };
}

import { BatchView } from '../../../src/journal/batch/batch-view.js';
import { deflateRecords } from '../../../src/journal/batch/deflate.js';
import { AT, ATTRIBUTE, BATCH_HEAD_BYTES, CODEC, LENGTH_EXCLUDES, MAGIC } from '../../../src/journal/batch/layout.js';
import { crc32c } from '../../../src/wire/crc32c.js';

/* Record batches: as a history plans them, and as it compares those that are fetched. */

/** Records in one batch. */
export const RECORDS_MAX = 4;

export const FAULTS = [
  'wrong checksum',
  'cut short',
  'too few records',
  'too many records',
  'no records',
  'control batch',
  'old magic',
  'unknown codec',
  'not compressed as it says',
  'gap in the offsets',
  'base offset',
  'two batches',
  'append time',
  'wrong latest timestamp',
] as const;

export interface PlannedRecord {
  readonly key: string | null;
  readonly value: string | null;
  readonly timestamp: number;
  readonly header: string | null;
}

export interface BatchPlan {
  readonly records: readonly PlannedRecord[];
  readonly codec: number;
  readonly producerId: number;
  readonly epoch: number;
  readonly sequence: number;
  readonly isTransactional: boolean;
  readonly fault: (typeof FAULTS)[number] | null;
}

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value < 0 ? -2 * value - 1 : 2 * value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
  return Buffer.from([...bytes, rest]);
}

function text(value: string | null): Buffer {
  return value === null ? varint(-1) : Buffer.concat([varint(value.length), Buffer.from(value)]);
}

function encodeRecord({ key, value, timestamp, header }: PlannedRecord, offsetDelta: number, baseTimestamp: number): Buffer {
  const headers = header === null ? [varint(0)] : [varint(1), text('header'), text(header)];
  const body = Buffer.concat([Buffer.of(0), varint(timestamp - baseTimestamp), varint(offsetDelta), text(key), text(value), ...headers]);
  return Buffer.concat([varint(body.length), body]);
}

export function encodeBatch({ records: planned, codec, producerId, epoch, sequence, isTransactional, fault }: BatchPlan): Buffer {
  const records = fault === 'no records' ? [] : planned;
  const baseTimestamp = planned[0].timestamp;
  const step = fault === 'gap in the offsets' ? 2 : 1;
  const plain = Buffer.concat(records.map((record, at) => encodeRecord(record, (at + 1) * step - 1, baseTimestamp)));
  const body = codec === CODEC.none || fault === 'not compressed as it says' ? plain : deflateRecords(codec, plain);
  const count = records.length + (fault === 'too few records' ? 1 : 0) - (fault === 'too many records' ? 1 : 0);
  const latest = Math.max(...planned.map(({ timestamp }) => timestamp));
  let attributes = fault === 'unknown codec' ? 6 : codec;
  if (isTransactional) attributes |= ATTRIBUTE.transactional;
  if (fault === 'control batch') attributes |= ATTRIBUTE.control;
  if (fault === 'append time') attributes |= ATTRIBUTE.logAppendTime;

  const bytes = Buffer.concat([Buffer.alloc(BATCH_HEAD_BYTES), body]);
  bytes.writeBigInt64BE(fault === 'base offset' ? 7n : 0n, AT.baseOffset);
  bytes.writeInt32BE(bytes.length - LENGTH_EXCLUDES, AT.batchLength);
  bytes.writeInt32BE(-1, AT.leaderEpoch);
  bytes.writeInt8(fault === 'old magic' ? 1 : MAGIC, AT.magic);
  bytes.writeInt16BE(attributes, AT.attributes);
  bytes.writeInt32BE(count - 1, AT.lastOffsetDelta);
  bytes.writeBigInt64BE(BigInt(baseTimestamp), AT.baseTimestamp);
  bytes.writeBigInt64BE(BigInt(fault === 'wrong latest timestamp' ? latest - 5000 : latest), AT.maxTimestamp);
  bytes.writeBigInt64BE(BigInt(producerId), AT.producerId);
  bytes.writeInt16BE(epoch, AT.producerEpoch);
  bytes.writeInt32BE(sequence, AT.baseSequence);
  bytes.writeInt32BE(count, AT.recordCount);
  bytes.writeUInt32BE((crc32c(bytes, AT.attributes, bytes.length) ^ (fault === 'wrong checksum' ? 1 : 0)) >>> 0, AT.crc);
  if (fault === 'cut short') return bytes.subarray(0, bytes.length - 3);
  return fault === 'two batches' ? Buffer.concat([bytes, bytes]) : bytes;
}

/** The whole batches of a Fetch answer. Apache Kafka may end an answer with a part of a batch, which clients drop. */
export function decodeBatches(fetched: Uint8Array): object[] {
  const bytes = Buffer.from(fetched);
  const batches: object[] = [];
  for (let start = 0; start + BATCH_HEAD_BYTES <= bytes.length;) {
    const end = start + LENGTH_EXCLUDES + bytes.readInt32BE(start + AT.batchLength);
    if (end > bytes.length) break;
    const view = new BatchView();
    view.reset(bytes, start, end);
    const contents: object[] = [];
    const field = (at: number, length: number): string | null =>
      length < 0 ? null : Buffer.from(view.recordsBytes.subarray(at, at + length)).toString('latin1');
    while (view.next())
      contents.push({
        offset: view.offset,
        timestamp: view.timestamp,
        key: field(view.keyOffset, view.keyLength),
        value: field(view.valueOffset, view.valueLength),
        headers: field(view.headersOffset, view.headersLength),
      });
    batches.push({
      baseOffset: view.baseOffset,
      lastOffset: view.lastOffset,
      leaderEpoch: bytes.readInt32BE(start + AT.leaderEpoch),
      attributes: view.attributes,
      isIntact: view.isIntact,
      maxTimestamp: view.maxTimestamp,
      producerId: view.producerId,
      producerEpoch: view.producerEpoch,
      baseSequence: view.baseSequence,
      contents,
    });
    start = end;
  }
  return batches;
}

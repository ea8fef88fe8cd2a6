import { BatchError } from './batch-error.js';
import { type BatchView, INFLATED_BYTES_MAX, verifyCrc } from './batch-view.js';
import { AT, ATTRIBUTE, BATCH_HEAD_BYTES, CODEC, LENGTH_EXCLUDES, MAGIC, RECORD_BYTES_MIN, readI16, readI32, readI64 } from './layout.js';

export interface BatchLimits {
  /** Of a batch as it came, head included. */
  readonly batchBytesMax: number;
  /** No record is younger: how far clocks may differ is added by who knows the time. */
  readonly timestampMsMax: number;
  /** And none is older. Before 1970 they may be: -1 means none, and some keep old papers. */
  readonly timestampMsMin: number;
  /** Records of one batch. A compressed batch can hold far more than its size suggests. */
  readonly recordsMax: number;
  /** Compacted partitions: every record has a key. */
  readonly needsKeys: boolean;
  /** The peer's version of the protocol knows zstd (Kafka: Produce 7). */
  readonly allowsZstd: boolean;
  /** The name of a header that only the broker may write. */
  readonly reservedHeader?: Buffer;
}

/** Kafka's own defaults. */
export const BATCH_LIMITS: BatchLimits = {
  batchBytesMax: 1_048_588,
  timestampMsMax: Number.MAX_SAFE_INTEGER,
  timestampMsMin: Number.MIN_SAFE_INTEGER,
  recordsMax: Number.MAX_SAFE_INTEGER,
  needsKeys: false,
  allowsZstd: true,
};

/** What only the broker says of a batch, and what means nothing yet. */
const ATTRIBUTES_REFUSED = ~(ATTRIBUTE.codec | ATTRIBUTE.transactional | ATTRIBUTE.logAppendTime);

/**
 * What a broker checks of the batch that a producer sent, which is `bytes` from `from` to before `to`: all there, one only, and good to
 * keep as it is. Base offset and leader epoch are not looked at: the broker sets them. Afterwards `view` is before the first record.
 * @returns the true latest timestamp of its records, which some producers get wrong in the head.
 * @throws BatchError, whatever the bytes.
 */
export function validateBatch(view: BatchView, bytes: Uint8Array, from: number, to: number, limits: BatchLimits = BATCH_LIMITS): number {
  checkFrame(bytes, from, to, limits);
  checkAttributes(readI16(bytes, from + AT.attributes), limits);
  checkCount(bytes, from, to, limits);
  checkProducer(bytes, from);
  view.reset(bytes, from, to);
  const maxTimestamp = walkRecords(view, limits);
  view.rewind();
  return maxTimestamp;
}

/** Cheap checks first; the checksum before anything that it covers is believed. */
function checkFrame(bytes: Uint8Array, from: number, to: number, limits: BatchLimits): void {
  // Messages of the versions before have their magic in the same place, and may be shorter than a head.
  if (from < 0 || to > bytes.length || to - from <= AT.magic) throw new BatchError('too-short', 'a record batch ends within its head');
  if (bytes[from + AT.magic] !== MAGIC) throw new BatchError('bad-magic', 'a record batch is not of version 2');
  if (to - from < BATCH_HEAD_BYTES) throw new BatchError('too-short', 'a record batch ends within its head');
  const length = readI32(bytes, from + AT.batchLength) + LENGTH_EXCLUDES;
  if (length < BATCH_HEAD_BYTES || length > to - from) throw new BatchError('bad-length', 'a record batch has another length than it says');
  if (length < to - from) throw new BatchError('many-batches', 'something follows the record batch, which must be the only one');
  if (length > limits.batchBytesMax) throw new BatchError('too-large', `a record batch is longer than ${limits.batchBytesMax} bytes`);
  if (!verifyCrc(bytes, from, to)) throw new BatchError('bad-checksum', 'a record batch has another checksum than it says');
}

function checkAttributes(attributes: number, limits: BatchLimits): void {
  const codec = attributes & ATTRIBUTE.codec;
  if (codec > CODEC.zstd) throw new BatchError('bad-codec', `records are compressed with codec ${codec}, which is not known`);
  if (codec === CODEC.zstd && !limits.allowsZstd) throw new BatchError('bad-codec', 'this version of the request does not allow zstd');
  if ((attributes & ATTRIBUTE.control) !== 0) throw new BatchError('bad-attributes', 'a producer sent a control batch');
  if ((attributes & ATTRIBUTES_REFUSED) !== 0) throw new BatchError('bad-attributes', 'a record batch has attributes that are not known');
}

function checkCount(bytes: Uint8Array, from: number, to: number, { recordsMax }: BatchLimits): void {
  const count = readI32(bytes, from + AT.recordCount);
  if (count <= 0) throw new BatchError('bad-count', 'a record batch has no records');
  if (readI32(bytes, from + AT.lastOffsetDelta) !== count - 1)
    throw new BatchError('bad-count', 'a record batch has another number of records than of offsets');
  const isPlain = (readI16(bytes, from + AT.attributes) & ATTRIBUTE.codec) === CODEC.none;
  if (count * RECORD_BYTES_MIN > (isPlain ? to - from - BATCH_HEAD_BYTES : INFLATED_BYTES_MAX))
    throw new BatchError('bad-count', 'a record batch has more records than fit');
  if (count > recordsMax) throw new BatchError('too-large', `a record batch has more than ${recordsMax} records`);
}

function checkProducer(bytes: Uint8Array, from: number): void {
  const producerId = readI64(bytes, from + AT.producerId);
  if (producerId < 0) {
    // Then epoch and sequence mean nothing: kafkajs writes 0 there, others -1.
    if ((readI16(bytes, from + AT.attributes) & ATTRIBUTE.transactional) !== 0)
      throw new BatchError('bad-producer', 'a record batch is of a transaction and has no producer id');
    return;
  }
  if (!Number.isSafeInteger(producerId)) throw new BatchError('bad-producer', 'a record batch has a producer id that nobody was given');
  if (readI16(bytes, from + AT.producerEpoch) < 0 || readI32(bytes, from + AT.baseSequence) < 0)
    throw new BatchError('bad-producer', 'a record batch has a producer id without an epoch and a sequence');
}

const NO_KEY = 'a record for a compacted partition has no key';

function walkRecords(view: BatchView, limits: BatchLimits): number {
  let maxTimestamp = Number.NEGATIVE_INFINITY;
  // Producers send the other records again: they are told all that have this fault.
  let refusal: { readonly why: string; readonly records: number[] } | null = null;
  while (view.next()) {
    const hasReserved = view.checkHeaders(limits.reservedHeader);
    const { index, timestamp } = view;
    if (view.offsetDelta !== index) throw new BatchError('bad-record', 'a record is not at its offset', { records: [index] });
    if (hasReserved)
      throw new BatchError('bad-record', `only the broker may write the header ${limits.reservedHeader}`, { records: [index] });
    const why = limits.needsKeys && view.keyLength < 0 ? NO_KEY : faultOfTime(timestamp, limits);
    if (why !== null) {
      refusal ??= { why, records: [] };
      if (refusal.why === why) refusal.records.push(index);
    }
    if (timestamp > maxTimestamp) maxTimestamp = timestamp;
  }
  if (!view.isAtEnd) throw new BatchError('bad-record', 'something follows the last record');
  if (refusal !== null) throw new BatchError(refusal.why === NO_KEY ? 'no-key' : 'bad-timestamp', refusal.why, refusal);
  return maxTimestamp;
}

function faultOfTime(timestampMs: number, { timestampMsMax, timestampMsMin }: BatchLimits): string | null {
  if (timestampMs > timestampMsMax) return 'a timestamp is further in the future than allowed';
  return timestampMs < timestampMsMin ? 'a timestamp is further in the past than allowed' : null;
}

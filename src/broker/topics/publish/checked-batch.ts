import { BatchError, type BatchFault } from '../../../journal/batch/batch-error.js';
import { BatchView, INFLATED_BYTES_MAX } from '../../../journal/batch/batch-view.js';
import { deflateRecords } from '../../../journal/batch/deflate.js';
import { AT, ATTRIBUTE, BATCH_HEAD_BYTES, CODEC, readI16, readI32, readI64 } from '../../../journal/batch/layout.js';
import { clearAppendTime, recodeBatchAsync, setAppendTime, withRecords } from '../../../journal/batch/recode.js';
import { BATCH_LIMITS, type BatchLimits, validateBatch } from '../../../journal/batch/validate.js';
import type { Sifted } from '../intake/verdicts.js';
import { HEADER } from '../messages/header-names.js';

/** What a stream wants of whole batches. */
export interface BatchRules {
  readonly batchBytesMax: number;
  /** A producer's clock may be behind or ahead by so much. */
  readonly behindMsMax: number;
  readonly aheadMsMax: number;
  /** Records have the time at which they came, whatever their producer says. */
  readonly hasAppendTime: boolean;
  /** Of the records that are kept. Null: as they came. */
  readonly compression: { readonly codec: number; readonly level: number | null } | null;
  readonly needsKeys: boolean;
  /** The peer's version of its protocol knows zstd. */
  readonly allowsZstd: boolean;
}

export interface AcceptedBatch {
  readonly fault: null;
  /** To be stored. */
  readonly bytes: Uint8Array;
  readonly recordCount: number;
  readonly maxTimestampMs: number;
  /** See `BatchRequest.mayRetain`. */
  readonly mayRetain: boolean | undefined;
  /** Bytes that were inflated for the check. */
  readonly inflatedBytes: number;
  readonly sifted?: Sifted;
}

export interface RefusedBatch {
  readonly fault: BatchFault;
  readonly why: string;
  /** Numbers of the records at fault, from 0; empty if the fault is the batch's. */
  readonly records: readonly number[];
  /** The reasons of the first of these records, if each has its own. */
  readonly reasons?: readonly string[];
  /** Bytes that were inflated for the check, at most. */
  readonly inflatedBytes: number;
}

export type CheckedBatch = AcceptedBatch | RefusedBatch;

/** The codecs, by their names in Kafka. */
export const COMPRESSIONS: Readonly<Record<string, number>> = {
  uncompressed: CODEC.none,
  gzip: CODEC.gzip,
  snappy: CODEC.snappy,
  lz4: CODEC.lz4,
  zstd: CODEC.zstd,
};

/** The longest that is taken where nothing else is said. */
export const BATCH_BYTES_MAX: number = BATCH_LIMITS.batchBytesMax;

/** A compressed batch may inflate to this multiple of the stream's limit for a batch, but at least to INFLATED_BYTES_MIN. */
const INFLATION_MAX = 16;
const INFLATED_BYTES_MIN = 16 * 2 ** 20;
/** A batch has at most one record for this many bytes of that limit, or of the default one. An uncompressed record takes 7 bytes. */
const BYTES_PER_RECORD = 4;
/** Longer records are compressed outside the turn. */
const RECODED_IN_TURN_BYTES_MAX = 64 * 1024;
const RETAIN: Buffer = Buffer.from(HEADER.retain);

/** The limits of the batch that is checked. Kafka's consumers get batches as they are stored, and would believe a forged origin. */
const limits: { -readonly [Name in keyof BatchLimits]: BatchLimits[Name] } = {
  ...BATCH_LIMITS,
  reservedHeader: Buffer.from(HEADER.origin),
};
/** The thread compresses one batch at a time, which bounds the memory and leaves the thread pool to the disk. */
const recoding: { last: Promise<unknown> } = { last: Promise.resolve() };

export interface SequencedBatch {
  readonly producerId: number;
  readonly epoch: number;
  readonly baseSequence: number;
}

/** Reads the idempotent producer's fields from an unchecked batch header. Returns null for any other bytes. */
export function sequenceOf(bytes: Uint8Array): SequencedBatch | null {
  const producerId = bytes.length < BATCH_HEAD_BYTES ? -1 : readI64(bytes, AT.producerId);
  return producerId < 0 ? null : { producerId, epoch: readI16(bytes, AT.producerEpoch), baseSequence: readI32(bytes, AT.baseSequence) };
}

/** The producer of a batch that says that it belongs to a transaction; null for any other bytes. */
export function transactionalProducerOf(bytes: Uint8Array): { readonly producerId: number; readonly epoch: number } | null {
  if (bytes.length < BATCH_HEAD_BYTES || (readI16(bytes, AT.attributes) & ATTRIBUTE.transactional) === 0) return null;
  return { producerId: readI64(bytes, AT.producerId), epoch: readI16(bytes, AT.producerEpoch) };
}

/**
 * What a producer sent as its only batch, made as the stream wants it, or why it is not taken. Every record is read, compressed or not.
 * @param bytes may be written to, and is not used after the call.
 * @returns a promise if a long batch has to be compressed anew.
 */
export function checkBatch(bytes: Uint8Array, rules: BatchRules, nowMs: number): CheckedBatch | Promise<CheckedBatch> {
  const { hasAppendTime, compression, batchBytesMax } = rules;
  limits.batchBytesMax = batchBytesMax;
  limits.recordsMax = Math.floor(Math.max(batchBytesMax, BATCH_BYTES_MAX) / BYTES_PER_RECORD);
  limits.needsKeys = rules.needsKeys;
  limits.allowsZstd = rules.allowsZstd;
  limits.timestampMsMin = hasAppendTime ? BATCH_LIMITS.timestampMsMin : Math.max(BATCH_LIMITS.timestampMsMin, nowMs - rules.behindMsMax);
  limits.timestampMsMax = hasAppendTime ? BATCH_LIMITS.timestampMsMax : nowMs + rules.aheadMsMax;
  // A view that outlived the call would keep the whole request in memory.
  const view = new BatchView(inflatedBytesMaxOf(rules));
  view.recordsBytes = bytes;
  if (!hasAppendTime) clearAppendTime(bytes);
  let maxTimestampMs: number;
  try {
    maxTimestampMs = validateBatch(view, bytes, 0, bytes.length, limits);
    if (view.baseOffset !== 0) throw new BatchError('bad-record', 'the base offset of a record batch must be 0');
  } catch (error) {
    if (!(error instanceof BatchError)) throw error;
    return { fault: error.fault, why: error.message, records: error.records, inflatedBytes: inflatedBytesOfRefused(view, bytes, error) };
  }
  const { recordCount, recordsBytes, codec } = view;
  const isCompressed = codec !== CODEC.none;
  const isRecoded = compression !== null && compression.codec !== codec;
  const accepted: AcceptedBatch = {
    fault: null,
    bytes,
    recordCount,
    maxTimestampMs: hasAppendTime ? nowMs : maxTimestampMs,
    mayRetain: view.hasSeenHeaders && Buffer.from(recordsBytes.buffer, recordsBytes.byteOffset, recordsBytes.length).includes(RETAIN),
    inflatedBytes: isCompressed ? recordsBytes.length : 0,
  };
  if (!isRecoded) return stamped(accepted, rules);
  const plain = isCompressed ? recordsBytes : bytes.subarray(BATCH_HEAD_BYTES);
  if (plain.length <= RECODED_IN_TURN_BYTES_MAX || compression.codec === CODEC.none) {
    const body = deflateRecords(compression.codec, plain, compression.level);
    return checkRecoded(accepted, withRecords(bytes, compression.codec, body), rules);
  }
  const copy = new Uint8Array(bytes);
  const recoded = recoding.last.then(() => recodeBatchAsync(copy, compression.codec, compression.level));
  recoding.last = recoded.then(() => null);
  return recoded.then((stored) => checkRecoded(accepted, stored, rules));
}

function inflatedBytesMaxOf({ compression, batchBytesMax }: BatchRules): number {
  if (compression?.codec === CODEC.none) return Math.max(1, batchBytesMax); // The records are stored as they are inflated.
  return Math.min(INFLATED_BYTES_MAX, Math.max(INFLATED_BYTES_MIN, INFLATION_MAX * batchBytesMax));
}

/** A codec that fails does not say how far it got, so the limit counts. */
function inflatedBytesOfRefused(view: BatchView, bytes: Uint8Array, { fault }: BatchError): number {
  if (view.recordsBytes !== bytes) return view.recordsBytes.length;
  const mayHaveInflated = fault === 'bad-record' || (fault === 'too-large' && bytes.length <= limits.batchBytesMax);
  return mayHaveInflated && (readI16(bytes, AT.attributes) & ATTRIBUTE.codec) !== CODEC.none ? view.inflatedBytesMax : 0;
}

/** The limit for a batch holds for the stored form too. */
function checkRecoded(accepted: AcceptedBatch, bytes: Uint8Array, rules: BatchRules): CheckedBatch {
  if (bytes.length <= rules.batchBytesMax) return stamped({ ...accepted, bytes }, rules);
  const why = `a record batch is longer than ${rules.batchBytesMax} bytes in the compression of the topic`;
  return { fault: 'too-large', why, records: [], inflatedBytes: accepted.inflatedBytes };
}

function stamped(accepted: AcceptedBatch, { hasAppendTime }: BatchRules): AcceptedBatch {
  if (hasAppendTime) setAppendTime(accepted.bytes, accepted.maxTimestampMs);
  return accepted;
}

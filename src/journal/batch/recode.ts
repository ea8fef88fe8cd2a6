import { BatchView, INFLATED_BYTES_MAX, verifyCrc } from './batch-view.js';
import { deflateRecords, deflateRecordsAsync } from './deflate.js';
import { inflateRecords } from './inflate.js';
import { AT, ATTRIBUTE, BATCH_HEAD_BYTES, CODEC, LENGTH_EXCLUDES, readI16, writeI16, writeI32, writeI64 } from './layout.js';
import { sealBatch } from './seal.js';

/**
 * The batch with its records compressed otherwise; itself, if they are so already.
 * @param level see deflate.ts. @throws BatchError, if they cannot be read.
 */
export function recodeBatch(bytes: Uint8Array, codec: number, level: number | null = null): Uint8Array {
  if (BatchView.of(bytes).codec === codec) return bytes;
  return withRecords(bytes, codec, deflateRecords(codec, plainRecordsOf(bytes), level));
}

/** Like `recodeBatch` for a batch of another codec, with the compression on Node's thread pool. `bytes` must not change meanwhile. */
export async function recodeBatchAsync(bytes: Uint8Array, codec: number, level: number | null): Promise<Uint8Array> {
  return withRecords(bytes, codec, await deflateRecordsAsync(codec, plainRecordsOf(bytes), level));
}

function plainRecordsOf(bytes: Uint8Array): Uint8Array {
  const codec = readI16(bytes, AT.attributes) & ATTRIBUTE.codec;
  const records = bytes.subarray(BATCH_HEAD_BYTES);
  return codec === CODEC.none ? records : inflateRecords(codec, records, INFLATED_BYTES_MAX);
}

/** A batch with the head of `bytes`, and `body` as its records in the given codec. */
export function withRecords(bytes: Uint8Array, codec: number, body: Uint8Array): Uint8Array {
  const recoded = new Uint8Array(BATCH_HEAD_BYTES + body.length);
  recoded.set(bytes.subarray(0, BATCH_HEAD_BYTES));
  recoded.set(body, BATCH_HEAD_BYTES);
  writeI32(recoded, AT.batchLength, recoded.length - LENGTH_EXCLUDES);
  writeI16(recoded, AT.attributes, (readI16(bytes, AT.attributes) & ~ATTRIBUTE.codec) | codec);
  sealBatch(recoded, 0, recoded.length);
  return recoded;
}

/** All records of the batch came now. */
export function setAppendTime(bytes: Uint8Array, nowMs: number): void {
  writeI16(bytes, AT.attributes, readI16(bytes, AT.attributes) | ATTRIBUTE.logAppendTime);
  writeI64(bytes, AT.maxTimestamp, nowMs);
  sealBatch(bytes, 0, bytes.length);
}

/** Only the broker may say that records have the time of their append. Bytes that are no intact batch stay as they are. */
export function clearAppendTime(bytes: Uint8Array): void {
  const attributes = bytes.length < BATCH_HEAD_BYTES ? 0 : readI16(bytes, AT.attributes);
  if ((attributes & ATTRIBUTE.logAppendTime) === 0 || !verifyCrc(bytes, 0, bytes.length)) return;
  writeI16(bytes, AT.attributes, attributes & ~ATTRIBUTE.logAppendTime);
  sealBatch(bytes, 0, bytes.length);
}

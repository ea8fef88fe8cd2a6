import { ShortCopier, wordsOf } from '../../base/short-copier.js';
import { loadNative } from '../../native/binding.js';
import type { BatchView } from './batch-view.js';
import { DeferredChecksums } from './deferred-checksums.js';
import { AT, BATCH_HEAD_BYTES, LENGTH_EXCLUDES, MAGIC, writeI16, writeI32, writeI64 } from './layout.js';
import { sealBatch } from './seal.js';

const loaded = loadNative();
const native = 'unavailable' in loaded ? null : loaded;
/** Of a call into the addon. */
const facts = new Float64Array(3);
/** A call costs more than fewer records do here. */
const NATIVE_COUNT_MIN = 3;
/** The zig-zag varints of smaller numbers take one byte, or two. */
const ONE_BYTE = 0x40;
const TWO_BYTES = 0x2000;
const BYTES_FIRST = 1024;
/** Of a record beside key, value and headers: eight integers at their longest. */
const RECORD_HEAD_BYTES_MAX = 48;
/** Keys and values mostly come from one source, and headers from another. */
const partCopier = new ShortCopier();
const headerCopier = new ShortCopier();

/**
 * Writes one record batch after the other, without compression, into memory that it keeps. No object is made per record.
 * `begin`, then `append` for each record, then `finish`: the batch is `bytes` from 0 to `length`.
 */
export class BatchWriter {
  bytes: Uint8Array = new Uint8Array(BYTES_FIRST);
  length: number = BATCH_HEAD_BYTES;
  count = 0;
  /** Written into the head by `finish`. `begin` resets it. */
  baseSequence = -1;
  /** A view of `bytes`, made for the first single record. */
  #words: DataView | null = null;
  #checksums: DeferredChecksums | null = null;
  #baseOffset = 0;
  #baseTimestamp = 0;
  #maxTimestamp = 0;
  #lastOffsetDelta = 0;

  begin(baseOffset: number, baseTimestampMs: number): void {
    this.length = BATCH_HEAD_BYTES;
    this.count = 0;
    this.baseSequence = -1;
    this.#baseOffset = baseOffset;
    this.#baseTimestamp = baseTimestampMs;
    this.#maxTimestamp = Number.NEGATIVE_INFINITY;
    this.#lastOffsetDelta = -1;
    if (this.#checksums !== null) this.#checksums.count = 0;
  }

  /**
   * One record, with the next offset.
   * @param key null: none. @param value null: none, a tombstone.
   * @param headers encoded as in a record, with their count in front; null: none.
   */
  append(
    timestampMs: number,
    key: Uint8Array | null,
    keyOffset: number,
    keyLength: number,
    value: Uint8Array | null,
    valueOffset: number,
    valueLength: number,
    headers: Uint8Array | null,
    headersOffset: number,
    headersLength: number,
  ): void {
    this.appendAt(
      this.#lastOffsetDelta + 1,
      timestampMs,
      key,
      keyOffset,
      keyLength,
      value,
      valueOffset,
      valueLength,
      headers,
      headersOffset,
      headersLength,
    );
  }

  /**
   * Like `append` for the commonest record: it has no headers, and a short key and value that lie in the same memory.
   * @returns false if its numbers need more bytes than this method writes. Nothing is appended then.
   */
  appendShort(timestampMs: number, source: Uint8Array, keyAt: number, keyLength: number, valueAt: number, valueLength: number): boolean {
    const { bytes, length } = this;
    const words = this.#words;
    const elapsedMs = timestampMs - this.#baseTimestamp;
    const offsetDelta = this.#lastOffsetDelta + 1;
    const dataLength = keyLength + valueLength;
    if (words === null || elapsedMs < 0 || elapsedMs >= ONE_BYTE || offsetDelta >= TWO_BYTES) return false;
    if (dataLength + RECORD_HEAD_BYTES_MAX >= TWO_BYTES || length + RECORD_HEAD_BYTES_MAX + dataLength > bytes.length) return false;
    const body = 3 + shortLength(offsetDelta) + shortLength(keyLength) + shortLength(valueLength) + dataLength;
    let at = writeShort(bytes, length, body);
    bytes[at] = 0;
    bytes[at + 1] = elapsedMs << 1;
    at = writeShort(bytes, writeShort(bytes, at + 2, offsetDelta), keyLength);
    partCopier.copy(bytes, words, at, source, keyAt, keyLength);
    at = writeShort(bytes, at + keyLength, valueLength);
    partCopier.copy(bytes, words, at, source, valueAt, valueLength);
    bytes[at + valueLength] = 0;
    this.length = at + valueLength + 1;
    this.count += 1;
    this.#lastOffsetDelta = offsetDelta;
    if (timestampMs > this.#maxTimestamp) this.#maxTimestamp = timestampMs;
    return true;
  }

  /** Like `append`, with an offset further on: where records between were compacted away. */
  appendAt(
    offsetDelta: number,
    timestampMs: number,
    key: Uint8Array | null,
    keyOffset: number,
    keyLength: number,
    value: Uint8Array | null,
    valueOffset: number,
    valueLength: number,
    headers: Uint8Array | null,
    headersOffset: number,
    headersLength: number,
  ): void {
    const timestampDelta = timestampMs - this.#baseTimestamp;
    const body =
      1 +
      zigzagLength(timestampDelta) +
      zigzagLength(offsetDelta) +
      (key === null ? 1 : zigzagLength(keyLength) + keyLength) +
      (value === null ? 1 : zigzagLength(valueLength) + valueLength) +
      (headers === null ? 1 : headersLength);
    const end = this.length + RECORD_HEAD_BYTES_MAX + body;
    if (end > this.bytes.length) this.#grow(end);
    const { bytes } = this;
    this.#words ??= wordsOf(bytes);
    const words = this.#words;
    let at = writeZigzag(bytes, this.length, body);
    bytes[at] = 0;
    at = writeZigzag(bytes, at + 1, timestampDelta);
    at = writeZigzag(bytes, at, offsetDelta);
    at = key === null ? writeNull(bytes, at) : writePart(bytes, words, at, key, keyOffset, keyLength);
    at = value === null ? writeNull(bytes, at) : writePart(bytes, words, at, value, valueOffset, valueLength);
    if (headers === null) {
      bytes[at] = 0;
      at += 1;
    } else {
      headerCopier.copy(bytes, words, at, headers, headersOffset, headersLength);
      at += headersLength;
    }
    this.length = at;
    this.count += 1;
    this.#lastOffsetDelta = offsetDelta;
    if (timestampMs > this.#maxTimestamp) this.#maxTimestamp = timestampMs;
  }

  /** Like `appendAt`, for the record at which another batch stands. */
  appendCopy(offsetDelta: number, record: BatchView): void {
    const { recordsBytes: from, timestamp, keyOffset, keyLength, valueOffset, valueLength, headersAt } = record;
    const key = keyLength < 0 ? null : from;
    const value = valueLength < 0 ? null : from;
    const headers = record.headersOffset + record.headersLength - headersAt; // With their count.
    this.appendAt(offsetDelta, timestamp, key, keyOffset, keyLength, value, valueOffset, valueLength, from, headersAt, headers);
  }

  /**
   * Records of one key and time, with the next offsets, whose values are parts of `source`.
   * @param places offset and length of each value. @param headers as in `append`, all of it.
   */
  appendRun(timestampMs: number, key: Uint8Array, headers: Uint8Array, source: Uint8Array, places: Int32Array, count: number): void {
    if (native === null || count < NATIVE_COUNT_MIN) {
      for (let i = 0; i < count; i += 1)
        this.append(timestampMs, key, 0, key.length, source, places[2 * i], places[2 * i + 1], headers, 0, headers.length);
      return;
    }
    let end = this.length + count * (RECORD_HEAD_BYTES_MAX + key.length + headers.length);
    for (let i = 0; i < count; i += 1) end += places[2 * i + 1];
    if (end > this.bytes.length) this.#grow(end);
    facts[0] = count;
    facts[1] = timestampMs - this.#baseTimestamp;
    facts[2] = this.#lastOffsetDelta + 1;
    this.length = native.writeRecords(this.bytes, this.length, key, headers, source, places, facts);
    this.count += count;
    this.#lastOffsetDelta += count;
    if (timestampMs > this.#maxTimestamp) this.#maxTimestamp = timestampMs;
  }

  /**
   * Has `finish` write the checksum of the last record (record-checksum.ts), whose key must be its topic.
   * @param digitsAt the place of the checksum, counted from the start of the record's headers.
   */
  deferChecksum(keyLength: number, valueLength: number, headersLength: number, digitsAt: number): void {
    const headersAt = this.length - headersLength;
    const valueAt = headersAt - valueLength;
    this.#checksums ??= new DeferredChecksums();
    this.#checksums.add(valueAt - zigzagLength(valueLength) - keyLength, keyLength, valueAt, valueLength, headersAt + digitsAt);
  }

  /** Fills the head in. @param lastOffsetDelta of the batch, where it ended with records that are gone. */
  finish(lastOffsetDelta: number = this.#lastOffsetDelta): void {
    const { bytes, length } = this;
    if (this.#checksums !== null && this.#checksums.count > 0) this.#checksums.writeInto(bytes);
    writeI64(bytes, AT.baseOffset, this.#baseOffset);
    writeI32(bytes, AT.batchLength, length - LENGTH_EXCLUDES);
    writeI32(bytes, AT.leaderEpoch, 0);
    bytes[AT.magic] = MAGIC;
    writeI16(bytes, AT.attributes, 0);
    writeI32(bytes, AT.lastOffsetDelta, lastOffsetDelta);
    writeI64(bytes, AT.baseTimestamp, this.#baseTimestamp);
    writeI64(bytes, AT.maxTimestamp, this.count === 0 ? this.#baseTimestamp : this.#maxTimestamp);
    writeI64(bytes, AT.producerId, -1);
    writeI16(bytes, AT.producerEpoch, -1);
    writeI32(bytes, AT.baseSequence, this.baseSequence);
    writeI32(bytes, AT.recordCount, this.count);
    sealBatch(bytes, 0, length);
  }

  /** A batch that is whole already takes the place of what was here. */
  load(batch: Uint8Array): void {
    this.length = 0;
    if (batch.length > this.bytes.length) this.#grow(batch.length);
    this.bytes.set(batch);
    this.length = batch.length;
  }

  #grow(least: number): void {
    let size = this.bytes.length * 2;
    while (size < least) size *= 2;
    const grown = new Uint8Array(Buffer.allocUnsafeSlow(size).buffer);
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
    this.#words = null;
  }
}

function shortLength(value: number): number {
  return value < ONE_BYTE ? 1 : 2;
}

/** Writes a zig-zag varint from 0 to below `TWO_BYTES`. @returns where the next byte goes. */
function writeShort(bytes: Uint8Array, at: number, value: number): number {
  if (value < ONE_BYTE) {
    bytes[at] = value << 1;
    return at + 1;
  }
  bytes[at] = (value << 1) | 0x80;
  bytes[at + 1] = value >> 6;
  return at + 2;
}

/** Bytes of a zig-zag varint. */
function zigzagLength(value: number): number {
  if (value >= 0 && value < TWO_BYTES) return shortLength(value);
  let rest = value < 0 ? -value * 2 - 1 : value * 2;
  let length = 1;
  while (rest >= 0x80) {
    rest = Math.floor(rest / 0x80);
    length += 1;
  }
  return length;
}

/** @returns where the next byte goes. */
function writeZigzag(bytes: Uint8Array, at: number, value: number): number {
  let next = at;
  let rest = value < 0 ? -value * 2 - 1 : value * 2;
  while (rest >= 0x4000_0000) {
    bytes[next] = (rest % 0x80) | 0x80;
    next += 1;
    rest = Math.floor(rest / 0x80);
  }
  while (rest >= 0x80) {
    bytes[next] = (rest & 0x7f) | 0x80;
    next += 1;
    rest >>>= 7;
  }
  bytes[next] = rest;
  return next + 1;
}

function writeNull(bytes: Uint8Array, at: number): number {
  bytes[at] = 1; // -1
  return at + 1;
}

function writePart(bytes: Uint8Array, words: DataView, at: number, part: Uint8Array, offset: number, length: number): number {
  const start = writeZigzag(bytes, at, length);
  partCopier.copy(bytes, words, start, part, offset, length);
  return start + length;
}

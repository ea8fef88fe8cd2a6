import type { BatchWriter } from '../../journal/batch/batch-writer.js';
import type { RecordBatch } from '../../journal/ports.js';
import { addressChecksum, messageChecksum } from '../../journal/record-checksum.js';
import { writeChecksum } from '../messages/delivery-headers.js';
import { FoundHeaders } from '../messages/found-headers.js';
import { HEADER } from '../messages/header-names.js';
import { isReservedName, RecordHeaders, USER_PREFIX } from '../messages/record-headers.js';
import type { LogTarget } from '../model.js';
import type { Header, NewRecord, ReadRecord } from './ports.js';

/** A record may have hundreds of thousands of headers. Those beyond this number are not read. */
export const HEADERS_MAX = 4096;
const NO_KEY = new Uint8Array(0);
const NO_HEADERS: readonly Header[] = [];

const headers = new RecordHeaders();

/** @param topic the MQTT topic that the record is a message of, if any. */
export function writeRecord(writer: BatchWriter, target: LogTarget, topic: Uint8Array | null, record: NewRecord, nowMs: number): void {
  const { qos, expiresAtMs, value } = record;
  const key = topic === null ? record.key : target.key;
  const add = (name: string, bytes: Uint8Array | null): void => {
    if (bytes !== null) headers.add(name, bytes, 0, bytes.length);
  };
  headers.begin();
  for (const [name, bytes] of record.ownHeaders) add(name, bytes);
  if (qos !== 1) headers.addText(HEADER.qos, String(qos));
  if (expiresAtMs > 0) headers.addText(HEADER.expiresAt, String(expiresAtMs));
  if (!target.keyIsTopic) add(HEADER.topic, topic);
  add(HEADER.contentType, record.contentType);
  add(HEADER.responseTopic, record.responseTopic);
  add(HEADER.correlationData, record.correlationData);
  for (const [name, bytes] of record.userHeaders) add(isReservedName(name) ? USER_PREFIX + name : name, bytes);
  const checksumAt = headers.addWrote();
  if (checksumAt >= 0)
    writeChecksum(
      headers.bytes,
      checksumAt,
      messageChecksum(addressChecksum(topic ?? key ?? NO_KEY, key ?? NO_KEY), value, 0, value.length),
    );
  headers.finish();
  writer.append(nowMs, key, 0, key?.length ?? 0, value, 0, value.length, headers.bytes, headers.start, headers.end - headers.start);
}

/**
 * Reads the record that the batch is positioned at. Its headers must have been checked.
 * @param isTrusted the broker wrote the batch. @param topicOf returns the name as a topic if the stream holds it.
 */
export function readRecord(
  batch: RecordBatch,
  partition: number,
  isTrusted: boolean,
  topicOf: (name: Uint8Array) => string | null,
): ReadRecord {
  const { recordsBytes: bytes, keyOffset, keyLength, valueOffset, valueLength, headersCount } = batch;
  const key = keyLength < 0 ? null : bytes.subarray(keyOffset, keyOffset + keyLength);
  const all = headersCount === 0 ? NO_HEADERS : headersOf(batch);
  const userHeaders: Header[] = [];
  const reserved: Header[] = [];
  for (const header of all) {
    if (header[0].startsWith(USER_PREFIX)) userHeaders.push([header[0].slice(USER_PREFIX.length), header[1]]);
    else (isReservedName(header[0]) ? reserved : userHeaders).push(header);
  }
  const fieldValue = (wanted: string): Uint8Array | null => reserved.findLast(([name]) => name === wanted)?.[1] ?? null;
  const found = reserved.length === 0 || headersCount > HEADERS_MAX ? null : new FoundHeaders(batch);
  const named = found?.topic ?? key;
  return {
    partition,
    offset: batch.offset,
    timestampMs: batch.timestamp,
    topic: named === null ? null : topicOf(named),
    key,
    value: valueLength < 0 ? null : bytes.subarray(valueOffset, valueOffset + valueLength),
    qos: found?.qos ?? 1,
    expiresAtMs: found?.expiresAtMs ?? 0,
    contentType: fieldValue(HEADER.contentType),
    responseTopic: fieldValue(HEADER.responseTopic),
    correlationData: fieldValue(HEADER.correlationData),
    userHeaders,
    ownHeaders: isTrusted ? reserved : NO_HEADERS,
  };
}

/** Headers without a value are left out. */
function headersOf({ recordsBytes, headersOffset, headersCount }: RecordBatch): Header[] {
  const bytes = Buffer.from(recordsBytes.buffer, recordsBytes.byteOffset, recordsBytes.length);
  let at = headersOffset;
  const readLength = (): number => {
    let value = 0;
    for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 0x80, at += 1) {
      byte = bytes[at];
      value += (byte & 0x7f) * scale;
    }
    return value % 2 === 0 ? value / 2 : -1;
  };
  const found: Header[] = [];
  for (let left = Math.min(headersCount, HEADERS_MAX); left > 0; left -= 1) {
    const nameLength = readLength();
    const name = bytes.toString('utf8', at, at + nameLength);
    at += nameLength;
    const valueLength = readLength();
    if (valueLength < 0) continue;
    found.push([name, bytes.subarray(at, at + valueLength)]);
    at += valueLength;
  }
  return found;
}

import { isEventTopic } from '../../../base/stream-intake.js';
import type { BatchWriter } from '../../../journal/batch/batch-writer.js';
import type { RecordBatch } from '../../../journal/ports.js';
import { addressChecksum, messageChecksum, writeChecksum } from '../../../journal/record-checksum.js';
import type { LogTarget } from '../../core/model.js';
import { HEADER } from './header-names.js';
import { HeaderScan } from './header-scan.js';
import type { Header, NewRecord, ReadRecord, RecordView } from './ports.js';
import { USER_PREFIX } from './ports.js';
import { isReservedName, RecordHeaders } from './record-headers.js';

const NO_KEY = new Uint8Array(0);
const NO_HEADERS: readonly Header[] = [];

const headers = new RecordHeaders();
const scan = new HeaderScan();

/** @param topic the MQTT topic that the record is a message of, if any. */
export function writeRecord(
  writer: BatchWriter,
  target: Pick<LogTarget, 'key' | 'keyIsTopic'>,
  topic: Uint8Array | null,
  record: NewRecord,
  nowMs: number,
): void {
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
  const stored = record.isTombstone === true ? null : value;
  writer.append(
    record.timestampMs ?? nowMs,
    key,
    0,
    key?.length ?? 0,
    stored,
    0,
    value.length,
    headers.bytes,
    headers.start,
    headers.end - headers.start,
  );
}

/** Writes the same bytes as `writeRecord` does for a record without an MQTT topic. */
export function writeRecordView(writer: BatchWriter, record: RecordView, nowMs: number): void {
  const { key, keyAt, keyLength, value, valueAt, valueLength } = record;
  headers.begin();
  record.writeHeaders(headers);
  headers.finish();
  writer.append(nowMs, key, keyAt, keyLength, value, valueAt, valueLength, headers.bytes, headers.start, headers.end - headers.start);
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
  const { recordsBytes: bytes, keyOffset, keyLength, valueOffset, valueLength } = batch;
  const key = keyLength < 0 ? null : bytes.subarray(keyOffset, keyOffset + keyLength);
  scan.read(batch, key, isTrusted);
  const named = scan.topic ?? key;
  // A producer can give a record the topic of an event as its key, but that does not make it one.
  const topic = named === null ? null : scan.isEvent ? Buffer.from(named).toString() : topicOf(named);
  return {
    partition,
    offset: batch.offset,
    timestampMs: batch.timestamp,
    topic: topic !== null && !scan.isEvent && isEventTopic(topic) ? null : topic,
    key,
    value: valueLength < 0 ? null : bytes.subarray(valueOffset, valueOffset + valueLength),
    qos: scan.qos,
    isRetained: scan.isRetained,
    expiresAtMs: scan.expiresAtMs,
    contentType: scan.contentType,
    responseTopic: scan.responseTopic,
    correlationData: scan.correlationData,
    userHeaders: scan.userHeaders ?? NO_HEADERS,
    ownHeaders: scan.ownHeaders ?? NO_HEADERS,
    origin: scan.origin,
    isEvent: scan.isEvent,
  };
}

export function copyOfRecord(record: NewRecord): NewRecord {
  const copy = (bytes: Uint8Array | null): Uint8Array | null => bytes && Buffer.from(bytes);
  return {
    key: copy(record.key),
    value: Buffer.from(record.value),
    qos: record.qos,
    expiresAtMs: record.expiresAtMs,
    contentType: copy(record.contentType),
    responseTopic: copy(record.responseTopic),
    correlationData: copy(record.correlationData),
    userHeaders: record.userHeaders.map(([name, value]) => [name, Buffer.from(value)]),
    ownHeaders: record.ownHeaders.map(([name, value]) => [name, Buffer.from(value)]),
    ...(record.timestampMs !== undefined && { timestampMs: record.timestampMs }),
    ...(record.isTombstone === true && { isTombstone: true }),
  };
}

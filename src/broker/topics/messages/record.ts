import { assert } from '../../../base/assert.js';
import { PACKET_BYTES_ROOM } from '../../../base/packet-room.js';
import { PARTITIONS_PER_STREAM_MAX, type PartitionKey, type RecordBatch } from '../../../journal/ports.js';
import { FIELD_BYTES_MAX, PACKET, PROPERTY, PUBLISH_QOS_SHIFT } from '../../../wire/frame/constants.js';
import type { FrameSink } from '../../../wire/frame/frame-sink.js';
import { varintLength } from '../../../wire/varint.js';
import { WireWriter } from '../../../wire/writer.js';
import { FoundHeaders } from './found-headers.js';
import { isOrderHeader, readOrder } from './record-headers.js';

/* Records of the log become PUBLISH frames; append-record.ts says what stands where. */

const found = new FoundHeaders();

/** A record of the log as MQTT sees it. */
export interface LoggedMessage {
  /** UTF-8. */
  readonly topic: Uint8Array;
  readonly qos: 0 | 1 | 2;
  readonly retain: 0 | 1;
  /** One PUBLISH of MQTT 5 with packet id 1, its expiry interval as it was left at `nowMs`. */
  readonly frame: Uint8Array;
  /** Milliseconds since the epoch; 0: never. */
  readonly expiresAtMs: number;
  /** The durable session that published it and does not get it, by No Local; 0: none. */
  readonly notFor: number;
  /** Likewise, of one that gets it by its subscriptions without No Local. */
  readonly own: number;
  readonly receivedAtMs: number;
  /** Of a delayed message: who sent it, and its tenant. */
  readonly publisher: string;
  readonly tenant: string;
  /** The tenant number of a delayed or retained message; see `Tenants.numberToStore`. */
  readonly tenantNumber: number;
  /** A view of the header `mq:origin`. It can be believed only of a delayed message, whose stream no producer can write. */
  readonly origin: Uint8Array | null;
}

/** User properties that say where a record is in the log, and since when: encoded. */
export function replayProperties(key: PartitionKey, batch: RecordBatch): Uint8Array {
  const stream = Math.floor(key / PARTITIONS_PER_STREAM_MAX);
  const pairs = [
    ['replay-time', new Date(Math.min(Math.max(batch.timestamp, 0), DATE_MS_MAX)).toISOString()],
    ['replay-partition', `${stream}/${key % PARTITIONS_PER_STREAM_MAX}`],
    ['replay-offset', String(batch.offset)],
  ] as const;
  const writer = new WireWriter(new Uint8Array(pairs.reduce((sum, [name, value]) => sum + 5 + name.length + value.length, 0)));
  for (const [name, value] of pairs) {
    writer.writeU8(PROPERTY.userProperty);
    writer.writeU16(name.length);
    writer.writeBytes(Buffer.from(name), 0, name.length);
    writer.writeU16(value.length);
    writer.writeBytes(Buffer.from(value), 0, value.length);
  }
  return writer.bytes;
}

/** The topic that a record names: UTF-8, if it is one at all. Null: none. */
export function topicOf(batch: RecordBatch): Uint8Array | null {
  const { recordsBytes: bytes, keyOffset, keyLength } = batch;
  return topicHeaderOf(batch) ?? (keyLength > 0 ? bytes.subarray(keyOffset, keyOffset + keyLength) : null);
}

/** The value of the record's `mqtt:topic` header; null if it has none, or one that was copied from another message. */
export function topicHeaderOf(batch: RecordBatch): Uint8Array | null {
  return batch.headersCount === 0 ? null : found.read(batch).topic;
}

/** The value of the record's `mq:source` header, or 0. */
export function sourceMarkOf(batch: RecordBatch): number {
  return found.read(batch).sourceMark;
}

/** Whether a record says that its topic has no retained message any more. */
export function clearsRetained(batch: RecordBatch): boolean {
  return batch.valueLength < 0 && found.read(batch).retain === 1;
}

/** Whether a record is too long to be made a packet of: compressed it may have been short. @param packetBytesMax of the settings. */
export function isTooLong(batch: RecordBatch, packetBytesMax: number): boolean {
  const { valueLength, headersLength } = batch;
  const room = Math.max(packetBytesMax, PACKET_BYTES_ROOM) - valueLength;
  if (headersLength > 2 * room) return true;
  return headersLength * PROPERTY_GROWTH_MAX > room && found.read(batch).propertiesLength > room;
}

/**
 * The record that a batch is positioned at; null if it is no message for MQTT clients (a tombstone, or no topic name can be made of it).
 * @param more encoded properties beside its own. @param named its topic, whatever the record says.
 */
export function messageOf(
  batch: RecordBatch,
  nowMs: number,
  more: Uint8Array = NOTHING,
  named: Uint8Array | null = null,
): LoggedMessage | null {
  const headers = readMessage(batch, named);
  if (headers === null) return null;
  const { topicOffset, topicLength, qos, retain, expiresAtMs, notFor, own, publisher, tenant, tenantNumber, origin } = headers;
  const topic = named ?? batch.recordsBytes.subarray(topicOffset, topicOffset + topicLength);
  const frame = writeFrame(null, batch, headers, nowMs, more, named);
  return { topic, qos, retain, frame, expiresAtMs, notFor, own, receivedAtMs: batch.timestamp, publisher, tenant, tenantNumber, origin };
}

/**
 * Reads the headers of the record that a batch is positioned at. They are valid until the next call of a function of this file that
 * reads headers. @returns null where `messageOf` does.
 */
export function readMessage(batch: RecordBatch, named: Uint8Array | null = null): FoundHeaders | null {
  if (batch.valueLength < 0) return null;
  found.read(batch, named);
  const topicLength = named === null ? found.topicLength : named.length;
  return topicLength === 0 || topicLength > FIELD_BYTES_MAX ? null : found;
}

/** Writes the frame of `messageOf` straight into a sink. @param headers the result of `readMessage` for this record. */
export function addMessage(
  frames: FrameSink,
  batch: RecordBatch,
  headers: FoundHeaders,
  nowMs: number,
  named: Uint8Array | null = null,
): void {
  writeFrame(frames, batch, headers, nowMs, NOTHING, named);
}

/** Writes a PUBLISH into the sink, or into memory of its own if there is no sink. @returns the memory that was written to. */
function writeFrame(
  sink: FrameSink | null,
  batch: RecordBatch,
  headers: FoundHeaders,
  nowMs: number,
  more: Uint8Array,
  named: Uint8Array | null,
): Uint8Array {
  const { recordsBytes: bytes, valueOffset, valueLength } = batch;
  const { qos, retain } = headers;
  const topicLength = named === null ? headers.topicLength : named.length;
  const propertiesLength = headers.propertiesLength + more.length;
  const remaining = 2 + topicLength + (qos > 0 ? 2 : 0) + varintLength(propertiesLength) + propertiesLength + valueLength;
  const length = 1 + varintLength(remaining) + remaining;
  const writer = sink === null ? new WireWriter(new Uint8Array(length)) : sink.open(length);
  const end = writer.position + length;
  writer.writeU8((PACKET.publish << 4) | (qos << PUBLISH_QOS_SHIFT) | retain);
  writer.writeVarint(remaining);
  writer.writeU16(topicLength);
  writer.writeBytes(named ?? bytes, named === null ? headers.topicOffset : 0, topicLength);
  if (qos > 0) writer.writeU16(1);
  writer.writeVarint(propertiesLength);
  headers.writeProperties(writer, nowMs);
  if (more.length > 0) writer.writeBytes(more, 0, more.length);
  writer.writeBytes(bytes, valueOffset, valueLength);
  assert(writer.position === end, 'the frame is as long as computed');
  return writer.bytes;
}

/** Most are: QoS 1, the key is the topic, and there is nothing else to say but when it came. */
export function isPlainRecord(batch: RecordBatch): boolean {
  const { headersCount, valueLength, keyLength } = batch;
  if (valueLength < 0 || keyLength <= 0) return false;
  return headersCount === 0 || (headersCount === 1 && isOrderHeader(batch.recordsBytes, batch.headersOffset));
}

/** When the message came, in microseconds since the epoch: to the millisecond where the record does not say more. */
export function orderOf(batch: RecordBatch): number {
  const base = batch.timestamp * 1000;
  return hasOrder(batch) ? base + readOrder(batch.recordsBytes, batch.headersOffset) : base;
}

export function hasOrder({ headersCount, recordsBytes, headersOffset }: RecordBatch): boolean {
  return headersCount > 0 && isOrderHeader(recordsBytes, headersOffset);
}

/** The frame that `messageOf` makes of a plain record, without making an object. @returns false if the key is no topic. */
export function addPlainRecord(frames: FrameSink, batch: RecordBatch): boolean {
  const { recordsBytes: bytes } = batch;
  return frames.addPlain(PLAIN_FIRST_BYTE, bytes, batch.keyOffset, batch.keyLength, bytes, batch.valueOffset, batch.valueLength);
}

const PLAIN_FIRST_BYTE: number = (PACKET.publish << 4) | (1 << PUBLISH_QOS_SHIFT);
/** A producer's timestamp may be beyond what a Date can be. */
const DATE_MS_MAX = 8.64e15;
/** Of a header that becomes a property: three bytes may become twenty. */
const PROPERTY_GROWTH_MAX = 7;
const NOTHING: Uint8Array = new Uint8Array(0);

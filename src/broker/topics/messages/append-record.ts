import { assert } from '../../../base/assert.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import type { OpenBatch, RecordBatch } from '../../../journal/ports.js';
import { addressChecksumAt, messageChecksum, writeChecksum } from '../../../journal/record-checksum.js';
import { behindTopicOf, frameLength, topicOffsetOf } from '../../../wire/frame/frame.js';
import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import type { LogTarget } from '../../core/model.js';
import { markOpenBatch } from '../publish/trusted-batch.js';
import { KeyBuilder } from '../streams/key-template.js';
import { HEADER } from './header-names.js';
import { LeadingProperties } from './leading-properties.js';
import { plainHeadersOf } from './plain-headers.js';
import { forEachUserProperty, RecordHeaders } from './record-headers.js';

/*
  PUBLISH frames become records of the log; record.ts makes frames of them again.

    key    the stream's key template, by default the topic        value   the payload; null only where a retained message is deleted
    headers   see header-names.ts                                 timestamp   when it came
*/

/** Offset and length of the payloads of a run. */
let places = new Int32Array(512);
const headers = new RecordHeaders();
const leading = new LeadingProperties();
/** The texts of a frame are checked where it enters the broker. */
const view = new PublishView(false);
/** The key of the records that are being appended. */
const key = { bytes: new Uint8Array(0) as Uint8Array, offset: 0, length: 0 };
const builtKey = new KeyBuilder();

/** What a record says of how it came. */
export interface Arrival {
  /** By the clock that all shards share; 0: nobody may wait for it. */
  readonly orderUs: number;
  /** The durable session that published it, if it has a subscription with No Local; 0: none. */
  readonly own: number;
  /** It gets it all the same, by its other subscriptions. */
  readonly isForOwn: boolean;
  /** See origin.ts. Null unless the stream stores it. */
  readonly origin: Uint8Array | null;
  /** The value of `mq:source`, or 0. It needs an `orderUs`, and `appendPlainRun` does not take it. */
  readonly sourceMark: number;
  /** The value of `mq:tenant-no`, for `appendFrame`. */
  readonly tenantNumber?: number;
}

/** The batch that records are written to. */
export type RecordSink = Pick<OpenBatch, 'writer' | 'added'>;

export const UNTOLD: Arrival = { orderUs: 0, own: 0, isForOwn: false, origin: null, sourceMark: 0 };

/** Appends one frame with QoS 1 whose record needs no header. @returns false if it is another kind of frame, and was not appended. */
export function appendBareFrame(
  batch: RecordSink,
  bytes: Uint8Array,
  offset: number,
  length: number,
  version: 4 | 5,
  nowMs: number,
): boolean {
  const topic = topicOffsetOf(bytes, offset);
  const topicLength = (bytes[topic - 2] << 8) | bytes[topic - 1];
  const payload = topic + topicLength + (version === 5 ? 3 : 2); // The packet id, and a properties length of 0.
  if ((bytes[offset] & 0b111) !== 0b010 || (version === 5 && bytes[payload - 1] !== 0)) return false;
  if (!batch.writer.appendShort(nowMs, bytes, topic, topicLength, payload, offset + length - payload)) return false;
  batch.added(1);
  return true;
}

/** Appends the frames of a run without properties. No object is made per message. */
export function appendPlainRun(
  batch: RecordSink,
  target: LogTarget,
  bytes: Uint8Array,
  offset: number,
  count: number,
  version: 4 | 5,
  nowMs: number,
  arrival: Arrival,
): void {
  const first = bytes[offset];
  const qos = (first >> 1) & 3;
  selectKey(target, bytes, offset);
  const { writer } = batch;
  const plain = isUsual(target, arrival) ? plainHeadersOf(first) : null;
  if (plain === null) {
    headers.begin();
    addFlags(qos, first & 1, target, bytes, offset, nowMs, arrival);
    addOrigin(batch, arrival);
  } else plain.prepare(arrival.orderUs, nowMs);
  const checksumAt = plain === null ? headers.addWrote() : plain.checksumAt;
  if (plain === null) headers.finish();
  const { bytes: said, start: saidAt, end: saidEnd } = plain ?? headers;
  const saidLength = saidEnd - saidAt;
  let position = offset;
  const behindTopic = (qos > 0 ? 2 : 0) + (version === 5 ? 1 : 0); // Packet id; a properties length of 0.
  if (places.length < 2 * count) places = new Int32Array(4 * count);
  for (let i = 0; i < count; i += 1) {
    const length = frameLength(bytes, position);
    const payload = behindTopicOf(bytes, position) + behindTopic;
    const end = position + length;
    assert(payload <= end, 'the transport checked the frame');
    places[2 * i] = payload;
    places[2 * i + 1] = end - payload;
    position = end;
  }
  if (checksumAt < 0 && count > 2) {
    const keyBytes = key.bytes.subarray(key.offset, key.offset + key.length);
    writer.appendRun(nowMs, keyBytes, said.subarray(saidAt, saidAt + saidLength), bytes, places, count);
  } else {
    // Each record has its own checksum in the headers that the run shares otherwise.
    const isDeferred = checksumAt >= 0 && target.keyIsTopic;
    const address = checksumAt < 0 || isDeferred ? -1 : addressOf(bytes, offset);
    for (let i = 0; i < count; i += 1) {
      if (address >= 0) writeChecksum(said, checksumAt, messageChecksum(address, bytes, places[2 * i], places[2 * i + 1]));
      writer.append(nowMs, key.bytes, key.offset, key.length, bytes, places[2 * i], places[2 * i + 1], said, saidAt, saidLength);
      if (isDeferred) writer.deferChecksum(key.length, places[2 * i + 1], saidLength, checksumAt - saidAt);
    }
  }
  batch.added(count);
}

/** Whether the record needs no header for its topic, its session or its origin. */
function isUsual({ keyIsTopic }: LogTarget, { own, origin }: Arrival): boolean {
  return keyIsTopic && own === 0 && origin === null;
}

/** Points `key` at the key with which the frame at `offset` is stored. */
function selectKey(target: LogTarget, bytes: Uint8Array, offset: number): void {
  const from = topicOffsetOf(bytes, offset);
  const to = behindTopicOf(bytes, offset);
  key.offset = target.keyIsTopic ? from : 0;
  if (target.keyIsTopic) {
    key.bytes = bytes;
    key.length = to - from;
  } else if (target.keyTemplate === undefined) {
    key.bytes = target.key;
    key.length = target.key.length;
  } else {
    builtKey.build(target.keyTemplate, bytes, from, to);
    key.bytes = builtKey.bytes;
    key.length = builtKey.length;
  }
}

/** The checksum of the frame's topic and of the selected key. */
function addressOf(bytes: Uint8Array, offset: number): number {
  const topic = topicOffsetOf(bytes, offset);
  return addressChecksumAt(bytes, topic, behindTopicOf(bytes, offset) - topic, key.bytes, key.offset, key.length);
}

/** Appends one frame of MQTT 5 with whatever properties it has. */
export function appendFrame(
  batch: RecordSink,
  target: LogTarget,
  bytes: Uint8Array,
  offset: number,
  length: number,
  version: 4 | 5,
  nowMs: number,
  arrival: Arrival = UNTOLD,
): void {
  selectKey(target, bytes, offset);
  headers.begin();
  let payloadAt: number;
  if (version === 5 && isUsual(target, arrival) && leading.read(bytes, offset, length, nowMs)) {
    addOrder(arrival, nowMs);
    headers.addKept(leading.headers);
    payloadAt = leading.payloadAt;
    forEachUserProperty(bytes, leading.usersAt, payloadAt, headers.addUser);
  } else {
    decodePublishProperties(bytes, offset, length, version, view);
    addFlags(view.qos, view.isRetained ? 1 : 0, target, bytes, offset, nowMs, arrival);
    addOrigin(batch, arrival);
    headers.addProperties(view, bytes, nowMs);
    payloadAt = view.payloadOffset;
  }
  const payloadLength = offset + length - payloadAt;
  const checksumAt = headers.addWrote();
  if (checksumAt >= 0 && !target.keyIsTopic)
    writeChecksum(headers.bytes, checksumAt, messageChecksum(addressOf(bytes, offset), bytes, payloadAt, payloadLength));
  headers.finish();
  batch.writer.append(
    nowMs,
    key.bytes,
    key.offset,
    key.length,
    bytes,
    payloadAt,
    payloadLength,
    headers.bytes,
    headers.start,
    headers.end - headers.start,
  );
  if (checksumAt >= 0 && target.keyIsTopic)
    batch.writer.deferChecksum(key.length, payloadLength, headers.end - headers.start, checksumAt - headers.start);
  batch.added(1);
}

/** What a delayed message has beside its frame. */
export interface DelayedFacts {
  readonly nowMs: number;
  readonly dueMs: number;
  readonly publisher: string;
  readonly tenant: string;
  readonly tenantNumber?: number;
  readonly origin?: Uint8Array | null;
}

/**
 * A message that is published at `dueMs`: until then its record waits with the topic as its key, and its expiry counts from there on.
 * @returns the size that `delayedBytesOf` gives for the record.
 */
export function appendDelayed(
  batch: OpenBatch,
  frame: Uint8Array,
  version: 4 | 5,
  { nowMs, dueMs, publisher, tenant, tenantNumber = 0, origin = null }: DelayedFacts,
): number {
  decodePublishProperties(frame, 0, frame.length, version, view);
  headers.begin();
  if (view.qos !== 1) headers.addText(HEADER.qos, String(view.qos));
  if (view.isRetained) headers.addText(HEADER.retain, '1');
  headers.addText(HEADER.deliverAt, String(dueMs));
  headers.addText(HEADER.publisher, publisher);
  if (origin !== null) headers.add(HEADER.origin, origin, 0, origin.length);
  if (tenant !== DEFAULT_TENANT) headers.addText(HEADER.tenant, tenant);
  if (tenantNumber > 0) headers.addNumber(HEADER.tenantNumber, tenantNumber);
  headers.addProperties(view, frame, dueMs);
  headers.finish();
  const { topicOffset, topicLength, payloadOffset, payloadLength } = view;
  const { bytes, start, end } = headers;
  batch.writer.append(nowMs, frame, topicOffset, topicLength, frame, payloadOffset, payloadLength, bytes, start, end - start);
  batch.added(1);
  return topicLength + payloadLength + end - start;
}

/** The size with which a delayed message counts to the storage quota: its key, value and headers. */
export function delayedBytesOf({ keyLength, valueLength, headersAt, headersOffset, headersLength }: RecordBatch): number {
  return keyLength + valueLength + headersOffset + headersLength - headersAt;
}

/** Appends that the key has no value any more: a retained message was deleted. */
export function appendTombstone(batch: OpenBatch, key: Uint8Array, nowMs: number, arrival: Arrival = UNTOLD): void {
  headers.begin();
  addOrder(arrival, nowMs);
  headers.finish();
  batch.writer.append(nowMs, key, 0, key.length, null, 0, 0, headers.bytes, headers.start, headers.end - headers.start);
  batch.added(1);
}

function addOrigin(batch: RecordSink, { origin }: Arrival): void {
  if (origin === null) return;
  headers.add(HEADER.origin, origin, 0, origin.length);
  markOpenBatch(batch.writer);
}

/** The order must be the first header, where `isPlainRecord` and `orderOf` look for it. */
function addOrder({ orderUs, sourceMark, tenantNumber = 0 }: Arrival, nowMs: number): void {
  if (orderUs > 0) headers.addOrder(orderUs - nowMs * 1000);
  if (sourceMark > 0) headers.addNumber(HEADER.source, sourceMark);
  if (tenantNumber > 0) headers.addNumber(HEADER.tenantNumber, tenantNumber);
}

function addFlags(
  qos: number,
  retain: number,
  target: LogTarget,
  bytes: Uint8Array,
  offset: number,
  nowMs: number,
  arrival: Arrival,
): void {
  const { own, isForOwn } = arrival;
  addOrder(arrival, nowMs);
  if (qos !== 1) headers.addNumber(HEADER.qos, qos);
  if (retain === 1) headers.addText(HEADER.retain, '1');
  if (own > 0) headers.addNumber(isForOwn ? HEADER.own : HEADER.notFor, own);
  if (target.keyIsTopic) return;
  const topic = topicOffsetOf(bytes, offset);
  headers.add(HEADER.topic, bytes, topic, behindTopicOf(bytes, offset) - topic);
}

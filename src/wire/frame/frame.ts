import { assert } from '../../base/assert.js';
import { hashOfBytes } from '../../base/fnv.js';

/*
  Walking over complete PUBLISH frames that the transport has checked:

    first byte | remaining length (1-4) | topic length (2) | topic | packet id (2, QoS > 0) | MQTT 5: properties | payload
*/

/** Length of the fixed header of the frame at `offset`: 2 to 5 bytes. */
export function fixedHeaderLength(bytes: Uint8Array, offset: number): number {
  if (bytes[offset + 1] < 0x80) return 2;
  return bytes[offset + 2] < 0x80 ? 3 : longHeaderLength(bytes, offset);
}

function longHeaderLength(bytes: Uint8Array, offset: number): number {
  let length = 4;
  while (bytes[offset + length - 1] >= 0x80) length += 1;
  assert(length <= 5, 'the transport checked the remaining length');
  return length;
}

/** Length of the whole frame at `offset`. */
export function frameLength(bytes: Uint8Array, offset: number): number {
  const first = bytes[offset + 1];
  if (first < 0x80) return 2 + first;
  let value = first & 0x7f;
  let shift = 7;
  let position = offset + 2;
  for (;;) {
    const byte = bytes[position];
    position += 1;
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) return position - offset + value;
    shift += 7;
    assert(shift <= 21, 'the transport checked the remaining length');
  }
}

/** Length in bytes of `count` frames from `offset`. */
export function framesLength(bytes: Uint8Array, offset: number, count: number): number {
  let position = offset;
  for (let i = 0; i < count; i += 1) position += frameLength(bytes, position);
  return position - offset;
}

/** Of one frame of MQTT 5 with QoS > 0, `length` bytes long: what topic, properties and payload have, for limits that are about messages. */
export function contentLength(bytes: Uint8Array, offset: number, length: number): number {
  return length - fixedHeaderLength(bytes, offset) - CONTENT_HEAD_BYTES;
}

/** Length of the topic, packet id, length of no properties. */
const CONTENT_HEAD_BYTES = 5;

/** Where the topic's bytes begin. */
export function topicOffsetOf(bytes: Uint8Array, offset: number): number {
  return offset + fixedHeaderLength(bytes, offset) + 2;
}

/** Where what follows the topic begins. */
export function behindTopicOf(bytes: Uint8Array, offset: number): number {
  const topic = topicOffsetOf(bytes, offset);
  return topic + ((bytes[topic - 2] << 8) | bytes[topic - 1]);
}

/** UTF-8, in the memory of the frame; empty: it has an alias. */
export function topicBytesOf(bytes: Uint8Array, offset: number): Uint8Array {
  return bytes.subarray(topicOffsetOf(bytes, offset), behindTopicOf(bytes, offset));
}

export function topicOfFrame(bytes: Uint8Array, offset: number): string {
  return textOfRange(bytes, topicOffsetOf(bytes, offset), behindTopicOf(bytes, offset));
}

/** Whether a frame of MQTT 5 has no properties. */
export function isPlainFrame(bytes: Uint8Array, offset: number): boolean {
  return bytes[behindTopicOf(bytes, offset) + (((bytes[offset] >> 1) & 3) > 0 ? 2 : 0)] === 0;
}

/**
 * Counts the payload bytes of `count` frames that are `length` bytes long, for statistics. If all can be as long as the first, they are
 * taken to be like it, so that a uniform run costs nothing for each message.
 */
export function payloadBytesOf(bytes: Uint8Array, offset: number, length: number, count: number, version: 4 | 5): number {
  if (frameLength(bytes, offset) * count === length) return payloadLength(bytes, offset, version) * count;
  let sum = 0;
  for (let at = offset; at < offset + length; at += frameLength(bytes, at)) sum += payloadLength(bytes, at, version);
  return sum;
}

function payloadLength(bytes: Uint8Array, offset: number, version: 4 | 5): number {
  let payload = behindTopicOf(bytes, offset) + (((bytes[offset] >> 1) & 3) > 0 ? 2 : 0);
  // Properties begin with their length, as a frame does behind its first byte.
  if (version === 5) payload += frameLength(bytes, payload - 1) - 1;
  return offset + frameLength(bytes, offset) - payload;
}

/** Packet id of a frame with QoS > 0. */
export function packetIdOf(bytes: Uint8Array, offset: number): number {
  const at = behindTopicOf(bytes, offset);
  return (bytes[at] << 8) | bytes[at + 1];
}

/** QoS in a frame's first byte. */
export function qosOf(firstByte: number): 0 | 1 | 2 {
  const qos = (firstByte >> 1) & 3;
  assert(qos !== 3, 'the transport refuses QoS 3');
  return qos as 0 | 1 | 2;
}

/** Hash of a frame's topic, as its publisher's shard has it from its plan. */
export function topicHashOf(bytes: Uint8Array, offset: number): number {
  return hashOfBytes(bytes, topicOffsetOf(bytes, offset), behindTopicOf(bytes, offset));
}

/** Decodes a range of UTF-8 bytes, such as a topic. */
export function textOfRange(bytes: Uint8Array, from: number, to: number): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset + from, to - from).toString();
}

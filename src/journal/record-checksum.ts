import { checksum } from '../storage/checksum.js';

/* A checksum that identifies a message by its topic, key and value, wherever its record is copied to. */

/** The number of hexadecimal digits of a checksum in a header. */
export const CHECKSUM_DIGITS = 8;
const HEX: Uint8Array = Buffer.from('0123456789abcdef');

/** The part that covers topic and key. The records of a run share it. */
export function addressChecksum(topic: Uint8Array, key: Uint8Array): number {
  return addressChecksumAt(topic, 0, topic.length, key, 0, key.length);
}

/** Computes `addressChecksum` over ranges of bytes, so that the caller needs no views. */
export function addressChecksumAt(
  topic: Uint8Array,
  topicOffset: number,
  topicLength: number,
  key: Uint8Array,
  keyOffset: number,
  keyLength: number,
): number {
  const ofTopic = checksum(topic, topicOffset, topicOffset + topicLength, topicLength * 0x1_0000 + (keyLength & 0xffff));
  return checksum(key, keyOffset, keyOffset + keyLength, ofTopic);
}

/** Continues the checksum of the address over the value. */
export function messageChecksum(address: number, value: Uint8Array, offset: number, length: number): number {
  return checksum(value, offset, offset + length, address);
}

export function writeChecksum(bytes: Uint8Array, at: number, value: number): void {
  for (let digit = 0; digit < CHECKSUM_DIGITS; digit += 1) bytes[at + digit] = HEX[(value >>> (28 - 4 * digit)) & 0xf];
}

/** Whether the value of a `mqtt:wrote` header has `value` at `at`. */
export function hasChecksum(wrote: Uint8Array, at: number, value: number): boolean {
  for (let digit = 0; digit < CHECKSUM_DIGITS; digit += 1) if (wrote[at + digit] !== HEX[(value >>> (28 - 4 * digit)) & 0xf]) return false;
  return true;
}

import { checksum } from '../storage/checksum.js';

/* A checksum that identifies a message by its topic, key and value, wherever its record is copied to. */

/** The part that covers topic and key. The records of a run share it. */
export function addressChecksum(topic: Uint8Array, key: Uint8Array): number {
  return checksum(key, 0, key.length, checksum(topic, 0, topic.length, topic.length * 0x1_0000 + (key.length & 0xffff)));
}

/** Continues the checksum of the address over the value. */
export function messageChecksum(address: number, value: Uint8Array, offset: number, length: number): number {
  return checksum(value, offset, offset + length, address);
}

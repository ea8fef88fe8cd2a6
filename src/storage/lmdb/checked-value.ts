import { checksum } from '../checksum.js';

/*
  A footer, or a row of the table, as it is stored: its value, then the CRC-32C of key and value, u32 big-endian. What they say decides which
  offsets are given next and which entries are read, so a wrong one must not be believed. Entries have a checksum of their own.
*/

const CRC_BYTES = 4;

/** @param key as it is stored. */
export function storedValue(key: Uint8Array, value: Uint8Array): Buffer {
  const stored = Buffer.allocUnsafe(value.length + CRC_BYTES);
  stored.set(value);
  stored.writeUInt32BE(sumOf(key, value, value.length), value.length);
  return stored;
}

export function isWhole(key: Uint8Array, stored: Uint8Array): boolean {
  const length = stored.length - CRC_BYTES;
  return length >= 0 && storedSum(stored, length) === sumOf(key, stored, length);
}

/** Like `isWhole`, for a stored value that directly follows its key in a page. */
export function isWholeRow(page: Uint8Array, keyAt: number, keyEnd: number, storedLength: number): boolean {
  const sumAt = keyEnd + storedLength - CRC_BYTES;
  return sumAt >= keyEnd && storedSum(page, sumAt) === checksum(page, keyAt, sumAt);
}

/** Of one that is whole. */
export function contentOf(stored: Uint8Array): Uint8Array {
  return stored.subarray(0, stored.length - CRC_BYTES);
}

function storedSum(bytes: Uint8Array, at: number): number {
  return ((bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3]) >>> 0;
}

function sumOf(key: Uint8Array, value: Uint8Array, length: number): number {
  return checksum(value, 0, length, checksum(key, 0, key.length));
}

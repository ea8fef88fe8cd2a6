import { crc32c } from '../../wire/crc32c.js';
import { HEADER } from './header-names.js';

/*
  Delivery headers decide where and how a record is delivered to MQTT clients. Kafka Streams, Connect and Spring copy all headers of an
  input record to their output, so a command would go to the topic of the reading that caused it, and be retained or expire with it.
  The broker therefore follows the delivery headers that it writes with one more header:

    mqtt:wrote   checksum of topic, key and value | fingerprint of each delivery header        8 hexadecimal digits each

  On a record with another checksum, the headers that stand before `mqtt:wrote` and have one of its fingerprints were only copied, and
  are ignored. A header that a producer appends or changes applies. An unchanged record, as MirrorMaker copies it, keeps them all.

  The name `mqtt:wrote` sorts after the other names, and lands in the last bucket of a java.util.HashMap of up to 32, so it also stays
  last in frameworks that keep headers in a map.
*/

export const CHECKSUM_DIGITS = 8;

const HEX: Uint8Array = Buffer.from('0123456789abcdef');
const NAMES = [HEADER.topic, HEADER.qos, HEADER.retain, HEADER.expiresAt, HEADER.payloadFormat, HEADER.notFor, HEADER.own];
/** Checksums of the names, with which their fingerprints begin. */
const SEEDS: ReadonlyMap<string, number> = new Map(NAMES.map((name) => [name, crc32c(Buffer.from(name), 0, name.length)]));

export interface DeliveryHeader {
  readonly name: string;
  readonly value: Uint8Array;
}

export function isDeliveryHeader(name: string): boolean {
  return SEEDS.has(name);
}

/** Returns the checksum with which the fingerprint of a delivery header begins, or null for any other name. */
export function fingerprintSeedOf(name: string): number | null {
  return SEEDS.get(name) ?? null;
}

export function fingerprintOf(name: string, value: Uint8Array, offset: number, length: number): number {
  return crc32c(value, offset, offset + length, SEEDS.get(name));
}

export function writeChecksum(bytes: Uint8Array, at: number, value: number): void {
  for (let digit = 0; digit < CHECKSUM_DIGITS; digit += 1) bytes[at + digit] = HEX[(value >>> (28 - 4 * digit)) & 0xf];
}

/** Whether the value of a `mqtt:wrote` header has `value` at `at`. */
export function hasChecksum(wrote: Uint8Array, at: number, value: number): boolean {
  for (let digit = 0; digit < CHECKSUM_DIGITS; digit += 1) if (wrote[at + digit] !== HEX[(value >>> (28 - 4 * digit)) & 0xf]) return false;
  return true;
}

/**
 * Removes the headers that the broker wrote for another message. Each fingerprint removes one header.
 * @param before how many of `headers` stand before `mqtt:wrote`.
 */
export function withoutCopied(headers: readonly DeliveryHeader[], before: number, wrote: Uint8Array): DeliveryHeader[] {
  const unused: number[] = [];
  for (let place = 1; place <= NAMES.length && place * CHECKSUM_DIGITS < wrote.length; place += 1) unused.push(place * CHECKSUM_DIGITS);
  return headers.filter(({ name, value }, index) => {
    if (index >= before) return true;
    const fingerprint = fingerprintOf(name, value, 0, value.length);
    const found = unused.findIndex((at) => hasChecksum(wrote, at, fingerprint));
    if (found >= 0) unused.splice(found, 1);
    return found < 0;
  });
}

import { crc32c } from '../../../wire/crc32c.js';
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

const NAMES = [HEADER.topic, HEADER.qos, HEADER.retain, HEADER.expiresAt, HEADER.payloadFormat, HEADER.notFor, HEADER.own];
/** Checksums of the names, with which their fingerprints begin. */
const SEEDS: ReadonlyMap<string, number> = new Map(NAMES.map((name) => [name, crc32c(Buffer.from(name), 0, name.length)]));

/** A reader looks at no more fingerprints than the broker can have written. */
export const FINGERPRINTS_MAX: number = NAMES.length;

/** Returns the checksum with which the fingerprint of a delivery header begins, or null for any other name. */
export function fingerprintSeedOf(name: string): number | null {
  return SEEDS.get(name) ?? null;
}

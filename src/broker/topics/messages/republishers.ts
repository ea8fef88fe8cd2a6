import type { RecordBatch } from '../../../journal/ports.js';
import { PROPERTY } from '../../../wire/frame/constants.js';
import { HeaderScan } from './header-scan.js';
import { REPUBLISHERS_HEADER } from './ports.js';

const scan = new HeaderScan();

/**
 * Turns the list of sinks that have republished a record into a user property of MQTT 5. A binding of `amq.topic` may bring the message to
 * a stream that one of them reads, and without the list that sink would republish it for ever.
 * @param batch a batch that the broker has made, positioned at the record. @returns null if no sink has republished it.
 */
export function republishersProperty(batch: RecordBatch): Uint8Array | null {
  scan.read(batch, null, true);
  const names = scan.ownHeaders?.find(([name]) => name === REPUBLISHERS_HEADER)?.[1];
  if (names === undefined) return null;
  const withLength = (bytes: Uint8Array): Uint8Array[] => [Uint8Array.of(bytes.length >> 8, bytes.length & 0xff), bytes];
  return Buffer.concat([Uint8Array.of(PROPERTY.userProperty), ...withLength(Buffer.from(REPUBLISHERS_HEADER)), ...withLength(names)]);
}

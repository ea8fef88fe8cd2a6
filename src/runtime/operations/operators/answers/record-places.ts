import { BrokerError } from '../../../../base/errors.js';
import type { Offset, StreamId } from '../../../../journal/ports.js';
import { ambiguityOfDuration, parseDuration } from '../../../../settings/units.js';
import { cursorOf, partsOf } from './pages.js';

/*
  Where an answer with records goes on: a place in each partition, as text that fits into an address.

    number of the stream, `0.1a 3.zz`      partition and offset, both with 36 digits. Partitions that begin at 0 are left out
*/

/** Partitions with a place of their own: a request has 16 kB for all. */
const PLACES_MAX = 500;
const RADIX = 36;
/** Smaller numbers are offsets, greater ones milliseconds: this is in 1973. */
const OFFSET_MAX = 100_000_000_000;

export type RecordsStart =
  | { readonly kind: 'latest' }
  | { readonly kind: 'earliest' }
  | { readonly kind: 'offset'; readonly offset: Offset }
  | { readonly kind: 'time'; readonly timestampMs: number };

/** @throws BrokerError RMQ-1036. */
export function startOf(from: string, nowMs: number, field: 'from' | 'until' = 'from'): RecordsStart {
  if (from === 'latest' || from === 'earliest') return { kind: from };
  if (/^\d{1,15}$/.test(from)) {
    const value = Number(from);
    return value < OFFSET_MAX ? { kind: 'offset', offset: value } : { kind: 'time', timestampMs: value };
  }
  const ambiguity = ambiguityOfDuration(from);
  if (ambiguity !== null) throw new BrokerError('RMQ-1036', `(${field}: ${ambiguity})`);
  const ago = parseDuration(from);
  if (ago !== null) return { kind: 'time', timestampMs: nowMs - ago };
  const timestampMs = /^\d{4}-\d\d-\d\d/.test(from) ? Date.parse(from) : Number.NaN;
  if (Number.isNaN(timestampMs)) throw new BrokerError('RMQ-1036', `(${field}: must be earliest, latest, an offset or a time)`);
  return { kind: 'time', timestampMs };
}

/** @throws BrokerError RMQ-1036 if there are too many. */
export function placesText(stream: StreamId, places: readonly (readonly [partition: number, offset: Offset])[]): string {
  const said = places.filter(([, offset]) => offset > 0);
  if (said.length > PLACES_MAX)
    throw new BrokerError('RMQ-1036', `(partition: more than ${PLACES_MAX} partitions have records; name one of them)`);
  return cursorOf(String(stream), said.map((place) => place.map((part) => part.toString(RADIX)).join('.')).join(' '));
}

/** Offsets by partition. @throws BrokerError RMQ-1036 if it is no such text, RMQ-1023 if it is of another stream. */
export function placesOf(text: string, stream: StreamId): ReadonlyMap<number, Offset> {
  const [of, said] = partsOf(text, 2);
  if (of !== String(stream)) throw new BrokerError('RMQ-1023', '(the stream was deleted and created again; start from the first page)');
  return new Map(
    said.split(' ').flatMap((place): [number, Offset][] => {
      const [partition, offset] = place.split('.').map((part) => Number.parseInt(part, RADIX));
      return Number.isSafeInteger(partition) && Number.isSafeInteger(offset) ? [[partition, offset]] : [];
    }),
  );
}

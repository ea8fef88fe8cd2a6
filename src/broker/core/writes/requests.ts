import type { GroupId } from '../../../journal/ports.js';
import type { RequestKind } from '../peers/ports.js';
import type { WriteKind, WriteResult } from './ports.js';

/** A number refers to a value that the request has earlier, and counts only those that are not numbers. */
export type SentValue = Uint8Array | number;

/** The nodes of a cluster exchange this shape. The front will never again send a write of the line with a number below `oldest`. */
export type SentWrite<Body> = readonly [
  group: GroupId,
  line: string,
  number: number,
  oldest: number,
  body: Body,
  values?: readonly SentValue[],
];

export const NO_VALUES: readonly Uint8Array[] = [];

export type WriteAnswer<Outcome> = WriteResult<Outcome> | 'postponed';

export type WriteRequest<Body, Outcome> = RequestKind<readonly SentWrite<Body>[], readonly WriteAnswer<Outcome>[]>;

export function requestOf<Body, Outcome>({ name, pooledBytesOf }: WriteKind<Body, Outcome>): WriteRequest<Body, Outcome> {
  return { name, whenLeadEnds: 'stay-open', failsWhenDown: true, isBulk: pooledBytesOf !== undefined };
}

/** @param earlier the values that the request has so far, with their numbers. New ones are added. */
export function packValues(values: readonly Uint8Array[], earlier: Map<Uint8Array, number>): SentValue[] {
  return values.map((value) => {
    const number = earlier.get(value);
    if (number === undefined) earlier.set(value, earlier.size);
    return number ?? value;
  });
}

/** @param earlier the values of the request's earlier writes. New ones are added. */
export function unpackValues(sent: readonly SentValue[], earlier: Uint8Array[]): Uint8Array[] {
  return sent.map((value) => {
    if (typeof value === 'number') return earlier[value];
    earlier.push(value);
    return value;
  });
}

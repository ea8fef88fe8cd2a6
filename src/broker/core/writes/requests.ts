import type { GroupId } from '../../../journal/ports.js';
import type { RequestKind } from '../peers/ports.js';
import type { WriteKind, WriteResult } from './ports.js';

/** The nodes of a cluster exchange this shape. The front will never again send a write of the line with a number below `oldest`. */
export type SentWrite<Body> = readonly [group: GroupId, line: string, number: number, oldest: number, body: Body];

export type WriteAnswer<Outcome> = WriteResult<Outcome> | 'postponed';

export type WriteRequest<Body, Outcome> = RequestKind<readonly SentWrite<Body>[], readonly WriteAnswer<Outcome>[]>;

export function requestOf<Body, Outcome>({ name, pooledBytesOf }: WriteKind<Body, Outcome>): WriteRequest<Body, Outcome> {
  return { name, whenLeadEnds: 'stay-open', failsWhenDown: true, isBulk: pooledBytesOf !== undefined };
}

import { pack, unpack } from 'msgpackr';
import type { GroupId } from '../../../../journal/ports.js';
import type { FrontKind, RequestKind } from '../../../core/peers/ports.js';
import type { Appended } from '../appended.js';
import type { BatchRequest, StoredBatch } from '../ports.js';

/*
  A bundle is one request with the batches that a front's producers sent to one leader in one turn. The nodes of a cluster exchange these
  shapes.

    front  --STORE_BUNDLE-->  leader
           <--EARLY_RESULTS--  only if some batches have results at the end of a turn while others still wait
           <--response-------  the remaining results
*/

/** `stream` is an index into the bundle's streams. */
export type BatchRow = readonly [
  id: number,
  stream: number,
  partition: number,
  group: GroupId,
  recordCount: number,
  maxTimestampMs: number,
  mayRetain: boolean | undefined,
  bytes: Uint8Array,
];
export type Bundle = [streams: string[], rows: BatchRow[]];
export type ResultRow = readonly [id: number, outcome: Appended, baseOffset: number, logStart: number, refusal: StoredBatch['refusal']];

export const STORE_BUNDLE: RequestKind<Bundle, readonly ResultRow[]> = {
  name: 'store-bundle',
  whenLeadEnds: 'stay-open',
  failsWhenDown: true,
  isBulk: true,
};
export const EARLY_RESULTS: FrontKind<readonly ResultRow[], never> = { name: 'bundle-results' };

/** The fields that all batches of a stream share. Each row replaces the partition and log group of the target. */
export type StreamFields = Pick<BatchRequest, 'tenant' | 'target' | 'topics'>;

/** The result is text, so that the leader can use it as the key of its cache. */
export function encodeStream({ tenant, target, topics }: StreamFields): string {
  return pack({ tenant, target: { ...target, partition: 0, group: 0 }, topics } satisfies StreamFields).toString('base64');
}

export function decodeStream(text: string): StreamFields {
  return unpack(Buffer.from(text, 'base64')) as StreamFields;
}

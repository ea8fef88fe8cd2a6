import { pack, unpack } from 'msgpackr';
import type { Offset, PartitionKey, StateTable } from '../ports.js';

/** Readers that retention waits for. A row has the holds of one reader in one log group. Its shape is part of the data format. */
export const HOLDS_TABLE = 'retention-holds';

export interface RetentionHold {
  /** The revision of the catalogue in which the reader is known to exist. */
  readonly revision: number;
  /** So many bytes of each partition may stay beyond its retention. */
  readonly bytesMax: number;
  readonly offsets: readonly (readonly [partition: PartitionKey, unreadFrom: Offset])[];
}

export interface PartitionHold {
  readonly offset: Offset;
  readonly bytesMax: number;
}

export function encodeHold({ revision, bytesMax, offsets }: RetentionHold): Uint8Array {
  return pack([revision, bytesMax, offsets]);
}

export function decodeHold(bytes: Uint8Array): RetentionHold {
  const [revision, bytesMax, offsets] = unpack(bytes) as [number, number, RetentionHold['offsets']];
  return { revision, bytesMax, offsets };
}

/** The hold of the slowest reader of each partition. */
export function holdsIn(table: StateTable): ReadonlyMap<PartitionKey, PartitionHold> {
  const holds = new Map<PartitionKey, PartitionHold>();
  for (const [, bytes] of table.entries()) {
    const { bytesMax, offsets } = decodeHold(bytes);
    for (const [key, offset] of offsets)
      if (offset < (holds.get(key)?.offset ?? Number.POSITIVE_INFINITY)) holds.set(key, { offset, bytesMax });
  }
  return holds;
}

/** @param expired the parts that retention would delete, oldest first. @returns the end of the last part that it may delete, or 0. */
export function heldStart(expired: readonly { readonly end: Offset; readonly bytes: number }[], hold: PartitionHold): Offset {
  let heldBytes = 0;
  for (const { end, bytes } of expired.toReversed()) {
    heldBytes += bytes;
    if (end <= hold.offset || heldBytes > hold.bytesMax) return end;
  }
  return 0;
}

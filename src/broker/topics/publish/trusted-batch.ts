import { AT, readI32, writeI32 } from '../../../journal/batch/layout.js';
import { sealBatch } from '../../../journal/batch/seal.js';
import type { BatchRequest } from './ports.js';

/*
  A batch that the broker has made of single messages (../records), or of runs with origins, has a mark, so that its readers can trust
  the reserved headers. The mark stands in the base sequence, which means nothing without a producer id. It is part of the data format.
*/
const MARK = -0x52_4d_51;
const NO_SEQUENCE = -1;

export function isTrusted(batch: Uint8Array): boolean {
  return readI32(batch, AT.baseSequence) === MARK;
}

export function markAsTrusted(batch: Uint8Array): void {
  setSequence(batch, MARK);
}

/** Marks a batch of runs. Their user properties never have a reserved name (messages/record-headers.ts). */
export function markOpenBatch(writer: { baseSequence: number }): void {
  writer.baseSequence = MARK;
}

/** Removes the mark from a batch that a producer has sent. */
export function withoutForgedMark(request: BatchRequest): BatchRequest {
  if (request.madeFor !== undefined || !isTrusted(request.bytes)) return request;
  const bytes = new Uint8Array(request.bytes);
  setSequence(bytes, NO_SEQUENCE);
  return { ...request, bytes };
}

function setSequence(batch: Uint8Array, sequence: number): void {
  writeI32(batch, AT.baseSequence, sequence);
  sealBatch(batch, 0, batch.length);
}

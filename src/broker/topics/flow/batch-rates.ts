import { AT, BATCH_HEAD_BYTES, LENGTH_EXCLUDES, readI32 } from '../../../journal/batch/layout.js';
import type { Connection } from '../clients/connection.js';
import type { ShardContext } from '../context.js';

/*
  Rates of clients whose messages come and go as whole batches. They are always taken and given, and the client is not read until that is due,
  whatever `on_excess` says: a protocol with batches has a word for waiting.
*/

/** Batches one behind the other. Nobody has checked them yet: whatever they say, there are no more records than bytes. */
export function countRecords(batches: Uint8Array): number {
  let count = 0;
  for (let at = 0; at + BATCH_HEAD_BYTES <= batches.length;) {
    count += Math.max(0, readI32(batches, at + AT.recordCount));
    at += LENGTH_EXCLUDES + Math.max(BATCH_HEAD_BYTES - LENGTH_EXCLUDES, readI32(batches, at + AT.batchLength));
  }
  return Math.min(count, batches.length);
}

/** @param batches what a client sent or gets. @returns for how many milliseconds it is not read. */
export function meterBatches(
  context: ShardContext,
  connection: Connection,
  direction: 'in' | 'out',
  batches: readonly (Uint8Array | { readonly length: number; readonly recordCount: number } | null)[],
): number {
  const { meter } = connection;
  if (meter === null || (direction === 'out' && !meter.limitsOutput)) return 0;
  let bytes = 0;
  let records = 0;
  for (const part of batches) {
    if (part === null) continue;
    bytes += part.length;
    records += part instanceof Uint8Array ? countRecords(part) : part.recordCount;
  }
  if (bytes === 0) return 0;
  const waitMs = direction === 'in' ? meter.takeInput(records, bytes, context.nowMs) : meter.takeOutput(records, bytes, context.nowMs);
  if (waitMs > 0) context.flow.throttle.holdForRate(connection, waitMs);
  return waitMs;
}

import { BrokerError } from '../../../base/errors.js';
import type { RunCall } from '../verb.js';

/** The control socket takes requests of up to 1 MiB. */
export const BATCH_BYTES_MAX = 1_000_000;
/** The name of an operation, and the punctuation around its fields. */
const ENVELOPE_BYTES = 64;

export function bytesOf({ fields }: { readonly fields: object }): number {
  return Buffer.byteLength(JSON.stringify(fields)) + ENVELOPE_BYTES;
}

/** Returns as many items as fit into one request, and at least one. */
export function batchFrom<Item extends { readonly fields: object }>(
  items: readonly Item[],
  from: number,
  countMax: number,
  bytesMax: number = BATCH_BYTES_MAX,
): Item[] {
  const batch: Item[] = [];
  let bytes = 0;
  for (const item of items.slice(from, from + countMax)) {
    bytes += bytesOf(item);
    if (bytes > bytesMax && batch.length > 0) break;
    batch.push(item);
  }
  return batch;
}

export function stopIfInterrupted({ terminal }: Pick<RunCall, 'terminal'>): void {
  if (terminal.signal.aborted) throw new BrokerError('RMQ-1015', '(interrupted)', { cure: 'Run the command again; that is safe' });
}

import { createHash } from 'node:crypto';

/** A short hash of plain data. It depends on the order of keys, which the API server sorts. */
export function fingerprint(...values: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(values)).digest('hex').slice(0, 16);
}

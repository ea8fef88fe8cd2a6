import type { Value } from '../../base/values.js';
import type { Row } from '../ports.js';
import { fieldReader } from '../rows/row.js';

/** The fields of a row for a target without columns. Missing ones are left out, and a payload never overrides a stored origin. */
export function entriesOfRow(row: Row): [name: string, value: Value][] {
  const entries = Object.entries(row.fields);
  if (row.isPlain && row.record.origin !== null) for (const entry of entries) entry[1] = fieldReader(entry[0])(row);
  return entries.filter(([, value]) => value !== undefined);
}

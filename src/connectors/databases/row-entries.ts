import type { Value } from '../../base/values.js';
import type { Row } from '../ports.js';
import { vouchedFields } from '../rows/row.js';

/** The fields of a row for a target without columns. Missing ones are left out. */
export function entriesOfRow(row: Row): [name: string, value: Value][] {
  return Object.entries(vouchedFields(row)).filter(([, value]) => value !== undefined);
}

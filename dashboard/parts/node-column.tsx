import { t } from '../texts/texts.js';
import type { Column } from './table.js';

/** Returns the column "Node" if any row names a node, which rows do only in a cluster. */
export function nodeColumn<Row>(rows: readonly Row[] | undefined, nodeOf: (row: Row) => string | undefined): Column<Row>[] {
  return rows?.some((row) => nodeOf(row) !== undefined) ? [{ name: t.words.node, cell: nodeOf }] : [];
}

import { ForeignText } from '../../parts/foreign-text.js';
import type { Column } from '../../parts/table.js';
import { t } from '../../texts/texts.js';

/** A column with the tenant, if any row is outside the default tenant. */
export function tenantColumn<Row extends { readonly tenant: string }>(rows: readonly Row[] | undefined): Column<Row>[] {
  if (!rows?.some(({ tenant }) => tenant !== 'default')) return [];
  return [{ name: t.words.tenant, cell: ({ tenant }) => <ForeignText of={tenant} lengthMax={60} /> }];
}

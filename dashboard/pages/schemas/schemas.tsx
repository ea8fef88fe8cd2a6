import type { JSX } from 'preact';
import type { SchemaRow } from '../../../src/admin/questions/schemas.js';
import { Empty } from '../../parts/empty.js';
import { FilterField } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { Page } from '../../parts/page.js';
import type { Column } from '../../parts/table.js';
import { linkTo, type PlaceProps, replaceQuery } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { listed } from '../consumers/consumer-cells.js';
import { NameLink, StreamLink } from '../streams/stream-link.js';
import { RegisterSchema } from './register-schema.js';

const COLUMNS: readonly Column<SchemaRow>[] = [
  {
    name: t.schemas.subject,
    cell: ({ tenant, subject }) => <NameLink tenant={tenant} name={subject} showsTenant link={linkTo(['schemas', tenant, subject])} />,
  },
  { name: t.schemas.format, cell: ({ type }) => t.schemas.formats[type] },
  { name: t.schemas.latest, isNumber: true, cell: ({ version }) => version },
  { name: t.schemas.compatibility, isExtra: true, cell: ({ compatibility }) => compatibility },
  {
    name: t.schemas.bindings,
    isWide: true,
    cell: ({ tenant, streams }) => listed(streams.map((name) => <StreamLink key={name} tenant={tenant} name={name} />)),
  },
];

export function SchemasPage({ query }: PlaceProps): JSX.Element {
  const prefix = query.get('prefix') ?? '';
  const list = useList('schema-list', { tenant: useTenant(), prefix });
  return (
    <Page title={t.schemas.title} about={t.schemas.about} actions={<RegisterSchema onDone={list.again} />}>
      <List
        list={list}
        caption={t.schemas.title}
        filters={<FilterField label={t.schemas.prefix} value={prefix} onFilter={(text) => replaceQuery({ prefix: text })} />}
        empty={
          prefix === '' ? <Empty title={t.schemas.none} command="robust-ctl schema register readings reading.avsc" /> : t.words.noMatch
        }
        keyOf={({ tenant, subject }) => JSON.stringify([tenant, subject])}
        columns={COLUMNS}
      />
    </Page>
  );
}

import type { JSX } from 'preact';
import type { AuditRow } from '../../../src/admin/questions/audit.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { FilterField } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { moment } from '../../parts/numbers.js';
import { Page } from '../../parts/page.js';
import { type PlaceProps, replaceQuery } from '../../shell/route.js';
import { t } from '../../texts/texts.js';

const AGAIN_MS = 5000;

/** Who changed what, and who was refused. */
export function AuditPage({ query }: PlaceProps): JSX.Element {
  const match = query.get('match') ?? '';
  const list = useList<AuditRow>('/audit', { match }, AGAIN_MS);
  return (
    <Page title={t.audit.title} about={t.audit.about}>
      <List
        list={list}
        caption={t.audit.title}
        filters={<FilterField label={t.audit.match} value={match} onFilter={(text) => replaceQuery({ match: text })} />}
        empty={t.audit.none}
        keyOf={({ seq }) => String(seq)}
        columns={[
          { name: t.words.time, cell: ({ atMs }) => moment(atMs) },
          { name: t.audit.event, cell: ({ event }) => event },
          { name: t.audit.detail, cell: ({ fields }) => <ForeignText of={detailsOf(fields)} lengthMax={400} /> },
        ]}
      />
    </Page>
  );
}

/** `by http 10.0.0.7 as ann, name sensor-7` */
function detailsOf(fields: AuditRow['fields']): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== '' && value !== null)
    .map(([name, value]) => `${name} ${typeof value === 'string' ? value : JSON.stringify(value)}`)
    .join(', ');
}

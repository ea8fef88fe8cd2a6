import type { JSX } from 'preact';
import type { ClientRow } from '../../../src/admin/questions/mqtt-clients.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { FilterField } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { count, duration, rate, sizeRate } from '../../parts/numbers.js';
import { Page } from '../../parts/page.js';
import { type PlaceProps, replaceQuery } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ClientLink } from './client-link.js';

const AGAIN_MS = 3000;

/** Who is connected, the busiest first. */
export function ClientsPage({ query }: PlaceProps): JSX.Element {
  const match = query.get('match') ?? '';
  const sort = query.get('sort') ?? 'messagesInRate';
  const list = useList<ClientRow>('/mqtt/clients', { match: match === '' ? '' : `*${match}*`, sort }, AGAIN_MS);
  const now = Date.now();
  return (
    <Page title={t.clients.title} about={t.clients.about}>
      <List
        list={list}
        caption={t.clients.title}
        filters={<FilterField label={t.clients.match} value={match} onFilter={(text) => replaceQuery({ match: text })} />}
        empty={t.clients.none}
        keyOf={(row) => `${row.tenant} ${row.clientId}`}
        sort={sort}
        onSort={(word) => replaceQuery({ sort: word })}
        columns={[
          { name: t.clients.client, sort: 'name', cell: (row) => <ClientLink of={row} /> },
          { name: t.clients.messagesIn, sort: 'messagesInRate', isNumber: true, cell: (row) => rate(row.messagesInRate) },
          { name: t.clients.messagesOut, sort: 'messagesOutRate', isNumber: true, cell: (row) => rate(row.messagesOutRate) },
          { name: t.clients.bytesIn, sort: 'bytesInRate', isNumber: true, isExtra: true, cell: (row) => sizeRate(row.bytesInRate) },
          { name: t.clients.bytesOut, sort: 'bytesOutRate', isNumber: true, isExtra: true, cell: (row) => sizeRate(row.bytesOutRate) },
          { name: t.clients.queued, sort: 'queued', isNumber: true, cell: (row) => count(row.queued) },
          { name: t.clients.drops, sort: 'drops', isNumber: true, cell: (row) => count(row.drops) },
          {
            name: t.clients.user,
            isExtra: true,
            cell: (row) => (row.user === '' ? t.client.noUser : <ForeignText of={row.user} lengthMax={30} />),
          },
          { name: t.clients.address, isExtra: true, cell: (row) => row.address },
          { name: t.clients.since, sort: 'connectedAtMs', isNumber: true, isExtra: true, cell: (row) => duration(now - row.connectedAtMs) },
        ]}
      />
    </Page>
  );
}

import type { JSX } from 'preact';
import type { ConnectedClient } from '../../../src/admin/questions/clients.js';
import { ProtocolBadge } from '../../parts/badge.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { nodeColumn } from '../../parts/node-column.js';
import { count, duration, rate, sizeRate } from '../../parts/numbers.js';
import { Page } from '../../parts/page.js';
import type { Column } from '../../parts/table.js';
import { type PlaceProps, replaceQuery } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { ClientLink } from './client-link.js';
import { containing, QueryFilter } from './query-filter.js';

const AGAIN_MS = 3000;

const COLUMNS: readonly Column<ConnectedClient>[] = [
  {
    name: t.words.client,
    sort: 'name',
    cell: (row) => (
      <>
        <ClientLink of={row} /> {row.connections > 1 && <small class="quiet">{t.clients.connections(row.connections)}</small>}
      </>
    ),
  },
  { name: t.words.protocol, cell: (row) => <ProtocolBadge protocol={row.protocol} /> },
  {
    name: t.words.user,
    cell: (row) => (
      <>
        <UserName user={row.user} /> <Others areThere={row.hasOtherUsers} />
      </>
    ),
  },
  {
    name: t.words.address,
    isExtra: true,
    cell: (row) => (
      <>
        {row.address} <Others areThere={row.hasOtherAddresses} />
      </>
    ),
  },
  { name: t.clients.messagesIn, sort: 'messagesInRate', isNumber: true, cell: (row) => rate(row.messagesInRate) },
  { name: t.clients.messagesOut, sort: 'messagesOutRate', isNumber: true, cell: (row) => rate(row.messagesOutRate) },
  { name: t.clients.bytesIn, sort: 'bytesInRate', isNumber: true, isExtra: true, cell: (row) => sizeRate(row.bytesInRate) },
  { name: t.clients.bytesOut, sort: 'bytesOutRate', isNumber: true, isExtra: true, cell: (row) => sizeRate(row.bytesOutRate) },
  { name: t.clients.queued, sort: 'queued', isNumber: true, isExtra: true, cell: (row) => count(row.hasSession ? row.queued : null) },
  { name: t.clients.drops, sort: 'drops', isNumber: true, cell: (row) => count(row.hasSession ? row.drops : null) },
  { name: t.clients.refused, sort: 'refused', isNumber: true, cell: (row) => count(row.refused) },
  { name: t.clients.since, sort: 'connectedAtMs', isNumber: true, isExtra: true, cell: (row) => duration(Date.now() - row.connectedAtMs) },
];

/** The connected clients of all protocols, the busiest first. */
export function ClientsPage({ query }: PlaceProps): JSX.Element {
  const protocol = query.get('protocol') ?? '';
  const sort = query.get('sort') ?? 'messagesInRate';
  const filter = { protocol, match: containing(query, 'match'), user: containing(query, 'user'), address: containing(query, 'address') };
  const list = useList('client-list', { ...filter, tenant: useTenant(), sort }, AGAIN_MS);
  const isFiltered = Object.values(filter).some((text) => text !== '');
  const filters = (
    <>
      <QueryFilter query={query} name="match" label={t.clients.match} />
      <Choice
        name="protocol"
        label={t.words.protocol}
        value={protocol}
        options={[['', t.clients.allProtocols], ...Object.entries(t.parts.protocols)]}
        onChange={(chosen) => replaceQuery({ protocol: chosen })}
      />
      <QueryFilter query={query} name="user" label={t.words.user} />
      <QueryFilter query={query} name="address" label={t.words.address} />
    </>
  );
  return (
    <Page title={t.clients.title} about={t.clients.about}>
      <List
        list={list}
        caption={t.clients.title}
        filters={filters}
        empty={isFiltered ? t.words.noMatch : <Empty title={t.clients.none} examples={['mqtt-subscribe', 'kafka-consume']} />}
        keyOf={(row) => `${row.protocol} ${row.tenant} ${row.clientId}`}
        sort={sort}
        onSort={(word) => replaceQuery({ sort: word })}
        columns={[...COLUMNS, ...nodeColumn(list.value?.items, ({ nodes }) => nodes?.join(', '))]}
      />
    </Page>
  );
}

export function UserName({ user }: { readonly user: string }): JSX.Element {
  return user === '' ? <span class="quiet">{t.client.noUser}</span> : <ForeignText of={user} lengthMax={30} />;
}

function Others({ areThere }: { readonly areThere: boolean }): JSX.Element | null {
  return areThere ? <small class="quiet">{t.clients.andOthers}</small> : null;
}

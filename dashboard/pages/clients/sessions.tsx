import type { JSX } from 'preact';
import type { SessionRow } from '../../../src/admin/questions/mqtt-sessions.js';
import { FilterField } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { count, duration } from '../../parts/numbers.js';
import { Page } from '../../parts/page.js';
import { type PlaceProps, replaceQuery } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ClientLink } from './client-link.js';
import { waitingText } from './client-session.js';

const AGAIN_MS = 5000;

/** What is kept for clients, those that are furthest behind first. */
export function SessionsPage({ query }: PlaceProps): JSX.Element {
  const match = query.get('match') ?? '';
  const sort = query.get('sort') ?? 'behindMs';
  const list = useList<SessionRow>('/mqtt/sessions', { match: match === '' ? '' : `*${match}*`, sort }, AGAIN_MS);
  return (
    <Page title={t.clients.sessions} about={t.sessions.about}>
      <List
        list={list}
        caption={t.clients.sessions}
        filters={<FilterField label={t.clients.match} value={match} onFilter={(text) => replaceQuery({ match: text })} />}
        empty={t.sessions.none}
        keyOf={(row) => row.key}
        sort={sort}
        onSort={(word) => replaceQuery({ sort: word })}
        columns={[
          { name: t.clients.client, sort: 'name', cell: (row) => <ClientLink of={row} /> },
          { name: t.sessions.state, cell: (row) => row.state },
          {
            name: t.sessions.behind,
            sort: 'behindMs',
            isNumber: true,
            cell: (row) => (row.behindMs === null ? '' : duration(row.behindMs)),
          },
          {
            name: t.sessions.waiting,
            sort: 'queued',
            isNumber: true,
            cell: waitingText,
          },
          { name: t.sessions.inFlight, isNumber: true, isExtra: true, cell: (row) => count(row.inFlight) },
          { name: t.clients.drops, sort: 'drops', isNumber: true, cell: (row) => count(row.drops) },
          { name: t.sessions.subscriptions, isNumber: true, isExtra: true, cell: (row) => count(row.subscriptions) },
        ]}
      />
    </Page>
  );
}

import type { JSX } from 'preact';
import { Badge } from '../../parts/badge.js';
import { Empty } from '../../parts/empty.js';
import { Choice } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { nodeColumn } from '../../parts/node-column.js';
import { count, duration, moment } from '../../parts/numbers.js';
import { Page } from '../../parts/page.js';
import { type PlaceProps, replaceQuery } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { ClientLink } from './client-link.js';
import { waitingText } from './client-session.js';
import { containing, QueryFilter } from './query-filter.js';

const AGAIN_MS = 5000;

/** MQTT sessions, those that are furthest behind first. */
export function SessionsPage({ query }: PlaceProps): JSX.Element {
  const match = containing(query, 'match');
  const sort = query.get('sort') ?? 'behindMs';
  const state = query.get('state') ?? '';
  const list = useList('mqtt-session-list', { match, tenant: useTenant(), state, sort }, AGAIN_MS);
  const { connected, away } = t.sessions.states;
  const filters = (
    <>
      <QueryFilter query={query} name="match" label={t.clients.match} />
      <Choice
        name="state"
        label={t.words.state}
        value={state}
        options={[
          ['', t.sessions.all],
          ['connected', connected],
          ['offline', away],
        ]}
        onChange={(chosen) => replaceQuery({ state: chosen })}
      />
    </>
  );
  return (
    <Page title={t.clients.sessions} about={t.sessions.about}>
      <List
        list={list}
        caption={t.clients.sessions}
        filters={filters}
        empty={
          match + state !== '' ? (
            t.words.noMatch
          ) : (
            <Empty title={t.sessions.none} about={t.sessions.noneAbout} examples={['mqtt-subscribe']} />
          )
        }
        keyOf={(row) => row.key}
        sort={sort}
        onSort={(word) => replaceQuery({ sort: word })}
        columns={[
          { name: t.words.client, sort: 'name', cell: (row) => <ClientLink of={{ ...row, protocol: 'mqtt' }} /> },
          {
            name: t.words.state,
            cell: (row) => <Badge tone={row.state === 'away' ? 'plain' : 'good'}>{t.sessions.states[row.state]}</Badge>,
          },
          { name: t.sessions.lastSeen, sort: 'lastSeen', cell: (row) => row.state === 'away' && moment(row.sinceMs) },
          { name: t.sessions.behind, sort: 'behindMs', isNumber: true, cell: (row) => duration(row.behindMs) },
          { name: t.sessions.waiting, sort: 'queued', isNumber: true, cell: waitingText },
          { name: t.sessions.inFlight, isNumber: true, isExtra: true, cell: (row) => count(row.inFlight) },
          { name: t.clients.drops, sort: 'drops', isNumber: true, cell: (row) => count(row.drops) },
          { name: t.sessions.subscriptions, isNumber: true, isExtra: true, cell: (row) => count(row.subscriptions) },
          ...nodeColumn(list.value?.items, ({ node }) => node),
        ]}
      />
    </Page>
  );
}

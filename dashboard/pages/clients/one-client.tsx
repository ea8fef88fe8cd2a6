import type { JSX } from 'preact';
import type { BANS } from '../../../src/admin/questions/mqtt-access.js';
import type { CLIENT_LIST } from '../../../src/admin/questions/mqtt-clients.js';
import type { EXPLAIN } from '../../../src/admin/questions/mqtt-explain.js';
import type { SESSIONS } from '../../../src/admin/questions/mqtt-sessions.js';
import type { SUBSCRIPTION_LIST } from '../../../src/admin/questions/mqtt-subscriptions.js';
import { useAnswer } from '../../api/use-answer.js';
import { ProblemNotice } from '../../parts/notice.js';
import { duration } from '../../parts/numbers.js';
import { Page, Silent, State } from '../../parts/page.js';
import type { PlaceProps } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ClientActions } from './client-actions.js';
import { ClientFacts } from './client-facts.js';
import { ClientSession } from './client-session.js';
import { ClientSubscriptions } from './client-subscriptions.js';
import { Explain } from './explain.js';

const AGAIN_MS = 2000;
/** What a client did last, and where it is, is part of each explanation, whatever its topic is. */
const ANY_TOPIC = '-';
const SUBSCRIPTIONS_MAX = 200;
/** Of names of bans: longer identifiers cannot be banned. */
const PREFIX_LENGTH_MAX = 255;

/** All about one client, whether it is connected, away or has never been here: that may be the question. */
export function ClientPage({ rest, query }: PlaceProps): JSX.Element {
  const [tenant, clientId = ''] = rest;
  const topic = query.get('topic') ?? '';
  const options = { everyMs: AGAIN_MS };
  const explained = useAnswer<typeof EXPLAIN>('/mqtt/explain', { tenant, clientId, topic: topic || ANY_TOPIC }, options);
  const state = explained.value?.session?.['state'];
  // Lists, for a client that leaves is missing there, and no error. An identifier may have signs that stand for others.
  const shown = useAnswer<typeof CLIENT_LIST>('/mqtt/clients', { tenant, match: clientId }, options);
  const sessions = useAnswer<typeof SESSIONS>('/mqtt/sessions', { tenant, match: clientId }, options);
  const kept = useAnswer<typeof SUBSCRIPTION_LIST>('/mqtt/subscriptions', { tenant, match: clientId, limit: SUBSCRIPTIONS_MAX }, options);
  const bans = useAnswer<typeof BANS.list>('/mqtt/bans', { tenant, prefix: `client\0${clientId}`.slice(0, PREFIX_LENGTH_MAX) }, options);
  const client = shown.value?.items.find((row) => row.clientId === clientId) ?? null;
  const session = sessions.value?.items.find((row) => row.clientId === clientId) ?? null;
  const subscriptions = kept.value?.items.filter((row) => row.clientId === clientId) ?? [];
  const isBanned = bans.value?.items.some(({ kind, value }) => kind === 'client' && value === clientId) ?? false;
  const again = (): void => {
    explained.again();
    shown.again();
    sessions.again();
    kept.again();
    bans.again();
  };
  const about = explained.value !== null && (
    <>
      {client !== null ? (
        <State tone="good">{`${t.client.connected} ${t.parts.forTime(duration(Date.now() - client.connectedAtMs))}`}</State>
      ) : state !== undefined ? (
        <State tone="warning">{state === 'connected' ? t.client.connected : t.client.away}</State>
      ) : (
        <State tone="bad">{t.client.unknown}</State>
      )}{' '}
      {isBanned && <State tone="bad">{t.client.bannedState}</State>}
    </>
  );
  const actions = (
    <ClientActions
      {...{ tenant, clientId, isBanned, isConnected: state === 'connected', hasSession: state !== undefined }}
      onDone={again}
    />
  );
  return (
    <Page title={clientId || t.parts.emptyText} about={about} actions={actions}>
      <ProblemNotice problem={explained.problem} />
      <Silent shards={explained.value?.silent} />
      <Explain
        explained={explained.value}
        topic={explained.isAsking || explained.problem !== null ? '' : topic}
        filters={subscriptions.map(({ filter }) => filter)}
      />
      {session !== null && (session.state === 'away' || session.behindMs !== null) && <ClientSession session={session} />}
      {client !== null && <ClientFacts client={client} />}
      {state !== undefined && <ClientSubscriptions subscriptions={subscriptions} />}
    </Page>
  );
}

import type { JSX } from 'preact';
import type { ClientDetails } from '../../../src/admin/questions/clients.js';
import { useAnswer } from '../../api/use-answer.js';
import { Badge, ProtocolBadge, protocolName } from '../../parts/badge.js';
import { type ChartPlan, History } from '../../parts/history.js';
import { ProblemNotice } from '../../parts/notice.js';
import { count, duration, rate, sizeRate } from '../../parts/numbers.js';
import { Page, Silent, type Tone } from '../../parts/page.js';
import { type Stat, Stats } from '../../parts/stats.js';
import { linkTo, type PlaceProps } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ClientActions } from './client-actions.js';
import { ClientBacklog } from './client-backlog.js';
import { ManyConnections, OneConnection } from './client-connections.js';
import { waitingText } from './client-session.js';
import { ClientUses } from './client-uses.js';
import { Explain, RecentEvents } from './explain.js';

const AGAIN_MS = 2000;
/** The recent events of a client are part of every explanation, whatever its topic is. */
const ANY_TOPIC = '-';
/** The longest name of a ban. Longer client IDs cannot be banned. */
const PREFIX_LENGTH_MAX = 255;
const STATE_TONES: Readonly<Record<ClientDetails['state'], Tone>> = { connected: 'good', offline: 'warning', unknown: 'plain' };
const CHARTS: readonly ChartPlan[] = [
  {
    title: t.client.messages,
    format: rate,
    lines: [
      { series: 'messagesIn', name: t.client.in },
      { series: 'messagesOut', name: t.client.out },
    ],
  },
  { title: t.client.backlog, format: count, lines: [{ series: 'backlog', name: t.client.messages, colour: 'third' }] },
];

/** One client of any protocol. It may be offline or unknown: the page then explains why. */
export function ClientPage({ rest, query }: PlaceProps): JSX.Element {
  const [tenant, clientId = ''] = rest;
  const topic = query.get('topic') ?? '';
  const name = { tenant, protocol: query.get('protocol') ?? '' };
  const options = { everyMs: AGAIN_MS };
  const shown = useAnswer('client-show', { clientId, ...name, allowUnknown: true }, options);
  // If several protocols have this ID, the explanation must be about the client that is shown.
  const explainAsk = { tenant, clientId, protocol: shown.value?.protocol ?? name.protocol, topic: topic || ANY_TOPIC };
  const explained = useAnswer('explain', explainAsk, options);
  const bans = useAnswer('mqtt-ban-list', { tenant, prefix: `client\0${clientId}`.slice(0, PREFIX_LENGTH_MAX) }, options);
  const details = shown.value;
  const client = details?.client ?? null;
  const isKnown = details !== null && details.state !== 'unknown';
  const isBanned = bans.value?.items.some(({ kind, value }) => kind === 'client' && value === clientId) ?? false;
  const again = (): void => {
    shown.again();
    explained.again();
    bans.again();
  };
  const badges = details !== null && (
    <>
      {isKnown && <ProtocolBadge protocol={details.protocol} />}
      <Badge tone={STATE_TONES[details.state]}>{t.client.states[details.state]}</Badge>
      {isBanned && <Badge tone="bad">{t.client.bannedState}</Badge>}
    </>
  );
  return (
    <Page
      title={clientId || t.parts.emptyText}
      parent={{ title: t.clients.title, link: linkTo(['clients']) }}
      badges={badges}
      about={details !== null && <About details={details} />}
      actions={details !== null && <ClientActions details={details} isBanned={isBanned} onDone={again} />}
    >
      <ProblemNotice problem={shown.problem ?? explained.problem} />
      <Silent of={details} />
      {isKnown && <Stats stats={statsOf(details)} />}
      <div class="boxes">
        <Explain
          explained={explained.isAsking || explained.problem !== null || topic === '' ? null : explained.value}
          topic={topic}
          uses={details?.uses ?? []}
          hasQueues={details?.protocol === 'amqp'}
        />
        {isKnown && <ClientBacklog details={details} />}
      </div>
      {isKnown && <History kind="client" tenant={tenant} name={clientId} charts={CHARTS} />}
      <div class="boxes">
        {isKnown && <ClientUses details={details} />}
        {details?.connections.length === 1 && client !== null && <OneConnection client={client} connections={details.connections} />}
      </div>
      {details !== null && client !== null && details.connections.length > 1 && (
        <ManyConnections client={client} connections={details.connections} />
      )}
      <RecentEvents events={explained.value?.events ?? null} />
    </Page>
  );
}

function About({ details: { tenant, clientId, state, client, otherProtocols } }: { readonly details: ClientDetails }): JSX.Element {
  return (
    <>
      {client !== null && `${t.client.connectedFor(duration(Date.now() - client.connectedAtMs))}. `}
      {state === 'unknown' && `${t.client.unknownAbout} `}
      {otherProtocols.map((protocol) => (
        <a key={protocol} href={linkTo(['clients', tenant, clientId], { protocol })}>
          {t.client.alsoOver(protocolName(protocol))}
        </a>
      ))}
    </>
  );
}

function statsOf({ client, backlog, session, assignments, queues = [] }: ClientDetails): Stat[] {
  const isMeasured = session !== null || queues.length > 0 || assignments.some(({ lag }) => lag !== null);
  const oldest = backlog.oldestMs === null ? '' : t.client.oldest(duration(backlog.oldestMs));
  const ofGroups = isMeasured ? t.client.lagAbout : assignments.length > 0 ? t.client.noGroup : t.client.noConsumer;
  const backlogStat: Stat = {
    label: t.client.backlog,
    value: isMeasured ? waitingText({ waiting: backlog.total, waitsMore: backlog.isMore }) : count(null),
    about: session !== null ? oldest : queues.length > 0 ? t.client.queuesAbout : ofGroups,
  };
  if (client === null) return [backlogStat];
  return [
    {
      label: t.clients.messagesIn,
      value: rate(client.messagesInRate),
      about: `${sizeRate(client.bytesInRate)}, ${t.client.total(count(client.messagesIn))}`,
    },
    {
      label: t.clients.messagesOut,
      value: rate(client.messagesOutRate),
      about: `${sizeRate(client.bytesOutRate)}, ${t.client.total(count(client.messagesOut))}`,
    },
    backlogStat,
    client.hasSession
      ? { label: t.clients.drops, value: count(client.drops), about: t.clients.dropsAbout, tone: client.drops > 0 ? 'warning' : 'plain' }
      : { label: t.client.connections, value: count(client.connections) },
    {
      label: t.clients.refused,
      value: count(client.refused),
      about: t.clients.refusedAbout,
      tone: client.refused > 0 ? 'warning' : 'plain',
    },
  ];
}

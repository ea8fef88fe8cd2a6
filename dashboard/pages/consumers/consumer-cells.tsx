import type { ComponentChildren, JSX } from 'preact';
import type { ConsumerRow } from '../../../src/admin/questions/consumers.js';
import { Badge, ProtocolBadge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { count, duration } from '../../parts/numbers.js';
import type { Tone } from '../../parts/page.js';
import type { Column } from '../../parts/table.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ClientLink } from '../clients/client-link.js';
import { GroupLink, NameLink, StreamLink } from '../streams/stream-link.js';

/** Transactions that end sooner than this are normal, and are not pointed out. */
export const BLOCKED_MS_MIN = 2000;

const TONES: Readonly<Record<string, Tone>> = {
  Stable: 'good',
  Online: 'good',
  Empty: 'plain',
  Offline: 'plain',
  Starting: 'plain',
  Running: 'good',
  Misconfigured: 'bad',
  Paused: 'plain',
  Finished: 'plain',
};

export function ConsumerLink({ of: { kind, protocol, tenant, name } }: { readonly of: ConsumerRow }): JSX.Element {
  if (kind === 'consumer-group') return <GroupLink tenant={tenant} name={name} showsTenant />;
  if (kind === 'sink') return <NameLink tenant={tenant} name={name} showsTenant link={linkTo(['sinks', tenant, name])} />;
  if (kind === 'queue') return <NameLink tenant={tenant} name={name} showsTenant link={linkTo(['queues', tenant, name])} />;
  if (kind === 'session' || kind === 'reader') return <ClientLink of={{ tenant, clientId: name, protocol }} />;
  return <NameLink tenant={tenant} name={name} showsTenant link={linkTo(['subscriptions'], { tab: 'shared', match: name })} />;
}

export function lagText({ lag, isLowerBound }: Pick<ConsumerRow, 'lag' | 'isLowerBound'>): string {
  return isLowerBound ? t.consumers.atLeast(count(lag)) : count(lag);
}

export function Lag({ of }: { readonly of: Pick<ConsumerRow, 'lag' | 'isLowerBound'> }): JSX.Element {
  return <>{lagText(of)}</>;
}

/** The other states are those of a rebalance, and that of an unavailable sink. */
export function ConsumerState({ state, isBlocked }: { readonly state: string; readonly isBlocked: boolean }): JSX.Element {
  return (
    <>
      <Badge tone={TONES[state] ?? 'warning'}>{state}</Badge> {isBlocked && <Badge tone="warning">{t.consumers.blocked}</Badge>}
    </>
  );
}

/** Puts commas between links. */
export function listed(items: readonly ComponentChildren[], total: number = items.length): ComponentChildren {
  return [items.map((item, at) => [at > 0 && ', ', item]), total > items.length && ` ${t.streams.more(total - items.length)}`];
}

export const NAME_COLUMN: Column<ConsumerRow> = { name: t.consumers.consumer, sort: 'name', cell: (row) => <ConsumerLink of={row} /> };

export const KIND_COLUMNS: readonly Column<ConsumerRow>[] = [
  {
    name: t.words.type,
    isWide: true,
    cell: ({ kind, protocol }) => (
      <>
        <ProtocolBadge protocol={protocol} /> {t.consumers.kinds[kind]}
      </>
    ),
  },
  {
    name: t.consumers.reads,
    isExtra: true,
    cell: ({ tenant, streams, filter }) =>
      filter === '' ? (
        listed(streams.map((name) => <StreamLink key={name} tenant={tenant} name={name} />))
      ) : (
        <ForeignText of={filter} lengthMax={80} />
      ),
  },
];

export const LAG_COLUMNS: readonly Column<ConsumerRow>[] = [
  { name: t.consumers.members, isNumber: true, cell: ({ members }) => count(members) },
  { name: t.consumers.lag, isNumber: true, sort: 'lag', cell: lagText },
  { name: t.consumers.lagTime, isNumber: true, sort: 'lagMs', cell: ({ lagMs }) => duration(lagMs) },
  {
    name: t.words.state,
    isWide: true,
    cell: ({ state, blockedMs }) => <ConsumerState state={state} isBlocked={(blockedMs ?? 0) >= BLOCKED_MS_MIN} />,
  },
];

export function keyOfConsumer({ kind, protocol, tenant, name, filter }: ConsumerRow): string {
  return JSON.stringify([kind, protocol, tenant, name, filter]);
}

/** Younger figures count as current. */
const CURRENT_MS = 10_000;

/** Says how old the backlogs of offline sessions are, which a large fleet counts seldom. It is empty if they are current. */
export function ageText(of: { readonly sessionsAgeMs?: number | null | undefined } | null): string {
  const ageMs = of?.sessionsAgeMs;
  if (ageMs === null) return t.consumers.counting;
  return (ageMs ?? 0) < CURRENT_MS ? '' : t.consumers.counted(duration(ageMs));
}

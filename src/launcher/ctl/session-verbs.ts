import { Option } from 'commander';
import {
  SESSION_DELETE,
  SESSIONS as SESSION_LIST,
  SESSION_SHOW,
  SESSION_SORTS,
  SESSION_STATES,
  type SessionPage,
  type SessionRow,
  type SessionsAsk,
} from '../../admin/questions/mqtt-sessions.js';
import { type CountedPage, PAGE_MAX } from '../../admin/questions/question.js';
import { formatDuration } from '../../settings/units.js';
import { EXIT } from '../command-line.js';
import { bytesText, columns, counted, facts, json, numberText, secondText } from './columns.js';
import { joinSilence, warnOfSilence } from './node-client.js';
import { questionVerb } from './question-verb.js';
import { confirm } from './terminal.js';
import {
  limit as limitOption,
  pattern,
  type RunCall,
  type TenantFlag,
  tenant as tenantOption,
  type VerbGroup,
  verb,
  type YesFlag,
  yes,
} from './verb.js';

type ListFlags = Omit<SessionsAsk, 'after'>;

export const SESSIONS: VerbGroup = {
  topic: 'session',
  summary: 'Sessions of connected and offline MQTT clients',
  verbs: [
    verb<ListFlags>({
      verb: 'list',
      summary: 'List sessions, with their state and backlog',
      args: [],
      options: [
        limitOption(),
        pattern('--match <pattern>', 'client identifiers'),
        pattern('--tenant <pattern>', 'tenants'),
        new Option('--state <state>', 'only sessions in this state').choices(SESSION_STATES).default('', 'all'),
        new Option('--sort <order>', 'sort by this number, largest first, or by name; lastSeen has the longest offline first')
          .choices(SESSION_SORTS)
          .default('name'),
      ],
      examples: ['session list', "session list --match 'sensor-*' --limit 1000", 'session list --state offline --sort lastSeen'],
      covers: [SESSION_LIST],
      run: (call, _args, flags) => listSessions(call, flags),
    }),
    questionVerb('session show', SESSION_SHOW, {
      examples: ['session show sensor-17', 'session show sensor-17 -o json', 'session show sensor-17 --tenant acme'],
      text: ({ session }) => pageText(session),
    }),
    verb<TenantFlag & YesFlag>({
      verb: 'delete',
      summary: 'Delete a session and close its connection; its queued messages are lost',
      args: ['<client-id>'],
      options: [tenantOption(), yes()],
      examples: ['session delete sensor-17', 'session delete sensor-17 --yes', 'session delete sensor-17 --yes -o json'],
      covers: [SESSION_DELETE],
      run: deleteSession,
    }),
  ],
};

async function listSessions({ node, form, terminal }: RunCall, { limit, match, tenant, state, sort }: ListFlags): Promise<number> {
  const sessions: SessionRow[] = [];
  let silence = joinSilence();
  let total = 0;
  for (let after: string | null = ''; after !== null && sessions.length < limit && !terminal.signal.aborted;) {
    const wanted = Math.min(limit - sessions.length, PAGE_MAX);
    const page: CountedPage<SessionRow> = await node.put(SESSION_LIST, { after, limit: wanted, match, tenant, state, sort });
    sessions.push(...page.items);
    total = page.total;
    silence = joinSilence(silence, page);
    after = page.next;
  }
  if (form === 'json') await terminal.out(json({ sessions, total, ...silence }));
  else {
    const head = ['CLIENT ID', 'TENANT', 'STATE', 'SINCE', '>SHARD', '>SUBSCRIPTIONS', '>QUEUED', '>IN FLIGHT', 'EXPIRY', '>DROPS', '>LAG'];
    const hasNodes = sessions.some(({ node: name }) => name !== undefined);
    const rows = sessions.map((session) => [...rowOf(session), ...(hasNodes ? [session.node ?? '-'] : [])]);
    await terminal.out(columns([...head, ...(hasNodes ? ['NODE'] : [])], rows));
    if (sessions.length < total)
      terminal.err(`showing ${numberText(sessions.length)} of ${counted(total, 'session')}; use --limit to see more\n`);
  }
  return warnOfSilence(terminal, silence) ? EXIT.failure : EXIT.ok;
}

async function deleteSession(
  { node, form, terminal }: RunCall,
  [clientId]: readonly string[],
  flags: TenantFlag & YesFlag,
): Promise<number> {
  const ask = { clientId, tenant: flags.tenant };
  const { session } = await node.put(SESSION_SHOW, ask);
  const also = session.state === 'away' ? '' : ' and close its connection';
  const question = `Delete the session of "${clientId}"${also}? ${counted(session.waiting, 'queued message')} will be lost.`;
  await confirm(terminal, flags.yes === true, question);
  const answer = await node.put(SESSION_DELETE, ask);
  await terminal.out(form === 'json' ? json(answer) : `deleted the session of "${clientId}"\n`);
  return EXIT.ok;
}

function rowOf(session: SessionRow): string[] {
  const { clientId, tenant, state, sinceMs, shard, subscriptions, inFlight, drops, behindMs } = session;
  return [
    clientId === '' ? '""' : clientId,
    tenant,
    stateText(state),
    secondText(sinceMs),
    String(shard),
    String(subscriptions),
    waitingText(session),
    numberText(inFlight),
    expiryText(session),
    numberText(drops),
    behindText(behindMs),
  ];
}

function pageText(session: SessionPage): string {
  const { clientId, tenant, state, sinceMs, shard, version, isDurable, inFlight, queuedBytes, filters, will, counters } = session;
  const page = facts([
    ['Client', clientId],
    ['Tenant', tenant],
    ['State', `${stateText(state)} since ${secondText(sinceMs)}`],
    ['Shard', String(shard)],
    ['Protocol', version === 5 ? 'MQTT 5.0' : 'MQTT 3.1.1 or older'],
    ['Expiry', expiryText(session)],
    ['Durable', isDurable ? 'yes' : 'no'],
    ['Queued', `${waitingText(session)} (${bytesText(queuedBytes)} in memory)`],
    ...(session.excess === undefined ? [] : [['Over limit', session.excess.sentence] as const]),
    ['In flight', numberText(inFlight)],
    ['Dropped', numberText(session.drops)],
    ['Lag', behindText(session.behindMs)],
    [
      'Will',
      will === null
        ? 'none'
        : `${will.topic} (QoS ${will.qos}${will.retain ? ', retained' : ''}, ${bytesText(will.bytes)}, delay ${will.delaySeconds} s)`,
    ],
    ...Object.entries(counters).map(([name, value]): [string, string] => [name[0].toUpperCase() + name.slice(1), numberText(value)]),
  ]);
  const subscriptions = columns(
    ['FILTER', '>QOS'],
    filters.map(({ filter, options }) => [filter, String(options.qos)]),
  );
  const { sharedDrops = [] } = session;
  const dropped = columns(
    ['SHARED SUBSCRIPTION', 'REASON', '>DROPPED', 'LAST'],
    sharedDrops.map(({ filter, reason, count, lastAtMs }) => [filter, reason, numberText(count), secondText(lastAtMs)]),
  );
  return `${page}${filters.length === 0 ? '' : `\n${subscriptions}`}${sharedDrops.length === 0 ? '' : `\n${dropped}`}`;
}

function stateText(state: string): string {
  return state === 'away' ? 'offline' : state;
}

function behindText(behindMs: number | null): string {
  return behindMs === null ? '-' : `${numberText(Math.round(behindMs / 1000))} s`;
}

function waitingText({ waiting, waitsMore }: SessionRow): string {
  return `${numberText(waiting)}${waitsMore ? '+' : ''}`;
}

function expiryText({ expirySeconds, endsAtMs }: SessionRow): string {
  if (endsAtMs !== null) return `${secondText(endsAtMs)}`;
  if (expirySeconds === null) return 'never';
  return expirySeconds === 0 ? 'on disconnect' : `${formatDuration(expirySeconds * 1000)} after disconnect`;
}

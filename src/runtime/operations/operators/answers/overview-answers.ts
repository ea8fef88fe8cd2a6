import * as z from 'zod';
import { HISTORY_KINDS, HISTORY_READ, type HistoryAsk, type HistoryKind, type SeriesAnswer } from '../../../../admin/questions/history.js';
import type { NodeListener } from '../../../../admin/questions/node.js';
import { ADDRESS_LIST, type ClientAddress, OVERVIEW, type OverviewPage } from '../../../../admin/questions/overview.js';
import type { AskOf, Question } from '../../../../admin/questions/question.js';
import { RATES, type RatesAnswer } from '../../../../admin/questions/rates.js';
import { BrokerError } from '../../../../base/errors.js';
import { frontNumber } from '../../../../base/shard-numbers.js';
import { isRoutingName, isSessionKey } from '../../../../base/tenant-names.js';
import type { SubjectHistory } from '../../watch/subject-history.js';
import { gatherAlarms } from './alarm-answers.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { EXCHANGE_HISTORY, QUEUE_HISTORY } from './history-of-amqp.js';
import { CLIENT_HISTORY } from './history-of-clients.js';
import { connectorHistory } from './history-of-connectors.js';
import { GROUP_HISTORY } from './history-of-groups.js';
import { STREAM_HISTORY } from './history-of-streams.js';
import { TOPIC_HISTORY } from './history-of-topics.js';
import type { HistorySource } from './history-source.js';
import { sumOverviews, sumSeries, withCopy } from './overview-sums.js';

const HISTORY_SOURCES: Readonly<Record<HistoryKind, HistorySource>> = {
  client: CLIENT_HISTORY,
  stream: STREAM_HISTORY,
  group: GROUP_HISTORY,
  topic: TOPIC_HISTORY,
  queue: QUEUE_HISTORY,
  exchange: EXCHANGE_HISTORY,
  sink: connectorHistory('sink'),
  source: connectorHistory('source'),
};
/** Listeners on TCP, with or without TLS. WebSocket listeners and Unix sockets do not match. */
const TCP_ADDRESS = /^(?!ws)[\w+]+:\/\/(.+):(\d+)$/;
const ANY_HOST = ['0.0.0.0', '[::]'];

type RatesAsk = AskOf<typeof RATES>;

/** Only other nodes ask it. */
const RATE_COPIES: Question<RatesAsk, { readonly copies: readonly (readonly [node: number, copy: SeriesAnswer])[] }> = {
  name: 'rate-copy-list',
  summary: 'Reads the copies that one node has of the history of others',
  asks: RATES.asks,
  answers: z.looseObject({ copies: z.array(z.tuple([z.int(), HISTORY_READ.answers])) }),
  http: null,
  role: 'admin',
  tenantScope: 'none',
  isAudited: false,
};

async function showOverview(node: AskedNode): Promise<OverviewPage> {
  const own = await ownOverview(node);
  const { plan, own: fronts } = node.shards;
  if (plan === null) return own;
  const [{ bodies, silent }, alarms] = await Promise.all([node.others.askAll(OVERVIEW, {}), gatherAlarms(node, false)]);
  const pages = new Map(bodies.map(([{ id }, page]) => [id, page]));
  const sums = sumOverviews(own, [...pages.values()]);
  pages.set(plan.self, own);
  const nodes = plan.nodes.map(({ id, name }) => {
    const { totals = null, rates = null, disk = null } = pages.get(id) ?? {};
    return { name, totals, rates, disk };
  });
  const restarting = bodies.flatMap(([{ id }, page]) => page.silent.map((thread) => frontNumber(id, thread)));
  return { ...sums, alarms: alarms.rows.length, nodes, silent: [...own.silent.map((thread) => fronts[thread]), ...restarting, ...silent] };
}

async function ownOverview({ watch, about }: AskedNode): Promise<OverviewPage> {
  const { listeners, checks } = about().page();
  const { numbers } = watch;
  const protocols = numbers.byProtocol.map((rates) => {
    const own = listeners.filter(({ protocol }) => protocol === rates.protocol);
    return { ...rates, connections: own.reduce((sum, { connections }) => sum + (connections ?? 0), 0) };
  });
  return {
    ...watch.overview(),
    protocols,
    connectors: numbers.connectors.rates,
    dropReasons: numbers.dropReasons,
    addresses: protocols.flatMap(({ protocol }) => addressOf(protocol, listeners) ?? []),
    failedChecks: checks.filter(({ isWell }) => !isWell).map(({ name }) => name),
  };
}

/** Prefers a listener without TLS, because an example for it needs no certificate. */
function addressOf(protocol: string, listeners: readonly NodeListener[]): ClientAddress | undefined {
  const addresses = listeners.flatMap((listener) => {
    const [, host, port] = (listener.protocol === protocol && TCP_ADDRESS.exec(listener.address)) || [];
    return host === undefined ? [] : [{ protocol, host: ANY_HOST.includes(host) ? '' : host, port: Number(port), isTls: listener.isTls }];
  });
  return addresses.find(({ isTls }) => !isTls) ?? addresses[0];
}

function historyOf(node: AskedNode, kind: HistoryKind): SubjectHistory {
  const source = HISTORY_SOURCES[kind];
  return node.watch.numbers.historyOf(kind, { ...source, sample: (watched) => source.sample(node, watched) });
}

async function readHistory(node: AskedNode, { kind, seconds, ...subject }: HistoryAsk): Promise<SeriesAnswer> {
  // In the default tenant, such a name would be the key of another tenant's client or group.
  if (isSessionKey(subject.name)) throw new BrokerError('RMQ-1036', '(name: must not contain U+0000)');
  if (kind === 'topic' && isRoutingName(subject.name))
    throw new BrokerError('RMQ-1036', '(name: $tenant is reserved; name the tenant instead)');
  return historyOf(node, kind).read(subject, seconds);
}

async function readRates(node: AskedNode, ask: RatesAsk): Promise<RatesAnswer> {
  // An operator who looks at the node's charts may open a client or stream next, which should then have a history already.
  for (const kind of HISTORY_KINDS) historyOf(node, kind).want();
  const { plan } = node.shards;
  if (plan === null) return node.watch.numbers.lastSeconds(ask.seconds, ask.step);
  const { bodies, silent } = await node.others.askAll(RATES, ask);
  const copies = await copiesOf(node, ask);
  const own = node.watch.numbers.lastSeconds(ask.seconds, ask.step);
  const histories = new Map<number, SeriesAnswer>([[plan.self, own], ...bodies.map(([{ id }, answer]) => [id, answer] as const)]);
  for (const [id, copy] of copies) histories.set(id, withCopy(histories.get(id), copy));

  // The node that has run longest has the copies from before this node's start, including that of this node.
  const [eldest] = bodies.toSorted(([, left], [, right]) => measuredSteps(right) - measuredSteps(left));
  if (eldest !== undefined && measuredSteps(eldest[1]) > measuredSteps(own)) {
    const older = await node.others.askOne(eldest[0], RATE_COPIES, ask).catch((error: unknown) => {
      if (error instanceof BrokerError) return { copies: [] }; // It has just stopped.
      throw error;
    });
    for (const [id, copy] of older.copies) histories.set(id, withCopy(histories.get(id), copy));
  }
  const [first, ...others] = histories.values();
  return { ...sumSeries(first, others), silent };
}

function measuredSteps({ series }: SeriesAnswer): number {
  return series['connections'].filter((value) => value !== null).length;
}

async function copiesOf({ watch }: AskedNode, { seconds, step }: RatesAsk): Promise<(readonly [node: number, copy: SeriesAnswer])[]> {
  const member = await watch.asMember?.();
  return [...(member?.histories.read(seconds, step, watch.numbers.lastSecond) ?? [])];
}

export const OVERVIEW_ANSWERS: readonly Answerer[] = [
  answerer(OVERVIEW, showOverview),
  answerer(ADDRESS_LIST, async (node) => ({ items: (await ownOverview(node)).addresses })),
  answerer(RATES, readRates),
  answerer(HISTORY_READ, readHistory),
];

export const OWN_OVERVIEW_ANSWERS: readonly Answerer[] = [
  answerer(OVERVIEW, ownOverview),
  answerer(RATE_COPIES, async (node, ask) => ({ copies: await copiesOf(node, ask) })),
  answerer(RATES, async ({ watch }, { seconds, step }) => watch.numbers.lastSeconds(seconds, step)),
];

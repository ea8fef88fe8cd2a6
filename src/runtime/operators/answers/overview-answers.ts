import { HISTORY_KINDS, HISTORY_READ, type HistoryAsk, type HistoryKind, type SeriesAnswer } from '../../../admin/questions/history.js';
import type { NodeListener } from '../../../admin/questions/node.js';
import { type ClientAddress, OVERVIEW, type OverviewPage } from '../../../admin/questions/overview.js';
import { RATES, type RatesAnswer } from '../../../admin/questions/rates.js';
import { BrokerError } from '../../../base/errors.js';
import { frontNumber } from '../../../base/shard-numbers.js';
import { isRoutingName, isSessionKey } from '../../../base/tenant-names.js';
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
import { sumOverviews, sumSeries } from './overview-sums.js';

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

async function readRates(node: AskedNode, ask: { readonly seconds: number; readonly step: number }): Promise<RatesAnswer> {
  // An operator who looks at the node's charts may open a client or stream next, which should then have a history already.
  for (const kind of HISTORY_KINDS) historyOf(node, kind).want();
  const own = node.watch.numbers.lastSeconds(ask.seconds, ask.step);
  if (node.shards.plan === null) return own;
  const { bodies, silent } = await node.others.askAll(RATES, ask);
  const others = bodies.map(([, answer]) => answer);
  return { ...sumSeries(own, others), silent };
}

export const OVERVIEW_ANSWERS: readonly Answerer[] = [
  answerer(OVERVIEW, showOverview),
  answerer(RATES, readRates),
  answerer(HISTORY_READ, readHistory),
];

export const OWN_OVERVIEW_ANSWERS: readonly Answerer[] = [
  answerer(OVERVIEW, ownOverview),
  answerer(RATES, async ({ watch }, { seconds, step }) => watch.numbers.lastSeconds(seconds, step)),
];

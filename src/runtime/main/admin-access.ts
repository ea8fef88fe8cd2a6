import type { AdminAccess, HealthCheck, NodeSample } from '../../admin/ports.js';
import { SystemClock } from '../../base/clock.js';
import { PRODUCT_VERSION } from '../../base/version.js';
import type { ConnectorCalls } from '../../connectors/control/ports.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import { COUNTER } from '../../transport/ports.js';
import type { AuditTrail } from '../core/audit/audit-trail.js';
import { freeBytesOf, fullDiskText } from '../core/data-directory/free-space.js';
import type { ShardCounters } from '../core/threads/shard-counters.js';
import type { ThreadCells } from '../core/threads/thread-cells.js';
import { certificateSamples } from '../core/tls/certificate-samples.js';
import type { NodeAnswers } from '../operations/operators/node-answers.js';
import type { OperatorAccounts } from '../operations/operators/operator-accounts.js';
import { PolledSamples } from '../operations/operators/polled-samples.js';
import { sessionTable } from '../operations/operators/session-table.js';
import type { SignInLinks } from '../operations/operators/sign-in-links.js';
import { authSamples } from '../operations/watch/auth-samples.js';
import { bridgeSamples } from '../operations/watch/bridge-samples.js';
import { connectorSamples } from '../operations/watch/connector-samples.js';
import { listenerSamples } from '../operations/watch/listener-samples.js';
import type { NodeWatch } from '../operations/watch/node-watch.js';
import { buildInfo, leaderCheck, NONE, one, processSamples, raftSamples } from '../operations/watch/process-samples.js';
import { storeSamples, tieringSamples } from '../operations/watch/store-samples.js';
import { alarmSamples, diskSamples } from '../operations/watch/watch-samples.js';
import type { Dealer } from '../serving/listeners/dealer.js';
import type { DescriptorWatch } from '../serving/listeners/descriptor-watch.js';
import type { Listeners } from '../serving/listeners/listeners.js';
import type { NodeStorage } from '../serving/storage/storage-supervisor.js';
import type { AuthSupervisor } from './auth-supervisor.js';
import type { Membership } from './membership.js';
import type { MetadataLink } from './metadata-link.js';
import type { SettingsInForce } from './settings-in-force.js';
import type { Supervisor } from './supervisor.js';

/** The usage of tenants and the lag take a scan of all connections and sessions, which frequent scrapes must not repeat. */
const SCANNED_SAMPLES_FRESH_MS = 5000;

const EVACUATING: HealthCheck = {
  name: 'evacuation',
  isWell: false,
  isNeeded: true,
  sentence: 'the node refuses clients until it restarts, or until `robust-ctl node evacuate --cancel`',
};

/** What main knows of the node without asking anybody. */
export interface NodeFacts {
  readonly settings: Pick<SettingsInForce, 'inForce' | 'origins'>;
  readonly transportKind: string;
  readonly counters: ShardCounters;
  readonly supervisor: Supervisor;
  readonly cells: ThreadCells;
  readonly dealer: Dealer;
  readonly descriptors: DescriptorWatch;
  readonly metadata: MetadataLink;
  readonly membership: Pick<Membership, 'checks' | 'riskOfStopping'>;
  readonly auth: AuthSupervisor;
  readonly storage: NodeStorage | null;
  readonly listeners: Listeners;
  readonly answers: NodeAnswers;
  readonly links: SignInLinks;
  readonly accounts: OperatorAccounts;
  readonly watch: NodeWatch;
  readonly audit: AuditTrail;
  readonly connectors: ConnectorCalls;
  readonly isServing: () => boolean;
  readonly ask: AdminAccess['ask'];
  readonly backup: NonNullable<AdminAccess['backup']>;
}

export function adminAccess(node: NodeFacts): AdminAccess {
  const hasKafka = (): boolean => node.listeners.definitions.some(({ protocol }) => protocol === 'kafka');
  const hasAmqp = (): boolean => node.listeners.definitions.some(({ protocol }) => protocol === 'amqp');
  const clock = new SystemClock();
  const polled = [
    new PolledSamples(async () => (hasKafka() ? await node.answers.samples('groups') : []), clock),
    new PolledSamples(async () => (hasKafka() ? await node.answers.samples('transactions') : []), clock),
    new PolledSamples(async () => (hasAmqp() ? await node.answers.samples('queues') : []), clock),
    new PolledSamples(() => rabbitMqSamples(node), clock),
    new PolledSamples(() => node.answers.samples('streams'), clock),
    new PolledSamples(() => node.answers.samples('tenants'), clock, SCANNED_SAMPLES_FRESH_MS),
    new PolledSamples(() => node.answers.samples('consumers'), clock, SCANNED_SAMPLES_FRESH_MS),
  ];
  return {
    version: PRODUCT_VERSION,
    get publicHost() {
      return node.settings.inForce.node.advertised_host;
    },
    get isServing() {
      return node.isServing();
    },
    checks: () => checksOf(node),
    riskOfStopping: () => node.membership.riskOfStopping(),
    shardMetrics: () => node.counters.metrics,
    transportDrops: () => sum(node, COUNTER.droppedQos0),
    nodeSamples: () => samplesOf(node),
    groupSamples: async () => (await Promise.all(polled.map((source) => source.samples()))).flat(),
    accounts: node.accounts,
    sessions: sessionTable(node.answers.asked, () => leaderCheck(node.metadata.status).isWell),
    noteSignIn: (by, error) => node.audit.noteSignIn(by, error),
    noteForbidden: (by, request, error) => node.audit.noteForbidden(by, request, error),
    httpSource: async (tenant, name) =>
      (await import('../serving/connectors/http-sources.js')).httpSourceOf(node.metadata.catalogue.reader, node.connectors, tenant, name),
    takeKey: (key) => node.links.take(key),
    events: {
      listen: async (ask) => {
        const listening = node.watch.events.listen(ask);
        await node.answers.ordersDone(); // Shards tell from now on what is wanted.
        return listening;
      },
    },
    questions: async () => (await import('../operations/operators/answers/all-answers.js')).QUESTIONS,
    ask: node.ask,
    backup: node.backup,
    registry: async (request) => {
      const { answerRegistry } = await import('../operations/schemas/registry-requests.js');
      return await answerRegistry({ node: node.answers.asked, settings: node.settings.inForce, audit: node.audit }, request);
    },
  };
}

async function rabbitMqSamples(node: NodeFacts): Promise<readonly NodeSample[]> {
  if (node.settings.inForce.amqp.rabbitmq_metrics === 'off') return [];
  return await (await import('./rabbitmq-samples.js')).readRabbitMqSamples(node);
}

function sum({ counters: { transports } }: NodeFacts, counter: number): number {
  return transports.reduce((total, counters) => total + counters[counter], 0);
}

/** What `/health` and `robust-server status` look at. */
export function checksOf(
  node: Pick<NodeFacts, 'counters' | 'supervisor' | 'descriptors' | 'settings' | 'metadata' | 'membership' | 'cells'>,
): HealthCheck[] {
  const down = node.counters.metrics.flatMap((_, shard) => (node.supervisor.isServing(shard) ? [] : [shard]));
  const full = node.counters.metrics.flatMap(({ counts }, shard) => (counts[COUNT.journalFull] === 1 ? [shard] : []));
  const isShort = node.descriptors.isShort;
  const { data_path: dataPath, journal } = node.settings.inForce;
  return [
    {
      name: 'shards',
      isWell: down.length === 0,
      isNeeded: down.length === node.counters.metrics.length,
      sentence: down.length === 0 ? 'all shards are running' : `shards that are restarting: ${down.join(', ')}`,
    },
    {
      name: 'journal',
      isWell: full.length === 0,
      isNeeded: false, // Consumers must still reach a node whose disk is full.
      sentence: full.length === 0 ? 'publishes are stored' : fullDiskText(dataPath, freeBytesOf(dataPath), journal.free_space_min),
    },
    {
      name: 'descriptors',
      isWell: !isShort,
      isNeeded: true,
      sentence: isShort ? 'no file descriptors are left; new connections have to wait' : 'file descriptors are available',
    },
    leaderCheck(node.metadata.status),
    ...node.membership.checks(),
    ...(node.cells.evacuation === 0 ? [] : [EVACUATING]),
  ];
}

function remoteSamples({ storage, watch, metadata }: NodeFacts): NodeSample[] {
  if (storage === null) return [];
  const { reader } = metadata.catalogue;
  return [...storeSamples(storage.status), ...tieringSamples(watch.tieringSummaries(), (stream) => reader.streamOfId(stream))];
}

function samplesOf(node: NodeFacts): NodeSample[] {
  const shards = node.counters.metrics.map((_, shard) => shard);
  const byShard = (value: (shard: number) => number): NodeSample['samples'] =>
    shards.map((shard) => [{ shard: String(shard) }, value(shard)] as const);
  const transport = (counter: number): NodeSample['samples'] => [[NONE, sum(node, counter)]];
  return [
    buildInfo(node.transportKind),
    ...listenerSamples(node.counters.metrics, node.listeners.definitions),
    ...bridgeSamples(shards.flatMap((shard) => node.supervisor.statusOf(shard)?.bridges ?? [])),
    ...connectorSamples(node.watch.connectorReports()),
    { name: 'robustmq_socket_writes_total', kind: 'counter', help: 'Writes to sockets', samples: transport(COUNTER.writes) },
    one(
      'robustmq_accept_errors_total',
      'counter',
      'Connections that could not be accepted',
      node.counters.acceptErrors + node.listeners.acceptErrors,
    ),
    {
      name: 'robustmq_shard_up',
      kind: 'gauge',
      help: '1 if the shard is running',
      samples: byShard((shard) => (node.supervisor.isServing(shard) ? 1 : 0)),
    },
    {
      name: 'robustmq_shard_busy_ratio',
      kind: 'gauge',
      help: 'Fraction of the time since the last scrape that the event loop of the shard was busy',
      samples: byShard((shard) => node.supervisor.busyRatioOf(shard)),
    },
    {
      name: 'robustmq_shard_output_bytes',
      kind: 'gauge',
      help: 'Bytes of output that wait for clients',
      samples: byShard((shard) => node.counters.transports[shard][COUNTER.outputBytes]),
    },
    {
      name: 'robustmq_shard_output_memory_bytes',
      kind: 'gauge',
      help: 'Memory used by waiting output; receivers of the same message share one copy',
      samples: byShard((shard) => node.counters.transports[shard][COUNTER.outputMemory]),
    },
    {
      name: 'robustmq_connections_closed_for_memory_total',
      kind: 'counter',
      help: 'Stalled connections that were closed to keep the memory budget for input or for output',
      samples: [
        [{ budget: 'input' }, sum(node, COUNTER.closedForInput)],
        [{ budget: 'output' }, sum(node, COUNTER.closedForOutput)],
      ],
    },
    one('robustmq_shard_restarts_total', 'counter', 'Shards that were restarted after a crash or hang', node.supervisor.restarts),
    alarmSamples(node.watch.alarms.active),
    ...diskSamples(node.watch.disk),
    ...node.watch.clusterSamples(),
    ...remoteSamples(node),
    ...raftSamples(node.metadata.status),
    ...authSamples(node.auth.status, node.auth.passwords),
    ...certificateSamples(node.listeners.certificates.expiries),
    ...processSamples(),
  ];
}

import { availableParallelism } from 'node:os';
import { PRODUCT_VERSION } from '../../base/version.js';
import type { JsonTable, QueueTraffic } from '../../protocols/amqp/operator/ports.js';
import { ALARM_LIST, type AlarmRow } from '../questions/alarms.js';
import { AMQP_USAGE_LIST } from '../questions/amqp-connections.js';
import { AMQP_QUEUE_LIST } from '../questions/amqp-queues.js';
import { AMQP_EXCHANGE_LIST } from '../questions/amqp-routing.js';
import { NODE_SHOW, type NodeListener } from '../questions/node.js';
import { OVERVIEW } from '../questions/overview.js';
import { messageCounts, messageStats } from './forms.js';
import type { ManagedNode } from './managed-node.js';
import { readAll, readVisible } from './requests.js';
import { hasTag } from './rights.js';
import { type Ask, type ManagementCall, type ManagementRoute, notFound, ok } from './route.js';

/* The overview and the nodes. Fields that describe Erlang are empty or 0; rabbitmqadmin fails without them. */

const EXCHANGE_TYPES = ['direct', 'fanout', 'headers', 'topic', 'x-consistent-hash', 'x-delayed-message', 'x-modulus-hash', 'x-random'];
const CHURN = [
  'connection_created',
  'connection_closed',
  'channel_created',
  'channel_closed',
  'queue_declared',
  'queue_created',
  'queue_deleted',
];
/** RabbitMQ's flags for the features that clients can use here. NServiceBus does not start without `stream_queue`. */
const FEATURE_FLAGS: Readonly<Record<string, string>> = {
  detailed_queues_endpoint: 'The route /api/queues/detailed',
  drop_unroutable_metric: 'The count of unroutable messages that were dropped',
  implicit_default_bindings: 'The default exchange reaches every queue by its name',
  quorum_queue: 'Queues of the type quorum',
  stream_filtering: 'Filters for the consumers of streams',
  stream_queue: 'Queues of the type stream',
  user_limits: 'Limits of the connections and channels of a user',
  virtual_host_metadata: 'Descriptions and tags of vhosts',
};
/** The alarms that stop publishers, by the resource that RabbitMQ names. */
const RESOURCES: Readonly<Record<string, 'disk' | 'memory' | undefined>> = { 'disk-full': 'disk', 'memory-short': 'memory' };

export interface ResourceAlarm {
  readonly node: string;
  readonly resource: 'disk' | 'memory';
}

export async function resourceAlarms(ask: Ask, node: ManagedNode): Promise<readonly ResourceAlarm[]> {
  return (await readAll(ask, ALARM_LIST, {})).flatMap((alarm: AlarmRow) => {
    const resource = RESOURCES[alarm.name];
    return resource === undefined ? [] : [{ node: alarm.node ?? node.name, resource }];
  });
}

export interface Listener {
  readonly node: string;
  readonly protocol: string;
  readonly ip_address: string;
  readonly port: number;
  readonly tls: boolean;
}

export async function listenersOf(ask: Ask, node: ManagedNode): Promise<readonly Listener[]> {
  const { listeners } = await ask(NODE_SHOW, {});
  return listeners.flatMap((listener) => {
    const [, host, port] = /^(?:\w+:\/\/)?\[?([^/\]]+)\]?:(\d+)(?:\/|$)/.exec(listener.address) ?? [];
    return port === undefined
      ? []
      : [{ node: node.name, protocol: protocolOf(listener), ip_address: host, port: Number(port), tls: listener.isTls }];
  });
}

/** RabbitMQ's name for the protocol of a listener. */
function protocolOf({ name, protocol, address, isTls }: NodeListener): string {
  const web = isTls ? 'https' : 'http';
  if (name === 'amqp.management') return web;
  if (name === 'http') return `${web}/prometheus`;
  if (name === 'grpc') return 'clustering';
  if (address.startsWith('ws')) return `${web}/web-${protocol}`;
  return isTls ? `${protocol}/ssl` : protocol;
}

function sum<Row>(rows: readonly Row[], numberOf: (row: Row) => number | null | undefined): number {
  return Math.round(rows.reduce((total, row) => total + (numberOf(row) ?? 0), 0) * 10) / 10;
}

async function overview(call: ManagementCall, node: ManagedNode): Promise<JsonTable> {
  const [queues, exchanges, usage, listeners] = await Promise.all([
    readVisible(call, AMQP_QUEUE_LIST),
    readVisible(call, AMQP_EXCHANGE_LIST, { hasCounts: false }),
    readVisible(call, AMQP_USAGE_LIST),
    hasTag(call.user, 'monitoring') ? listenersOf(call.ask, node) : [],
  ]);
  const traffic = (field: 'totals' | 'rates'): QueueTraffic => ({
    published: sum(queues, (queue) => queue[field]?.published),
    delivered: sum(queues, (queue) => queue[field]?.delivered),
    redelivered: sum(queues, (queue) => queue[field]?.redelivered),
    acknowledged: sum(queues, (queue) => queue[field]?.acknowledged),
  });
  const ready = sum(queues, (queue) => queue.ready);
  const unacknowledged = sum(queues, (queue) => queue.unacknowledged);
  const deadLetters = sum(queues, (queue) => queue.waitingDeadLetters);
  return {
    management_version: node.version,
    rabbitmq_version: node.version,
    product_name: 'RobustMQ',
    product_version: PRODUCT_VERSION,
    erlang_version: '',
    erlang_full_version: '',
    cluster_name: node.clusterName,
    node: node.name,
    rates_mode: 'basic',
    disable_stats: false,
    statistics_db_event_queue: 0,
    exchange_types: EXCHANGE_TYPES.map((name) => ({ name, description: `AMQP ${name} exchange`, enabled: true })),
    message_stats: {
      ...messageStats(traffic('totals'), traffic('rates')),
      drop_unroutable: sum(usage, ({ unroutable }) => unroutable?.dropped),
      drop_unroutable_details: { rate: sum(usage, ({ unroutable }) => unroutable?.droppedRate) },
      return_unroutable: sum(usage, ({ unroutable }) => unroutable?.returned),
      return_unroutable_details: { rate: sum(usage, ({ unroutable }) => unroutable?.returnedRate) },
    },
    churn_rates: Object.fromEntries(CHURN.map((name) => [name, 0])),
    queue_totals: messageCounts(ready, unacknowledged, deadLetters, traffic('rates')),
    object_totals: {
      connections: sum(usage, ({ connections }) => connections),
      channels: sum(usage, ({ channels }) => channels),
      consumers: sum(usage, ({ consumers }) => consumers),
      queues: queues.length,
      exchanges: exchanges.length,
    },
    listeners,
  };
}

/** The figures of a process are known only for the node that is asked. */
async function nodes(ask: Ask, node: ManagedNode): Promise<readonly JsonTable[]> {
  const [page, all, alarms] = await Promise.all([ask(NODE_SHOW, {}), ask(OVERVIEW, {}), resourceAlarms(ask, node)]);
  const own = {
    uptime: Math.round(page.nowMs - page.startedAtMs),
    os_pid: String(process.pid),
    processors: availableParallelism(),
    mem_used: page.memoryBytes,
    mem_limit: Math.round(node.memoryBytesMax),
    fd_total: node.descriptorsMax,
    sockets_total: node.connectionsMax,
    being_drained: !node.isServing,
  };
  const unknown = { uptime: 0, os_pid: '0', processors: 0, mem_limit: 0, fd_total: 0, being_drained: false };
  return (all.nodes ?? [{ name: node.name, totals: all.totals, disk: all.disk }]).map(({ name, totals, disk }) => ({
    name,
    type: 'disc',
    running: totals !== null,
    ...(name === node.name ? own : unknown),
    ...(totals === null ? {} : { sockets_used: totals.connections }),
    ...(disk === null ? {} : { disk_free: disk.freeBytes }),
    disk_free_limit: disk?.reservedBytes ?? 0,
    disk_free_alarm: alarms.some((alarm) => alarm.node === name && alarm.resource === 'disk'),
    mem_alarm: alarms.some((alarm) => alarm.node === name && alarm.resource === 'memory'),
    run_queue: 0,
    proc_total: 0,
    partitions: [],
    rates_mode: 'basic',
    enabled_plugins: ['rabbitmq_consistent_hash_exchange', 'rabbitmq_delayed_message_exchange', 'rabbitmq_management', 'rabbitmq_mqtt'],
  }));
}

function featureFlags(): readonly JsonTable[] {
  return Object.entries(FEATURE_FLAGS).map(([name, desc]) => ({
    name,
    desc,
    doc_url: '',
    state: 'enabled',
    stability: 'required',
    provided_by: 'rabbit',
  }));
}

export function nodeRoutes(node: ManagedNode): readonly ManagementRoute[] {
  return [
    { method: 'GET', path: '/overview', needs: 'management', answer: async (call) => ok(await overview(call, node)) },
    { method: 'GET', path: '/version', needs: 'management', answer: async () => ok(node.version) },
    { method: 'GET', path: '/nodes', needs: 'monitoring', answer: async ({ ask }) => ok(await nodes(ask, node)) },
    {
      method: 'GET',
      path: '/nodes/:name',
      needs: 'monitoring',
      answer: async ({ ask, params }) => {
        const found = (await nodes(ask, node)).find(({ name }) => name === params.name);
        if (found === undefined) throw notFound();
        return ok(found);
      },
    },
    { method: 'GET', path: '/feature-flags', needs: 'management', answer: async () => ok(featureFlags()) },
    ...['/deprecated-features', '/deprecated-features/used', '/extensions'].map(
      (path): ManagementRoute => ({ method: 'GET', path, needs: 'management', answer: async () => ok([]) }),
    ),
  ];
}

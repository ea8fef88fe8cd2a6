import type { NodeSample } from '../../admin/ports.js';
import { descriptorLimit } from '../../base/kernel-limits.js';
import { PRODUCT_VERSION } from '../../base/version.js';
import { droppedOf } from '../../protocols/amqp/model/traffic.js';
import type { LedQueue, QueueLoad, ShardLoad } from '../../protocols/amqp/operator/ports.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import { residentBytes } from '../core/threads/resident-memory.js';
import { askOwnAmqp } from '../operations/operators/answers/amqp-requests.js';
import { one } from '../operations/watch/process-samples.js';
import { memoryMaxBytes } from '../serving/shard/memory-budgets.js';
import type { NodeFacts } from './admin-access.js';

/* Metrics under the names of RabbitMQ's Prometheus plugin. As there, a node reports its own clients and the queues that it leads. */

/** The queues of each shard that have series of their own. */
const QUEUES_MAX = 2000;

type Family<Of> = readonly [name: string, help: string, numberOf: (of: Of) => number | null];

const OF_QUEUES: readonly Family<QueueLoad>[] = [
  ['queue_messages', 'All messages in the queue', ({ ready, held, waitingLetters }) => ready + held + waitingLetters],
  ['queue_messages_ready', 'Messages that wait for a consumer', ({ ready }) => ready],
  ['queue_messages_unacked', 'Messages that consumers hold', ({ held }) => held],
  ['queue_messages_bytes', 'Bytes of all messages in the queue', ({ bytes }) => bytes],
  ['queue_messages_ready_bytes', 'Bytes of the messages that wait for a consumer', ({ readyBytes }) => readyBytes],
  ['queue_messages_unacked_bytes', 'Bytes of the messages that consumers hold', ({ heldBytes }) => heldBytes],
  ['queue_consumers', 'Consumers of the queue', ({ consumers }) => consumers],
];

/** Sums of these would have no meaning, or would fall when a queue is deleted. */
const OF_ONE_QUEUE: readonly Family<LedQueue>[] = [
  ['queue_messages_published_total', 'Messages that the queue has taken', ({ published }) => published],
  ['queue_consumer_utilisation', 'Share of the time in which consumers took messages at once', ({ utilisation }) => utilisation],
  ['queue_head_message_timestamp', 'The timestamp property of the oldest message', ({ headTimestamp }) => headTimestamp],
];

const OF_SHARDS: readonly Family<ShardLoad>[] = [
  ['queues', 'Classic and quorum queues that this node leads', ({ queueCount }) => queueCount],
  ['connections', 'Open AMQP connections', ({ clients }) => sum(clients, ({ connections }) => connections)],
  ['channels', 'Open channels', ({ clients }) => sum(clients, ({ channels }) => channels)],
  ['consumers', 'Connected consumers', ({ clients }) => sum(clients, ({ consumers }) => consumers)],
  ['global_consumers', 'Connected consumers', ({ clients }) => sum(clients, ({ consumers }) => consumers)],
  ['global_messages_confirmed_total', 'Messages that were confirmed to publishers', ({ traffic }) => traffic.confirmed],
  ['global_messages_acknowledged_total', 'Messages that consumers have acknowledged', ({ traffic }) => traffic.acknowledged],
  ['global_messages_redelivered_total', 'Repeated deliveries', ({ traffic }) => traffic.redelivered],
  ['global_messages_unroutable_dropped_total', 'Messages without a route that were dropped', ({ traffic }) => droppedOf(traffic)],
  ['global_messages_unroutable_returned_total', 'Mandatory messages without a route', ({ traffic }) => traffic.returned],
];

const OF_THE_NODE: readonly Family<NodeFacts>[] = [
  ['global_messages_received_total', 'Messages from AMQP publishers', counter(COUNT.amqpMessagesReceived)],
  ['global_messages_delivered_total', 'Deliveries to AMQP consumers', counter(COUNT.amqpMessagesSent)],
  ['connections_opened_total', 'AMQP connections that were accepted', counter(COUNT.amqpConnectionsAccepted)],
  ['connection_incoming_bytes_total', 'Bytes from AMQP clients', counter(COUNT.amqpBytesReceived)],
  ['connection_outgoing_bytes_total', 'Bytes to AMQP clients', counter(COUNT.amqpBytesSent)],
  ['process_resident_memory_bytes', 'Resident memory of the process', () => residentBytes()],
  ['resident_memory_limit_bytes', 'Memory limit of the process', ({ settings }) => Math.round(memoryMaxBytes(settings.inForce))],
  ['disk_space_available_bytes', 'Free space on the disk', ({ watch }) => watch.disk?.freeBytes ?? null],
  ['disk_space_available_limit_bytes', 'Free space below which publishers stop', ({ settings }) => settings.inForce.journal.free_space_min],
  ['process_max_fds', 'Limit of open file descriptors', () => descriptorLimit()],
  ['erlang_uptime_seconds', 'Time since the process started', () => Math.floor(process.uptime())],
  ['alarms_memory_used_watermark', '1 while memory is short', alarm('memory-short')],
  ['alarms_free_disk_space_watermark', '1 while the disk is full', alarm('disk-full')],
  ['alarms_file_descriptor_limit', '1 while no file descriptors are left', ({ descriptors }) => Number(descriptors.isShort)],
];

export async function readRabbitMqSamples(node: NodeFacts): Promise<readonly NodeSample[]> {
  const isPerObject = node.settings.inForce.amqp.rabbitmq_metrics === 'per-object';
  const loads = await askOwnAmqp(node.answers.asked, 'load', { queuesMax: isPerObject ? QUEUES_MAX : 0 });
  const queues = loads.flatMap((load) => load.queues);
  const sums = loads.map((load) => load.queueSums);
  return [
    ...identitySamples(node),
    ...OF_THE_NODE.map((family) => summed(family, [node])),
    ...OF_SHARDS.map((family) => summed(family, loads)),
    ...(isPerObject
      ? [...OF_QUEUES, ...OF_ONE_QUEUE].map((family) => byQueue(family, queues))
      : OF_QUEUES.map((family) => summed(family, sums))),
  ];
}

/** RabbitMQ's dashboards join their series with `rabbitmq_identity_info`. */
function identitySamples({ settings, metadata }: NodeFacts): NodeSample[] {
  const { node, amqp } = settings.inForce;
  const cluster = metadata.catalogue.reader.get('cluster', {})?.id ?? node.id;
  return [
    one('rabbitmq_identity_info', 'gauge', 'Always 1; the labels name the node and its cluster', 1, {
      rabbitmq_node: node.id,
      rabbitmq_cluster: cluster,
      rabbitmq_cluster_permanent_id: cluster,
      rabbitmq_endpoint: amqp.rabbitmq_metrics,
    }),
    one('rabbitmq_build_info', 'gauge', 'Always 1; the labels have the versions', 1, {
      rabbitmq_version: amqp.version,
      product_name: 'RobustMQ',
      product_version: PRODUCT_VERSION,
    }),
  ];
}

function summed<Of>([name, help, numberOf]: Family<Of>, parts: readonly Of[]): NodeSample {
  const values = parts.flatMap((part) => numberOf(part) ?? []);
  return sampleOf(name, help, values.length === 0 ? [] : [[{}, sum(values, (value) => value)]]);
}

function byQueue([name, help, numberOf]: Family<LedQueue>, queues: readonly LedQueue[]): NodeSample {
  const samples = queues.flatMap((queue) => {
    const value = numberOf(queue);
    return value === null ? [] : [[{ vhost: queue.vhost, queue: queue.name }, value] as const];
  });
  return sampleOf(name, help, samples);
}

function sampleOf(name: string, help: string, samples: NodeSample['samples']): NodeSample {
  return { name: `rabbitmq_${name}`, kind: name.endsWith('_total') ? 'counter' : 'gauge', help, samples };
}

function counter(slot: number): (node: NodeFacts) => number {
  return ({ counters }) => sum(counters.metrics, ({ counts }) => counts[slot]);
}

function alarm(name: string): (node: NodeFacts) => number {
  return ({ watch }) => Number(watch.alarms.active.some((active) => active.name === name));
}

function sum<Item>(items: readonly Item[], numberOf: (item: Item) => number): number {
  return items.reduce((total, item) => total + numberOf(item), 0);
}

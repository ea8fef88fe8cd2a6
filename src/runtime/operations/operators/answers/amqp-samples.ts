import type { NodeSample } from '../../../../admin/ports.js';
import type { QueueRow } from '../../../../protocols/amqp/operator/ports.js';
import { one } from '../../watch/process-samples.js';
import { askAmqp } from './amqp-requests.js';
import type { AskedNode } from './answerer.js';

/** Only the first queues by vhost and name have series of their own. Exclusive ones have none, because their names come and go. */
const QUEUES_MAX = 1000;

const OF_A_QUEUE: readonly (readonly [name: string, help: string, numberOf: (queue: QueueRow) => number | null | undefined])[] = [
  ['robustmq_amqp_queue_messages_ready', 'Messages that wait in a queue for a consumer', (queue) => queue.ready],
  ['robustmq_amqp_queue_messages_unacknowledged', 'Messages that consumers hold', (queue) => queue.unacknowledged],
  ['robustmq_amqp_queue_ready_bytes', 'Bytes of the messages that wait in a queue', (queue) => queue.readyBytes],
  ['robustmq_amqp_queue_consumers', 'Consumers of a queue', (queue) => queue.consumers],
  ['robustmq_amqp_queue_published_total', 'Messages that a queue has taken', (queue) => queue.totals?.published],
  ['robustmq_amqp_queue_delivered_total', 'Deliveries of a queue, repeated ones included', (queue) => queue.totals?.delivered],
  ['robustmq_amqp_queue_acknowledged_total', 'Messages of a queue that consumers have acknowledged', (queue) => queue.totals?.acknowledged],
];

/** What `/metrics` says of AMQP queues. */
export async function readQueueSamples(node: AskedNode): Promise<readonly NodeSample[]> {
  const [{ rows }, { queues, exclusive }] = await Promise.all([
    askAmqp(node, 'queues', { tenant: '', match: '', after: '', limit: QUEUES_MAX, hasCounts: true, skipsExclusive: true }),
    askAmqp(node, 'count-queues', null),
  ]);
  return [
    ...OF_A_QUEUE.map(
      ([name, help, numberOf]): NodeSample => ({
        name,
        kind: name.endsWith('_total') ? 'counter' : 'gauge',
        help,
        samples: rows.flatMap(([, queue]) => {
          const value = numberOf(queue);
          return typeof value === 'number' ? [[{ tenant: queue.tenant, queue: queue.name }, value] as const] : [];
        }),
      }),
    ),
    one('robustmq_amqp_queues', 'gauge', 'AMQP queues, exclusive ones included', queues),
    one(
      'robustmq_amqp_queues_left_out',
      'gauge',
      `Queues that are not exclusive and have no series; only the first ${QUEUES_MAX} by name do`,
      Math.max(0, queues - exclusive - QUEUES_MAX),
    ),
  ];
}

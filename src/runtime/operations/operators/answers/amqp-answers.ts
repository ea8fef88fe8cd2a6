import {
  AMQP_CHANNEL_LIST,
  AMQP_CONNECTION_CLOSE,
  AMQP_CONNECTION_LIST,
  AMQP_CONSUMER_LIST,
  AMQP_USAGE_LIST,
} from '../../../../admin/questions/amqp-connections.js';
import type { Declared } from '../../../../admin/questions/amqp-fields.js';
import {
  AMQP_PUBLISH,
  AMQP_QUEUE_DECLARE,
  AMQP_QUEUE_DELETE,
  AMQP_QUEUE_LIST,
  AMQP_QUEUE_MOVE,
  AMQP_QUEUE_PURGE,
  AMQP_QUEUE_SHOW,
  AMQP_TAKE,
  type QueueListAsk,
} from '../../../../admin/questions/amqp-queues.js';
import {
  AMQP_BINDING_ADD,
  AMQP_BINDING_LIST,
  AMQP_BINDING_REMOVE,
  AMQP_EXCHANGE_DECLARE,
  AMQP_EXCHANGE_DELETE,
  AMQP_EXCHANGE_DEPENDENTS,
  AMQP_EXCHANGE_LIST,
  AMQP_EXCHANGE_SHOW,
  AMQP_POLICY_DELETE,
  AMQP_POLICY_LIST,
  AMQP_POLICY_PUT,
  AMQP_ROUTE_EXPLAIN,
} from '../../../../admin/questions/amqp-routing.js';
import type { Done, Page, PageAsk } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import { counted } from '../../../../broker/topics/observe/sentences.js';
import type { ClientTotals, KeyedRows, Moved, OfConnection, QueueRow } from '../../../../protocols/amqp/operator/ports.js';
import type { Heard } from '../shard-poll.js';
import { streamOfQueue } from '../state/amqp-entries.js';
import { askAmqp, askAmqpFronts, pageOfKeyed, type RequestOf, readQueues, withKey } from './amqp-requests.js';
import { warningsOfQueueArguments, warningsOfTarget } from './amqp-warnings.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { listExchanges, showExchange } from './exchange-answers.js';
import { pageOfAll } from './pages.js';

/** Sorting by a number needs the figures of all queues. */
const SORTED_QUEUES_MAX = 100_000;

async function listQueues(node: AskedNode, { sort, ...ask }: QueueListAsk): Promise<Page<QueueRow>> {
  if (sort === 'name') return pageOfKeyed([await askAmqp(node, 'queues', withKey(ask))], ask.limit);
  const queues = await readQueues(node, ask.tenant, ask.match, SORTED_QUEUES_MAX + 1);
  if (queues.length > SORTED_QUEUES_MAX)
    throw new BrokerError('RMQ-1033', `(more than ${SORTED_QUEUES_MAX} queues match)`, { cure: 'Use a filter, or sort by name' });
  return pageOfAll(
    [...queues].sort((left, right) => (right[sort] ?? 0) - (left[sort] ?? 0)),
    ask,
  );
}

function pageOfFronts<Row extends OfConnection>(node: AskedNode, { bodies, silent }: Heard<KeyedRows<Row>>, limit: number): Page<Row> {
  const pages = bodies.map(([shard, { rows, isCut }]) => {
    const field = node.shards.nodeField(shard);
    return { rows: rows.map(([key, row]) => [key, { ...row, ...field }] as const), isCut };
  });
  return pageOfKeyed(pages, limit, silent);
}

async function listUsage(node: AskedNode, ask: PageAsk & { readonly tenant: string }): Promise<Page<ClientTotals>> {
  const { bodies, silent } = await askAmqpFronts(node, 'client-totals', { tenant: ask.tenant });
  const sums = new Map<string, ClientTotals>();
  for (const part of bodies.flatMap(([, totals]) => totals)) {
    const { connections = 0, channels = 0, consumers = 0, unroutable } = sums.get(part.vhost) ?? {};
    const sum = { connections: connections + part.connections, channels: channels + part.channels, consumers: consumers + part.consumers };
    sums.set(part.vhost, { ...part, ...sum, unroutable: addUnroutable(unroutable, part.unroutable) });
  }
  const rows = [...sums.values()].sort((left, right) => (left.vhost < right.vhost ? -1 : 1));
  return { ...pageOfAll(rows, ask), silent };
}

function addUnroutable(left: ClientTotals['unroutable'], right: ClientTotals['unroutable']): ClientTotals['unroutable'] {
  if (left === undefined || right === undefined) return left ?? right;
  return {
    dropped: left.dropped + right.dropped,
    droppedRate: left.droppedRate + right.droppedRate,
    returned: left.returned + right.returned,
    returnedRate: left.returnedRate + right.returnedRate,
  };
}

async function close(node: AskedNode, ask: RequestOf<'close'>): Promise<Done> {
  const { bodies, silent } = await askAmqpFronts(node, 'close', ask);
  const closed = bodies.reduce((sum, [, count]) => sum + count, 0);
  const missed = silent.length === 0 ? '' : `; ${node.shards.text(silent)} did not answer and may have more`;
  if (closed > 0) return { text: `closed ${counted(closed, 'connection')}${missed}` };
  if (silent.length > 0) throw new BrokerError('RMQ-1024', `(${node.shards.silenceText(silent)}; no other shard has such a connection)`);
  throw new BrokerError('RMQ-1023', '(no such AMQP connection)', { cure: 'List the connections with `robust-ctl amqp connection list`' });
}

/** A move that is not answered in time may still take effect, so the usual advice to try again would mislead. */
async function move(node: AskedNode, ask: RequestOf<'move'>): Promise<Moved> {
  try {
    return await askAmqp(node, 'move', ask);
  } catch (error) {
    if (!(error instanceof BrokerError && error.code === 'RMQ-1024')) throw error;
    const cure = 'No message is lost; check both queues before you repeat the move';
    throw new BrokerError('RMQ-1024', '(some messages may have moved)', { cause: error, cure });
  }
}

function declared(kind: string, name: string, isNew: boolean): Declared {
  return { isNew, text: isNew ? `created the ${kind} "${name}"` : `the ${kind} "${name}" already exists` };
}

function warned(answer: Declared, warnings: readonly string[]): Declared {
  return warnings.length === 0 ? answer : { ...answer, text: `${answer.text}. Warning: ${warnings.join('; ')}`, hasWarning: true };
}

export const AMQP_ANSWERS: readonly Answerer[] = [
  answerer(AMQP_QUEUE_LIST, listQueues),
  answerer(AMQP_QUEUE_SHOW, async (node, ask) => {
    const queue = await askAmqp(node, 'queue', ask);
    return queue.type === 'stream' ? { ...queue, stream: streamOfQueue(queue.name) } : queue;
  }),
  answerer(AMQP_QUEUE_DECLARE, async (node, ask) => {
    const answer = declared('queue', ask.name, await askAmqp(node, 'declare-queue', ask));
    const ofTarget = await warningsOfTarget(node, ask.tenant, ask.arguments, 'x-dead-letter-exchange');
    return warned(answer, [...warningsOfQueueArguments(ask.arguments), ...ofTarget]);
  }),
  answerer(AMQP_QUEUE_DELETE, async (node, ask) => ({
    text: `deleted the queue "${ask.name}" with ${counted(await askAmqp(node, 'delete-queue', ask), 'message')}`,
  })),
  answerer(AMQP_QUEUE_PURGE, async (node, ask) => ({
    text: `removed ${counted(await askAmqp(node, 'purge-queue', ask), 'message')} from the queue "${ask.name}"`,
  })),
  answerer(AMQP_QUEUE_MOVE, move),
  answerer(AMQP_PUBLISH, async (node, ask) => {
    const isRouted = await askAmqp(node, 'publish', ask);
    return { isRouted, text: isRouted ? 'published' : 'no queue takes the message, so it was dropped; `robust-ctl amqp explain` says why' };
  }),
  answerer(AMQP_TAKE, async (node, ask) => ({ messages: await askAmqp(node, 'take', ask) })),
  answerer(AMQP_EXCHANGE_LIST, listExchanges),
  answerer(AMQP_EXCHANGE_SHOW, showExchange),
  answerer(AMQP_EXCHANGE_DECLARE, async (node, ask) => {
    const answer = declared('exchange', ask.name, await askAmqp(node, 'declare-exchange', ask));
    return warned(answer, await warningsOfTarget(node, ask.tenant, ask.arguments, 'alternate-exchange'));
  }),
  answerer(AMQP_EXCHANGE_DEPENDENTS, (node, ask) => askAmqp(node, 'exchange-dependents', ask)),
  answerer(AMQP_EXCHANGE_DELETE, async (node, ask) => {
    await askAmqp(node, 'delete-exchange', ask);
    return { text: `deleted the exchange "${ask.name}"` };
  }),
  answerer(AMQP_BINDING_LIST, async (node, ask) => pageOfKeyed([await askAmqp(node, 'bindings', withKey(ask))], ask.limit)),
  answerer(AMQP_BINDING_ADD, async (node, ask) => ({
    propertiesKey: await askAmqp(node, 'bind', ask),
    text: `bound the ${ask.destinationKind} "${ask.destination}" to the exchange "${ask.source}"`,
  })),
  answerer(AMQP_BINDING_REMOVE, async (node, ask) => {
    await askAmqp(node, 'unbind', ask);
    return { text: `removed the binding from "${ask.source}" to the ${ask.destinationKind} "${ask.destination}"` };
  }),
  answerer(AMQP_ROUTE_EXPLAIN, (node, ask) => askAmqp(node, 'route', ask)),
  answerer(AMQP_POLICY_LIST, async (node, ask) => pageOfKeyed([await askAmqp(node, 'policies', withKey(ask))], ask.limit)),
  answerer(AMQP_POLICY_PUT, async (node, ask) => {
    const isNew = await askAmqp(node, 'put-policy', ask);
    const targets = ['dead-letter-exchange', 'alternate-exchange'].map((key) => warningsOfTarget(node, ask.tenant, ask.definition, key));
    return warned({ isNew, text: `${isNew ? 'created' : 'replaced'} the policy "${ask.name}"` }, (await Promise.all(targets)).flat());
  }),
  answerer(AMQP_POLICY_DELETE, async (node, ask) => {
    await askAmqp(node, 'delete-policy', ask);
    return { text: `deleted the policy "${ask.name}"` };
  }),
  answerer(AMQP_CONNECTION_LIST, async (node, ask) =>
    pageOfFronts(node, await askAmqpFronts(node, 'connections', withKey(ask)), ask.limit),
  ),
  answerer(AMQP_CONNECTION_CLOSE, close),
  answerer(AMQP_CHANNEL_LIST, async (node, ask) => pageOfFronts(node, await askAmqpFronts(node, 'channels', withKey(ask)), ask.limit)),
  answerer(AMQP_CONSUMER_LIST, async (node, ask) => pageOfFronts(node, await askAmqpFronts(node, 'consumers', withKey(ask)), ask.limit)),
  answerer(AMQP_USAGE_LIST, listUsage),
];

import type { Actor, Delivery } from './actor.js';
import { bits, type Table, type Value } from './frames.js';
import type { History } from './history.js';
import { HOUR_MS, isLimited, type QueuePlan } from './plan.js';
import { HEADER_VALUES, ROUTING_KEYS } from './topology-steps.js';

/* Steps that publish, receive and settle messages. */

const REPLY_TO = 'amq.rabbitmq.reply-to';
const OTHER_PROPERTIES: Table = {
  contentType: 'text/plain',
  contentEncoding: 'identity',
  correlationId: 'request',
  replyTo: 'answers',
  messageId: 'id',
  timestamp: 1_700_000_000,
  type: 'note',
  userId: 'guest',
  appId: 'history',
};

function someBody(history: History): string {
  const { dice } = history;
  return dice.mostly(`m${history.nextSerial()}`.padEnd(dice.between(4, 12), '.'), '', `m${history.nextSerial()}`.padEnd(20_000, '-'));
}

function someProperties(history: History, keys: readonly string[]): Table {
  const { dice, plan } = history;
  const hasStream = plan.queues.some(({ type }) => type === 'stream');
  // RabbitMQ converts a message for a stream to AMQP 1.0, which loses tables and arrays in headers.
  const values = HEADER_VALUES.filter((value) => !hasStream || value === null || typeof value !== 'object');
  const headers: Record<string, Value> = {};
  for (const name of ['h', 'i', 'x-j']) if (dice.chance(50)) headers[name] = dice.pick(values);
  for (const name of ['CC', 'BCC'])
    if (keys.length > 0 && !hasStream && dice.chance(10)) headers[name] = [dice.pick(keys), dice.pick(keys)];
  // Quorum queues have two priorities in RabbitMQ 4.2, and 32 from 4.3 on.
  const hasPriorities = plan.queues.every(({ type }) => type !== 'quorum');
  return {
    ...(dice.chance(15) ? Object.fromEntries(dice.some(Object.entries(OTHER_PROPERTIES))) : {}),
    headers: dice.chance(60) ? headers : undefined,
    deliveryMode: dice.pick([undefined, 1, 2, 2]),
    priority: hasPriorities && dice.chance(55) ? dice.between(0, 6) : undefined,
    expiration: dice.chance(10) ? String(HOUR_MS) : undefined,
  };
}

async function publishOne(history: History, actor: Actor, exchange: string, queue: QueuePlan): Promise<void> {
  const { dice, prefix } = history;
  const mandatory = bits(dice.chance(40));
  if (exchange !== '') {
    await actor.publish(exchange, dice.pick(ROUTING_KEYS), mandatory, someProperties(history, ROUTING_KEYS), someBody(history));
    return;
  }
  const expires = history.plan.hasExpiringMessages && queue.name === 'a' && dice.chance(25);
  const copies = queue.name === 'd' || expires ? [] : ['a', 'b', 'c', 'missing'].map((name) => prefix + name);
  const properties = { ...someProperties(history, copies), ...(expires ? { expiration: '0' } : {}) };
  await actor.publish('', prefix + queue.name, mandatory, properties, someBody(history));
}

function sortsBatches(history: History, queue: QueuePlan): boolean {
  const { 'x-max-priority': priorityMax, 'x-message-ttl': ttlMs } = queue.arguments;
  return priorityMax !== undefined && (isLimited(queue) || ttlMs === 0 || history.hasConsumer(queue));
}

/** Whether the outcome of several messages depends on whether a queue takes them one by one or together. */
function dependsOnBatches(history: History): boolean {
  return history.plan.queues.some(
    (queue) => sortsBatches(history, queue) || (queue.type === 'quorum' && isLimited(queue) && history.hasConsumer(queue)),
  );
}

/** Whether dead letters that leave this queue together could reach a priority queue that passes them on at once. */
function sortsDeadLetters(history: History, source: QueuePlan): boolean {
  const [a, , , d] = history.plan.queues;
  const targets = source === d ? [a] : d.arguments['x-message-ttl'] === 0 ? [d, a] : [d];
  return source.arguments['x-dead-letter-exchange'] !== undefined && targets.some((queue) => sortsBatches(history, queue));
}

export async function publish(history: History): Promise<void> {
  const { dice, operator, prefix } = history;
  const exchange = dice.chance(50) ? '' : prefix + dice.pick(['x', 'x', 'y', 'z']);
  const queue = history.someQueue();
  // What follows a refused publish would race the close of the channel.
  const count = exchange === '' ? dice.between(1, 4) : 1;
  for (let sent = 0; sent < count; sent++) {
    for (let left = 1000; left > 0 && dependsOnBatches(history) && operator.awaitsConfirms; left--) await history.look();
    await publishOne(history, operator, exchange, queue);
  }
}

export async function publishWrongly({ dice, operator, prefix }: History): Promise<void> {
  const properties = dice.pick<Table>([
    { expiration: dice.pick(['soon', '-1', '', '1.5', '10 ', '99999999999999']) },
    { userId: 'other' },
    { headers: { [dice.pick(['CC', 'BCC'])]: dice.pick(['k', 1]) } },
    { replyTo: REPLY_TO },
    {},
  ]);
  const exchange = dice.mostly('', `${prefix}missing`, 'amq.rabbitmq.trace');
  await operator.publish(exchange, `${prefix}missing`, bits(true, dice.chance(10)), properties, 'wrong');
}

/** Returns whether the worker's channel can close now with a defined outcome. If not, this step acknowledges its messages instead. */
async function mayClose(history: History, worker: Actor): Promise<boolean> {
  const held = [...worker.unacked, ...worker.uncommitted];
  const dying = new Set(held.filter(({ queue }) => queue.arguments['x-dead-letter-exchange'] !== undefined).map(({ queue }) => queue));
  // A queue that goes with its consumer may or may not make dead letters of the returned messages first.
  const goes = worker.consumer?.queue.autoDelete === true && dying.has(worker.consumer.queue);
  if (!history.isTangled(held) && dying.size <= 1 && !goes) return true;
  await history.release(worker);
  return false;
}

function consumerArguments(history: History, worker: Actor, queue: QueuePlan): Table {
  const { dice } = history;
  if (queue.type === 'stream') return { 'x-stream-offset': dice.pick([undefined, 'first', 'first', 'next', 0, 1n, 3]) };
  // The turns of consumers with the same priority are not defined once one of them has been at its prefetch limit.
  return { 'x-priority': dice.mostly<Value | undefined>([undefined, 5, -5][history.workers.indexOf(worker)], 'high') };
}

export async function consume(history: History): Promise<void> {
  const { dice } = history;
  const queue = history.someQueue();
  const worker = queue.exclusive && dice.chance(80) ? history.loner : dice.pick(history.workers);
  if (worker.consumer !== null) {
    await worker.call('basic.cancel', worker.consumer.tag, 0);
    return;
  }
  if (!(await mayClose(history, worker))) return;
  // A stream refuses automatic acknowledgements by closing the connection.
  const noAck = dice.chance(15) && (queue.type !== 'stream' || worker === history.loner);
  const exclusive = queue.type === 'classic' && dice.chance(8);
  const prefetch = dice.pick([0, 1, 1, 2, 3, 10]);
  // RabbitMQ's quorum queues apply the count to automatic acknowledgements too, which then race the next message.
  await worker.call('basic.qos', 0, noAck && queue.type === 'quorum' ? 0 : prefetch, 0);
  const tag = `c${history.nextSerial()}`;
  worker.consumer = { tag, queue, noAck };
  const flags = bits(false, noAck, exclusive);
  await worker.call('basic.consume', 0, history.prefix + queue.name, tag, flags, consumerArguments(history, worker, queue));
}

export async function get(history: History, queue: QueuePlan = history.someQueue()): Promise<void> {
  const { dice } = history;
  const worker = queue.exclusive || queue.type === 'stream' ? history.loner : dice.pick(history.workers);
  const mayFail = !history.existing.has(queue) || queue.type === 'stream' || queue.arguments['x-single-active-consumer'] === true;
  if (mayFail && !(await mayClose(history, worker))) return;
  const noAck = dice.chance(25);
  worker.getting = noAck ? null : queue;
  await worker.call('basic.get', 0, history.prefix + queue.name, bits(noAck));
}

function mayRequeueTogether(history: History, deliveries: readonly Delivery[]): boolean {
  if (deliveries.length > 1 && isLimited(deliveries[0].queue) && sortsDeadLetters(history, deliveries[0].queue)) return false;
  // RabbitMQ 4.2 counts a basic.nack towards the delivery limit of a quorum queue, and 4.3 does not.
  return (
    new Set(deliveries.map(({ queue }) => queue)).size === 1 && deliveries[0].queue.type === 'classic' && !history.isTangled(deliveries)
  );
}

export async function settle(history: History): Promise<void> {
  const { dice } = history;
  const busy = history.workers.filter(({ unacked }) => unacked.length > 0);
  if (busy.length === 0) return get(history);
  const worker = dice.pick(busy);
  // Two settlements in one transaction would reach their queues at the same time.
  if (worker.uncommitted.length > 0) return endTransaction(history, worker);
  const chosen = dice.pick(worker.unacked);
  const verb = dice.pick(['ack', 'ack', 'requeue', 'requeue', 'discard', 'discard']);
  const upTo = worker.unacked.filter(({ tag }) => tag <= chosen.tag);
  const mayDieTogether = upTo.every(({ holder }) => holder === chosen.holder) && !sortsDeadLetters(history, chosen.queue);
  const mayNack = verb !== 'requeue' || chosen.queue.type !== 'quorum';
  const multiple = dice.chance(40) && (verb === 'requeue' ? mayRequeueTogether(history, upTo) : verb === 'ack' || mayDieTogether);
  const settled = multiple ? upTo : [chosen];
  worker.unacked = worker.unacked.filter((delivery) => !settled.includes(delivery));
  if (worker.mode === 'tx') worker.uncommitted = settled;
  if (verb === 'ack') await worker.send('basic.ack', chosen.tag, bits(multiple));
  else if (multiple || (mayNack && dice.chance(50))) await worker.send('basic.nack', chosen.tag, bits(multiple, verb === 'requeue'));
  else await worker.send('basic.reject', chosen.tag, bits(verb === 'requeue'));
}

async function endTransaction(history: History, worker: Actor): Promise<void> {
  const { dice } = history;
  const settled = worker.uncommitted;
  // A full queue fails the commit and closes the channel, and deliveries would race that.
  const isIdle = worker.consumer === null && worker.unacked.length === 0 && settled.length === 0;
  const queue = history.someQueue();
  const mayRefuse = history.plan.queues.some((each) => String(each.arguments['x-overflow']).startsWith('reject'));
  if (settled.length === 0 && (isIdle || !mayRefuse))
    for (let left = Math.min(dice.between(1, 3), dependsOnBatches(history) ? 1 : 3); left > 0; left--)
      await publishOne(history, worker, '', queue);
  worker.uncommitted = [];
  const commits = dice.chance(70);
  if (!commits) worker.unacked = [...worker.unacked, ...settled].sort((a, b) => a.tag - b.tag);
  await worker.call(commits ? 'tx.commit' : 'tx.rollback');
}

export async function transact(history: History): Promise<void> {
  const worker = history.workers.find(({ mode }) => mode === 'tx');
  return worker === undefined ? publish(history) : endTransaction(history, worker);
}

export async function recover(history: History): Promise<void> {
  const worker = history.dice.pick(history.workers);
  if (worker.mode === 'tx' || !mayRequeueTogether(history, worker.unacked)) return settle(history);
  worker.unacked = [];
  await worker.call('basic.recover', bits(true));
}

/** Ends a worker's channel or connection, in an orderly way or by a mistake. */
export async function close(history: History): Promise<void> {
  const { dice, loner } = history;
  const worker = dice.pick(history.workers);
  if (!(await mayClose(history, worker))) return;
  const way = dice.between(0, worker === loner ? 4 : 2);
  if (way === 0) await worker.send(dice.pick(['basic.ack', 'basic.nack', 'basic.reject']), 999, 0);
  else if (way <= 2) await worker.call('channel.close', 200, '', 0, 0);
  else if (way === 3 && loner.consumer !== null)
    await loner.call('basic.consume', 0, history.prefix + loner.consumer.queue.name, loner.consumer.tag, 0, {});
  else {
    loner.said.push('connection.close');
    await loner.line.close();
  }
}

/** A request with direct reply-to, and its reply. The operator plays both parts. */
export async function requestAndReply({ operator, prefix }: History): Promise<void> {
  const queue = `${prefix}requests`;
  await operator.call('queue.declare', 0, queue, bits(false, false, true), {});
  await operator.call('basic.consume', 0, REPLY_TO, 'replies', bits(false, true), {});
  await operator.publish('', queue, 0, { replyTo: REPLY_TO }, 'request');
  const { content } = await operator.call('basic.get', 0, queue, bits(true));
  const address = /replyTo=(\S+)/.exec(content)?.[1] ?? 'missing';
  await operator.call('queue.delete', 0, queue, 0);
  await operator.publish('', address, 0, { correlationId: 'request' }, 'reply');
  for (let left = 1000; left > 0 && !operator.heard.some((line) => line.includes('<reply>')); left--) await operator.roundTrip();
  await operator.call('basic.cancel', 'replies', 0);
}

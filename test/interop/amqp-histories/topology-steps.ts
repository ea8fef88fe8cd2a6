import type { Actor } from './actor.js';
import { bits, type Method, type Table, type Value } from './frames.js';
import type { History } from './history.js';
import { EXCHANGE_TYPES, type ExchangePlan, HOUR_MS, type QueuePlan } from './plan.js';

/* Steps that declare, bind, purge and delete. */

export const ROUTING_KEYS: readonly string[] = ['k', 'k', 'l', 'k.l', 'k.l.m', 'l.l', '', 'k.', '.', 'k..m', '*', 'ü.l'];
const BINDING_KEYS = [...ROUTING_KEYS, '#', '#', 'k.#', '#.l', '*.l', 'k.*', '*.*', '#.#', '#.l.#', 'k.*.m', '*.#', 'k#'];
export const HEADER_VALUES: readonly Value[] = ['v', 'v', 'v', 'w', 1, 1, 1n, 1.5, true, null, ['v'], { in: 1 }];

/** Values that are right for some types of queue, and values that are right for none. */
const ODD_ARGUMENTS: Readonly<Record<string, readonly Value[]>> = {
  'x-expires': [HOUR_MS, 0, -1, 'soon', 1.5],
  'x-message-ttl': [HOUR_MS, BigInt(HOUR_MS), -1, 'soon', 2n ** 40n, true],
  'x-max-length': [3, 3n, -1, 'many'],
  'x-max-length-bytes': [1_000_000, -1, 'many'],
  'x-max-priority': [2, 0, 256, -1, 'high'],
  'x-overflow': ['drop-head', 'reject-publish', 'other', 1],
  'x-dead-letter-exchange': ['elsewhere', 1],
  'x-dead-letter-routing-key': ['key', 1],
  'x-single-active-consumer': [true, false, 'yes'],
  'x-delivery-limit': [3, -1, 'few'],
  'x-dead-letter-strategy': ['at-most-once', 'other'],
  'x-max-age': ['1h', 'old', 1],
  'x-queue-type': ['classic', 'quorum', 'other', 1],
  'x-unknown': [1],
};

function oddArgument({ dice }: History): Table {
  const [name, values] = dice.pick(Object.entries(ODD_ARGUMENTS));
  return { [name]: dice.pick(values) };
}

function actorFor(history: History, queue: QueuePlan): Actor {
  return queue.exclusive && history.loner.unacked.length === 0 && history.dice.chance(80) ? history.loner : history.operator;
}

function declare(actor: Actor, name: string, queue: QueuePlan): Promise<Method> {
  return actor.call('queue.declare', 0, name, bits(false, queue.durable, queue.exclusive, queue.autoDelete), queue.arguments);
}

/** RabbitMQ takes the counts of a stream from statistics that are some seconds old. */
function ignoreCounts(actor: Actor, queue: QueuePlan): void {
  if (queue.type === 'stream') actor.heard = actor.heard.map((line) => line.replace(/^(queue\.\w+-ok).*/, '$1'));
}

export async function declareQueue(history: History, queue: QueuePlan = history.someQueue()): Promise<void> {
  const actor = queue.exclusive ? history.loner : history.operator;
  const { name } = await declare(actor, history.prefix + queue.name, queue);
  ignoreCounts(actor, queue);
  if (name !== 'queue.declare-ok') return;
  history.existing.set(queue, '');
  if (queue.name !== 'd') return;
  await actor.call('exchange.declare', 0, `${history.prefix}dlx`, 'fanout', bits(false, true), {});
  await actor.call('queue.bind', 0, `${history.prefix}d`, `${history.prefix}dlx`, '', 0, {});
}

export async function redeclareQueue(history: History): Promise<void> {
  const { dice, operator } = history;
  const queue = history.someQueue();
  const name = history.prefix + queue.name;
  const changes: readonly Partial<QueuePlan>[] = [
    { durable: !queue.durable },
    { autoDelete: !queue.autoDelete },
    { exclusive: true },
    { arguments: {} },
    { arguments: { ...queue.arguments, ...oddArgument(history) } },
    { arguments: { ...queue.arguments, ...oddArgument(history) } },
  ];
  if (history.existing.has(queue)) await declare(operator, name, { ...queue, ...dice.pick(changes) });
  else await operator.call('queue.declare', 0, name, bits(true), {});
  ignoreCounts(operator, queue);
}

/** Declares a new queue with properties that may not fit together, and deletes it again. */
export async function declareOddQueue(history: History): Promise<void> {
  const { dice, operator, prefix } = history;
  const type = dice.pick(['classic', 'classic', 'quorum', 'stream'] as const);
  const name = dice.chance(80) ? `${prefix}odd` : dice.pick(['', 'amq.odd', `${prefix}o\ndd`]);
  const oddity = dice.weighted<Partial<QueuePlan>>([
    [8, { arguments: { 'x-queue-type': type, ...oddArgument(history) } }],
    [1, { durable: false }],
    [1, { exclusive: true }],
    [1, { autoDelete: true }],
  ]);
  const plain = { name, type, durable: true, exclusive: false, autoDelete: false, arguments: { 'x-queue-type': type } };
  // RabbitMQ 4.2 answers these with an internal error.
  const { 'x-max-age': age, 'x-queue-type': named = type } = oddity.arguments ?? {};
  if ((type === 'stream' && age === 'old') || (name === '' && (named === 1 || named === 'other'))) return;
  const answer = await declare(operator, name, { ...plain, ...oddity });
  // The empty name means the queue that the channel has declared last.
  if (answer.name === 'queue.declare-ok') await operator.call('queue.delete', 0, '', 0);
}

export async function deleteQueue(history: History): Promise<void> {
  const { dice } = history;
  const queue = history.someQueue();
  const actor = actorFor(history, queue);
  const conditions = queue.type === 'classic' ? bits(dice.chance(40), dice.chance(40)) : 0;
  await actor.call('queue.delete', 0, history.prefix + queue.name, conditions);
  ignoreCounts(actor, queue);
}

export async function purgeQueue(history: History): Promise<void> {
  const queue = history.someQueue();
  await actorFor(history, queue).call('queue.purge', 0, history.prefix + queue.name, 0);
}

export async function declareExchange(history: History, exchange: ExchangePlan = history.dice.pick(history.plan.exchanges)): Promise<void> {
  const flags = bits(false, exchange.durable, exchange.autoDelete, exchange.internal);
  await history.operator.call('exchange.declare', 0, history.prefix + exchange.name, exchange.type, flags, exchange.arguments);
}

export async function redeclareExchange(history: History): Promise<void> {
  const { dice, prefix } = history;
  const exchange = dice.pick(history.plan.exchanges);
  const change = dice.pick<Partial<ExchangePlan>>([
    { type: dice.pick([...EXCHANGE_TYPES, 'other']) },
    { durable: !exchange.durable },
    { autoDelete: !exchange.autoDelete },
    { internal: !exchange.internal },
    { arguments: { 'alternate-exchange': dice.pick([undefined, `${prefix}other`, 1]) } },
    { arguments: { ...exchange.arguments, 'x-unknown': 1 } },
  ]);
  await declareExchange(history, { ...exchange, ...change });
}

function someExchange({ dice, prefix }: History): string {
  return dice.mostly(prefix + dice.pick(['x', 'x', 'y', 'z']), '', `${prefix}missing`);
}

export async function deleteExchange(history: History): Promise<void> {
  await history.operator.call('exchange.delete', 0, someExchange(history), bits(history.dice.chance(60)));
}

function bindingArguments(history: History, source: string): Table {
  const { dice } = history;
  const type = history.plan.exchanges.find(({ name }) => history.prefix + name === source)?.type;
  if (type !== 'headers' && dice.chance(90)) return {};
  const match = dice.mostly<Value | undefined>(dice.pick([undefined, 'all', 'any', 'any', 'all-with-x', 'any-with-x']), 'some', 1);
  const names = ['h', 'i', 'x-j'].filter(() => dice.chance(45));
  return { 'x-match': match, ...Object.fromEntries(names.map((name) => [name, dice.pick(HEADER_VALUES)])) };
}

export async function bind(history: History): Promise<void> {
  const { dice, prefix } = history;
  const source = someExchange(history);
  const queue = dice.pick(history.plan.queues.slice(0, 3));
  const kind = dice.chance(78) ? 'queue' : 'exchange';
  const destination = kind === 'queue' ? dice.mostly(prefix + queue.name, `${prefix}missing`) : someExchange(history);
  const values = [destination, source, dice.pick(BINDING_KEYS), bindingArguments(history, source)];
  history.bindings.push({ kind, values });
  await actorFor(history, queue).call(`${kind}.bind`, 0, ...values.slice(0, 3), 0, values[3]);
}

export async function unbind(history: History): Promise<void> {
  const { dice, bindings, operator } = history;
  const { kind, values } = dice.pick(bindings);
  const [destination, source, key, given] = values;
  const names = [destination, source, dice.mostly(key, 'other')];
  if (kind === 'queue') await operator.call('queue.unbind', 0, ...names, dice.mostly(given, { other: 1 }));
  else await operator.call('exchange.unbind', 0, ...names, 0, given);
}

/** Requests that are refused or change nothing, whatever the state is. */
export async function misbehave({ dice, operator, prefix }: History): Promise<void> {
  const requests: readonly Parameters<Actor['call']>[] = [
    ['exchange.declare', 0, 'amq.other', 'direct', 0, {}],
    ['exchange.declare', 0, '', 'direct', bits(dice.chance(50), true), {}],
    ['exchange.declare', 0, 'amq.direct', dice.pick(EXCHANGE_TYPES), bits(false, dice.chance(50)), {}],
    ['exchange.declare', 0, prefix + dice.pick(['x', 'missing']), 'other', bits(true), {}],
    ['exchange.delete', 0, dice.pick(['amq.fanout', 'amq.other']), 0],
    ['queue.purge', 0, `${prefix}missing`, 0],
    ['queue.delete', 0, `${prefix}missing`, 0],
    ['basic.get', 0, `${prefix}missing`, 0],
    ['basic.consume', 0, `${prefix}missing`, '', 0, {}],
    ['basic.consume', 0, 'amq.rabbitmq.reply-to', '', 0, {}],
    ['basic.cancel', 'unknown', 0],
    ['basic.qos', 1024, 1, 0],
    ['basic.recover', 0],
    ['channel.flow', dice.between(0, 1)],
    ['confirm.select', 0],
    ['tx.select'],
    ['tx.commit'],
    ['tx.rollback'],
  ];
  await operator.call(...dice.pick(requests));
}

import assert from 'node:assert/strict';
import type { ConfirmChannel, Message } from 'amqplib';
import { METHODS } from '../../../src/protocols/amqp/wire/method-table.js';
import { manage, receive, send } from '../../protocols/amqp/access/amqp-user.js';
import { classic, clientsOf, EXCHANGE, OTHER_EXCHANGE, onChannel, outcomeOf, QUEUE, standard, thenAnswered } from './amqp-rows.js';
import { type Operation, type ProtocolTable, PUBLISH_RATES, type Quota, type Right } from './operation.js';
import type { Scene } from './scene.js';

const BIND: readonly Right[] = ['write-queue', 'read-exchange'];
const BIND_EXCHANGES: readonly Right[] = ['write-exchange', 'read-exchange'];
const STORED: readonly Quota[] = [...PUBLISH_RATES, 'storageBytes'];
const AS_STREAM = { arguments: { 'x-queue-type': 'stream' } };
const BODY = Buffer.from('x'.repeat(100));

/** The methods that only a server sends, beside the answers. */
const OF_SERVERS =
  /^(connection\.(start|secure|tune|blocked|unblocked)|basic\.(return|deliver|get-empty))$|^(?!connection\.(start|secure|tune)-ok).*-ok$/;
/** The performatives of AMQP 1.0 §2.7 and §5.3, and the methods of RabbitMQ's management node. */
const OF_STANDARD = 'sasl-init sasl-response open begin attach flow transfer disposition detach end close GET PUT POST DELETE'.split(' ');

/** Sends a method that amqplib has no call for, by its class and number, and waits for the method after it. */
function rpc(channel: ConfirmChannel, method: keyof typeof METHODS, fields: object = {}): Promise<unknown> {
  const id = (METHODS[method][0] << 16) + METHODS[method][1];
  return (channel as unknown as { rpc(id: number, fields: object, answer: number): Promise<unknown> }).rpc(id, fields, id + 1);
}

/** Where a message can go, with the rights that it needs beside that on the exchange. */
const DESTINATIONS: readonly (readonly [variant: string, exchange: string, key: string, needs: readonly Right[]])[] = [
  ['to a queue', EXCHANGE, '', []],
  ['to a stream', '', 't.data', ['write-stream']],
  ['to MQTT', 'amq.topic', 'data.amqp', ['publish', 'write-stream']],
];

const PUBLISHING: readonly Operation[] = DESTINATIONS.flatMap(([variant, exchange, key, others]): Operation[] => {
  const row = { variant, needs: ['write-exchange', ...others] as const, limitedBy: STORED };
  return [
    {
      request: 'basic.publish',
      ...row,
      async prepare(scene) {
        await clientsOf(scene);
        const channel = await scene.amqp('user').channel();
        const publish = (): Promise<void> =>
          new Promise((resolve, reject) =>
            channel.publish(exchange, key, BODY, { persistent: true }, (error) => (error ? reject(error) : resolve())),
          );
        return () => thenAnswered(onChannel(channel, publish), () => channel.prefetch(1));
      },
    },
    {
      request: 'transfer',
      ...row,
      async prepare(scene) {
        const connection = await scene.amqp('user').standard();
        const to = exchange === '' ? `/queues/${key}` : `/exchanges/${exchange}/${key}`;
        return () => thenAnswered(send(connection, null, { to, durable: true, body: BODY.toString() }), () => send(connection, null));
      },
    },
  ];
});

/** Root publishes before any quota is set. Settling needs no right beyond the one that brought the message. */
function settling(request: string, settle: (channel: ConfirmChannel, message: Message) => unknown): Operation {
  const setUp = async (scene: Scene, root: ConfirmChannel): Promise<string> => {
    const { queue } = await root.assertQueue(scene.newName('held-'));
    root.sendToQueue(queue, Buffer.alloc(0));
    await root.waitForConfirms();
    return queue;
  };
  return {
    request: 'basic.get',
    variant: request,
    needs: ['read-queue'],
    limitedBy: ['consumer_byte_rate'],
    async prepare(scene) {
      const queue = await setUp(scene, (await clientsOf(scene)).root);
      const channel = await scene.amqp('user').channel();
      const get = async (): Promise<void> =>
        void (await Promise.resolve(settle(channel, (await channel.get(queue)) || assert.fail('no message'))));
      return () => thenAnswered(onChannel(channel, get), () => channel.prefetch(1));
    },
  };
}

async function consume(channel: ConfirmChannel, queue: string): Promise<void> {
  await channel.prefetch(1);
  await channel.cancel((await channel.consume(queue, () => {})).consumerTag);
}

const idleQueue = async (_scene: Scene, root: ConfirmChannel): Promise<string> => (await root.assertQueue('idle')).queue;

async function newStream(scene: Scene, root: ConfirmChannel): Promise<string> {
  return (await root.assertQueue(scene.newName('t.stream-'), AS_STREAM)).queue;
}

const CLASSIC: readonly Operation[] = [
  {
    request: 'connection.open',
    variant: 'connection.start-ok connection.secure-ok connection.tune-ok connection.update-secret connection.close',
    needs: [],
    limitedBy: ['connections'],
    prepare: async (scene) => () => {
      const user = scene.amqp('user');
      return outcomeOf(user.classic().then((open) => open.updateSecret(Buffer.from(user.password), 'renewed').then(() => open.close())));
    },
  },
  classic('channel.open', [], (channel) => channel.close(), { variant: 'confirm.select channel.close' }),
  classic('channel.flow', [], (channel) => rpc(channel, 'channel.flow', { active: true })),
  classic('access.request', [], (channel) => rpc(channel, 'access.request')),
  classic('basic.qos', [], (channel) => channel.prefetch(5)),
  classic('basic.recover', [], (channel) => channel.recover(), { variant: 'basic.recover-async' }),
  {
    request: 'tx.select',
    variant: 'tx.commit tx.rollback',
    needs: [],
    async prepare(scene) {
      const channel = (await (await clientsOf(scene)).classic.createChannel()) as ConfirmChannel;
      const steps = (): Promise<unknown> =>
        Promise.all((['tx.select', 'tx.commit', 'tx.rollback'] as const).map((step) => rpc(channel, step)));
      return () => outcomeOf(steps());
    },
  },
  classic('exchange.declare', ['configure-exchange'], (channel) => channel.assertExchange(EXCHANGE, 'fanout')),
  classic(
    'exchange.declare',
    ['configure-exchange', ...BIND_EXCHANGES],
    (channel, name) => channel.assertExchange(name, 'direct', { alternateExchange: EXCHANGE }),
    { variant: 'with an alternate exchange' },
  ),
  classic('exchange.delete', ['configure-exchange'], (channel, name) => channel.deleteExchange(name)),
  classic('exchange.bind', BIND_EXCHANGES, (channel) => channel.bindExchange(OTHER_EXCHANGE, EXCHANGE, 'k')),
  classic('exchange.unbind', BIND_EXCHANGES, (channel) => channel.unbindExchange(OTHER_EXCHANGE, EXCHANGE, 'none')),
  classic('queue.declare', ['configure-queue'], (channel) => channel.assertQueue(QUEUE)),
  classic(
    'queue.declare',
    ['configure-queue', 'read-queue', 'write-exchange'],
    (channel, name) => channel.assertQueue(name, { deadLetterExchange: EXCHANGE }),
    { variant: 'with a dead-letter exchange' },
  ),
  classic('queue.declare', ['configure-queue', 'create-stream'], (channel, name) => channel.assertQueue(name, AS_STREAM), {
    variant: 'a new stream',
    limitedBy: ['streams'],
  }),
  classic('queue.delete', ['configure-queue'], (channel, name) => channel.deleteQueue(name)),
  classic('queue.delete', ['configure-queue', 'delete-stream'], (channel, name) => channel.deleteQueue(name), {
    variant: 'a stream',
    setUp: newStream,
  }),
  classic('queue.purge', ['read-queue'], (channel) => channel.purgeQueue(QUEUE)),
  classic('queue.bind', BIND, (channel) => channel.bindQueue(QUEUE, EXCHANGE, '')),
  classic('queue.bind', [...BIND, 'subscribe', 'read-stream'], (channel) => channel.bindQueue(QUEUE, 'amq.topic', 'data.bound'), {
    variant: 'MQTT topics',
  }),
  classic('queue.unbind', BIND, (channel) => channel.unbindQueue(QUEUE, EXCHANGE, 'none')),
  classic('basic.consume', ['read-queue'], consume, { variant: 'basic.cancel', setUp: idleQueue }),
  classic('basic.consume', ['read-queue', 'read-stream'], (channel, _name, { stream }) => consume(channel, stream), {
    variant: 'a stream',
  }),
  settling('basic.ack basic.reject basic.nack', (channel, message) => channel.ack(message)),
];

const BINDING = { source: EXCHANGE, destination_queue: QUEUE, binding_key: '', arguments: {} };

const STANDARD: readonly Operation[] = [
  {
    request: 'open',
    variant: 'sasl-init sasl-response begin end close',
    needs: [],
    limitedBy: ['connections'],
    prepare: async (scene) => () =>
      outcomeOf(
        scene
          .amqp('user')
          .standard()
          .then((connection) => connection.close()),
      ),
  },
  standard('attach', 'a sender to an exchange', ['write-exchange'], (connection) => send(connection, `/exchanges/${EXCHANGE}`)),
  standard('attach', 'a sender to a queue', ['write-exchange'], (connection) => send(connection, `/queues/${QUEUE}`)),
  standard('attach', 'a receiver with flow disposition detach', ['read-queue'], async (connection) =>
    (await receive(connection, { address: '/queues/idle' })).close(),
  ),
  standard('attach', 'a receiver from a stream', ['read-queue', 'read-stream'], async (connection, _name, { stream }) =>
    (await receive(connection, { address: `/queues/${stream}` })).close(),
  ),
  standard('attach', 'a receiver that declares its queue', ['configure-queue', 'read-queue'], (connection, name) =>
    receive(connection, { address: `/queue/${name}` }),
  ),
  standard('PUT', 'a queue', ['configure-queue'], (connection) => manage(connection, 'PUT', `/queues/${QUEUE}`, {})),
  standard('DELETE', 'a queue', ['configure-queue'], (connection, name) => manage(connection, 'DELETE', `/queues/${name}`)),
  standard('DELETE', 'messages', ['read-queue'], (connection) => manage(connection, 'DELETE', `/queues/${QUEUE}/messages`)),
  standard('PUT', 'an exchange', ['configure-exchange'], (connection) =>
    manage(connection, 'PUT', `/exchanges/${EXCHANGE}`, { type: 'fanout' }),
  ),
  standard('DELETE', 'an exchange', ['configure-exchange'], (connection, name) => manage(connection, 'DELETE', `/exchanges/${name}`)),
  standard('POST', 'a binding', BIND, (connection) => manage(connection, 'POST', '/bindings', BINDING)),
  standard('GET', 'bindings', BIND, (connection) => manage(connection, 'GET', `/bindings?src=${EXCHANGE}&dstq=${QUEUE}&key=`)),
  standard('DELETE', 'a binding', BIND, (connection) =>
    manage(connection, 'DELETE', `/bindings/src=${EXCHANGE};dstq=${QUEUE};key=none;args=`),
  ),
];

export const AMQP_TABLE: ProtocolTable = {
  operations: [...CLASSIC, ...STANDARD, ...PUBLISHING],
  offered: async () => [...Object.keys(METHODS).filter((method) => !OF_SERVERS.test(method)), ...OF_STANDARD],
};

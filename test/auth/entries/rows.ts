import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import type { TestContext } from 'node:test';
import { Metadata } from '@grpc/grpc-js';
import type { ConfirmChannel } from 'amqplib';
import { SOURCES } from '../../../src/admin/questions/connectors.js';
import { TOKEN_ADD } from '../../../src/admin/questions/operators.js';
import type { Check, EntryName } from '../../../src/base/entries.js';
import { MqttService } from '../../../src/metadata/grpc/generated/robustmq/v1/mqtt.js';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { REQUEST } from '../../../src/protocols/rocketmq/remoting/codes.js';
import type { RunningNode } from '../../../src/runtime/main/node.js';
import { openClient } from '../../metadata/grpc/public-client.js';
import { AmqpUser, send } from '../../protocols/amqp/access/amqp-user.js';
import { publishAll } from '../../protocols/amqp/crossing/clients.js';
import { batchOf, produceOf } from '../../protocols/kafka/requests.js';
import { ok, type RemotingClient } from '../../protocols/rocketmq/remoting-client.js';
import { type Frame, sentPosition } from '../../protocols/rocketmq/remoting-frames.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { onChannel } from '../operations/amqp-rows.js';
import type { Scene } from '../operations/scene.js';

/** The token of the gRPC port and of HTTP sources. */
export const TOKEN = 'of-this-test-and-of-nothing-else';
/** HTTP requests name it in X-Forwarded-For, so that it can be banned without the test's own clients. */
export const FORWARDED_FOR = '203.0.113.7';
/** The result of an attempt that gets no answer, or whose message does not arrive. */
export const STALLED = 'stalled';

export interface Stage {
  readonly context: TestContext;
  readonly node: RunningNode;
  readonly scene: Scene;
  /** A channel of the superuser. The tenant has the queue `jobs`, and the delayed exchange `later` that leads to it. */
  readonly root: ConfirmChannel;
  /** Entries that have tokens in place of access rules use one that lacks the right. */
  lacksRights: boolean;
}

/** Sends one message. It resolves when the broker has taken the message, and rejects with the refusal. */
type Attempt = () => Promise<unknown>;

export interface Row {
  /** How each check that the entry takes shows to the sender. */
  readonly refusals: Readonly<Partial<Record<Check, RegExp>>>;
  prepare(stage: Stage): Promise<Attempt>;
}

const STALLS = new RegExp(`^${STALLED}$`);
const TOPIC = 't|data';
const OF_AMQP = { rights: /ACCESS_REFUSED/, bans: /ConnectionOpenOk/, rates: STALLS, storage: /nacked/ };
const OF_ROCKETMQ = { rights: /needs the right/, bans: /banned/, rates: STALLS, storage: /storage quota/ };

function row(refusals: Row['refusals'], attempt: (stage: Stage) => Promise<unknown>): Row {
  return { refusals, prepare: async (stage) => () => attempt(stage) };
}

function mqtt(topic: string): Row {
  return row({ rights: /PUBACK 135/, bans: /CONNACK 138/, rates: /PUBACK 151/, storage: /PUBACK 151/ }, async ({ scene }) => {
    const { client, code } = await scene.connectMqtt('user');
    assert.equal(code, 0, `CONNACK ${code}`);
    const answer = await client.publish({ topic }, 1);
    assert.ok(answer < 0x80, `PUBACK ${answer}`);
  });
}

/** A rate takes the message and pauses the connection, so the attempts of AMQP and RocketMQ end with another request. */
function amqp(exchange: string): Row {
  return row(OF_AMQP, async ({ scene }) => {
    const channel = await scene.amqp('user').channel();
    await onChannel(channel, () => publishAll(channel, exchange, 'jobs', ['x'], { headers: { 'x-delay': 1 } }));
    await channel.prefetch(1);
  });
}

/** @param request gets the position of a stored message. */
function remoting(request: (client: RemotingClient, position: number) => Promise<Frame>): Row {
  return {
    refusals: OF_ROCKETMQ,
    async prepare({ scene }) {
      const position = sentPosition(await ok(scene.remoting('root').send(TOPIC, 'x')));
      return async () => {
        const client = scene.remoting('user');
        await ok(request(client, position));
        await ok(client.ask(REQUEST.cluster));
      };
    },
  };
}

async function post(url: string, authorization: string, body: unknown): Promise<void> {
  const headers = { authorization, 'content-type': 'application/json', 'x-forwarded-for': FORWARDED_FOR };
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  assert.ok(response.ok, `${response.status} ${await response.text()}`);
}

function basicOf(scene: Scene): string {
  return `Basic ${Buffer.from(`${scene.tenant}@user:${scene.amqp('user').password}`).toString('base64')}`;
}

function operator(path: string, body: object, storage = /^409 .*storage quota/): Row {
  return {
    refusals: { rights: /^403/, rates: /^429 .*rate/, storage },
    async prepare(stage) {
      const { scene, node } = stage;
      const { tenant } = scene;
      const add = (role: 'admin' | 'viewer') => scene.operator.ask(TOKEN_ADD, { name: scene.newName(`${tenant}-`), role, tenant });
      const [admin, viewer] = [await add('admin'), await add('viewer')];
      return () =>
        post(`http://${node.httpAddress}/api/v1${path}`, `Bearer ${(stage.lacksRights ? viewer : admin).token}`, { ...body, tenant });
    },
  };
}

/** @returns an attempt that runs `cause`, and waits for the next message of the queue. */
async function arrivalIn({ root }: Stage, queue: string, cause: Attempt, consumerArguments: object = {}): Promise<Attempt> {
  const arrivals = new EventEmitter();
  await root.prefetch(10);
  await root.consume(queue, () => arrivals.emit('message'), { arguments: consumerArguments });
  return () => Promise.all([once(arrivals, 'message'), cause()]);
}

const MQTT_TO_QUEUE: Row = {
  refusals: { rights: STALLS, bans: /CONNACK 138/, rates: STALLS, storage: STALLS },
  async prepare(stage) {
    await stage.root.assertQueue('unlogged');
    await stage.root.bindQueue('unlogged', 'amq.topic', 'unlogged');
    return arrivalIn(stage, 'unlogged', async () => {
      const { client, code } = await stage.scene.connectMqtt('user');
      assert.equal(code, 0, `CONNACK ${code}`);
      client.say({ cmd: 'publish', topic: 'unlogged', payload: 'x', qos: 0, retain: false, dup: false });
    });
  },
};

/** A dead letter enters a stream with the rights of the user who has declared its queue. */
const DEAD_LETTER: Row = {
  refusals: { rights: STALLS, storage: STALLS },
  async prepare(stage) {
    const { root, scene } = stage;
    await root.assertQueue('t.dead', { arguments: { 'x-queue-type': 'stream' } });
    await (await scene.amqp('user').channel()).assertQueue('failing', { deadLetterExchange: '', deadLetterRoutingKey: 't.dead' });
    await publishAll(root, '', 'failing', ['first', 'second']);
    const reject = async (): Promise<void> => root.reject((await root.get('failing')) || assert.fail('the queue has a message'), false);
    return arrivalIn(stage, 't.dead', reject, { 'x-stream-offset': 'first' });
  },
};

const HTTP_SOURCE: Row = {
  refusals: { rights: /^401/, bans: /^403 .*banned/, rates: /^429 .*rate/, storage: /^503 .*storage quota/ },
  async prepare(stage) {
    const { tenant } = stage.scene;
    await stage.scene.operator.ask(SOURCES.create, { tenant, name: 'pushed', url: 'http:', options: { to_topic: 'data/1', token: TOKEN } });
    return () =>
      post(`http://${stage.node.httpAddress}/ingest/pushed?tenant=${tenant}`, `Bearer ${stage.lacksRights ? 'another' : TOKEN}`, [1]);
  },
};

/** It reads a queue of the default tenant, which has no limits. */
const POLLING_SOURCE: Row = {
  refusals: { rates: STALLS, storage: STALLS },
  async prepare(stage) {
    const { context, scene, node, root } = stage;
    const { tenant } = scene;
    const { port } = listenerOf(node, 'amqp.tcp');
    const { password } = scene.amqp('root');
    const remote = await new AmqpUser(context, port, 'root', password, '/').channel();
    await remote.assertQueue(tenant);
    await root.assertQueue('t.polled', { arguments: { 'x-queue-type': 'stream' } });
    const url = `amqp://root:${password}@127.0.0.1:${port}`;
    await scene.operator.ask(SOURCES.create, { tenant, name: 'polled', url, options: { queue: tenant, to_stream: 't.polled' } });
    context.after(() => scene.operator.ask(SOURCES.delete, { tenant, name: 'polled' }));
    return arrivalIn(stage, 't.polled', () => publishAll(remote, '', tenant, ['x']), { 'x-stream-offset': 'first' });
  },
};

function publishByGrpc({ context, node, scene: { tenant }, lacksRights }: Stage): Promise<void> {
  const { path, requestSerialize, responseDeserialize } = MqttService.publish;
  const metadata = new Metadata();
  if (!lacksRights) metadata.set('authorization', `Bearer ${TOKEN}`);
  const message = {
    tenant,
    topic: 'data/1',
    payload: Buffer.from('x'),
    qos: 1,
    retain: false,
    expirySeconds: 0,
    contentType: '',
    userProperties: [],
  };
  const client = openClient(context, node.grpcAddress, null);
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, message, metadata, (error) => (error ? reject(error) : resolve()));
  });
}

/** Each entry has a row for each kind of request by which it takes messages. */
export const ROWS: Readonly<Record<EntryName, readonly [Row, ...Row[]]>> = {
  mqtt: [mqtt('data/1')],
  'mqtt-delayed': [mqtt('$delayed/3600/data/1')],
  'mqtt-to-queue': [MQTT_TO_QUEUE],
  kafka: [
    row({ rights: /error 29/, bans: /login 58/, rates: /throttled/, storage: /error 44/ }, async ({ scene }) => {
      const { client, code } = await scene.connectKafka('user');
      assert.equal(code, 0, `login ${code}`);
      const { responses, throttleTimeMs } = await client.ask(PRODUCE, 9, produceOf(scene.stream, 0, batchOf('x')));
      const [{ errorCode }] = responses[0].partitionResponses;
      assert.equal(errorCode, 0, `error ${errorCode}`);
      assert.equal(throttleTimeMs, 0, 'throttled');
    }),
  ],
  amqp: [amqp('')],
  'amqp-1.0': [
    row({ rights: /unauthorized-access/, bans: /banned/, rates: STALLS, storage: /resource-limit-exceeded/ }, async ({ scene }) => {
      const connection = await scene.amqp('user').standard();
      assert.equal(await send(connection, '/queues/jobs', { body: 'x' }), 'accepted');
      await send(connection, '/queues/jobs');
    }),
  ],
  'amqp-delayed': [amqp('later')],
  'amqp-dead-letter': [DEAD_LETTER],
  rocketmq: [remoting((client) => client.send(TOPIC, 'x'))],
  'rocketmq-grpc': [
    row(OF_ROCKETMQ, async ({ scene }) => {
      const client = scene.grpc('user');
      const { status } = await client.send(TOPIC, 'x');
      assert.equal(status.code, 'OK', status.message);
      await client.call('Heartbeat', {});
    }),
  ],
  'rocketmq-delayed': [remoting((client) => client.send(TOPIC, 'x', { TIMER_DELAY_SEC: 3600 }))],
  'rocketmq-transaction': [remoting((client) => client.prepare(TOPIC, 'x'))],
  'rocketmq-retry': [
    remoting((client, offset) => client.ask(REQUEST.sendBack, { group: 'readers', offset, delayLevel: 1 })),
    remoting((client) => client.send('%RETRY%readers', 'x', { RETRY_TOPIC: TOPIC })),
  ],
  'rocketmq-dead-letter': [remoting((client, offset) => client.ask(REQUEST.sendBack, { group: 'readers', offset, delayLevel: -1 }))],
  management: [
    row({ rights: /^40\d .*write access/, bans: /^401/, rates: /^429 .*rate/, storage: /^400 .*Unable to publish/ }, ({ node, scene }) => {
      const message = { routing_key: 'jobs', payload: 'x', payload_encoding: 'string', properties: {} };
      return post(`${node.managementUrl}/api/exchanges/${scene.tenant}/amq.default/publish`, basicOf(scene), message);
    }),
  ],
  'http-source': [HTTP_SOURCE],
  'polling-source': [POLLING_SOURCE],
  registry: [
    row({ rights: /^403 .*write-stream/, bans: /^401/ }, ({ node, scene }) =>
      post(`http://${node.httpAddress}/registry/subjects/${scene.newName('t.subject-')}/versions`, basicOf(scene), { schema: '"string"' }),
    ),
  ],
  operator: [
    operator('/mqtt/messages', { topic: 'data/1', payload: 'x', qos: 1 }),
    operator('/streams/t.data/records', { payload: 'x' }),
    operator('/amqp/publish', { exchange: '', routingKey: 'jobs', payload: 'x' }, /^409 .*Unable to publish/),
    row({ rights: /UNAUTHENTICATED/, rates: /rate of the tenant/, storage: /storage quota/ }, publishByGrpc),
  ],
};

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { USER_PUT } from '../../src/admin/questions/mqtt-access.js';
import { STREAM_CREATE } from '../../src/admin/questions/streams.js';
import { readRecord } from '../../src/broker/topics/messages/record-fields.js';
import { batchOfRecords } from '../../src/broker/topics/streams/record-batch.js';
import { RecordWalk } from '../../src/clients/kafka/records.js';
import { FETCH, PRODUCE } from '../../src/protocols/kafka/messages/records.js';
import { onChannel } from '../auth/operations/amqp-rows.js';
import { Operator } from '../auth/operator.js';
import { connectInbox } from '../clients/running-broker.js';
import { eventually } from '../resilience/deadline.js';
import { listenerOf } from '../runtime/listener-rig.js';
import { closeQuietly, confirmChannel, connectTo, WITH_AMQP } from './amqp/connections.js';
import { boundQueue, publishAll, Received, WITH_KAFKA } from './amqp/crossing/clients.js';
import { KafkaClient } from './kafka/kafka-client.js';
import { fetchOf, produceOf } from './kafka/requests.js';
import { login } from './kafka/users.js';
import { RocketMqStage } from './rocketmq/broker.js';
import type { Loose } from './rocketmq/grpc-client.js';
import { ok } from './rocketmq/remoting-client.js';
import { messagesOf } from './rocketmq/remoting-frames.js';

const STREAM = 'plant';
const PASSWORD = 'of this test';

/** The key, the header `from` and the body. */
type Seen = readonly [key: string, header: unknown, body: string];

/** Both methods reject if the broker refuses. */
interface Side {
  send(key: string, header: string, body: string): Promise<unknown>;
  /** @returns a way to see all that has come. */
  listen(): Promise<() => Promise<Seen[]>>;
}

const SIDES: Readonly<Record<string, (context: TestContext, stage: RocketMqStage, username: string) => Promise<Side>>> = {
  async mqtt(context, { node }, username) {
    const { client, inbox } = await connectInbox(context, listenerOf(node, 'mqtt.tcp').url, {
      username,
      password: PASSWORD,
      protocolVersion: 5,
    });
    return {
      send: (key, from, body) => client.publishAsync(key, body, { qos: 1, properties: { userProperties: { from } } }),
      async listen() {
        await client.subscribeAsync(KEYS, { qos: 1 });
        return async () => inbox.messages.map(({ topic, properties, payload }) => [topic, Object(properties.userProperties).from, payload]);
      },
    };
  },
  async kafka(context, { node }, username) {
    const client = await KafkaClient.connect(listenerOf(node, 'kafka.tcp').port);
    context.after(() => client.close());
    assert.equal(await login(client, username, PASSWORD), 0);
    const fetchAll = async (): Promise<Seen[]> => {
      const [{ errorCode, records }] = (await client.ask(FETCH, 11, fetchOf(STREAM, 0, 0))).responses[0].partitions;
      assert.equal(errorCode, 0, `error ${errorCode}`);
      const seen: Seen[] = [];
      const text = (bytes?: Uint8Array | null): string => Buffer.from(bytes ?? []).toString();
      new RecordWalk().visit(Buffer.from(records ?? []), 0, (view) => {
        const { key, value, userHeaders } = readRecord(view, 0, false, () => null);
        seen.push([text(key), text(new Map(userHeaders).get('from')), text(value)]);
      });
      return seen;
    };
    return {
      async send(key, from, body) {
        const batch = batchOfRecords(
          [{ key: Buffer.from(key), value: Buffer.from(body), headers: [[Buffer.from('from'), Buffer.from(from)]] }],
          Date.now(),
        );
        const [{ errorCode }] = (await client.ask(PRODUCE, 9, produceOf(STREAM, 0, batch))).responses[0].partitionResponses;
        assert.equal(errorCode, 0, `error ${errorCode}`);
      },
      listen: () => fetchAll().then(() => fetchAll),
    };
  },
  async amqp(context, { node }, username) {
    const connection = await connectTo(listenerOf(node, 'amqp.tcp').port, { username, password: PASSWORD });
    context.after(() => closeQuietly(connection));
    const [sender, receiver] = [await confirmChannel(connection), await confirmChannel(connection)];
    return {
      send: (key, from, body) =>
        onChannel(sender, () => publishAll(sender, 'amq.topic', key.replace('/', '.'), [body], { headers: { from } })),
      async listen() {
        for (const key of KEYS) await boundQueue(receiver, username, key.replace('/', '.'));
        const { messages } = await Received.from(receiver, username);
        return async () =>
          messages.map(({ fields, properties, content }) => [
            fields.routingKey.replace('.', '/'),
            properties.headers?.from,
            String(content),
          ]);
      },
    };
  },
  async rocketmq(_context, stage, username) {
    const client = stage.remoting([username, PASSWORD]);
    return {
      send: (key, from, body) => ok(client.send(STREAM, body, { KEYS: key, from })),
      async listen() {
        await ok(client.join(username, 'pullers', { topic: STREAM }));
        return async () =>
          messagesOf(await client.pull('pullers', STREAM, 0)).map(({ properties, body }) => [properties.KEYS, properties.from, body]);
      },
    };
  },
  async rocketmqGrpc(_context, stage, username) {
    const client = stage.grpc().sign(username, PASSWORD);
    const expectOk = ({ status }: Loose): void => assert.equal(status.code, 'OK', status.code);
    const seen: Seen[] = [];
    return {
      send: (key, from, body) => client.send(STREAM, body, { keys: [key] }, { userProperties: { from } }).then(expectOk),
      async listen() {
        expectOk(await client.announce('SIMPLE_CONSUMER', STREAM, 'poppers'));
        return async () => {
          for (const { systemProperties, userProperties, body } of (await client.receive('poppers', STREAM, { longPollingTimeout: {} }))
            .messages)
            seen.push([systemProperties.keys.join(), userProperties.from, String(body)]);
          return seen;
        };
      },
    };
  },
};

const KEYS = Object.keys(SIDES).map((name) => `plant/${name}`);

test('all protocols: each receives what each has sent, with its key and header, and a denied user can do neither', async (context) => {
  const stage = await RocketMqStage.open(context, 'node.id=all-pairs', 'auth.anonymous=false', ...WITH_KAFKA, ...WITH_AMQP);
  const operator = new Operator(stage.node);
  await operator.ask(STREAM_CREATE, { name: STREAM, partitions: 1, filters: ['plant/#'] });
  for (const name of ['allowed', 'denied']) await operator.ask(USER_PUT, { name, password: PASSWORD, hasSecretKey: true });
  await operator.allow('plant', STREAM, { actions: ['read-stream', 'write-stream'], principal: { kind: 'user', value: 'allowed' } });
  await operator.allow('queues', '*', { actions: ['configure-queue', 'write-queue', 'read-queue'] });
  await operator.allow('exchanges', '*', { actions: ['write-exchange', 'read-exchange'] });
  await stage.node.query({ verb: 'ask', question: 'stream-list', ask: {} }); // The shards get the changes before this question.

  const names = Object.keys(SIDES);
  const sides: Side[] = [];
  for (const name of names) sides.push(await SIDES[name](context, stage, 'allowed'));
  const inboxes = await Promise.all(sides.map((side) => side.listen()));
  for (const name of names) {
    const denied = await SIDES[name](context, stage, 'denied');
    const refusal = /Not authorized|error 29|ACCESS_REFUSED|code 16|FORBIDDEN/;
    await assert.rejects(denied.send('plant/denied', name, 'denied'), refusal, `${name} sends`);
    await assert.rejects(denied.listen(), refusal, `${name} receives`);
  }
  const sent = names.map((name) => [`plant/${name}`, `${name} ü`, `hello from ${name}`] as const);
  for (const [at, side] of sides.entries()) await side.send(...sent[at]);
  for (const [at, read] of inboxes.entries()) {
    await eventually(`${names[at]} has all messages`, async () => (await read()).length >= sent.length);
    assert.deepEqual([names[at], (await read()).sort()], [names[at], [...sent].sort()]);
  }
});

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import mqtt from 'mqtt';
import { PRODUCE } from '../../src/protocols/kafka/messages/records.js';
import { ManagementClient } from '../admin/amqp/management-client.js';
import { read, run, said } from '../clients/run-ctl.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { freePort } from '../harness/free-port.js';
import { AmqpUser } from '../protocols/amqp/access/amqp-user.js';
import { WITH_AMQP } from '../protocols/amqp/connections.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { batchOf, produceOf } from '../protocols/kafka/requests.js';
import { GrpcClient } from '../protocols/rocketmq/grpc-client.js';
import { WITH_ROCKETMQ } from '../protocols/rocketmq/listeners.js';
import { dialPort, ok, RemotingClient } from '../protocols/rocketmq/remoting-client.js';
import { eventually } from '../resilience/deadline.js';

/* Where and for how long clients without credentials get in. */

const PASSWORD = 'the password of a test';

/** Each attempt has no credential, and rejects if the broker refuses it. The key is the name of the listener. */
const ATTEMPTS: Record<string, (context: TestContext, port: number) => Promise<unknown>> = {
  'mqtt.tcp': (context, port) => connectMqtt(context, `mqtt://127.0.0.1:${port}`),
  'mqtt.ws': (context, port) => connectMqtt(context, `ws://127.0.0.1:${port}/mqtt`),
  async 'kafka.tcp'(context, port) {
    const client = await KafkaClient.connect(port);
    context.after(() => client.close());
    const { responses } = await client.ask(PRODUCE, 9, produceOf('mqtt', 0, batchOf('x')));
    assert.equal(responses[0].partitionResponses[0].errorCode, 0);
  },
  'amqp.tcp'(context, port) {
    const guest = new AmqpUser(context, port, 'guest', 'guest', '/');
    return Promise.any([guest.classic(), guest.standard()]);
  },
  'rocketmq.broker'(context, port) {
    const client = new RemotingClient(dialPort(port));
    context.after(() => client.close());
    return ok(client.send('mqtt', 'x'));
  },
  async 'rocketmq.grpc'(context, port) {
    const client = new GrpcClient(port);
    context.after(() => client.close());
    assert.equal((await client.send('mqtt', 'x')).status.code, 'OK');
  },
  'amqp.management': async (_context, port) => assert.equal(await manageAsGuest(port, 'GET', '/queues'), 200),
  http: async (_context, port) => assert.equal((await fetch(`http://127.0.0.1:${port}/registry/subjects`)).status, 200),
};
const ALL = Object.keys(ATTEMPTS);

async function connectMqtt(context: TestContext, url: string, options: mqtt.IClientOptions = {}): Promise<mqtt.MqttClient> {
  const client = await mqtt.connectAsync(url, { protocolVersion: 5, reconnectPeriod: 0, ...options }, false);
  context.after(() => client.end(true));
  return client;
}

async function manageAsGuest(port: number, method: string, path: string, body?: object): Promise<number> {
  const headers = { authorization: `Basic ${btoa('guest:guest')}`, 'content-type': 'application/json', connection: 'close' };
  const response = await fetch(`http://127.0.0.1:${port}/api${path}`, { method, headers, body: body ? JSON.stringify(body) : null });
  await response.arrayBuffer();
  return response.status;
}

async function openBroker(context: TestContext, ...settings: string[]) {
  const ports: Record<string, number> = { http: await freePort(), 'amqp.management': await freePort() };
  const broker = await BrokerProcess.start(
    context,
    ...['mqtt.ws', 'kafka.tcp', 'amqp.management', 'http'].flatMap((name) => [`${name}.enabled=true`, `${name}.port=${ports[name] ?? 0}`]),
    ...WITH_AMQP,
    ...WITH_ROCKETMQ,
    ...settings,
  );
  const portOf = (listener: string): number => ports[listener] ?? broker.portOf(listener);
  return {
    broker,
    portOf,
    /** The listeners that admit an anonymous client. */
    async openListeners(listeners = ALL, reach = async (port: number) => port): Promise<string[]> {
      const results = await Promise.allSettled(listeners.map(async (name) => await ATTEMPTS[name](context, await reach(portOf(name)))));
      return listeners.filter((_, at) => results[at].status === 'fulfilled');
    },
    addUser: (name: string, tenant = 'default') =>
      broker.ask({ verb: 'ask', question: 'mqtt-user-put', ask: { tenant, name, password: PASSWORD } }),
  };
}

/** Starts a load balancer that says that its clients have this address. @returns its port. */
async function proxyFrom(context: TestContext, address: string, port: number): Promise<number> {
  const server = createServer((client) => {
    const upstream = connect(port, '127.0.0.1');
    upstream.write(`PROXY TCP4 ${address} 127.0.0.1 50000 ${port}\r\n`);
    client.pipe(upstream).pipe(client);
    for (const socket of [client, upstream]) {
      socket.on('error', () => [client, upstream].map((end) => end.destroy()));
      context.after(() => socket.destroy());
    }
  });
  context.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

test('anonymous access: it ends on every listener with the first user of any tenant, and only a setting brings it back', async (context) => {
  const { broker, portOf, openListeners, addUser } = await openBroker(context);
  assert.deepEqual(await openListeners(), ALL);
  const device = await connectMqtt(context, broker.url);
  const application = await new AmqpUser(context, portOf('amqp.tcp'), 'guest', 'guest', '/').classic();
  const consumer = await KafkaClient.connect(portOf('kafka.tcp'));
  await consumer.ask(PRODUCE, 9, produceOf('mqtt', 0, batchOf('x')));
  const ends = [device, application].map((client) => new Promise((resolve) => (client as NodeJS.EventEmitter).once('close', resolve)));

  await said(broker, 'tenant', 'set', 'plant');
  await addUser('alice', 'plant');
  assert.deepEqual(await openListeners(), []);
  await Promise.all([...ends, consumer.closed]);
  await connectMqtt(context, broker.url, { username: 'plant@alice', password: PASSWORD });
  await assert.rejects(connectMqtt(context, broker.url, { username: 'unchecked', password: 'x' }), /Bad User Name/);
  assert.match((await run(broker, 'mqtt', 'subscribe', '#', '--qos', '1')).err, /auth\.anonymous = true/);
  await assert.rejects(ATTEMPTS['rocketmq.broker'](context, portOf('rocketmq.broker')), /auth\.anonymous = true/);
  await eventually('the log names the setting', async () => broker.log.some(({ msg }) => msg.includes('auth.anonymous = true')));

  await said(broker, 'user', 'delete', 'alice', '--tenant', 'plant', '--yes');
  assert.deepEqual(await openListeners(), []);
  await broker.kill();
  await broker.start();
  assert.deepEqual(await openListeners(), []);

  await broker.stop();
  broker.set('auth.anonymous=true');
  await broker.start();
  assert.deepEqual(await openListeners(), ALL);
});

test('anonymous access: an authentication source ends it, also for a later start without that source', async (context) => {
  const { broker, openListeners } = await openBroker(context);
  await broker.stop();
  const path = join(broker.dataPath, 'passwords');
  writeFileSync(path, '');
  const source = ['auth.chain=users,file', `auth.sources=${JSON.stringify([{ name: 'file', type: 'password-file', path }])}`];
  broker.settings.push(...source);
  await broker.start();
  assert.deepEqual(await openListeners(), []);
  await broker.stop();
  broker.settings.splice(-source.length);
  await broker.start();
  assert.deepEqual(await openListeners(), []);
});

test("anonymous access: it covers only the listener's tenant, unless an operator opens another one", async (context) => {
  const { broker, portOf } = await openBroker(context, 'mqtt.ws.tenant=plant');
  await said(broker, 'tenant', 'set', 'plant');
  const waysIntoPlant = async (): Promise<boolean[]> => {
    const guest = new AmqpUser(context, portOf('amqp.tcp'), 'guest', 'guest', 'plant');
    const results = await Promise.allSettled([
      connectMqtt(context, broker.url, { clientId: 'plant@device' }),
      connectMqtt(context, broker.url, { username: 'plant@unchecked' }),
      connectMqtt(context, broker.url, { properties: { userProperties: { tenant: 'plant' } } }),
      guest.classic(),
      guest.standard(),
      manageAsGuest(portOf('amqp.management'), 'GET', '/queues/plant').then((status) => assert.equal(status, 200)),
    ]);
    return results.map(({ status }) => status === 'fulfilled');
  };
  assert.deepEqual(await waysIntoPlant(), new Array(6).fill(false));
  await connectMqtt(context, broker.urlOf('mqtt.ws'));
  await assert.rejects(connectMqtt(context, broker.urlOf('mqtt.ws'), { clientId: 'default@device' }), /Not authorized/);

  await said(broker, 'amqp', 'vhost', 'put', 'plant', '--anonymous', 'allow');
  assert.deepEqual(await waysIntoPlant(), new Array(6).fill(true));
  const visitor = await connectMqtt(context, broker.url, { clientId: 'plant@visitor' });
  await said(broker, 'amqp', 'vhost', 'put', 'plant', '--anonymous', 'deny');
  await eventually('the visitor is disconnected', async () => !visitor.connected);
  assert.deepEqual(await waysIntoPlant(), new Array(6).fill(false));
});

test('anonymous access: a client whose PROXY header names another machine needs a login or the open profile', async (context) => {
  const listeners = ['mqtt.tcp', 'mqtt.ws', 'kafka.tcp', 'amqp.tcp', 'rocketmq.broker'];
  const settings = ['amqp.guest=anywhere', ...listeners.map((name) => `${name}.proxy_protocol=v1`)];
  const { broker, openListeners, addUser } = await openBroker(context, ...settings);
  const openTo = (address: string): Promise<string[]> => openListeners(listeners, (port) => proxyFrom(context, address, port));
  assert.deepEqual(await openTo('127.0.0.1'), listeners);
  assert.deepEqual(await openTo('203.0.113.9'), []);

  await broker.stop();
  broker.set('security.profile=open');
  await broker.start();
  assert.deepEqual(await openTo('203.0.113.9'), listeners);
  await addUser('alice');
  assert.deepEqual(await openTo('203.0.113.9'), []);
  const port = await proxyFrom(context, '203.0.113.9', broker.portOf('mqtt.tcp'));
  await connectMqtt(context, `mqtt://127.0.0.1:${port}`, { username: 'alice', password: PASSWORD });
});

test('anonymous access: guest manages queues and policies, but no accounts or vhosts', async (context) => {
  const { broker, portOf } = await openBroker(context);
  const manage = (method: string, path: string, body?: object) => manageAsGuest(portOf('amqp.management'), method, path, body);
  assert.equal(await manage('PUT', '/queues/%2F/jobs', { durable: true }), 201);
  assert.equal(await manage('PUT', '/policies/%2F/short', { pattern: '^jobs$', definition: { 'max-length': 5 } }), 201);
  const administrator = { name: 'stranger', password: PASSWORD, tags: 'administrator' };
  const statuses = [
    await manage('GET', '/users'),
    await manage('PUT', '/users/stranger', administrator),
    await manage('PUT', '/vhosts/mine', {}),
    await manage('GET', '/definitions'),
    await manage('POST', '/definitions', { users: [administrator] }),
  ];
  assert.deepEqual(statuses, new Array(5).fill(401));
  const guest = new ManagementClient({ managementUrl: `http://127.0.0.1:${portOf('amqp.management')}` });
  assert.match((await guest.expect(401, 'GET', '/users')).reason, /robust-ctl amqp user put NAME --tags administrator/);
  assert.deepEqual((await read(broker, 'user', 'list')).items, []);
});

test('anonymous access: the demo logs in by itself after the first user and rule, and leaves no user behind', async (context) => {
  const { broker, addUser } = await openBroker(context);
  const protocolsOfDemo = async (): Promise<string[]> =>
    (await read(broker, 'demo')).steps.map((step: { protocol: string }) => step.protocol);
  const anonymous = await protocolsOfDemo();
  assert.deepEqual([...new Set(anonymous)], ['MQTT', 'Kafka', 'AMQP', 'RocketMQ']);
  await addUser('alice');
  await said(broker, 'acl', 'add', 'own', 'allow', 'site/#', '--user', 'alice', '--yes');
  assert.deepEqual(await protocolsOfDemo(), anonymous);
  assert.deepEqual(
    (await read(broker, 'user', 'list')).items.map((user: { name: string }) => user.name),
    ['alice'],
  );
});

test('anonymous access: the demo creates no user that would end it on another listener', async (context) => {
  const closing = (name: string): string => `auth.listeners=${JSON.stringify([{ name, anonymous: false }])}`;
  const { broker, openListeners } = await openBroker(context, closing('mqtt.ws'));
  await said(broker, 'demo');
  await broker.stop();
  broker.set(closing('kafka.tcp'));
  await broker.start();
  assert.match((await run(broker, 'demo')).err, /^RMQ-1039 .*Pass --user/s);
  assert.deepEqual(await openListeners(['mqtt.tcp', 'mqtt.ws', 'kafka.tcp']), ['mqtt.tcp', 'mqtt.ws']);
});

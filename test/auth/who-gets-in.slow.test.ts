import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import mqtt from 'mqtt';
import { FREE_PORTS, LISTENER_NAMES } from '../../bench/robust-bench/free-ports.js';
import { PRODUCE } from '../../src/protocols/kafka/messages/records.js';
import { read, said } from '../clients/run-ctl.js';
import { PATIENT_WITH_LAG, THREE_SHARDS } from '../clients/three-shards.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { freePort } from '../harness/free-port.js';
import { withoutOpenssl } from '../harness/requirements.js';
import { AmqpUser } from '../protocols/amqp/access/amqp-user.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { batchOf, produceOf } from '../protocols/kafka/requests.js';
import { login } from '../protocols/kafka/users.js';
import { GrpcClient } from '../protocols/rocketmq/grpc-client.js';
import { dialPort, ok, RemotingClient } from '../protocols/rocketmq/remoting-client.js';
import { TestAuthority } from '../runtime/test-authority.js';

/* Tries every listener and API with each kind of caller, and compares the outcome with the table "Who gets in" of docs/access.md. */

const PASSWORD = 'the password of a device';

/** Null: no credential. Otherwise it is sent in whatever form the listener takes. */
type Credential = { readonly user: string; readonly secret: string } | null;
/** Rejects if the broker refuses the caller. */
type Attempt = (context: TestContext, port: number, credential: Credential) => Promise<unknown>;

const overMqtt =
  (scheme: string): Attempt =>
  async (context, port, credential) => {
    const options = credential === null ? {} : { username: credential.user, password: credential.secret };
    const client = await mqtt.connectAsync(`${scheme}://127.0.0.1:${port}/mqtt`, { reconnectPeriod: 0, ...options }, false);
    context.after(() => client.end(true));
  };

const overKafka: Attempt = async (context, port, credential) => {
  const client = await KafkaClient.connect(port);
  context.after(() => client.close());
  if (credential !== null) assert.equal(await login(client, credential.user, credential.secret), 0);
  const { responses } = await client.ask(PRODUCE, 9, produceOf('mqtt', 0, batchOf('x')));
  assert.equal(responses[0].partitionResponses[0].errorCode, 0);
};

const overAmqp =
  (dialect: 'classic' | 'standard'): Attempt =>
  (context, port, credential) =>
    new AmqpUser(context, port, credential?.user ?? 'guest', credential?.secret ?? 'guest', '/')[dialect]();

const overRemoting =
  (ask: (client: RemotingClient) => ReturnType<RemotingClient['ask']>): Attempt =>
  (context, port, credential) => {
    const client = new RemotingClient(dialPort(port));
    context.after(() => client.close());
    client.credentials = credential && [credential.user, credential.secret];
    return ok(ask(client));
  };

const overRocketMqGrpc: Attempt = async (context, port, credential) => {
  const client = new GrpcClient(port);
  context.after(() => client.close());
  if (credential !== null) client.sign(credential.user, credential.secret);
  assert.equal((await client.send('mqtt', 'x')).status.code, 'OK');
};

function authorizationsOf(credential: Credential): string[] {
  if (credential === null) return ['', `Basic ${btoa('guest:guest')}`];
  return [`Basic ${btoa(`${credential.user}:${credential.secret}`)}`, `Bearer ${credential.secret}`];
}

const overHttp =
  (path: string): Attempt =>
  (_context, port, credential) =>
    Promise.any(
      authorizationsOf(credential).map(async (authorization) => {
        const response = await fetch(`http://127.0.0.1:${port}${path}`, {
          headers: { connection: 'close', ...(authorization && { authorization }) },
        });
        await response.arrayBuffer();
        assert.equal(response.status, 200);
      }),
    );

const overGrpc: Attempt = (context, port, credential) => {
  const session = connectHttp2(`http://127.0.0.1:${port}`).on('error', () => {});
  context.after(() => session.destroy());
  const call = async (authorization: string): Promise<void> => {
    const headers = { ':method': 'POST', ':path': '/robustmq.v1.Cluster/Status', 'content-type': 'application/grpc', te: 'trailers' };
    const stream = session.request({ ...headers, ...(authorization && { authorization }) }).resume();
    stream.on('error', () => {}); // The stream may still be open when the test ends the broker.
    const [response] = await once(stream.end(Buffer.alloc(5)), 'response');
    assert.equal(response['grpc-status'], undefined, 'a refusal comes in the headers');
  };
  return Promise.any(authorizationsOf(credential).map(call));
};

/** The rows of the table: the listeners that serve each, and an attempt. */
const ROWS: Record<string, readonly [listeners: readonly string[], attempt: Attempt]> = {
  MQTT: [['mqtt.tcp', 'mqtt.tls'], overMqtt('mqtt')],
  'MQTT over WebSocket': [['mqtt.ws', 'mqtt.wss'], overMqtt('ws')],
  Kafka: [['kafka.tcp', 'kafka.tls'], overKafka],
  'AMQP 0-9-1': [['amqp.tcp', 'amqp.tls'], overAmqp('classic')],
  'AMQP 1.0': [['amqp.tcp', 'amqp.tls'], overAmqp('standard')],
  "RabbitMQ's management API": [['amqp.management'], overHttp('/api/queues')],
  "RocketMQ's name server": [['rocketmq.name_server'], overRemoting((client) => client.ask(105, { topic: 'mqtt' }))],
  "RocketMQ's broker": [['rocketmq.broker'], overRemoting((client) => client.send('mqtt', 'x'))],
  "RocketMQ's gRPC": [['rocketmq.grpc'], overRocketMqGrpc],
  'schema registry': [['http'], overHttp('/registry/subjects')],
  "HTTP API, the operator's tenant": [['http'], overHttp('/api/v1/streams?tenant=plant')],
  'HTTP API, another tenant': [['http'], overHttp('/api/v1/streams?tenant=default')],
  'HTTP API, the whole broker': [['http'], overHttp('/api/v1/overview')],
  '`/metrics`': [['http'], overHttp('/metrics')],
  '`/health`': [['http'], overHttp('/health/live')],
  'gRPC API': [['grpc'], overGrpc],
};

function columnOfManual(column: number): Record<string, string> {
  const section = readFileSync('docs/access.md', 'utf8').split('\n## Who gets in\n')[1].split('\n## ')[0];
  const rows = section.split('\n').filter((line) => line.startsWith('| '));
  return Object.fromEntries(rows.slice(2).map((line) => [line.split(' | ')[0].slice(2), line.slice(0, -2).split(' | ')[column]]));
}

/** Returns a port without TLS that leads to a listener with it, so that one client serves for both. */
async function withoutTls(context: TestContext, port: number, protocol: string): Promise<number> {
  const server = createServer((client) => {
    const upstream = connectTls({ port, host: '127.0.0.1', rejectUnauthorized: false, ALPNProtocols: [protocol] });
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

async function openBroker(context: TestContext, configPath?: string) {
  const defaults = [...FREE_PORTS, 'log.format=json', THREE_SHARDS, PATIENT_WITH_LAG];
  const broker = new BrokerProcess({ defaults, settings: [`grpc.port=${await freePort()}`], ...(configPath && { configPath }) });
  context.after(() => broker.dispose());
  await broker.start();
  await said(broker, 'tenant', 'set', 'plant');
  const { token } = await read(broker, 'token', 'add', 'plant-admin', '--role', 'admin', '--tenant', 'plant');
  const callers: Record<string, Credential> = {
    anonymous: null,
    device: { user: 'sensor', secret: PASSWORD },
    operator: { user: 'plant-admin', secret: token },
  };
  const { listeners } = await read(broker, 'node', 'show');
  const open = new Map<string, { address: string; isTls: boolean }>(
    listeners.map((listener: { name: string }) => [listener.name, listener]),
  );
  const portOf = async (name: string): Promise<number> => {
    const { address, isTls } = open.get(name) ?? assert.fail(name);
    const own = Number(/:(\d+)(?:\/|$)/.exec(address)?.[1]);
    return isTls ? await withoutTls(context, own, name.includes('grpc') ? 'h2' : 'http/1.1') : own;
  };
  const whoGetsIn = async (name: string, attempt: Attempt): Promise<string> => {
    const port = await portOf(name);
    const results = await Promise.allSettled(Object.values(callers).map(async (credential) => await attempt(context, port, credential)));
    const admitted = Object.keys(callers).filter((_, at) => results[at].status === 'fulfilled');
    return admitted.length === results.length ? 'everybody' : admitted.join(', ') || 'nobody';
  };
  return {
    addDevice: () =>
      broker.ask({ verb: 'ask', question: 'mqtt-user-put', ask: { name: 'sensor', password: PASSWORD, hasSecretKey: true } }),
    /** The rows that admit nobody of the three are open to this administrator, so their attempts can succeed. */
    async admitsAdministrator(row: string): Promise<void> {
      const [[name], attempt] = ROWS[row];
      const secret = readFileSync(join(broker.dataPath, 'secrets', name === 'grpc' ? 'grpc-token' : 'http-token'), 'utf8').trim();
      await broker.ask({ verb: 'ask', question: 'amqp-user-put', ask: { name: 'root', password: secret, tags: ['administrator'] } });
      await attempt(context, await portOf(name), { user: 'root', secret });
    },
    /** The listeners of a row must agree, or its cell has both results. */
    async column(): Promise<Record<string, string>> {
      const cells: Record<string, string> = {};
      for (const [row, [names, attempt]] of Object.entries(ROWS)) {
        const results = new Set<string>();
        for (const name of names) if (open.has(name)) results.add(await whoGetsIn(name, attempt));
        cells[row] = [...results].join(' or ');
      }
      return cells;
    },
  };
}

test('who gets in: every listener has a row', () => {
  assert.deepEqual(new Set(Object.values(ROWS).flatMap(([listeners]) => listeners)), new Set(LISTENER_NAMES));
});

test('who gets in: with the default settings, before and after the first user', async (context) => {
  const { addDevice, admitsAdministrator, column } = await openBroker(context);
  const before = await column();
  await addDevice();
  assert.deepEqual([before, await column()], [columnOfManual(1), columnOfManual(2)]);
  for (const [row, cell] of Object.entries(columnOfManual(2))) if (cell === 'nobody') await admitsAdministrator(row);
});

test('who gets in: with config/production.toml', { skip: withoutOpenssl() }, async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-production-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const { cert, key } = new TestAuthority('plant').issue('server', '/CN=broker', 'DNS:broker.example');
  writeFileSync(join(folder, 'server.pem'), cert);
  writeFileSync(join(folder, 'server.key'), key, { mode: 0o600 });
  writeFileSync(join(folder, 'broker.toml'), readFileSync('config/production.toml'));
  const { addDevice, admitsAdministrator, column } = await openBroker(context, join(folder, 'broker.toml'));
  const before = await column();
  await addDevice();
  const expected = columnOfManual(3);
  assert.deepEqual(await column(), expected);
  const withoutDevice = (cell: string): string => cell.replace(/^device(?:, |$)/, '') || 'nobody';
  assert.deepEqual(before, Object.fromEntries(Object.entries(expected).map(([row, cell]) => [row, withoutDevice(cell)])));
  for (const [row, cell] of Object.entries(expected)) if (cell === 'nobody') await admitsAdministrator(row);
});

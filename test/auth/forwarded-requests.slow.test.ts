import assert from 'node:assert/strict';
import { test } from 'node:test';
import mqtt from 'mqtt';
import { PERMISSION_PUT } from '../../src/admin/questions/amqp-access.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { freePort } from '../harness/free-port.js';
import { GrpcClient } from '../protocols/rocketmq/grpc-client.js';
import { WITH_ROCKETMQ } from '../protocols/rocketmq/listeners.js';

/* What a broker with the default profile gives to local programs, and not to the clients of a local proxy. */

type Headers = Record<string, string>;

const TOKEN = 'a-token-of-sixteen-characters';
const SIGNS: readonly Headers[] = [
  { 'x-forwarded-for': '203.0.113.7' },
  { 'x-forwarded-for': '127.0.0.1' },
  { 'x-real-ip': '203.0.113.7' },
  { forwarded: 'for=203.0.113.7' },
  { via: '1.1 proxy' },
];

async function statusOf(url: string, headers: Headers, body?: object): Promise<number> {
  const sent = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(url, { ...sent, headers: { ...headers, 'content-type': 'application/json', connection: 'close' } });
  await response.arrayBuffer();
  return response.status;
}

test('a request that a proxy has forwarded is not local', async (context) => {
  const managementPort = await freePort();
  const broker = await BrokerProcess.start(
    context,
    ...WITH_ROCKETMQ,
    'http.enabled=true',
    `http.token=${TOKEN}`,
    'mqtt.ws.enabled=true',
    'amqp.management.enabled=true',
    `amqp.management.port=${managementPort}`,
  );
  const http = `http://${(await broker.status()).httpAddress}`;
  const ask = (question: string, fields: object): Promise<unknown> => broker.ask({ verb: 'ask', question, ask: fields });

  await context.test('metrics, the schema registry and guest of the management API need more', async () => {
    const guest = { authorization: `Basic ${btoa('guest:guest')}` };
    const statuses = async (headers: Headers): Promise<number[]> => [
      await statusOf(`${http}/metrics`, headers),
      await statusOf(`${http}/registry/subjects`, headers),
      await statusOf(`http://127.0.0.1:${managementPort}/api/whoami`, { ...headers, ...guest }),
    ];
    assert.deepEqual(await statuses({}), [200, 200, 200]);
    for (const headers of SIGNS) assert.deepEqual(await statuses(headers), [401, 401, 401], JSON.stringify(headers));
    assert.equal(await statusOf(`${http}/metrics`, { ...SIGNS[0], authorization: `Bearer ${TOKEN}` }), 200);
  });

  await context.test('the dashboard takes a secret only if the proxy says that it uses TLS', async () => {
    const signIn = (headers: Headers): Promise<number> => statusOf(`${http}/api/v1/session`, headers, { token: TOKEN });
    for (const headers of [...SIGNS, { 'x-forwarded-proto': 'http' }]) assert.equal(await signIn(headers), 403);
    for (const headers of [{}, { 'x-forwarded-proto': 'https' }, { forwarded: 'for=203.0.113.7;proto=https' }])
      assert.equal(await signIn(headers), 200);
  });

  await context.test("RocketMQ's gRPC needs a user, also on a connection that an anonymous client has used", async (inner) => {
    const client = new GrpcClient(broker.portOf('rocketmq.grpc'));
    inner.after(() => client.close());
    await ask('stream-create', { name: 'orders' });
    const send = async (): Promise<string> => (await client.send('orders', 'x')).status.code;
    assert.equal(await send(), 'OK');
    client.headers['x-forwarded-for'] = '203.0.113.7';
    assert.equal(await send(), 'UNAUTHORIZED');
    client.sign('nobody', 'unchecked');
    assert.equal(await send(), 'UNAUTHORIZED');
    await ask('mqtt-user-put', { name: 'shop', password: 'a secret key', hasSecretKey: true });
    client.sign('shop', 'a secret key');
    assert.equal(await send(), 'OK');
  });

  await context.test("an imported guest's permission does not hold over a forwarded WebSocket", async (inner) => {
    await ask('mqtt-user-put', { name: 'guest', password: 'guest' });
    await ask(PERMISSION_PUT.name, { user: 'guest', vhost: '/', configure: '.*', write: '.*', read: '.*' });
    const publish = async (headers: Headers): Promise<void> => {
      const options = { username: 'guest', password: 'guest', reconnectPeriod: 0, protocolVersion: 5, wsOptions: { headers } } as const;
      const client = await mqtt.connectAsync(broker.urlOf('mqtt.ws'), options, false);
      inner.after(() => client.end(true));
      await client.publishAsync('door', 'open', { qos: 1 });
    };
    await publish({});
    await assert.rejects(publish(SIGNS[0]), /Not authorized/);
  });
});

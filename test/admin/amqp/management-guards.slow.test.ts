import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { get as getOverTls } from 'node:https';
import { createServer } from 'node:net';
import { before, test } from 'node:test';
import { type AmqpBroker, amqpBroker } from '../../protocols/amqp/broker.js';
import { eventually } from '../../resilience/deadline.js';
import { type Json, ManagementClient, WITH_MANAGEMENT } from './management-client.js';

const SETTINGS = ['node.id=management-guards', ...WITH_MANAGEMENT];
const ALL = { configure: '.*', write: '.*', read: '.*' };
let broker: AmqpBroker;
let admin: ManagementClient;

before(async () => {
  broker = await amqpBroker(...SETTINGS);
  admin = new ManagementClient(broker.node);
});

/** Sends headers that `fetch` does not allow, and no body. */
async function statusOf(method: string, path: string, headers: Readonly<Record<string, string>>): Promise<number | undefined> {
  const sent = request(admin.url + path, { method, agent: false, headers: { authorization: admin.authorization, ...headers } });
  sent.flushHeaders();
  if (headers['content-length'] === undefined) sent.end();
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  sent.on('error', () => {}).destroy();
  return response.statusCode;
}

async function userWith(name: string, tags: string, vhost: string, permissions: object = ALL): Promise<ManagementClient> {
  await admin.expect(201, 'PUT', `/users/${name}`, { password: 'a long secret', tags });
  await admin.expect(201, 'PUT', `/permissions/${vhost}/${name}`, permissions);
  return new ManagementClient(broker.node, name, 'a long secret');
}

test('management: queue arguments of 10,000 levels are refused before they are parsed', async () => {
  const body = `{"arguments":{"a":${'['.repeat(10_000)}${']'.repeat(10_000)}}}`;
  assert.match((await admin.expect(400, 'PUT', '/queues/%2F/nested', body)).reason, /nested more than 256 levels/);
});

test('management: requests without a login, of other origins and under foreign host names are refused', async () => {
  const anonymous = await fetch(`${admin.url}/overview`);
  assert.deepEqual([anonymous.status, anonymous.headers.get('www-authenticate')], [401, 'Basic realm="RabbitMQ Management"']);
  await new ManagementClient(broker.node, 'guest', 'wrong').expect(401, 'GET', '/overview');
  const statuses = [
    await statusOf('PUT', '/queues/%2F/forged', { origin: 'https://elsewhere.example' }),
    await statusOf('PUT', '/queues/%2F/forged', { 'sec-fetch-site': 'same-site' }),
    await statusOf('GET', '/aliveness-test/%2F', { 'sec-fetch-site': 'cross-site' }),
    await statusOf('GET', '/definitions', { host: 'rebound.example:15672' }),
    await statusOf('PUT', '/queues/%2F/forged', { 'content-length': String(2 ** 21), 'content-type': 'application/json' }),
    await statusOf('POST', '/definitions', { 'content-length': '1000', authorization: 'Basic' }),
    await statusOf('GET', '/overview', { 'sec-fetch-site': 'none', host: 'localhost:15672' }),
  ];
  assert.deepEqual(statuses, [403, 403, 403, 401, 413, 401, 200]);
  assert.deepEqual(await admin.get('/queues'), []);
});

test('management: tags and permissions limit what a user sees and changes', async (context) => {
  admin = await ManagementClient.ofNewAdministrator(broker.node);
  await admin.expect(201, 'PUT', '/vhosts/shop', {});
  const plain = await userWith('plain', '', 'shop');
  const clerk = await userWith('clerk', 'management', 'shop', { configure: '^own', write: '^$', read: '^own' });
  const monitor = await userWith('monitor', 'monitoring', 'shop');
  const maker = await userWith('maker', 'policymaker', 'shop');
  for (const path of ['%2F/secret', 'shop/other']) await admin.expect(201, 'PUT', `/queues/${path}`, {});
  assert.equal((await plain.expect(401, 'GET', '/queues')).reason, 'Not management user');

  await clerk.expect(201, 'PUT', '/queues/shop/own', {});
  const queuesOf = async (user: ManagementClient): Promise<string[]> => (await user.get('/queues')).map(({ name }: Json) => name);
  assert.deepEqual(await queuesOf(clerk), ['other', 'own']);
  assert.deepEqual(await queuesOf(monitor), ['secret', 'other', 'own']);
  const get = { count: 1, ackmode: 'ack_requeue_true', encoding: 'auto' };
  const message = { routing_key: 'own', payload: '', payload_encoding: 'string', properties: {} };
  const policy = { pattern: '^own', definition: { 'max-length': 1 }, 'apply-to': 'queues' };
  const refused: readonly (readonly [ManagementClient, string, string, object?])[] = [
    [clerk, 'GET', '/queues/%2F/secret'],
    [clerk, 'PUT', '/queues/shop/more', {}],
    [clerk, 'DELETE', '/queues/shop/other'],
    [clerk, 'DELETE', '/queues/shop/other/contents'],
    [clerk, 'POST', '/queues/shop/other/get', get],
    [clerk, 'POST', '/exchanges/shop/amq.default/publish', message],
    [clerk, 'POST', '/bindings/shop/e/amq.direct/q/own', {}],
    [clerk, 'PUT', '/policies/shop/p', policy],
    [clerk, 'GET', '/nodes'],
    [clerk, 'GET', '/connections/username/maker'],
    [monitor, 'POST', '/queues/%2F/secret/get', get],
    [monitor, 'GET', '/aliveness-test/%2F'],
    [monitor, 'GET', '/definitions'],
    [maker, 'PUT', '/policies/%2F/p', policy],
    [maker, 'PUT', '/operator-policies/shop/p', policy],
    [maker, 'POST', '/definitions/shop', { queues: [] }],
  ];
  for (const [user, method, path, body] of refused) await user.expect(401, method, path, body);
  await maker.expect(201, 'PUT', '/policies/shop/p', policy);
  await maker.expect(400, 'POST', '/exchanges/shop/amq.default/publish', { ...message, properties: { user_id: 'clerk' } });

  await broker.connect(context, { username: 'maker', password: 'a long secret', vhost: 'shop' });
  const [{ name }] = await monitor.get('/connections');
  const path = `/connections/${encodeURIComponent(name)}`;
  assert.deepEqual(await clerk.get('/connections'), []);
  await clerk.expect(404, 'DELETE', path);
  await monitor.expect(401, 'DELETE', path);
  await maker.expect(204, 'DELETE', path);
});

test('management: the port gives way by default, is required on request, and moves to TLS with a reload', async (context) => {
  const other = createServer().listen(0, '127.0.0.1');
  await once(other, 'listening');
  context.after(() => other.close());
  const taken = `amqp.management.port=${(other.address() as { port: number }).port}`;
  const { node } = broker;
  await assert.rejects(amqpBroker(...SETTINGS, taken), /RMQ-1003.*amqp management.*in use/);
  await admin.get('/overview');
  await amqpBroker(...SETTINGS, taken, 'amqp.management.enabled=auto');
  assert.equal(node.managementUrl, '');
  await amqpBroker(...SETTINGS, 'amqp.management.tls.enabled=true');
  await eventually('the certificate is made', () => node.certificates.expiries.length > 0);
  const options = { ca: readFileSync(node.certificates.authorityPath), agent: false, headers: { authorization: admin.authorization } };
  const [response] = (await once(getOverTls(`${node.managementUrl}/api/whoami`, options), 'response')) as [IncomingMessage];
  response.resume();
  assert.equal(response.statusCode, 200);
});

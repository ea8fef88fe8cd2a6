import assert from 'node:assert/strict';
import { test } from 'node:test';
import rhea from 'rhea';
import { fromComposite } from '../../../../src/protocols/amqp/standard/codec/composites.js';
import { NULL, stringValue } from '../../../../src/protocols/amqp/standard/codec/values.js';
import { bytesOf, section } from './frames.js';
import { managementPeer, requester } from './management-client.js';
import { uniqueName } from './raw-peer.js';
import { publish, publishAll, RheaClient } from './rhea-client.js';

test('amqp 1.0 management: a queue is declared, compared, counted, purged and deleted', async (context) => {
  const name = `${uniqueName()} ä/?`;
  const path = `/queues/${encodeURIComponent(name)}`;
  const request = await requester(context);
  const args = { 'x-queue-type': 'quorum', 'x-max-length': 10 };
  const { status, body } = await request('PUT', path, { arguments: args });
  const { leader, replicas, ...facts } = body;
  const counts = { message_count: 0, consumer_count: 0 };
  assert.deepEqual([status, replicas], [201, [leader]]);
  assert.deepEqual(facts, {
    name,
    vhost: '/',
    durable: true,
    auto_delete: false,
    exclusive: false,
    type: 'quorum',
    arguments: args,
    ...counts,
  });
  assert.equal((await request('PUT', path, { arguments: args })).status, 200);
  const conflict = await request('PUT', path, { arguments: { ...args, 'x-max-length': 11 } });
  assert.equal(conflict.status, 409);
  assert.match(conflict.body, /^inequivalent arg 'x-max-length'/);

  await publishAll(await (await RheaClient.connect(context)).sender(path), { body: 1 }, { body: 2 });
  assert.equal((await request('GET', path)).body.message_count, 2);
  assert.deepEqual(await request('DELETE', `${path}/messages`), { status: 200, body: { message_count: 2 } });
  assert.deepEqual(await request('DELETE', path), { status: 200, body: { message_count: 0 } });
  assert.deepEqual(await request('GET', path), { status: 404, body: `queue '${name}' in vhost '/' not found` });
});

test('amqp 1.0 management: bindings are made, listed with their locations, and deleted one by one', async (context) => {
  const name = uniqueName();
  const request = await requester(context);
  const statusOf = async (method: string, path: string, body?: unknown): Promise<number> => (await request(method, path, body)).status;
  assert.equal(await statusOf('PUT', `/exchanges/${name}`, { type: 'topic' }), 204);
  assert.equal(await statusOf('PUT', `/exchanges/${name}`, { type: 'direct' }), 409);
  await request('PUT', `/queues/${name}`, {});
  const binding = { source: name, destination_queue: name, binding_key: 'a b;#' };
  for (const args of [{}, { n: 1 }]) assert.equal(await statusOf('POST', '/bindings', { ...binding, arguments: args }), 204);
  assert.equal(
    await statusOf('POST', '/bindings', { source: 'amq.direct', destination_exchange: name, binding_key: name, arguments: {} }),
    204,
  );
  assert.equal((await request('GET', `/bindings?src=amq.direct&dste=${name}&key=${name}`)).body[0].destination_exchange, name);

  const list = async () => (await request('GET', `/bindings?src=${name}&dstq=${name}&key=a+b%3B%23`)).body;
  assert.equal((await list()).length, 2);
  assert.equal(await statusOf('DELETE', `/bindings/src=${name};dstq=${name};key=a%20b%3B%23;args=`), 204);
  const [{ location, ...left }, ...others] = await list();
  assert.deepEqual([left, others], [{ ...binding, arguments: { n: 1 } }, []]);
  const sender = await (await RheaClient.connect(context)).sender(`/exchanges/${name}/a%20b%3B%23`);
  await publishAll(sender, { body: 1 });
  for (let i = 0; i < 2; i += 1) assert.equal(await statusOf('DELETE', location), 204);
  assert.equal((await publish(sender, { body: 2 })).outcome, 'released');
  assert.equal(await statusOf('DELETE', `/exchanges/${name}`), 204);
});

test('amqp 1.0 management: bad and forbidden requests get their status, and the links go on', async (context) => {
  const name = uniqueName();
  const request = await requester(context);
  const cases: [number, string, string, unknown?][] = [
    [403, 'PUT', '/queues/amq.mine', {}],
    [403, 'PUT', '/exchanges/amq.mine', {}],
    [403, 'PUT', '/exchanges/', {}],
    [403, 'DELETE', '/exchanges/amq.direct'],
    [400, 'PUT', '/queues/', {}],
    [400, 'PUT', '/queues/a%0Ab', {}],
    [400, 'PUT', `/queues/${name}`, { colour: 'red' }],
    [400, 'PUT', `/queues/${name}`, { durable: 'yes' }],
    [400, 'PUT', `/exchanges/${name}`, { type: 'unknown' }],
    [400, 'POST', '/bindings', { source: name, destination_queue: name, binding_key: '', arguments: {} }],
    [404, 'DELETE', `/queues/${name}/messages`],
    [400, 'PUT', '/queues/%ZZ', {}],
    [400, 'PUT', `/queues/${'q'.repeat(256)}`, {}],
    [400, 'DELETE', '/bindings/nonsense'],
    [400, 'PATCH', '/nowhere'],
  ];
  for (const [status, method, path, body] of cases) assert.equal((await request(method, path, body)).status, status, `${method} ${path}`);
});

test('amqp 1.0 management: a request may have its body first and raw umlauts, and its response waits for credit', async (context) => {
  const peer = await managementPeer(context);
  const messageId = { type: 'binary', value: Buffer.from('id') } as const;
  const properties = fromComposite({
    kind: 'properties',
    messageId,
    to: stringValue('/queues/größe'),
    subject: 'GET',
    replyTo: stringValue('$me'),
  });
  peer.transfer(0, bytesOf(section('value', NULL), properties), { settled: true });
  peer.credit(1, 0, 0, { echo: true });
  await peer.expect('flow');
  peer.credit(1, 0, 1);
  const { subject, correlation_id, body } = rhea.message.decode((await peer.receive()).payload);
  assert.deepEqual([subject, correlation_id, body], ['404', messageId.value, "queue 'größe' in vhost '/' not found"]);
});

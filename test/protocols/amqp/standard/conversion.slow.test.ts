import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConfirmChannel, GetMessage } from 'amqplib';
import rhea from 'rhea';
import { classicChannel, newQueue, publishAll, RheaClient } from './rhea-client.js';

const UUID = '00112233-4455-6677-8899-aabbccddeeff';

async function get(channel: ConfirmChannel, queue: string): Promise<GetMessage> {
  const message = await channel.get(queue, { noAck: true });
  assert.ok(message);
  return message;
}

function defined(fields: object): object {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

test('amqp 1.0 to 0-9-1: header, properties, annotations and application properties are converted', async (context) => {
  const channel = await classicChannel(context);
  const queue = await newQueue(channel);
  await publishAll(await (await RheaClient.connect(context)).sender(`/queues/${queue}`), {
    durable: true,
    priority: 7,
    ttl: 600_000,
    message_annotations: { 'x-list': ['a', { b: true }], 'x-basic-type': 'order', 'x-cc': ['other'] },
    message_id: rhea.string_to_uuid(UUID),
    correlation_id: 42,
    user_id: 'guest',
    reply_to: '/queues/my%20replies',
    content_type: 'text/plain',
    content_encoding: 'gzip',
    creation_time: new Date(1_700_000_000_999),
    group_id: 'shop',
    application_properties: { text: 'é', count: -5, share: 0.5, yes: true, none: null },
    body: rhea.message.data_section(Buffer.from('payload')),
  });
  const { content, properties } = await get(channel, queue);
  assert.equal(content.toString(), 'payload');
  assert.deepEqual(defined(properties), {
    contentType: 'text/plain',
    contentEncoding: 'gzip',
    headers: { CC: ['other'], 'x-list': ['a', { b: true }], text: 'é', count: -5, share: 0.5, yes: true, none: null },
    deliveryMode: 2,
    priority: 7,
    correlationId: '42',
    replyTo: 'my replies',
    expiration: '600000',
    messageId: `urn:uuid:${UUID}`,
    timestamp: 1_700_000_000,
    type: 'order',
    userId: 'guest',
    appId: 'shop',
  });
});

test('amqp 0-9-1 to 1.0: properties and headers are converted', async (context) => {
  const channel = await classicChannel(context);
  const queue = await newQueue(channel);
  channel.sendToQueue(queue, Buffer.from('payload'), {
    persistent: true,
    priority: 3,
    expiration: '600000',
    messageId: `urn:uuid:${UUID}`,
    correlationId: 'c',
    userId: 'guest',
    replyTo: 'my replies',
    contentType: 'text/plain',
    timestamp: 1_700_000_000,
    type: 'order',
    appId: 'shop',
    CC: ['other'],
    headers: { text: 'é', count: 5, bytes: Buffer.of(255), table: { dropped: 1 }, 'x-table': { kept: [1] } },
  });
  const { message } = await (await (await RheaClient.connect(context)).inbox(`/queues/${queue}`)).next();
  const { body, ...fields } = message;
  assert.deepEqual([body.typecode, body.content], [0x75, Buffer.from('payload')]);
  assert.deepEqual(defined(fields), {
    durable: true,
    priority: 3,
    ttl: 600_000,
    first_acquirer: true,
    delivery_count: 0,
    message_annotations: { 'x-basic-type': 'order', 'x-cc': ['other'], 'x-table': { kept: [1] }, 'x-exchange': '', 'x-routing-key': queue },
    message_id: rhea.string_to_uuid(UUID),
    user_id: Buffer.from('guest'),
    reply_to: '/queues/my%20replies',
    correlation_id: 'c',
    content_type: 'text/plain',
    creation_time: new Date(1_700_000_000_000),
    group_id: 'shop',
    application_properties: { text: 'é', count: 5, bytes: Buffer.of(255) },
  });
});

test('amqp 1.0 over 0-9-1: a value keeps its encoding on the way, and a false claim to one does no harm', async (context) => {
  const channel = await classicChannel(context);
  const [first, second] = [await newQueue(channel), await newQueue(channel)];
  const client = await RheaClient.connect(context);
  await publishAll(await client.sender(`/queues/${first}`), { body: { order: [1, 'two'] } });
  const { content, properties } = await get(channel, first);
  assert.equal(properties.type, 'amqp-1.0');
  channel.sendToQueue(second, content, properties);
  channel.sendToQueue(second, Buffer.from('plain'), properties);
  const inbox = await client.inbox(`/queues/${second}`);
  assert.deepEqual((await inbox.next()).message.body, { order: [1, 'two'] });
  assert.deepEqual((await inbox.next()).message.body.content, Buffer.from('plain'));
});

test('amqp 1.0 to 0-9-1: long ids become headers, and what no frame can hold is left out for 0-9-1 alone', async (context) => {
  const channel = await classicChannel(context);
  const queues = [await newQueue(channel), await newQueue(channel)];
  const client = await RheaClient.connect(context);
  const application_properties = { huge: 'h'.repeat(200_000), ['k'.repeat(256)]: 1, small: 1 };
  await publishAll(await client.sender(`/queues/${queues[0]}`), {
    message_annotations: { 'x-cc': [queues[1]] },
    message_id: 'i'.repeat(256),
    content_type: 't'.repeat(256),
    application_properties,
    body: rhea.message.data_section(Buffer.alloc(0)),
  });
  assert.deepEqual(defined((await get(channel, queues[0])).properties), {
    headers: { CC: [queues[1]], 'x-message-id': 'i'.repeat(256), small: 1 },
  });
  assert.deepEqual((await (await client.inbox(`/queues/${queues[1]}`)).next()).message.application_properties, application_properties);
});

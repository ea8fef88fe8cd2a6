import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Channel } from 'amqplib';
import { connectInbox, urlOf } from '../../../clients/running-broker.js';
import { amqpBroker } from '../broker.js';
import { boundQueue, numbers, publishAll, Received, STREAM, WITH_KAFKA } from './clients.js';

async function delayedExchange(channel: Channel, name: string): Promise<void> {
  await channel.assertExchange(name, 'x-delayed-message', { arguments: { 'x-delayed-type': 'direct' } });
}

test('delayed exchange: messages come when they are due, in order, with a negative x-delay', async (context) => {
  const channel = await (await amqpBroker(...WITH_KAFKA)).channel(context);
  await delayedExchange(channel, 'later');
  const queue = await Received.from(channel, await boundQueue(channel, 'later-queue', 'key', {}, 'later'));
  await publishAll(channel, 'later', 'key', ['at once'], { headers: { 'x-delay': 0 } });
  await publishAll(channel, 'later', 'key', ['next year'], { headers: { 'x-delay': 365 * 86_400_000 } });
  const sentMs = Date.now();
  await publishAll(channel, 'later', 'key', numbers(0, 2000), { headers: { 'x-delay': 800 }, priority: 2 });
  await queue.until(2);
  assert.ok(Date.now() - sentMs >= 800);
  assert.deepEqual(await queue.until(2001), ['at once', ...numbers(0, 2000)]);
  const { fields, properties } = queue.messages[1];
  assert.deepEqual([fields.exchange, fields.routingKey, properties.priority, properties.headers], ['later', 'key', 2, { 'x-delay': -800 }]);
});

test('delayed exchange: a due message takes the bindings of that time, to streams and MQTT too', async (context) => {
  const broker = await amqpBroker(...WITH_KAFKA);
  const channel = await broker.channel(context);
  const { client, inbox } = await connectInbox(context, urlOf(broker.node));
  await client.subscribeAsync('due/#', { qos: 1 });
  await delayedExchange(channel, 'unbound');
  await channel.assertQueue('due-stream', { arguments: STREAM });
  await channel.assertExchange('due-fan', 'fanout');
  await channel.bindQueue('due-stream', 'due-fan', '');
  await channel.bindExchange('amq.topic', 'due-fan', '');
  const stream = await Received.from(channel, 'due-stream');
  await publishAll(channel, 'unbound', 'due.one', ['one'], { headers: { 'x-delay': 3000 } });
  await channel.bindExchange('due-fan', 'unbound', 'due.one');
  assert.deepEqual(await stream.until(1), ['one']);
  assert.deepEqual(
    (await inbox.until(1)).map(({ topic, payload }) => [topic, payload]),
    [['due/one', 'one']],
  );
});

test('dead letters: they reach streams, MQTT subscribers and delayed exchanges', async (context) => {
  const broker = await amqpBroker(...WITH_KAFKA);
  const channel = await broker.channel(context);
  const { client, inbox } = await connectInbox(context, urlOf(broker.node));
  await client.subscribeAsync('dead/#', { qos: 1 });
  await delayedExchange(channel, 'retry');
  await channel.bindExchange('retry', 'amq.topic', 'dead.#');
  const retried = await Received.from(channel, await boundQueue(channel, 'retried', 'dead.jobs', {}, 'retry'));
  const archive = await Received.from(channel, await boundQueue(channel, 'archive', 'dead.#', STREAM));
  await channel.assertQueue('doomed', { messageTtl: 0, deadLetterExchange: 'amq.topic', deadLetterRoutingKey: 'dead.jobs' });
  await publishAll(channel, '', 'doomed', numbers(0, 20), { headers: { 'x-delay': 50 } });
  assert.deepEqual([await archive.until(20), await retried.until(20)], [numbers(0, 20), numbers(0, 20)]);
  assert.deepEqual(
    (await inbox.until(20)).map(({ payload }) => payload),
    numbers(0, 20),
  );
  assert.equal(archive.messages[0].properties.headers?.['x-first-death-queue'], 'doomed');
  assert.equal(retried.messages[0].properties.headers?.['x-delay'], -50);
});

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { SINKS } from '../../../../src/admin/questions/connectors.js';
import { STREAM_CREATE } from '../../../../src/admin/questions/streams.js';
import { batchOfRecords } from '../../../../src/broker/topics/streams/record-batch.js';
import { Operator } from '../../../auth/operator.js';
import { connectInbox, urlOf } from '../../../clients/running-broker.js';
import { eventually } from '../../../resilience/deadline.js';
import { createTopic } from '../../kafka/batches.js';
import { KafkaClient } from '../../kafka/kafka-client.js';
import { readPartition } from '../../kafka/read-partition.js';
import { amqpBroker } from '../broker.js';
import { boundQueue, notRelayed, numbers, produce, publishAll, Received, STREAM, WITH_KAFKA } from './clients.js';

const SESSION = { clean: false, protocolVersion: 5, properties: { sessionExpiryInterval: 600 } } as const;

async function stage(context: TestContext) {
  const broker = await amqpBroker(...WITH_KAFKA);
  const url = urlOf(broker.node);
  const kafka = await KafkaClient.connect(broker.node.listeners.find(({ name }) => name === 'kafka.tcp')?.port ?? 0);
  context.after(() => kafka.close());
  return { broker, url, kafka, channel: await broker.channel(context), ...(await connectInbox(context, url, { protocolVersion: 5 })) };
}

test('amq.topic: MQTT messages of every QoS reach the bound queues once, with their properties', async (context) => {
  const { channel, client } = await stage(context);
  const queue = await boundQueue(channel, 'readings', 'site.*.heat');
  await channel.bindQueue(queue, 'amq.topic', 'site.#.heat');
  const received = await Received.from(channel, queue);
  const reasons: unknown[] = [];
  client.on('packetreceive', (packet) => packet.cmd === 'puback' && reasons.push(packet.reasonCode ?? 0));
  const properties = {
    contentType: 'text/plain',
    responseTopic: 'site/replies',
    correlationData: Buffer.from('c1'),
    messageExpiryInterval: 600,
    userProperties: { unit: 'C' },
  };
  await client.publishAsync('site/1/heat', 'zero', { qos: 0 });
  await received.until(1);
  await client.publishAsync('site/1/light', 'other', { qos: 1 });
  await client.publishAsync('site/1/heat', 'one', { qos: 1, properties });
  await client.publishAsync('site/1/heat', 'two', { qos: 2, retain: true });
  assert.deepEqual(await received.upTo('two'), ['zero', 'one', 'two']);
  assert.deepEqual(reasons, [0x10, 0], 'a bound queue counts as a subscriber');
  assert.deepEqual(
    received.messages.map((message) => message.properties.deliveryMode),
    [1, 2, 2],
  );
  const { fields, properties: got } = received.messages[1];
  assert.deepEqual([fields.exchange, fields.routingKey], ['amq.topic', 'site.1.heat']);
  assert.deepEqual([got.contentType, got.correlationId, got.replyTo], ['text/plain', 'c1', '/exchanges/amq.topic/site.replies']);
  assert.deepEqual(got.headers, { 'x-mqtt-publish-qos': 1, unit: 'C', 'x-reply-to-topic': 'site.replies' });
  assert.ok(Number(got.expiration) > 500_000 && Number(got.expiration) <= 600_000);
});

test('amq.topic: a burst from MQTT keeps its order in several queues, also through another exchange', async (context) => {
  const { channel, client } = await stage(context);
  await channel.assertExchange('burst-fan', 'fanout');
  await channel.bindExchange('burst-fan', 'amq.topic', 'burst.#');
  const readers: Received[] = [];
  for (const name of ['burst-1', 'burst-2', 'burst-3'])
    readers.push(await Received.from(channel, await boundQueue(channel, name, '', {}, 'burst-fan')));
  const padded = numbers(0, 1500).map((number) => number.padEnd(4000));
  await Promise.all(padded.map((body) => client.publishAsync('burst/a', body, { qos: 1 })));
  for (const reader of readers) assert.deepEqual((await reader.until(1500)).map(Number), padded.map(Number));
});

test('amq.topic: an AMQP message reaches MQTT subscribers, absent sessions, streams and queues once each', async (context) => {
  const { broker, url, channel, client, inbox, kafka } = await stage(context);
  await new Operator(broker.node).ask(STREAM_CREATE, { name: 'commands', filters: ['cmd/#'], partitions: 1 });
  await client.subscribeAsync('#', { qos: 1 });
  const away = await connectInbox(context, url, { ...SESSION, clientId: 'away' });
  await away.client.subscribeAsync('cmd/+', { qos: 1 });
  await away.client.endAsync();
  const queue = await Received.from(channel, await boundQueue(channel, 'cmd-queue', '#'));
  await boundQueue(channel, 'commands', 'cmd.#', STREAM);
  const copy = await Received.from(channel, await boundQueue(channel, 'cmd-copy', 'cmd.#', STREAM));
  await publishAll(channel, 'amq.topic', 'cmd.1', numbers(0, 50), { headers: { 'x-reply-to-topic': 'cmd.back' } });
  await client.publishAsync('cmd/1', '50', { qos: 1 });
  await copy.upTo('50');
  await client.publishAsync('cmd/1', '51', { qos: 1 });
  const all = numbers(0, 52);
  assert.deepEqual([await queue.upTo('51'), await copy.upTo('51'), (await readPartition(kafka, 'commands', 0)).values], [all, all, all]);
  await inbox.until(52);
  assert.deepEqual(
    inbox.messages.map(({ topic, payload, qos }) => [topic, payload, qos]),
    all.map((body) => ['cmd/1', body, 1]),
  );
  assert.equal(inbox.messages[0].properties.responseTopic, 'cmd/back');
  const back = await connectInbox(context, url, { ...SESSION, clientId: 'away' });
  assert.deepEqual(
    (await back.inbox.until(52)).map(({ payload }) => payload),
    all,
  );
  await channel.deleteQueue('cmd-queue');
});

test('amq.topic: a message without a delivery mode waits for an offline session, and a transient one does not', async (context) => {
  const { url, channel } = await stage(context);
  const away = await connectInbox(context, url, { ...SESSION, clientId: 'device' });
  await away.client.subscribeAsync('device/#', { qos: 1 });
  await away.client.endAsync();
  await publishAll(channel, 'amq.topic', 'device.command', ['transient'], { persistent: false });
  channel.publish('amq.topic', 'device.command', Buffer.from('default'));
  await publishAll(channel, 'amq.topic', 'device.command', ['persistent']);
  const back = await connectInbox(context, url, { ...SESSION, clientId: 'device' });
  assert.deepEqual(
    (await back.inbox.until(2)).map(({ payload, qos }) => `${payload} ${qos}`),
    ['default 1', 'persistent 1'],
  );
});

test('amq.topic: a subscriber makes a message routable, and keys that are no topics go to queues alone', async (context) => {
  const { channel, client, inbox } = await stage(context);
  const returned: string[] = [];
  channel.on('return', ({ content }) => returned.push(String(content)));
  await publishAll(channel, 'amq.topic', 'odd.one', ['unheard'], { mandatory: true });
  await client.subscribeAsync('#', { qos: 1 });
  await publishAll(channel, 'amq.topic', 'odd.one', ['heard'], { mandatory: true, persistent: false });
  assert.deepEqual(returned, ['unheard']);
  const queue = await Received.from(channel, await boundQueue(channel, 'odd', '#'));
  const keys = ['', '#', 'a.+.b', '$SYS.x', '$delayed.1.a', 'a\0b', 'a\uffff'];
  for (const key of keys) await publishAll(channel, 'amq.topic', key, [key]);
  assert.deepEqual(await queue.until(keys.length), keys);
  const long = `${'é'.repeat(200)}/x.y`;
  await client.publishAsync(long, 'long', { qos: 1 });
  await queue.upTo('long');
  const { fields, properties } = queue.messages[keys.length];
  assert.deepEqual([fields.routingKey, properties.headers?.['x-mqtt-topic']], ['é'.repeat(127), long]);
  await publishAll(channel, 'amq.topic', fields.routingKey, ['again'], { headers: properties.headers });
  await inbox.until(3);
  assert.deepEqual(
    inbox.messages.map(({ topic, qos }) => [topic, qos]),
    [
      ['odd/one', 0],
      [long, 1],
      [long, 1],
    ],
  );
  await channel.deleteQueue('odd');
});

test('amq.topic: Kafka records, wills and delayed MQTT messages reach queues once', async (context) => {
  const { url, channel, client, kafka } = await stage(context);
  await createTopic(kafka, 'feed.kafka', 3);
  const session = await connectInbox(context, url, { ...SESSION, clientId: 'copies' });
  await session.client.subscribeAsync('feed/#', { qos: 1 });
  const queue = await Received.from(channel, await boundQueue(channel, 'feed', 'feed.*'));
  const headers = [[Buffer.from('trace'), Buffer.from('t1')]] as const;
  for (const partition of [0, 1, 2])
    await produce(
      kafka,
      'feed.kafka',
      partition,
      batchOfRecords([{ key: null, value: Buffer.from(`kafka ${partition}`), headers }], Date.now()),
    );
  for (const qos of [0, 1] as const) {
    const dying = await connectInbox(context, url, { will: { topic: 'feed/will', payload: Buffer.from(`will ${qos}`), qos } });
    dying.client.stream.destroy();
  }
  await session.inbox.until(5);
  await client.publishAsync('$delayed/1/feed/late', 'late', { qos: 1 });
  await queue.upTo('late');
  assert.deepEqual((await queue.until(6)).sort(), ['kafka 0', 'kafka 1', 'kafka 2', 'late', 'will 0', 'will 1']);
  assert.equal(queue.messages.find(({ fields }) => fields.routingKey === 'feed.kafka')?.properties.headers?.trace, 't1');
});

test('amq.topic: acknowledged messages wait for room in a full queue, and hold no other queue up', async (context) => {
  const { broker, channel, client } = await stage(context);
  const before = await notRelayed(broker.node);
  await boundQueue(channel, 'tiny', 'full.#', { 'x-max-length': 2, 'x-overflow': 'reject-publish' });
  const roomy = await Received.from(channel, await boundQueue(channel, 'roomy', 'full.#'));
  await Promise.all(numbers(0, 20).map((body) => client.publishAsync('full/a', body, { qos: 1 })));
  assert.deepEqual(await roomy.until(20), numbers(0, 20));
  await client.publishAsync('full/a', 'passing', { qos: 0 });
  await eventually('QoS 0 is dropped and counted', async () => (await notRelayed(broker.node)) === before + 1);
  assert.equal((await channel.checkQueue('tiny')).messageCount, 2);
  const tiny = await Received.from(channel, 'tiny');
  await Promise.all(numbers(20, 2000).map((body) => client.publishAsync('full/a', body, { qos: 1 })));
  const all = [...numbers(0, 20), ...numbers(20, 2000)];
  assert.deepEqual(await tiny.until(all.length), all);
  assert.equal(await notRelayed(broker.node), before + 1);
});

test('amq.topic: many full queues all get their waiting messages, and none wait for a queue that can never have room', async (context) => {
  const { broker, channel, client } = await stage(context);
  const before = await notRelayed(broker.node);
  const names = numbers(0, 20).map((number) => `short-${number}`);
  for (const name of names) await boundQueue(channel, name, 'short.#', { 'x-max-length': 1, 'x-overflow': 'reject-publish' });
  await boundQueue(channel, 'closed', 'short.#', { 'x-max-length': 0, 'x-overflow': 'reject-publish' });
  await Promise.all(numbers(0, 5).map((body) => client.publishAsync('short/a', body, { qos: 1 })));
  await eventually('the drops are counted', async () => (await notRelayed(broker.node)) === before + 5);
  const readers = await Promise.all(names.map((name) => Received.from(channel, name)));
  for (const reader of readers) assert.deepEqual(await reader.until(5), numbers(0, 5));
});

test('amq.topic: a flood of QoS 0 does not take the room for which acknowledged messages wait', async (context) => {
  const { channel, client } = await stage(context);
  await boundQueue(channel, 'flooded', 'flood.#', { 'x-max-length': 5, 'x-overflow': 'reject-publish' });
  await Promise.all(numbers(0, 100).map((body) => client.publishAsync('flood/a', body, { qos: 1 })));
  await eventually('the queue is full', async () => (await channel.checkQueue('flooded')).messageCount === 5);
  const flood = setInterval(() => client.publish('flood/a', 'passing', { qos: 0 }), 1);
  context.after(() => clearInterval(flood));
  const taken = { waiting: 0, passing: 0 };
  while (taken.waiting < 100 && taken.passing < 100) {
    const message = await channel.get('flooded', { noAck: true });
    if (message !== false) taken[message.content.toString() === 'passing' ? 'passing' : 'waiting'] += 1;
  }
  clearInterval(flood);
  assert.equal(taken.waiting, 100);
});

test('amq.topic: a message for a stream queue reaches the queues of its topic, and a dead letter does not circle', async (context) => {
  const { channel } = await stage(context);
  await channel.assertQueue('ledger', { arguments: STREAM });
  const audit = await Received.from(channel, await boundQueue(channel, 'ledger-audit', 'ledger'));
  const toLedger = { 'x-message-ttl': 0, 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'ledger' };
  await boundQueue(channel, 'ledger-echo', 'ledger', toLedger);
  await channel.assertQueue('ledger-late', { arguments: toLedger });
  const records = await Received.from(channel, 'ledger', { 'x-stream-offset': 'first' });

  await publishAll(channel, '', 'ledger', ['direct']);
  await records.until(2);
  await publishAll(channel, '', 'ledger-late', ['dead']);
  await records.until(4);
  await publishAll(channel, '', 'ledger', ['last']);
  assert.deepEqual(await audit.upTo('last'), ['direct', 'dead', 'last']);
  await records.until(6);
  assert.deepEqual(
    records.messages.map(({ content }) => String(content)),
    ['direct', 'direct', 'dead', 'dead', 'last', 'last'],
  );
});

test('amq.topic: sinks get its messages, queues get those of sinks, and a sink does not feed itself', async (context) => {
  const { broker, channel, client } = await stage(context);
  const operator = new Operator(broker.node);
  const received = await Received.from(channel, await boundQueue(channel, 'hot-ovens', 'hot.#'));
  await operator.ask(SINKS.create, { name: 'hot', url: 'topic:hot/oven', filters: ['ovens/#'] });
  await operator.ask(SINKS.create, { name: 'warm', url: 'stream:hot.stove', filters: ['stoves/#'] });
  await client.publishAsync('ovens/1', 'mqtt', { qos: 0 });
  await received.until(1);
  await publishAll(channel, 'amq.topic', 'ovens.2', ['amqp']);
  await received.until(2);
  await client.publishAsync('stoves/1', 'stream', { qos: 1 });
  assert.deepEqual(await received.upTo('stream'), ['mqtt', 'amqp', 'stream']);
  assert.deepEqual(
    received.messages.map(({ fields }) => fields.routingKey),
    ['hot.oven', 'hot.oven', 'hot.stove'],
  );

  await boundQueue(channel, 'echoes', 'echo.#', STREAM);
  await operator.ask(SINKS.create, { name: 'echo', url: 'topic:echo/again', streams: ['echoes'] });
  await client.publishAsync('echo/first', 'once', { qos: 1 });
  const report = () => operator.ask(SINKS.show, { name: 'echo' });
  await eventually('the loop ends in a dead letter', async () => (await report()).deadLettersWaiting === 1);
  assert.equal((await report()).counts.rows, 1);
});

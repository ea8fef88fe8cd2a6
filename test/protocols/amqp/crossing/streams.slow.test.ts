import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { AMQP_POLICY_DELETE, AMQP_POLICY_PUT } from '../../../../src/admin/questions/amqp-routing.js';
import { readRecord } from '../../../../src/broker/topics/messages/record-fields.js';
import { batchOfRecords } from '../../../../src/broker/topics/streams/record-batch.js';
import { BatchWriter } from '../../../../src/journal/batch/batch-writer.js';
import { BATCH_HEAD_BYTES, CODEC } from '../../../../src/journal/batch/layout.js';
import { withRecords } from '../../../../src/journal/batch/recode.js';
import { PRODUCE } from '../../../../src/protocols/kafka/messages/records.js';
import { ADD_PARTITIONS_TO_TXN, END_TXN, INIT_PRODUCER_ID } from '../../../../src/protocols/kafka/messages/transactions.js';
import { Operator } from '../../../auth/operator.js';
import { connectInbox, urlOf } from '../../../clients/running-broker.js';
import { eventually } from '../../../resilience/deadline.js';
import { createTopic } from '../../kafka/batches.js';
import { KafkaClient } from '../../kafka/kafka-client.js';
import { batchOf, produceOf, transactional } from '../../kafka/requests.js';
import { settingsOf } from '../../kafka/topic-requests.js';
import { amqpBroker } from '../broker.js';
import { firstBatch, numbers, produce, publishAll, Received, STREAM, WITH_KAFKA } from './clients.js';

const FIRST = { 'x-stream-offset': 'first' };

async function stage(context: TestContext) {
  const broker = await amqpBroker(...WITH_KAFKA);
  const kafka = await KafkaClient.connect(broker.node.listeners.find(({ name }) => name === 'kafka.tcp')?.port ?? 0);
  context.after(() => kafka.close());
  const read = async (queue: string, table: object): Promise<Received> => await Received.from(await broker.channel(context), queue, table);
  return { broker, kafka, read, channel: await broker.channel(context) };
}

test('stream queues: every consumer reads all, in order, from the offset that it names', async (context) => {
  const { channel, read } = await stage(context);
  await channel.assertQueue('offsets', { arguments: STREAM });
  await publishAll(channel, '', 'offsets', numbers(0, 3000));
  await publishAll(channel, '', 'offsets', ['3000']);
  assert.equal((await channel.checkQueue('offsets')).messageCount, 3001);
  const starts = [
    ['first', 0],
    [2500, 2500],
    ['last', 3000],
    ['next', 3001],
    [undefined, 3001],
    [3001, 3001],
    ['1h', 0],
  ] as const;
  const readers: Received[] = [];
  for (const [offset] of starts) readers.push(await read('offsets', { 'x-stream-offset': offset }));
  await publishAll(channel, '', 'offsets', ['3001']);
  for (const [at, [offset, from]] of starts.entries()) {
    assert.deepEqual(await readers[at].upTo('3001'), numbers(from, 3002), String(offset));
    assert.equal(readers[at].messages[0].properties.headers?.['x-stream-offset'], from);
  }
  // RabbitMQ waits for an offset beyond the end, too.
  const ahead = await read('offsets', { 'x-stream-offset': 3004 });
  await publishAll(channel, '', 'offsets', numbers(3002, 3006));
  assert.deepEqual(await ahead.upTo('3005'), numbers(3004, 3006));
  await assert.rejects(read('offsets', { 'x-stream-offset': 'soon' }), /406.*invalid arg 'x-stream-offset'/);
});

test('stream queues: a timestamp or an interval finds the first record of that time', async (context) => {
  const { kafka, read } = await stage(context);
  await createTopic(kafka, 'times', 1);
  const nowMs = Date.now();
  const writer = new BatchWriter();
  writer.begin(0, nowMs);
  for (const hours of [5, 3, 1]) writer.append(nowMs - hours * 3_600_000, null, 0, 0, Buffer.from(String(hours)), 0, 1, null, 0, 0);
  writer.finish();
  await produce(kafka, 'times', 0, writer.bytes.slice(0, writer.length));
  const timestamp = { '!': 'timestamp', value: Math.floor(nowMs / 1000) - 4 * 3600 };
  assert.deepEqual(await (await read('times', { 'x-stream-offset': timestamp })).upTo('1'), ['3', '1']);
  assert.deepEqual(await (await read('times', { 'x-stream-offset': '120m' })).upTo('1'), ['1']);
});

test('stream queues: acknowledgements are credit, and filters choose messages', async (context) => {
  const { broker, channel, read } = await stage(context);
  await channel.assertQueue('filtered', { arguments: STREAM });
  for (const value of ['a', 'b', undefined, 'c', 'a'])
    await publishAll(channel, '', 'filtered', [value ?? 'none'], { headers: { 'x-stream-filter-value': value } });
  assert.deepEqual(await (await read('filtered', { ...FIRST, 'x-stream-filter': 'a' })).until(2), ['a', 'a']);
  const several = { ...FIRST, 'x-stream-filter': ['b', 'c'], 'x-stream-match-unfiltered': true };
  assert.deepEqual(await (await read('filtered', several)).until(3), ['b', 'none', 'c']);
  const slow = await broker.channel(context);
  const held = await Received.from(slow, 'filtered', FIRST, { prefetch: 2, acknowledges: false });
  await held.until(2);
  await slow.checkQueue('filtered');
  assert.equal(held.messages.length, 2);
  slow.ack(held.messages[1], true);
  assert.deepEqual(await held.until(4), ['a', 'b', 'none', 'c']);
});

test('stream queues: properties keep their types, and Kafka and MQTT can read them', async (context) => {
  const { broker, channel, kafka, read } = await stage(context);
  await channel.assertQueue('typed', { arguments: STREAM });
  const { client, inbox } = await connectInbox(context, urlOf(broker.node), { protocolVersion: 5 });
  await client.subscribeAsync('typed', { qos: 1 });
  const headers = { text: 'é', count: 7, yes: true, raw: Buffer.of(0, 255), nested: { list: [1, 'two'] }, 'mqtt:retain': '1' };
  const given = { contentType: 'text/plain', correlationId: 'c1', messageId: 'm1', userId: 'guest', priority: 3, timestamp: 1234, headers };
  await publishAll(channel, '', 'typed', ['body'], { ...given, BCC: 'secret-key' });
  const reader = await read('typed', FIRST);
  await reader.until(1);
  const expected = { ...given, deliveryMode: 2, headers: { ...headers, 'x-stream-offset': 0 } };
  assert.deepEqual(Object.fromEntries(Object.entries(reader.messages[0].properties).filter(([, value]) => value !== undefined)), expected);

  const batch = await firstBatch(kafka, 'typed');
  assert.ok(!Buffer.from(batch.stored).includes('secret-key'), 'BCC is not stored');
  batch.next();
  const record = readRecord(batch, 0, true, () => null);
  const texts = Object.fromEntries(
    [...record.userHeaders, ...record.ownHeaders].map(([name, value]) => [name, Buffer.from(value).toString()]),
  );
  assert.deepEqual([texts.count, texts.nested, texts['amqp:message-id']], ['7', '{"list":[1,"two"]}', 'm1']);
  const [{ payload, properties }] = await inbox.until(1);
  assert.deepEqual([payload, properties.contentType, String(properties.correlationData)], ['body', 'text/plain', 'c1']);
  const user = properties.userProperties as Record<string, string>;
  assert.deepEqual([user.text, user.count, user.yes, user['mqtt:retain']], ['é', '7', 'true', '1']);
});

test('stream queues: a Kafka producer can forge neither user-id nor the headers of AMQP', async (context) => {
  const { channel, kafka, read } = await stage(context);
  await channel.assertQueue('forged', { arguments: STREAM });
  await publishAll(channel, '', 'forged', ['real'], { userId: 'guest' });
  await produce(kafka, 'forged', 0, (await firstBatch(kafka, 'forged')).stored);
  const pairs = {
    'amqp:message': '\x01\xff',
    'amqp:user-id': 'guest',
    CC: 'x',
    ['n'.repeat(300)]: 'long name',
    plain: 'kept',
    big: 'b'.repeat(200_000),
  };
  const headers = Object.entries(pairs).map(([name, value]) => [Buffer.from(name), Buffer.from(value)] as const);
  await produce(kafka, 'forged', 0, batchOfRecords([{ key: Buffer.from('a+key'), value: null, headers }], Date.now()));
  const reader = await read('forged', FIRST);
  assert.deepEqual(await reader.until(3), ['real', 'real', '']);
  assert.deepEqual(
    reader.messages.map(({ properties }) => properties.userId),
    ['guest', undefined, undefined],
  );
  assert.deepEqual(reader.messages[2].properties.headers, {
    'x-kafka-key': 'a+key',
    'x-kafka-tombstone': true,
    plain: 'kept',
    'x-stream-offset': 2,
  });
});

test('stream queues: a Kafka topic with many partitions and compressed batches is read whole, or by partition', async (context) => {
  const { kafka, read, channel } = await stage(context);
  await createTopic(kafka, 'wide', 9);
  const reader = await read('wide', FIRST);
  for (let round = 0; round < 2; round += 1)
    for (let partition = 0; partition < 9; partition += 1) {
      const plain = batchOf(...numbers(100 * round, 100 * round + 100));
      await produce(
        kafka,
        'wide',
        partition,
        round === 0 ? plain : withRecords(plain, CODEC.gzip, gzipSync(plain.subarray(BATCH_HEAD_BYTES))),
      );
    }
  await reader.until(1800);
  for (let partition = 0; partition < 9; partition += 1) {
    const its = reader.messages.filter(({ properties }) => properties.headers?.['x-stream-partition'] === partition);
    assert.deepEqual(
      its.map(({ content }) => String(content)),
      numbers(0, 200),
    );
  }
  assert.equal((await channel.checkQueue('wide')).messageCount, 1800);
  assert.deepEqual(await (await read('wide', { 'x-stream-offset': 150, 'x-stream-partition': 4 })).until(50), numbers(150, 200));
  await assert.rejects(read('wide', { 'x-stream-offset': 150 }), /406.*choose one with x-stream-partition/);
});

test('stream queues: only committed transactions are delivered', async (context) => {
  const { kafka, read } = await stage(context);
  await createTopic(kafka, 'ledger', 1);
  const reader = await read('ledger', FIRST);
  for (const committed of [false, true]) {
    const transactionalId = `ledger-${committed}`;
    const { producerId, producerEpoch } = await kafka.ask(INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: 60_000 });
    await kafka.ask(ADD_PARTITIONS_TO_TXN, 3, {
      transactions: [],
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: 'ledger', partitions: [0] }],
    });
    const records = transactional(batchOf(committed ? 'committed' : 'aborted'), producerId, producerEpoch, 0);
    await kafka.ask(PRODUCE, 9, { ...produceOf('ledger', 0, records), transactionalId });
    await produce(kafka, 'ledger', 0, batchOf(`plain ${committed}`));
    assert.equal((await kafka.ask(END_TXN, 3, { transactionalId, producerId, producerEpoch, committed })).errorCode, 0);
  }
  assert.deepEqual(await reader.upTo('plain true'), ['plain false', 'committed', 'plain true']);
});

test('stream queues: the stream of MQTT is read with its topics as routing keys', async (context) => {
  const { broker, read } = await stage(context);
  const reader = await read('mqtt', {});
  const { client } = await connectInbox(context, urlOf(broker.node), { protocolVersion: 5 });
  await client.publishAsync('plant/v1.2/heat', '21', { qos: 2, properties: { userProperties: { unit: 'C' } } });
  await reader.until(1);
  const [{ fields, properties }] = reader.messages;
  assert.deepEqual([fields.exchange, fields.routingKey, properties.deliveryMode], ['amq.topic', 'plant.v1.2.heat', 2]);
  assert.deepEqual([properties.headers?.unit, properties.headers?.['x-mqtt-topic']], ['C', 'plant/v1.2/heat']);
});

test('stream queues: arguments set the retention, any name works, and deleting cancels the consumers', async (context) => {
  const { channel, kafka, read } = await stage(context);
  await channel.assertQueue('kept', { arguments: { ...STREAM, 'x-max-age': '2D', 'x-max-length-bytes': 5_000_000 } });
  await channel.assertQueue('forever', { arguments: STREAM });
  const retentionOf = async (name: string): Promise<unknown> => {
    const settings = await settingsOf(kafka, name);
    return [settings['retention.ms'], settings['retention.bytes']];
  };
  assert.deepEqual(
    [await retentionOf('kept'), await retentionOf('forever')],
    [
      ['172800000', '5000000'],
      ['-1', '-1'],
    ],
  );
  const name = 'größe / #1';
  await channel.assertQueue(name, { arguments: STREAM });
  await publishAll(channel, '', name, ['one']);
  const reader = await read(name, FIRST);
  await reader.until(1);
  await channel.deleteQueue(name);
  await eventually('the consumer is cancelled', () => reader.isCancelled);
  assert.equal((await channel.assertQueue(name, { arguments: STREAM })).messageCount, 0);
});

test('stream queues: a policy sets the retention, and its removal restores that of the arguments', async (context) => {
  const { broker, channel, kafka } = await stage(context);
  const operator = new Operator(broker.node);
  await channel.assertQueue('governed', { arguments: { ...STREAM, 'x-max-age': '2D' } });
  const keeps = (ms: number): Promise<void> =>
    eventually(`the stream keeps ${ms} ms`, async () => (await settingsOf(kafka, 'governed'))['retention.ms'] === String(ms));
  await operator.ask(AMQP_POLICY_PUT, { name: 'short', pattern: '^governed$', definition: { 'max-age': '1h' } });
  await keeps(3_600_000);
  await operator.ask(AMQP_POLICY_DELETE, { name: 'short' });
  await keeps(172_800_000);
});

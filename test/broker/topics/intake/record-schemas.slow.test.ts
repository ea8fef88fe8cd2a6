import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import rhea from 'rhea';
import { batchOfRecords } from '../../../../src/broker/topics/streams/record-batch.js';
import { CODEC } from '../../../../src/journal/batch/layout.js';
import { recodeBatch } from '../../../../src/journal/batch/recode.js';
import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import { ALTER_CONFIGS } from '../../../../src/protocols/kafka/messages/configs.js';
import { PRODUCE } from '../../../../src/protocols/kafka/messages/records.js';
import { ADD_PARTITIONS_TO_TXN, END_TXN, INIT_PRODUCER_ID } from '../../../../src/protocols/kafka/messages/transactions.js';
import { connectClient, connectInbox } from '../../../clients/running-broker.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { publishAll, STREAM, WITH_KAFKA } from '../../../protocols/amqp/crossing/clients.js';
import { publish, RheaClient } from '../../../protocols/amqp/standard/rhea-client.js';
import { KafkaClient } from '../../../protocols/kafka/kafka-client.js';
import { batchOf, numbered, produceOf, transactional } from '../../../protocols/kafka/requests.js';
import { TOPIC } from '../../../protocols/kafka/topic-requests.js';
import { batchBody } from '../../../protocols/rocketmq/remoting-frames.js';
import { bad, good, recordsOf, registerReading, Stage, stopBroker, WAIT_MS } from './stage.js';

const WITHOUT_KCAT = spawnSync('kcat', ['-V']).status === 0 ? false : 'kcat is not installed';
const MESSAGE_ILLEGAL = 13;

async function send(kafka: KafkaClient, topic: string, batch: Uint8Array, partition = 0, transactionalId: string | null = null) {
  return (await kafka.ask(PRODUCE, 9, { ...produceOf(topic, partition, batch), transactionalId })).responses[0].partitionResponses[0];
}

after(stopBroker);

test('bound schemas: a Kafka batch is refused whole with its bad records named, and no client can remove the binding', async (context) => {
  const stage = await Stage.open(context);
  await stage.createBound('orders', 'refuse');
  const resources = [{ resourceType: TOPIC, resourceName: 'orders', configs: [] }];
  assert.equal((await stage.kafka.ask(ALTER_CONFIGS, 2, { resources, validateOnly: false })).responses[0].errorCode, 0);
  for (const codec of [CODEC.none, CODEC.gzip, CODEC.snappy, CODEC.lz4]) {
    const { errorCode, recordErrors } = await send(stage.kafka, 'orders', recodeBatch(batchOf(good(0), bad(1), good(2), '{'), codec));
    assert.deepEqual([errorCode, recordErrors.map(({ batchIndex }) => batchIndex)], [ERROR.invalidRecord, [1, 3]]);
    assert.match(recordErrors[0].batchIndexErrorMessage ?? '', /integer/);
  }
  await send(stage.kafka, 'orders', batchOfRecords([{ key: Buffer.from('tombstone'), value: null, headers: [] }], Date.now()));
  assert.equal((await send(stage.kafka, 'orders', batchOf(good(1)))).baseOffset, 1);
  assert.deepEqual([await stage.texts('orders'), await stage.texts('invalid.orders')], [['', good(1)], []]);
});

test('bound schemas: an idempotent producer keeps its sequence over diverted records, and repetitions store nothing', async (context) => {
  const stage = await Stage.open(context);
  await stage.createBound('sifted', 'divert', '--partitions', '3');
  const { client, inbox } = await connectInbox(context, stage.url);
  await client.subscribeAsync('sifted', { qos: 1 });
  const { producerId } = await stage.kafka.ask(INIT_PRODUCER_ID, 4, { transactionalId: null, transactionTimeoutMs: 0 });
  for (const partition of [0, 1, 2]) {
    let sequence = 0;
    for (const values of [[bad(0), bad(1)], [good(2), bad(3), good(4), bad(5)], [bad(6)], [good(7)]]) {
      const batch = numbered(recodeBatch(batchOf(...values), partition), producerId, 0, sequence);
      const answers = await Promise.all([0, 1].map(() => send(stage.kafka, 'sifted', batch, partition)));
      for (const { errorCode, baseOffset } of answers) assert.deepEqual([errorCode, baseOffset], [0, sequence === 7 ? 2 : -1]);
      sequence += values.length;
    }
  }
  const thrice = (values: string[]): string[] => [...values, ...values, ...values];
  assert.deepEqual(
    (await stage.records('sifted', 0, 3)).map(({ text }) => text),
    thrice([2, 4, 7].map(good)),
  );
  assert.deepEqual(await stage.texts('invalid.sifted'), thrice([0, 1, 3, 5, 6].map(bad)));
  assert.deepEqual((await inbox.until(9)).map(({ payload }) => payload).sort(), thrice([2, 4, 7].map(good)).sort());
});

test('bound schemas: a bad record of a Kafka transaction is refused, not diverted', async (context) => {
  const stage = await Stage.open(context);
  const { kafka } = stage;
  await stage.createBound('books', 'divert');
  const transactionalId = 'books';
  const { producerId, producerEpoch } = await kafka.ask(INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: 60_000 });
  await kafka.ask(ADD_PARTITIONS_TO_TXN, 3, {
    transactions: [],
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name: 'books', partitions: [0] }],
  });
  const codeOf = async (...values: string[]): Promise<number> =>
    (await send(kafka, 'books', transactional(batchOf(...values), producerId, producerEpoch, 0), 0, transactionalId)).errorCode;
  assert.deepEqual([await codeOf(good(0), bad(1)), await codeOf(good(2))], [ERROR.invalidRecord, 0]);
  assert.equal((await kafka.ask(END_TXN, 3, { transactionalId, producerId, producerEpoch, committed: true })).errorCode, 0);
  assert.deepEqual([await stage.texts('books'), await stage.texts('invalid.books')], [[good(2)], []]);
});

test('bound schemas: of 100,000 compressed records of librdkafka, exactly the 100 bad ones are diverted', {
  skip: WITHOUT_KCAT,
}, async (context) => {
  const stage = await Stage.open(context);
  await stage.createBound('bulk', 'divert');
  const target = ['-b', `127.0.0.1:${stage.broker.portOf('kafka.tcp')}`, '-t', 'bulk'];
  const kcat = (...words: string[]) => promisify(execFile)('kcat', [...target, ...words], { timeout: WAIT_MS, maxBuffer: 2 ** 24 });
  const values = Array.from({ length: 100_000 }, (_, n) => (n % 1000 === 7 ? bad(n) : good(n)));
  const producing = kcat('-P', '-z', 'lz4', '-X', 'enable.idempotence=true');
  producing.child.stdin?.end(`${values.join('\n')}\n`);
  assert.equal((await producing).stderr, '');
  assert.deepEqual(
    await stage.texts('invalid.bulk'),
    values.filter((_, n) => n % 1000 === 7),
  );
  assert.deepEqual(
    (await kcat('-C', '-e', '-X', 'check.crcs=true')).stdout.trim().split('\n'),
    values.filter((_, n) => n % 1000 !== 7),
  );
});

test('bound schemas: both versions of AMQP are refused or diverted, and a relayed message is always diverted', async (context) => {
  const stage = await Stage.open(context);
  await stage.createBound('rabbit', 'refuse');
  const channel = await stage.channel();
  await channel.assertQueue('rabbit', { arguments: STREAM });
  const sender = await (await RheaClient.connect(context, { port: stage.broker.portOf('amqp.tcp') })).sender('/queues/rabbit');
  const transfer = (text: string) => publish(sender, { body: rhea.message.data_section(Buffer.from(text)) });
  await assert.rejects(publishAll(channel, '', 'rabbit', [bad(0)]), /nack/);
  await assert.rejects(publishAll(channel, 'amq.topic', 'rabbit.a', [bad(0)]), /nack/);
  assert.match((await transfer(bad(0))).error?.description ?? '', /does not match the schema/);
  assert.equal((await transfer(good(1))).outcome, 'accepted');
  await channel.bindQueue('rabbit', 'amq.topic', 'relayed.#');
  const device = await connectClient(context, stage.url);
  for (const payload of [bad(2), good(3)]) await device.publishAsync('relayed/a', payload, { qos: 1 });
  await Promise.all([stage.texts('rabbit', 2), stage.texts('invalid.rabbit', 1)]);
  await stage.ctl('schema', 'bind', 'rabbit', 'reading', '--action', 'divert');
  await publishAll(channel, 'amq.topic', 'rabbit.a', [bad(4), good(5)]);
  assert.equal((await transfer(bad(6))).outcome, 'accepted');
  assert.deepEqual([await stage.texts('rabbit'), await stage.texts('invalid.rabbit')], [[1, 3, 5].map(good), [2, 4, 6].map(bad)]);
});

test('bound schemas: RocketMQ is refused or diverted, also in batches, with a delay and in transactions', async (context) => {
  const stage = await Stage.open(context);
  await stage.createBound('rocket', 'refuse');
  const client = stage.remoting();
  const sendBatch = () => client.send('rocket', batchBody([good(1), bad(2), good(3)].map((body) => [body, {}])), {}, { m: 'true' }, 320);
  assert.deepEqual([(await client.send('rocket', bad(0))).code, (await sendBatch()).code], [MESSAGE_ILLEGAL, MESSAGE_ILLEGAL]);
  await stage.ctl('schema', 'bind', 'rocket', 'reading', '--action', 'divert');
  assert.deepEqual([(await sendBatch()).code, (await client.send('rocket', bad(4), { DELAY: '5' })).code], [0, 0]);
  assert.equal((await client.prepare('rocket', bad(5))).code, MESSAGE_ILLEGAL);
  assert.deepEqual([await stage.texts('rocket'), await stage.texts('invalid.rocket')], [[1, 3].map(good), [2, 4].map(bad)]);
});

test('bound schemas: a direct stream of the settings has origins, and diverts everything until its subject exists', async (context) => {
  const store = mkdtempSync(join(tmpdir(), 'robustmq-store-'));
  const stream =
    'streams=[{"name":"far","partitions":1,"tier":"direct","store_origin":true,"schema_subject":"reading","schema_action":"divert"}]';
  const starting = BrokerProcess.start(context, ...WITH_KAFKA, `storage.remote.url=file://${store}`, stream);
  context.after(() => rmSync(store, { recursive: true }));
  const node = await starting;
  const kafka = await KafkaClient.connect(node.portOf('kafka.tcp'));
  context.after(() => kafka.close());
  const client = await connectClient(context, node.url, { clientId: 'near' });
  await client.publishAsync('far', good(0), { qos: 1 });
  await registerReading(node);
  await Promise.all([good(1), bad(2), good(3)].map((payload) => client.publishAsync('far', payload, { qos: 2 })));
  for (const values of [[bad(4), good(5)], [bad(6)]]) assert.equal((await send(kafka, 'far', batchOf(...values))).errorCode, 0);
  const stored = (await recordsOf(kafka, 'far')).map(({ text, origin }) => [text, origin?.clientId]);
  assert.deepEqual(stored, [
    [good(1), 'near'],
    [good(3), 'near'],
    [good(5), undefined],
  ]);
  assert.deepEqual(
    (await recordsOf(kafka, 'invalid.far')).map(({ text }) => text),
    [good(0), bad(2), bad(4), bad(6)],
  );
});

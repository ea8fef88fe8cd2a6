import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { after, before, test } from 'node:test';
import mqtt from 'mqtt';
import { BatchView } from '../../../src/journal/batch/batch-view.js';
import { AT } from '../../../src/journal/batch/layout.js';
import { API_VERSIONS } from '../../../src/protocols/kafka/messages/connection.js';
import { FETCH, LIST_OFFSETS, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS, DELETE_TOPICS, METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { INIT_PRODUCER_ID } from '../../../src/protocols/kafka/messages/transactions.js';
import { crc32c } from '../../../src/wire/crc32c.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, fetchOf, NO_ID, numbered, produceOf } from './requests.js';

/* One broker for all: each test has partitions of the stream `mqtt` to itself, which are spread over its shards. Those of login.slow.test.ts have one shard. */

const TOPIC = 'mqtt';
const broker = new BrokerProcess({ settings: ['runtime.shards=3', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'] });
let port = 0;

async function start(): Promise<void> {
  await broker.start();
  port = broker.portOf('kafka.tcp');
}

async function crash(): Promise<void> {
  await broker.kill();
  await start();
}

before(start);
after(() => broker.dispose());

async function valuesFrom(client: KafkaClient, partition: number, offset: number): Promise<string[]> {
  const { responses } = await client.ask(FETCH, 11, fetchOf(TOPIC, partition, offset));
  const records = Buffer.from(responses[0].partitions[0].records ?? []);
  const values: string[] = [];
  const view = new BatchView();
  for (let at = 0; at < records.length;) {
    const end = at + 12 + records.readInt32BE(at + 8);
    view.reset(records, at, end);
    assert.ok(view.isIntact);
    while (view.next()) {
      const { recordsBytes, valueOffset, valueLength } = view;
      values.push(`${view.offset} ${Buffer.from(recordsBytes.subarray(valueOffset, valueOffset + valueLength))}`);
    }
    at = end;
  }
  return values;
}

test('kafka: a client learns what is offered, in a form that it can read whatever it asked with', async () => {
  const client = await KafkaClient.connect(port);
  const asked = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };
  const { apiKeys, errorCode, finalizedFeatures } = await client.ask(API_VERSIONS, 3, asked);
  assert.equal(errorCode, 0);
  assert.deepEqual(finalizedFeatures, [
    { name: 'transaction.version', maxVersionLevel: 2, minVersionLevel: 2 },
    { name: 'share.version', maxVersionLevel: 1, minVersionLevel: 1 },
  ]);
  assert.deepEqual(
    apiKeys.find(({ apiKey }) => apiKey === PRODUCE.definition.key),
    { apiKey: 0, minVersion: 0, maxVersion: 12 },
  );
  assert.equal((await client.ask(API_VERSIONS, 3, { ...asked, clientSoftwareName: '-' })).errorCode, 42);
  const unknown = await client.say('0000000e' + '00120063' + '00000001' + '000474657374');
  assert.equal(unknown.toString('hex'), '00000001' + '0023' + '00000001' + '001200000004');
  await assert.rejects(client.ask(FETCH, 3, fetchOf(TOPIC, 0, 0)), /closed/, 'what is not offered');
});

test('kafka: what was produced and acknowledged is there after kill -9, from any offset within a batch', async () => {
  const client = await KafkaClient.connect(port);
  const first = await client.ask(PRODUCE, 9, produceOf(TOPIC, 0, batchOf('one', 'two', 'three')));
  const second = await client.ask(PRODUCE, 3, produceOf(TOPIC, 0, batchOf('four'), 1));
  const [one] = first.responses[0].partitionResponses;
  assert.deepEqual([one.errorCode, one.baseOffset, second.responses[0].partitionResponses[0].baseOffset], [0, 0, 3]);
  await crash();
  const again = await KafkaClient.connect(port);
  assert.deepEqual(await valuesFrom(again, 0, 1), ['0 one', '1 two', '2 three', '3 four']);
  assert.deepEqual(await valuesFrom(again, 0, 3), ['3 four']);
  assert.deepEqual(await valuesFrom(again, 0, 4), []);
  const { responses } = await again.ask(FETCH, 12, fetchOf(TOPIC, 0, 5));
  assert.deepEqual([responses[0].partitions[0].errorCode, responses[0].partitions[0].highWatermark], [1, -1]);
  again.close();
});

test('kafka: a batch that is not whole is refused by its own error, and what waits for nothing is told by closing', async () => {
  const client = await KafkaClient.connect(port);
  const errorOf = async (partition: number, records: Uint8Array | null, acks = -1): Promise<number> =>
    (await client.ask(PRODUCE, 9, produceOf(TOPIC, partition, records, acks))).responses[0].partitionResponses[0].errorCode;
  const broken = batchOf('one');
  broken[broken.length - 2] ^= 1;
  assert.equal(await errorOf(1, broken), 2);
  assert.equal(await errorOf(1, null), 87);
  assert.equal(await errorOf(1, Buffer.concat([batchOf('one'), batchOf('two')])), 87);
  assert.equal(await errorOf(1, batchOf('one'), 2), 21);
  assert.equal(await errorOf(999, batchOf('one')), 3);
  client.tell(PRODUCE, 9, produceOf(TOPIC, 1, batchOf('unheard'), 0));
  await eventually('it is there', async () => (await valuesFrom(client, 1, 0)).length === 1);
  client.tell(PRODUCE, 9, produceOf(TOPIC, 1, broken, 0));
  await assert.rejects(valuesFrom(client, 1, 0), /closed/);
});

test('kafka: a producer that numbers its batches is heard once, also over kill -9', async () => {
  let client = await KafkaClient.connect(port);
  const init = { transactionalId: null, transactionTimeoutMs: 0, enable2Pc: false, keepPreparedTxn: false };
  const { errorCode, producerId } = await client.ask(INIT_PRODUCER_ID, 4, init);
  assert.equal(errorCode, 0);
  const send = async (sequence: number, values: readonly string[], epoch = 0): Promise<readonly [number, number]> => {
    const records = numbered(batchOf(...values), producerId, epoch, sequence);
    const [answer] = (await client.ask(PRODUCE, 9, produceOf(TOPIC, 5, records))).responses[0].partitionResponses;
    return [answer.errorCode, answer.baseOffset];
  };
  assert.deepEqual(await Promise.all([send(0, ['a', 'b']), send(2, ['c']), send(0, ['a', 'b'])]), [
    [0, 0],
    [0, 2],
    [0, 0],
  ]);
  assert.deepEqual(await send(4, ['e']), [45, -1], 'one is missing');
  await crash();
  client = await KafkaClient.connect(port);
  assert.deepEqual(await send(2, ['c']), [0, 2]);
  assert.deepEqual(await send(3, ['d']), [0, 3]);
  assert.deepEqual(await send(5, ['f'], 1), [45, -1], 'a new epoch begins with 0');
  assert.deepEqual(await send(0, ['f'], 1), [0, 4]);
  assert.deepEqual(await send(4, ['e']), [47, -1], 'the earlier epoch is over');
  assert.deepEqual(await valuesFrom(client, 5, 0), ['0 a', '1 b', '2 c', '3 d', '4 f']);
  client.close();
});

test('kafka: answers come in the order of requests, and a fetch waits for records as long as it says', async () => {
  const client = await KafkaClient.connect(port);
  const other = await KafkaClient.connect(port);
  const waiting = client.ask(FETCH, 11, fetchOf(TOPIC, 2, 0, { maxWaitMs: 30_000 }));
  const behind = client.ask(METADATA, 4, {
    ...{ topics: [{ name: 'nobody', topicId: NO_ID }], allowAutoTopicCreation: false, includeClusterAuthorizedOperations: false },
    includeTopicAuthorizedOperations: false,
  });
  await other.ask(PRODUCE, 9, produceOf(TOPIC, 2, batchOf('now')));
  const { responses } = await waiting;
  assert.equal(responses[0].partitions[0].highWatermark, 1);
  assert.equal((await behind).topics[0].errorCode, 3);
  const empty = await client.ask(FETCH, 11, fetchOf(TOPIC, 2, 1, { maxWaitMs: 50 }));
  assert.equal(empty.responses[0].partitions[0].records?.length, 0);
  client.close();
  other.close();
});

test('kafka: a batch is given out whole, however little was asked for', async () => {
  const client = await KafkaClient.connect(port);
  const long = 'x'.repeat(100_000);
  await client.ask(PRODUCE, 9, produceOf(TOPIC, 3, batchOf(long)));
  const { responses } = await client.ask(FETCH, 11, fetchOf(TOPIC, 3, 0, { partitionMaxBytes: 10 }));
  assert.ok((responses[0].partitions[0].records?.length ?? 0) > long.length);
  client.close();
});

test('kafka: topics are made when they are first asked for, or as one says, and deleted', async () => {
  const client = await KafkaClient.connect(port);
  const flags = { includeClusterAuthorizedOperations: false, includeTopicAuthorizedOperations: false };
  const ask = async (name: string, allowAutoTopicCreation: boolean) =>
    (await client.ask(METADATA, 12, { topics: [{ name, topicId: NO_ID }], allowAutoTopicCreation, ...flags })).topics[0];
  assert.equal((await ask('made.by-asking', false)).errorCode, 3);
  const made = await ask('made.by-asking', true);
  assert.deepEqual([made.errorCode, made.partitions.length > 0], [0, true]);
  assert.deepEqual([(await ask('made_by-asking', true)).errorCode, (await ask('a/b', true)).errorCode], [3, 17]);
  const topic = {
    name: 'orders',
    numPartitions: 3,
    replicationFactor: 1,
    assignments: [],
    configs: [{ name: 'retention.ms', value: '-1' }],
  };
  const create = async (...topics: readonly (typeof topic)[]) =>
    (await client.ask(CREATE_TOPICS, 7, { topics })).topics.map(({ errorCode, numPartitions }) => [errorCode, numPartitions]);
  const all = await create(
    topic,
    { ...topic, name: 'odd-1', numPartitions: 0 },
    { ...topic, name: 'odd-2', replicationFactor: 3 },
    { ...topic, name: 'odd-3', configs: [{ name: 'x', value: '1' }] },
  );
  assert.deepEqual(all, [
    [0, 3],
    [37, -1],
    [38, -1],
    [40, -1],
  ]);
  assert.deepEqual(await create(topic), [[36, -1]]);
  const first = await ask('orders', false);
  const { responses } = await client.ask(DELETE_TOPICS, 6, {
    topics: [{ name: 'orders', topicId: NO_ID }],
    topicNames: [],
    timeoutMs: 30_000,
  });
  assert.equal(responses[0].errorCode, 0);
  assert.equal((await ask('orders', false)).errorCode, 3);
  assert.deepEqual(await create(topic), [[0, 3]]);
  assert.notEqual((await ask('orders', false)).topicId, first.topicId, 'it is another one');
  client.close();
});

test('kafka: offsets are found by time', async () => {
  const client = await KafkaClient.connect(port);
  const beforeMs = Date.now();
  await client.ask(PRODUCE, 9, produceOf(TOPIC, 4, batchOf('one', 'two')));
  const offsetAt = async (timestamp: number): Promise<number> => {
    const partitions = [{ partitionIndex: 4, timestamp }];
    const { topics } = await client.ask(LIST_OFFSETS, 7, {
      replicaId: -1,
      isolationLevel: 0,
      timeoutMs: 0,
      topics: [{ name: TOPIC, partitions }],
    });
    return topics[0].partitions[0].offset;
  };
  assert.deepEqual(await Promise.all([-1, -2, beforeMs, Date.now() + 60_000].map(offsetAt)), [2, 0, 0, -1]);

  // Old versions of sarama leave the time of the newest record out, and retention goes by it.
  const vague = Buffer.from(batchOf('three'));
  vague.writeBigInt64BE(-1n, AT.maxTimestamp);
  vague.writeUInt32BE(crc32c(vague, AT.attributes, vague.length), AT.crc);
  await client.ask(PRODUCE, 9, produceOf(TOPIC, 4, vague));
  const { responses } = await client.ask(FETCH, 11, fetchOf(TOPIC, 4, 2));
  const stored = Buffer.from(responses[0].partitions[0].records ?? []);
  assert.equal(stored.readBigInt64BE(AT.maxTimestamp), stored.readBigInt64BE(AT.baseTimestamp));
  assert.equal(stored.readUInt32BE(AT.crc), crc32c(stored, AT.attributes, stored.length));
  assert.equal(await offsetAt(-3), 2, 'the newest');
  client.close();
});

const hasKcat = spawnSync('kcat', ['-V']).status === 0;
test('kafka: kcat and MQTT clients share one log, with each codec', { skip: hasKcat ? false : 'kcat is not installed' }, async () => {
  const kcat = (args: readonly string[], input = ''): string =>
    execFileSync('kcat', ['-b', `127.0.0.1:${port}`, '-t', TOPIC, ...args], { input, encoding: 'utf8', timeout: 60_000 });
  const client = await mqtt.connectAsync(broker.url, { reconnectPeriod: 0 });
  const got: string[] = [];
  client.on('message', (topic, payload) => got.push(`${topic} ${payload}`));
  await client.subscribeAsync('line/#', { qos: 1 });
  for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd'])
    kcat(['-P', '-K:', '-z', codec, '-X', 'partitioner=murmur2'], `line/${codec}:from kafka\n`);
  kcat(['-P', '-K:', '-X', 'partitioner=murmur2', '-X', 'enable.idempotence=true'], 'line/once:from kafka\n');
  await client.publishAsync('line/mqtt', 'from mqtt', { qos: 1 });
  await eventually('all came by MQTT', () => got.length === 7);
  const read = kcat(['-C', '-e', '-q', '-f', '%k %s\\n']).split('\n');
  assert.deepEqual(read.filter((line) => line.startsWith('line/')).sort(), got.sort());
  await client.endAsync();
});

test('kafka: a group of kcat goes on where it was, also over kill -9', { skip: hasKcat ? false : 'kcat is not installed' }, async () => {
  const other = await KafkaClient.connect(port);
  const { responses } = await other.ask(PRODUCE, 9, produceOf(TOPIC, 6, batchOf('first')));
  assert.equal(responses[0].partitionResponses[0].errorCode, 0);
  const consume = (count: number): string[] =>
    execFileSync(
      'kcat',
      ['-b', `127.0.0.1:${port}`, '-G', 'readers', '-q', '-c', String(count), '-X', 'auto.offset.reset=earliest', TOPIC],
      {
        ...{ encoding: 'utf8', timeout: 60_000 },
      },
    ).split('\n');
  // The number of partitions of a built-in stream depends on the number of shards.
  const { topics: described } = await other.ask(METADATA, 4, {
    topics: [{ name: TOPIC, topicId: NO_ID }],
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  });
  const { topics } = await other.ask(LIST_OFFSETS, 7, {
    ...{ replicaId: -1, isolationLevel: 0, timeoutMs: 0 },
    topics: [{ name: TOPIC, partitions: described[0].partitions.map(({ partitionIndex }) => ({ partitionIndex, timestamp: -1 })) }],
  });
  const all = topics[0].partitions.reduce((sum, { offset }) => sum + offset, 0);
  const read = consume(all).map((line) => line.slice(0, 20));
  assert.ok(read.includes('first'), JSON.stringify({ read, ends: topics[0].partitions }));
  await crash();
  const again = await KafkaClient.connect(port);
  await again.ask(PRODUCE, 9, produceOf(TOPIC, 6, batchOf('second')));
  assert.deepEqual(
    consume(1).filter((line) => line !== ''),
    ['second'],
  );
  again.close();
});

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import mqtt from 'mqtt';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { AT, BATCH_HEAD_BYTES, CODEC } from '../../../src/journal/batch/layout.js';
import { LIST_OFFSETS, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS } from '../../../src/protocols/kafka/messages/topics.js';
import { crc32c } from '../../../src/wire/crc32c.js';
import { NO_PARTITION_BLOCKS } from '../../clients/three-shards.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, produceOf } from './requests.js';

/* Records of Kafka's producers, as MQTT clients get them. Partitions are spread over the shards. */

// Default off: records must cross from every shard.
const broker = new BrokerProcess({ settings: [NO_PARTITION_BLOCKS, 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'] });
let client: KafkaClient;

before(async () => {
  await broker.start();
  client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
});
after(() => broker.dispose());

async function createTopic(name: string): Promise<void> {
  const topic = { name, numPartitions: 4, replicationFactor: 1, assignments: [], configs: [] };
  const { topics } = await client.ask(CREATE_TOPICS, 4, { topics: [topic], timeoutMs: 30_000, validateOnly: false });
  assert.equal(topics[0].errorCode, 0);
}

/** @param headers with their count, as in a record. */
function keyed(key: Buffer | null, value: string, headers: Buffer | null = null): Uint8Array {
  const writer = new BatchWriter();
  writer.begin(0, Date.now());
  writer.append(Date.now(), key, 0, key?.length ?? 0, Buffer.from(value), 0, value.length, headers, 0, headers?.length ?? 0);
  writer.finish();
  return writer.bytes.slice(0, writer.length);
}

async function produce(topic: string, partition: number, batch: Uint8Array): Promise<number> {
  return (await client.ask(PRODUCE, 9, produceOf(topic, partition, batch))).responses[0].partitionResponses[0].errorCode;
}

/** Collects what a client gets. */
async function subscriber(filter: string, options: mqtt.IClientOptions): Promise<{ client: mqtt.MqttClient; received: string[] }> {
  const received: string[] = [];
  const own = mqtt.connect(`mqtt://127.0.0.1:${broker.portOf('mqtt.tcp')}`, { protocolVersion: 5, ...options });
  own.on('message', (topic, payload, { retain }) => received.push(`${topic} ${payload}${retain ? ' retained' : ''}`));
  await own.subscribeAsync(filter, { qos: 1 });
  return { client: own, received };
}

test('crossing: records of a topic reach its MQTT subscribers from each partition and whatever their key, also those that were away', async () => {
  await createTopic('orders.new');
  const session = { clientId: 'away', clean: false, properties: { sessionExpiryInterval: 3600 } };
  const live = await subscriber('orders/new', { clientId: 'live' });
  await (await subscriber('orders/+', session)).client.endAsync();
  const expected: string[] = [];
  for (const [partition, key] of [null, Buffer.from('k1'), Buffer.from('orders/new'), Buffer.from([0xff, 0x00])].entries()) {
    assert.equal(await produce('orders.new', partition, keyed(key, `from ${partition}`)), 0);
    expected.push(`orders/new from ${partition}`);
  }
  await eventually('all are there', () => live.received.length >= expected.length);
  const back = await subscriber('orders/+', session);
  await eventually('all are there', () => back.received.length >= expected.length);
  assert.deepEqual([live.received.sort(), back.received.sort()], [expected, expected]);
  await Promise.all([live.client.endAsync(), back.client.endAsync()]);
});

test('crossing: a key that is no topic name is for readers of the log alone', async () => {
  const { client: own, received } = await subscriber('#', { clientId: 'all' });
  const system = await subscriber('$SYS/#', { clientId: 'system' });
  for (const key of ['a+b', '#', 'a\0b', '$SYS/broker/version']) assert.equal(await produce('mqtt', 0, keyed(Buffer.from(key), key)), 0);
  assert.equal(await produce('mqtt', 0, keyed(Buffer.from([0xc3, 0x28]), 'no UTF-8')), 0);
  for (const partition of [0, 1, 2, 3]) assert.equal(await produce('mqtt', partition, keyed(Buffer.from('a/b'), `from ${partition}`)), 0);
  await eventually('what is one arrives', () => received.length >= 4);
  assert.deepEqual(received.sort(), ['a/b from 0', 'a/b from 1', 'a/b from 2', 'a/b from 3']);
  assert.equal(system.received.filter((message) => message.endsWith('$SYS/broker/version')).length, 0);
  await Promise.all([own.endAsync(), system.client.endAsync()]);
});

test('crossing: a record says that it is to be retained', async () => {
  await createTopic('state');
  const headers = Buffer.from('\x02\x16mqtt:retain\x021', 'latin1');
  assert.equal(await produce('state', 1, keyed(null, 'on', headers)), 0);
  const { client: own, received } = await subscriber('state', { clientId: 'later' });
  await eventually('it is there', () => received.length > 0);
  assert.deepEqual(received, ['state on retained']);
  await own.endAsync();
});

test('crossing: what a producer compressed and is no record harms nobody who reads it', async () => {
  await createTopic('broken');
  const live = await subscriber('broken', { clientId: 'live' });
  const batch = Buffer.from(batchOf('one', 'two'));
  batch.fill(0x55, BATCH_HEAD_BYTES);
  batch[AT.attributes + 1] = CODEC.gzip;
  batch.writeUInt32BE(crc32c(batch, AT.attributes, batch.length), AT.crc);
  await produce('broken', 0, batch);
  const asked = { replicaId: -1, isolationLevel: 0, timeoutMs: 0 };
  const partitions = [{ partitionIndex: 0, timestamp: 1 }];
  assert.equal(
    (await client.ask(LIST_OFFSETS, 5, { ...asked, topics: [{ name: 'broken', partitions }] })).topics[0].partitions[0].errorCode,
    0,
  );
  const replayed = await subscriber('$replay/1h/broken', { clientId: 'replayed' });
  assert.equal(await produce('broken', 0, batchOf('good')), 0);
  await eventually('what follows arrives', () => live.received.length > 0);
  assert.deepEqual(live.received, ['broken good']);
  await Promise.all([live.client.endAsync(), replayed.client.endAsync()]);
});

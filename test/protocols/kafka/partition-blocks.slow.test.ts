import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import mqtt from 'mqtt';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { read, said } from '../../clients/run-ctl.js';
import { expectKafka, fillKafka, TOPIC } from '../../durability/formats/kafka-content.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { createTopic } from './batches.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, metadataOf, produceOf } from './requests.js';

function startBroker(context: TestContext, ...settings: string[]): Promise<BrokerProcess> {
  return BrokerProcess.start(context, 'kafka.tcp.enabled=true', 'kafka.tcp.port=0', ...settings);
}

/** The lengths of the runs of consecutive partitions that are on one shard. Four shards divide the log groups evenly. */
async function blocksOf(broker: BrokerProcess, name: string): Promise<number[]> {
  const shards: number[] = (await read(broker, 'stream', 'describe', name)).partitions.map(({ shard }: { shard: number }) => shard);
  const lengths: number[] = [];
  for (const [at, shard] of shards.entries()) {
    if (shard === shards[at - 1]) lengths[lengths.length - 1] += 1;
    else lengths.push(1);
  }
  return lengths;
}

test('partition blocks: topics of Kafka clients have them, also when they grow, and other streams do not', async (context) => {
  const broker = await startBroker(context, 'runtime.shards=4', 'kafka.default_partitions=9');
  const client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  await createTopic(client, 'created', 3);
  await client.ask(METADATA, 12, metadataOf(['automatic'], true));
  await said(broker, 'stream', 'change', 'created', '--partitions', '20');
  await said(broker, 'stream', 'create', 'sensors', '--partitions', '4');
  assert.deepEqual(await blocksOf(broker, 'created'), [8, 8, 4]);
  assert.deepEqual(await blocksOf(broker, 'automatic'), [8, 1]);
  assert.deepEqual(await blocksOf(broker, 'sensors'), [1, 1, 1, 1]);
});

test('partition blocks: a topic keeps them and its records over a crash, with more shards and the setting turned off', async (context) => {
  // Two shards: their lanes split evenly for the four of the second start.
  const broker = await startBroker(context, 'runtime.shards=2');
  await fillKafka(broker.portOf('kafka.tcp'));
  await broker.kill();
  broker.set('runtime.shards=4');
  broker.set('kafka.partition_blocks=false');
  await broker.start();
  await expectKafka(broker.portOf('kafka.tcp'));
  await createTopic(await KafkaClient.connect(broker.portOf('kafka.tcp')), 'later', 4);
  assert.deepEqual(await blocksOf(broker, TOPIC), [8, 8, 4]);
  assert.deepEqual(await blocksOf(broker, 'later'), [1, 1, 1, 1]);
});

test('partition blocks: a persistent MQTT session gets the records of every block', async (context) => {
  const broker = await startBroker(context);
  const client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  await createTopic(client, 'orders.new', 24);
  const options = { clientId: 'away', clean: false, reconnectPeriod: 0 };
  const first = await mqtt.connectAsync(broker.url, options);
  await first.subscribeAsync('orders/+', { qos: 1 });
  await first.endAsync();
  const expected = Array.from({ length: 24 }, (_, partition) => `from ${partition}`);
  for (const [partition, value] of expected.entries()) await client.ask(PRODUCE, 9, produceOf('orders.new', partition, batchOf(value)));
  const received: string[] = [];
  const back = mqtt.connect(broker.url, options).on('message', (_topic, payload) => received.push(String(payload)));
  context.after(() => back.end(true));
  await eventually('all records have arrived', () => received.length >= expected.length);
  assert.deepEqual(received.toSorted(), expected.toSorted());
});

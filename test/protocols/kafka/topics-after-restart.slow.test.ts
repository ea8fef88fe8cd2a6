import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { DESCRIBE_LOG_DIRS } from '../../../src/protocols/kafka/messages/cluster.js';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { read, run, said } from '../../clients/run-ctl.js';
import { unpackData } from '../../durability/formats/archive.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, metadataOf, produceOf } from './requests.js';
import { createTopics, newTopic } from './topic-requests.js';

const ARCHIVE = new URL('../../../../test/durability/formats/format-8.gz', import.meta.url);

function newBroker(context: TestContext): BrokerProcess {
  const broker = new BrokerProcess({ settings: ['runtime.shards=3', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'] });
  context.after(() => broker.dispose());
  return broker;
}

async function started(broker: BrokerProcess): Promise<KafkaClient> {
  await broker.start();
  return KafkaClient.connect(broker.portOf('kafka.tcp'));
}

async function partitionsOf(client: KafkaClient, name: string): Promise<number> {
  return (await client.ask(METADATA, 12, metadataOf([name], true))).topics[0].partitions.length;
}

test('kafka topics: data of an older version keeps 16 partitions over restarts, unless the setting says otherwise', async (context) => {
  const broker = newBroker(context);
  unpackData(readFileSync(ARCHIVE), broker.dataPath);
  assert.equal(await partitionsOf(await started(broker), 'first'), 16);
  await broker.kill();
  broker.set('kafka.default_partitions=2');
  assert.equal(await partitionsOf(await started(broker), 'second'), 2);
  await broker.kill();
  broker.set('kafka.default_partitions=0');
  assert.equal(await partitionsOf(await started(broker), 'third'), 16);
});

test('kafka topics: new data keeps one partition over a restart, and a node above its limits serves what it has', async (context) => {
  const broker = newBroker(context);
  assert.deepEqual(await createTopics(await started(broker), [newTopic('wide', 5000)]), [ERROR.none]);
  await broker.kill();
  assert.equal(await partitionsOf(await started(broker), 'narrow'), 1);
  await broker.kill();
  broker.set('journal.partitions_max=100');
  const client = await started(broker);
  const { topics } = await client.ask(METADATA, 12, metadataOf(['wide']));
  assert.deepEqual(
    topics[0].partitions.map(({ partitionIndex }) => partitionIndex),
    [...new Array(5000).keys()],
  );
  assert.equal((await client.ask(PRODUCE, 9, produceOf('wide', 4999, batchOf('x')))).responses[0].partitionResponses[0].errorCode, 0);
  const { results } = await client.ask(DESCRIBE_LOG_DIRS, 4, { topics: null });
  assert.equal(results[0].topics.find(({ name }) => name === 'wide')?.partitions.length, 5000);
  assert.deepEqual(await createTopics(client, [newTopic('more')]), [ERROR.policyViolation]);
});

test('kafka topics: more topics than one round holds are created, up to journal.streams_max', async (context) => {
  const broker = newBroker(context);
  broker.set('journal.streams_max=602');
  const wanted = Array.from({ length: 601 }, (_, at) => newTopic(`many-${at}`));
  const client = await started(broker);
  assert.deepEqual(await createTopics(client, wanted), [...new Array(600).fill(ERROR.none), ERROR.policyViolation]);
  assert.equal((await client.ask(METADATA, 12, metadataOf(null))).topics.length, 601, 'all but mqtt.retained');
});

test('robust-ctl: the verbs of streams act in the tenant that --tenant names', async (context) => {
  const broker = newBroker(context);
  await broker.start();
  await said(broker, 'tenant', 'set', 'acme');
  const acme = ['--tenant', 'acme'];
  assert.match(await said(broker, 'stream', 'create', 'orders', ...acme), /with 16 partitions/);
  await said(broker, 'stream', 'change', 'orders', '--partitions', '17', ...acme);
  assert.equal((await read(broker, 'stream', 'describe', 'orders', ...acme)).definition.partitions, 17);
  for (const verb of ['describe', 'tail', 'export']) {
    await said(broker, 'stream', verb, 'orders', ...acme);
    assert.match((await run(broker, 'stream', verb, 'orders')).err, /RMQ-1023/);
  }
  assert.doesNotMatch(await said(broker, 'stream', 'list'), /orders/);
  assert.match(await said(broker, 'stream', 'list', ...acme), /\norders +17 /);
  assert.match(await said(broker, 'stream', 'list', '--all-tenants'), /^TENANT .*\nacme +orders +17 .*\ndefault +mqtt +18 /s);
  assert.match((await run(broker, 'stream', 'list', '--tenant', 'nobody')).err, /RMQ-1023.*tenant "nobody"/);
  await said(broker, 'stream', 'delete', 'orders', '--yes', ...acme);
  assert.doesNotMatch(await said(broker, 'stream', 'list', '--all-tenants'), /orders/);
});

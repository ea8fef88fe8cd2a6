import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { STREAM_CHANGE, STREAM_CREATE, STREAM_SHOW } from '../../src/admin/questions/streams.js';
import { ALTER_CONFIGS, DESCRIBE_CONFIGS, INCREMENTAL_ALTER_CONFIGS } from '../../src/protocols/kafka/messages/configs.js';
import { CREATE_TOPICS } from '../../src/protocols/kafka/messages/topics.js';
import type { RunningNode } from '../../src/runtime/main/node.js';
import { read, said } from '../clients/run-ctl.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { listenerOf } from '../runtime/listener-rig.js';

const [DAY, GIB] = [86_400_000, 2 ** 30];
const TOPIC = 2;
const store = mkdtempSync(join(tmpdir(), 'robustmq-store-'));
const WITH_STORE = `storage.remote.url=file://${store}`;
const withStore = (...more: string[]): Promise<RunningNode> =>
  sharedBroker(WITH_STORE, 'kafka.tcp.enabled=true', 'kafka.tcp.port=0', ...more);
after(() => rmSync(store, { recursive: true, force: true }));

const create = (node: RunningNode, ask: object): Promise<object> => node.query({ verb: 'ask', question: STREAM_CREATE.name, ask });
const change = (node: RunningNode, ask: object): Promise<object> => node.query({ verb: 'ask', question: STREAM_CHANGE.name, ask });

/** The tier, its two limits, and the size limit. */
async function tierOf(node: RunningNode, name: string): Promise<unknown[]> {
  const { settings } = STREAM_SHOW.answers.parse(await node.query({ verb: 'ask', question: STREAM_SHOW.name, ask: { name } }));
  return [settings.tier, settings.local_retention_time, settings.local_retention_bytes, settings.retention_bytes];
}

test('tier: a node without a remote store refuses one', async () => {
  const node = await sharedBroker();
  await assert.rejects(create(node, { name: 'tiered', tier: 'behind' }), /RMQ-1022 .*set storage\.remote\.url/);
  await assert.rejects(node.query({ verb: 'ask', question: 'storage-gc', ask: {} }), /this node has no remote store/);
});

test('tier: a Kafka client that only validates hears what a real request would, and changes nothing', async (context) => {
  const node = await sharedBroker('kafka.tcp.enabled=true', 'kafka.tcp.port=0');
  const client = await KafkaClient.connect(listenerOf(node, 'kafka.tcp').port);
  context.after(() => client.close());
  const validate = async (value: string): Promise<string | null> => {
    const topic = {
      name: 'tried',
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: [{ name: 'remote.storage.enable', value }],
    };
    return (await client.ask(CREATE_TOPICS, 5, { topics: [topic], timeoutMs: 30_000, validateOnly: true })).topics[0].errorMessage;
  };
  assert.match((await validate('true')) ?? '', /set storage\.remote\.url/);
  assert.equal(await validate('false'), null);
  await assert.rejects(tierOf(node, 'tried'), /tried/);
});

test('tier: operators and the settings file set it, and what cannot be tiered is refused', async () => {
  const node = await withStore('streams=[{"name":"filed","tier":"behind","local_retention_time":0}]');
  assert.deepEqual(await tierOf(node, 'filed'), ['behind', 0, GIB, 0]);
  await create(node, { name: 'a', tier: 'behind' });
  assert.deepEqual(await tierOf(node, 'a'), ['behind', DAY, GIB, 0]);
  await change(node, { name: 'a', tier: 'off', local_retention_bytes: '2GiB' });
  assert.deepEqual(await tierOf(node, 'a'), ['off', DAY, 2 * GIB, 0]);
  await assert.rejects(change(node, { name: 'a', compact: true }), /has been tiered cannot be compacted/);
  await assert.rejects(change(node, { name: 'mqtt.retained', tier: 'behind' }), /both compacted and tiered/);
  await assert.rejects(create(node, { name: 'b', tier: 'behind', storage: 'memory', flush: 'none' }), /in memory cannot be tiered/);
  await change(node, { name: 'mqtt', retention_bytes: '1GiB' }); // Its default depends on the disk.
  assert.match(JSON.stringify(await change(node, { name: 'mqtt', tier: 'behind' })), /still deletes records above 1GiB/);
});

test('tier: the topic settings of Kafka are the same values', async (context) => {
  const node = await withStore();
  const client = await KafkaClient.connect(listenerOf(node, 'kafka.tcp').port);
  context.after(() => client.close());
  const resource = { resourceType: TOPIC, resourceName: 'k' };
  const set = async (values: Record<string, string>): Promise<string | null> => {
    const configs = Object.entries(values).map(([name, value]) => ({ name, value, configOperation: 0 }));
    const { responses } = await client.ask(INCREMENTAL_ALTER_CONFIGS, 1, { resources: [{ ...resource, configs }], validateOnly: false });
    return responses[0].errorMessage;
  };
  await create(node, { name: 'k', retention_bytes: 0 });
  assert.equal(await set({ 'remote.storage.enable': 'true', 'local.retention.bytes': '5000' }), null);
  assert.deepEqual(await tierOf(node, 'k'), ['behind', 7 * DAY, 5000, 0]);
  assert.match((await set({ 'local.retention.ms': '-1' })) ?? '', /must be -2 or from 0 to retention\.ms/);
  assert.match((await set({ 'cleanup.policy': 'compact' })) ?? '', /compacted topic/);

  await change(node, { name: 'k', tier: 'direct', local_retention_time: '1h', local_retention_bytes: 0 });
  const resources = [{ ...resource, configurationKeys: null }];
  const { results } = await client.ask(DESCRIBE_CONFIGS, 4, { resources, includeSynonyms: false, includeDocumentation: false });
  const shown = results[0].configs.filter(({ name }) => /^(local\.|remote\.storage|robustmq)/.test(name)).map(({ value }) => value);
  assert.deepEqual(shown, ['-1', '3600000', 'true']);
  assert.equal(await set({ 'remote.log.copy.disable': 'true' }), null);
  assert.equal((await tierOf(node, 'k'))[0], 'off');
  assert.equal(await set({ 'remote.log.copy.disable': 'false' }), null);
  assert.equal((await tierOf(node, 'k'))[0], 'direct');

  await client.ask(ALTER_CONFIGS, 2, { resources: [{ ...resource, configs: [] }], validateOnly: false });
  assert.equal((await tierOf(node, 'k'))[0], 'off');
  assert.match((await set({ 'cleanup.policy': 'compact' })) ?? '', /has been tiered/);
});

test('tier: robust-ctl sets and shows it, and probes the store', async (context) => {
  const folder = mkdtempSync(join(store, 'own-'));
  const broker = await BrokerProcess.start(context, 'runtime.shards=3', `storage.remote.url=file://${folder}`);
  await said(broker, 'stream', 'create', 'events', '--tier', 'behind', '--local-retention-time', '6h');
  const { settings } = (await read(broker, 'stream', 'describe', 'events')).definition;
  assert.deepEqual([settings.tier, settings.retention.bytes], [{ mode: 'behind', localTimeMs: DAY / 4, localBytes: GIB }, 0]);
  assert.match(await said(broker, 'stream', 'describe', 'events'), /Tier +behind\nLocal retention +6h, 1GiB\n/);
  assert.match(await said(broker, 'stream', 'list'), /events .* behind /);
  assert.match(await said(broker, 'storage', 'probe'), /^read back +ok /m);
});

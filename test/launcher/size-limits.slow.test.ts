import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, type TestContext, test } from 'node:test';
import { STREAM_CREATE, STREAM_SHOW } from '../../src/admin/questions/streams.js';
import { ALTER_CONFIGS, INCREMENTAL_ALTER_CONFIGS } from '../../src/protocols/kafka/messages/configs.js';
import { run, said } from '../clients/run-ctl.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { fileWith } from '../harness/remote-ctl.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';

const GIB = 2 ** 30;
const TOPIC = 2;
const [SET, DELETE] = [0, 1];
const store = mkdtempSync(join(tmpdir(), 'robustmq-store-'));
const STREAMS = [
  { name: 'filed', retention_time: '365d' },
  { name: 'filed-memory', storage: 'memory', flush: 'none' },
];
const broker = new BrokerProcess({
  settings: ['kafka.tcp.enabled=true', 'kafka.tcp.port=0', `storage.remote.url=file://${store}`, `streams=${JSON.stringify(STREAMS)}`],
});
before(() => broker.start());
after(async () => {
  await broker.dispose();
  rmSync(store, { recursive: true });
});

function ask(question: string, fields: object, of: BrokerProcess = broker): Promise<unknown> {
  return of.ask({ verb: 'ask', question, ask: fields });
}

async function sizeOf(name: string, tenant = 'default', of: BrokerProcess = broker): Promise<number> {
  return STREAM_SHOW.answers.parse(await ask(STREAM_SHOW.name, { name, tenant }, of)).settings.retention_bytes;
}

function stateFile(tenant: string, streams: object): string {
  return fileWith(JSON.stringify({ version: 1, partial: true, tenants: { [tenant]: { streams } } }));
}

function apply(tenant: string, streams: object): Promise<string> {
  return said(broker, 'state', 'apply', stateFile(tenant, streams), '--yes');
}

async function connectKafka(context: TestContext, of: BrokerProcess): Promise<KafkaClient> {
  const client = await KafkaClient.connect(of.portOf('kafka.tcp'));
  context.after(() => client.close());
  return client;
}

async function alter(client: KafkaClient, topic: string, name: string, value: string | null): Promise<void> {
  const configs = [{ name, value, configOperation: value === null ? DELETE : SET }];
  const resources = [{ resourceType: TOPIC, resourceName: topic, configs }];
  const { responses } = await client.ask(INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false });
  assert.equal(responses[0].errorMessage, null);
}

test('size limits: a new stream has none on the disk and 1 GiB in memory, by command, API, state file and settings', async () => {
  await said(broker, 'stream', 'create', 'typed', '--retention-time', '365d');
  await said(broker, 'stream', 'create', 'typed-memory', '--storage', 'memory');
  await ask(STREAM_CREATE.name, { name: 'asked', retention_time: '365d' });
  await ask(STREAM_CREATE.name, { name: 'asked-memory', storage: 'memory', flush: 'none' });
  await apply('default', { applied: { retention_time: '365d' }, 'applied-memory': { storage: 'memory' } });
  for (const name of ['typed', 'asked', 'applied', 'filed'])
    assert.deepEqual([await sizeOf(name), await sizeOf(`${name}-memory`)], [0, GIB], name);
  await said(broker, 'stream', 'change', 'typed', '--tier', 'behind');
  assert.equal(await sizeOf('typed'), 0);
  assert.doesNotMatch(await said(broker, 'state', 'export'), /retention_bytes/);
});

test('size limits: a named one stays when the retention time changes, and is exported', async () => {
  await said(broker, 'stream', 'create', 'named', '--retention-bytes', '1GiB');
  await said(broker, 'stream', 'change', 'named', '--retention-time', '365d');
  assert.equal(await sizeOf('named'), GIB);
  assert.match(await said(broker, 'state', 'export'), /named:\n +retention_time: 365d\n +retention_bytes: 1GiB\n/);
});

test('size limits: a stream in memory stays bounded when a Kafka client resets its configs', async (context) => {
  const client = await connectKafka(context, broker);
  await said(broker, 'stream', 'create', 'volatile', '--storage', 'memory', '--retention-bytes', '1MiB');
  await client.ask(ALTER_CONFIGS, 2, { resources: [{ resourceType: TOPIC, resourceName: 'volatile', configs: [] }], validateOnly: false });
  assert.equal(await sizeOf('volatile'), GIB);
  await alter(client, 'volatile', 'retention.bytes', '-1');
  assert.equal(await sizeOf('volatile'), 0);
  await alter(client, 'volatile', 'retention.bytes', null);
  assert.equal(await sizeOf('volatile'), GIB);
});

test('size limits: the default of mqtt ends with a retention time or a tier, but a named size of the same value stays', async () => {
  const usual = await sizeOf('mqtt');
  assert.ok(usual > 0);
  const change = (tenant: string, ...flags: string[]): ReturnType<typeof run> =>
    run(broker, 'stream', 'change', 'mqtt', '--tenant', tenant, ...flags);
  for (const tenant of ['timed', 'tiered', 'named']) await apply(tenant, {});
  await change('timed', '--partitions', '100');
  assert.equal(await sizeOf('mqtt', 'timed'), usual);
  assert.match(
    JSON.stringify(await change('timed', '--retention-time', '7d')),
    /Warning: the default size limit of \w+ per partition no longer/,
  );
  await change('tiered', '--tier', 'behind');
  await change('named', '--retention-bytes', `${usual}B`);
  await change('named', '--retention-time', '365d');
  assert.deepEqual([await sizeOf('mqtt', 'timed'), await sizeOf('mqtt', 'tiered'), await sizeOf('mqtt', 'named')], [0, 0, usual]);
  const exported = fileWith(await said(broker, 'state', 'export'));
  await said(broker, 'state', 'apply', exported, '--yes');
  assert.deepEqual([await sizeOf('mqtt', 'timed'), await sizeOf('mqtt', 'tiered'), await sizeOf('mqtt', 'named')], [0, 0, usual]);
});

test('size limits: a state file gives mqtt its default, none with a retention time, or the one that it states', async () => {
  const usual = await sizeOf('mqtt');
  const entries = [
    { qos0: true },
    { retention_time: '30d', retention_bytes: `${usual}B` },
    { retention_time: '30d' },
    {},
    { retention_time: '7d' },
  ];
  const sizes: number[] = [];
  for (const mqtt of entries) {
    await apply('stated', { mqtt });
    sizes.push(await sizeOf('mqtt', 'stated'));
  }
  assert.deepEqual(sizes, [usual, usual, 0, usual, 0]);
});

test('size limits: the default of mqtt outlasts other Kafka configs, and ends with retention.ms or retention_time', async (context) => {
  const own = await BrokerProcess.start(context, 'kafka.tcp.enabled=true', 'kafka.tcp.port=0');
  const client = await connectKafka(context, own);
  const size = (): Promise<number> => sizeOf('mqtt', 'default', own);
  const usual = await size();
  await alter(client, 'mqtt', 'max.message.bytes', '500000');
  assert.equal(await size(), usual);
  await alter(client, 'mqtt', 'retention.ms', String(365 * 86_400_000));
  assert.equal(await size(), 0);
  for (const [entry, expected] of [[{ qos0: true }, GIB] as const, [{ retention_time: '365d' }, 0] as const]) {
    await own.stop();
    own.set(`streams=${JSON.stringify([{ name: 'mqtt', ...entry }])}`);
    await own.start();
    assert.equal(await size(), expected);
  }
});

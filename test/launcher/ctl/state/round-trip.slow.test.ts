import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect } from 'amqplib';
import kafkajs from 'kafkajs';
import { STATE_FORMS } from '../../../../src/admin/questions/state-forms.js';
import { LIMIT_FIELDS } from '../../../../src/launcher/ctl/state/limits.js';
import { type Ended, read, run, said } from '../../../clients/run-ctl.js';
import { runServer } from '../../../durability/restore-runs.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { fileWith } from '../../../harness/remote-ctl.js';

const store = mkdtempSync(join(tmpdir(), 'robustmq-state-'));
const STREAMS = [
  { name: 'safety', filters: ['plant/+/alarm'], priority: -1 },
  { name: 'readings', filters: ['plant/#'] },
];
const [original, copy] = [0, 1].map(
  () =>
    new BrokerProcess({
      settings: [
        ...['kafka', 'amqp'].flatMap((protocol) => [`${protocol}.tcp.enabled=true`, `${protocol}.tcp.port=0`]),
        `storage.remote.url=file://${mkdtempSync(join(store, 'store-'))}`,
      ],
    }),
);

before(() => Promise.all([original.start(), copy.start()]));
after(async () => {
  await Promise.all([original.dispose(), copy.dispose()]);
  rmSync(store, { recursive: true });
});

function apply(broker: BrokerProcess, tenants: object, ...flags: string[]): Promise<Ended> {
  return run(broker, 'state', 'apply', fileWith(JSON.stringify({ version: 1, tenants })), ...flags);
}

async function withAdmin<Result>(broker: BrokerProcess, use: (admin: kafkajs.Admin) => Promise<Result>): Promise<Result> {
  const admin = new kafkajs.Kafka({ brokers: [`127.0.0.1:${broker.portOf('kafka.tcp')}`], logLevel: kafkajs.logLevel.NOTHING }).admin();
  await admin.connect();
  return await use(admin).finally(() => admin.disconnect());
}

test('state: a copy describes each Kafka topic as the original does', async () => {
  const topics = [
    'cleanup.policy=compact,delete retention.ms=-1',
    'cleanup.policy=delete,compact retention.ms=5000',
    'cleanup.policy=compact retention.ms=-1',
    'cleanup.policy=compact retention.ms=1000 retention.bytes=4096 delete.retention.ms=0',
    'cleanup.policy= retention.ms=1000',
    'retention.ms=0 retention.bytes=0',
    'retention.ms=9223372036854775807 retention.bytes=9223372036854775807 delete.retention.ms=9223372036854775807',
    'retention.ms=1234567 retention.bytes=-5 max.message.bytes=2048 segment.ms=1000',
    'local.retention.ms=-2 local.retention.bytes=0',
    'remote.storage.enable=true',
    'remote.storage.enable=true retention.ms=-1 local.retention.ms=0 local.retention.bytes=1000',
    'remote.storage.enable=true remote.log.copy.disable=true',
    'remote.log.copy.disable=true',
  ].map((line, at) => ({
    topic: `topic-${at}`,
    numPartitions: 1,
    configEntries: line.split(' ').map((pair) => ({ name: pair.split('=')[0], value: pair.split('=')[1] })),
  }));
  const describe = async (admin: kafkajs.Admin): Promise<string[]> => {
    const resources = topics.map(({ topic }) => ({ type: kafkajs.ConfigResourceTypes.TOPIC, name: topic }));
    return (await admin.describeConfigs({ resources, includeSynonyms: false })).resources.flatMap(({ resourceName, configEntries }) =>
      configEntries.map(({ configName, configValue }) => `${resourceName} ${configName}=${configValue}`),
    );
  };
  await withAdmin(original, (admin) => admin.createTopics({ topics }));
  const exported = await said(original, 'state', 'export');
  await said(copy, 'state', 'apply', fileWith(exported));
  const described = await withAdmin(copy, describe);
  assert.deepEqual(described, await withAdmin(original, describe));
  assert.ok(described.includes('topic-0 cleanup.policy=compact,delete') && described.includes('topic-0 retention.ms=-1'));
  assert.equal(await said(copy, 'state', 'export'), exported);
  assert.equal(await said(copy, 'state', 'diff', fileWith(exported)), 'No changes.\n');

  const { topic_configs, ...fields } = (await read(copy, 'state', 'export')).tenants.default.streams['topic-0'];
  const withFields = (more: object): Promise<Ended> =>
    apply(copy, { default: { streams: { 'topic-0': { ...fields, ...more } } } }, '--yes');
  assert.equal((await withFields({})).out, 'No changes.\n', 'the export of an earlier version lacks these configs');
  for (const wrong of [
    { 'retention.ms': '5', 'cleanup.policy': 'compact,delete' },
    { 'cleanup.policy': 'delete' },
    { 'local.retention.ms': '5' },
  ])
    assert.match((await withFields({ topic_configs: wrong })).err, /follows from the stream's own settings/);
  assert.match((await withFields({ topic_configs, retention_time: '1d' })).err, /follows from the stream's own settings/);
});

test('state: the temporary queues of clients are neither exported nor pruned, but a file may name one', async (context) => {
  const connection = await connect(`amqp://127.0.0.1:${original.portOf('amqp.tcp')}`);
  context.after(() => connection.close());
  const channel = await connection.createChannel();
  const temporary = { durable: false, autoDelete: true };
  await channel.assertQueue('monitor', temporary);
  await channel.assertQueue('orders');
  await channel.assertExchange('shared', 'fanout', temporary);
  for (const exchange of ['amq.fanout', 'shared']) await channel.bindQueue('monitor', exchange, '');
  await channel.bindQueue('orders', 'shared', 'key');
  await channel.consume('monitor', () => {});
  const { tenants } = await read(original, 'state', 'export');
  const { queues, exchanges, bindings } = tenants.default;
  assert.deepEqual(
    [queues, Object.keys(exchanges), bindings],
    [{ orders: {} }, ['shared'], [{ source: 'shared', queue: 'orders', routing_key: 'key' }]],
  );
  assert.equal((await apply(original, tenants, '--prune')).out, 'No changes.\n');

  const named = { default: { queues: { monitor: { durable: false, auto_delete: true } } } };
  assert.match((await apply(copy, named)).err, /queue "monitor" is transient and auto-delete/);
  assert.equal((await apply(copy, named)).out, 'No changes.\n');
});

test('state: every number of a tenant or user is known as a limit', () => {
  for (const kind of ['tenants', 'users'] as const) {
    const numbers = Object.entries(STATE_FORMS[kind].parse({})).filter(([, value]) => typeof value === 'number');
    assert.deepEqual(LIMIT_FIELDS[kind], Object.fromEntries(numbers));
  }
});

test('state: raising or removing any limit needs a confirmation', async () => {
  const limits = (kind: 'tenants' | 'users', value: number): object =>
    Object.fromEntries(Object.keys(LIMIT_FIELDS[kind] ?? {}).map((field) => [field, value]));
  const withLimits = (value: number): object => {
    const [time, bytes] = [`${value}h`, `${value}GiB`];
    const kept = { retention_time: time, retention_bytes: bytes, local_retention_time: time, local_retention_bytes: bytes };
    const streams = { log: { tier: 'behind', retention_records: value, ...kept } };
    return { acme: { ...limits('tenants', value), users: { ann: limits('users', value) }, streams } };
  };
  assert.equal((await apply(copy, withLimits(1000))).code, 0);
  const known = await said(copy, 'state', 'export');
  const expectQuestion = async (tenants: object, pattern: RegExp, count: number): Promise<void> => {
    const { out, err } = await apply(copy, tenants);
    assert.equal(out.match(pattern)?.length, count, out + err);
    assert.match(err, /RMQ-1025/);
    assert.equal(await said(copy, 'state', 'export'), known);
  };
  await expectQuestion(withLimits(1001), /^Warning: .* the limit \w+ rises from/gm, 17);
  await expectQuestion({ acme: { queues: { jobs: {} } } }, /^Warning: tenant "acme": the limit \w+ of 1000 will be removed/gm, 10);
  const unlimited = { tier: 'behind', retention_time: '0s', local_retention_time: '0s', local_retention_bytes: '0B' };
  await expectQuestion({ acme: { ...limits('tenants', 1000), users: { ann: {} }, streams: { log: unlimited } } }, /will be removed/g, 7);
  assert.equal((await apply(copy, withLimits(1001), '--yes')).code, 0);
});

test('state: a new policy that takes queues away from a limiting one needs a confirmation', async () => {
  const short = { pattern: '^jobs', definition: { 'max-length': 10 } };
  assert.equal((await apply(copy, { rabbits: { queues: { jobs: {}, mail: {} }, policies: { short } } })).code, 0);
  const withPolicy = (pattern: string): Promise<Ended> =>
    apply(copy, { rabbits: { policies: { dead: { pattern, priority: 1, definition: { 'dead-letter-exchange': 'dead' } } } } });
  const { out, err } = await withPolicy('.*');
  assert.match(out, /queues such as "jobs" can lose max-length of the policy "short"/);
  assert.match(err, /RMQ-1025/);
  assert.equal((await withPolicy('^mail')).code, 0);
});

test('state: check warns of the hidden filters of any tenant', async () => {
  const streams = Object.fromEntries(STREAMS.map(({ name, ...fields }) => [name, fields]));
  assert.equal((await apply(copy, { plant: { streams } }, '--yes')).code, 0);
  const { out } = await runServer([`data_path=${copy.dataPath}`], 'check');
  assert.match(out, /tenant "plant": the filter "plant\/\+\/alarm" of stream "safety" is hidden/);
});

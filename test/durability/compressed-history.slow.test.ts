import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import kafkajs from 'kafkajs';
import mqtt from 'mqtt';
import { read, run, said } from '../clients/run-ctl.js';
import { HAS_KCAT } from '../cluster/faults/kcat-load.js';
import { BrokerProcess, brokerFolder } from '../harness/broker-process.js';
import { WITH_ROCKETMQ } from '../protocols/rocketmq/listeners.js';
import { dialPort, RemotingClient } from '../protocols/rocketmq/remoting-client.js';
import { messagesOf } from '../protocols/rocketmq/remoting-frames.js';
import { eventually, pass } from '../resilience/deadline.js';
import { clockOf, packData, unpackData } from './formats/archive.js';

const ARCHIVE = 'format-22-merged.gz';
const ARCHIVE_PATH = fileURLToPath(new URL(`../../../test/durability/formats/merged/${ARCHIVE}`, import.meta.url));
const skip = !HAS_KCAT && 'kcat is not installed';
const WAIT_MS = 60_000;
const PARTITIONS = 4;
const DEVICES = 20;
const COUNT = 6000;
const SETTINGS = ['kafka.tcp.enabled=true', 'kafka.tcp.port=0', 'journal.segment_age=2s', 'journal.groups=3', ...WITH_ROCKETMQ];

const topicOf = (number: number): string => `fleet/${number % DEVICES}/reading`;
const lineOf = (number: number): string => `${topicOf(number)} {"number":${number},"unit":"degrees Celsius","state":"running as usual"}`;
const linesOf = (from: number, to: number): string[] => Array.from({ length: to - from }, (_, at) => lineOf(from + at));

/** Sorts by topic, and keeps the order within each. */
function byTopic(lines: readonly string[]): string[] {
  return lines.toSorted((left, right) => left.split(' ')[0].localeCompare(right.split(' ')[0]));
}

async function publish(broker: BrokerProcess, from: number, to: number): Promise<void> {
  const client = await mqtt.connectAsync(broker.url, { reconnectPeriod: 0 });
  for (let first = from; first < to; first += 25) {
    const parts = linesOf(first, Math.min(to, first + 25)).map((line) => line.split(/ (.*)/));
    await Promise.all(parts.map(([topic, payload]) => client.publishAsync(topic, payload, { qos: 1 })));
  }
  await client.endAsync();
}

/** Connects a persistent session, and waits for this many messages. */
async function receive(broker: BrokerProcess, clientId: string, filter: string | null, count: number): Promise<string[]> {
  const client = mqtt.connect(broker.url, { clientId, clean: false, reconnectPeriod: 0 });
  const lines: string[] = [];
  client.on('message', (topic, payload) => lines.push(`${topic} ${payload}`));
  try {
    if (filter !== null) await client.subscribeAsync(filter, { qos: 1 });
    await eventually(`${clientId} has its messages`, () => lines.length >= count, WAIT_MS);
  } finally {
    await client.endAsync();
  }
  return byTopic(lines);
}

async function readWithKcat(broker: BrokerProcess): Promise<string[]> {
  const args = [
    '-C',
    '-b',
    `127.0.0.1:${broker.portOf('kafka.tcp')}`,
    '-t',
    'fleet',
    '-e',
    '-q',
    '-X',
    'check.crcs=true',
    '-f',
    '%p %o %T %h %k %s\n',
  ];
  const { stdout } = await promisify(execFile)('kcat', args, { maxBuffer: 2 ** 26, timeout: WAIT_MS });
  return stdout.trimEnd().split('\n').sort();
}

/** KafkaJS has no codec but gzip. */
async function readWithKafkaJs(broker: BrokerProcess): Promise<string[]> {
  const kafka = new kafkajs.Kafka({ brokers: [`127.0.0.1:${broker.portOf('kafka.tcp')}`], logLevel: kafkajs.logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId: 'readers', maxWaitTimeInMs: 100 });
  const lines: string[] = [];
  try {
    await consumer.subscribe({ topic: 'fleet', fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void lines.push(`${message.key} ${message.value}`) });
    await eventually('KafkaJS has all records', () => lines.length >= COUNT, WAIT_MS);
  } finally {
    await consumer.disconnect();
  }
  return byTopic(lines);
}

/** Each message has its position, which RocketMQ's clients take for its id. */
async function readWithRocketMq(broker: BrokerProcess): Promise<string[]> {
  const client = new RemotingClient(dialPort(broker.portOf('rocketmq.broker')));
  const lines: string[] = [];
  for (let queueId = 0; queueId < PARTITIONS; queueId += 1)
    for (let offset = 0; ;) {
      const response = await client.pull('readers', 'fleet', offset, { queueId });
      if (response.code !== 0) break;
      lines.push(...messagesOf(response).map(({ position, body }) => `${position} ${body}`));
      offset = Number(response.fields.nextBeginOffset);
    }
  client.close();
  return lines;
}

async function readWithSink(context: TestContext, broker: BrokerProcess): Promise<string[]> {
  const folder = brokerFolder(context, 'sink');
  await said(
    broker,
    'sink',
    'create',
    'files',
    '--to',
    `file://${folder}`,
    '--filter',
    'fleet/#',
    '--from',
    'earliest',
    '--option',
    'linger=100ms',
  );
  const rows = (): { topic: string; payload: unknown }[] =>
    readdirSync(folder)
      .filter((name) => !name.startsWith('.'))
      .sort()
      .flatMap((name) => readFileSync(join(folder, name), 'utf8').trimEnd().split('\n'))
      .map((line) => JSON.parse(line));
  await eventually('the sink has written all records', () => rows().length >= COUNT, WAIT_MS);
  return byTopic(rows().map(({ topic, payload }) => `${topic} ${JSON.stringify(payload)}`));
}

async function exported(broker: BrokerProcess, ...words: string[]): Promise<string[]> {
  const { code, out, err } = await run(broker, 'stream', ...words);
  assert.equal(code, 0, err);
  const records = out.split('\n').slice(0, -1);
  return byTopic(records.map((line) => JSON.parse(line)).map(({ key, value }) => `${key} ${value}`));
}

async function expectMqttReaders(broker: BrokerProcess): Promise<void> {
  const all = byTopic(linesOf(0, COUNT));
  assert.deepEqual(await receive(broker, 'sleeper', null, COUNT), all);
  assert.deepEqual(await receive(broker, 'viewer', '$replay/earliest/fleet/#', COUNT), all);
  assert.deepEqual(await receive(broker, 'page', '$replay/last/fleet/#', DEVICES), byTopic(linesOf(COUNT - DEVICES, COUNT)));
}

test('compressed history: every kind of reader gets the same records as before, also after a kill', { skip }, async (context) => {
  const settings = [...SETTINGS, 'journal.compression_rate=0'];
  const broker = new BrokerProcess({ settings });
  context.after(() => broker.dispose());
  await broker.start();
  await said(broker, 'stream', 'create', 'fleet', '--filters', 'fleet/#', '--partitions', String(PARTITIONS));
  await receive(broker, 'sleeper', 'fleet/#', 0);
  const times: string[] = [];
  for (const [from, to] of [
    [0, 2000],
    [2000, 4000],
    [4000, COUNT],
  ]) {
    await pass(5);
    times.push(new Date().toISOString());
    await publish(broker, from, to);
  }
  const before = [await readWithKcat(broker), await readWithRocketMq(broker)];
  assert.deepEqual([before[0].length, before[1].length], [COUNT, COUNT]);
  const plain = await read(broker, 'journal', 'usage');
  assert.equal(plain.uncompressedBytes, plain.streamsBytes);

  await broker.stop();
  broker.settings.push('journal.compression_rate=8MiB');
  await broker.start();
  const isCompressed = async (): Promise<boolean> => (await read(broker, 'journal', 'usage')).streamsBytes < plain.streamsBytes / 4;
  await eventually('the closed segments are compressed', isCompressed, WAIT_MS);
  await broker.kill();
  // With this variable the test makes the archive.
  if (process.env.MERGED_ARCHIVE) writeFileSync(process.env.MERGED_ARCHIVE, packData(broker.dataPath));
  await broker.start();

  assert.equal((await read(broker, 'journal', 'usage')).uncompressedBytes, plain.streamsBytes);
  assert.match(await said(broker, 'journal', 'usage'), /Streams, as stored +[\d.]+ KiB\nStreams, uncompressed +[\d.]+ [KM]iB\n/);
  assert.deepEqual([await readWithKcat(broker), await readWithRocketMq(broker)], before);
  const all = byTopic(linesOf(0, COUNT));
  assert.deepEqual(await readWithKafkaJs(broker), all);
  assert.deepEqual(await readWithSink(context, broker), all);
  await expectMqttReaders(broker);

  const day = linesOf(2000, 4000).filter((line) => line.startsWith('fleet/7/'));
  const range = ['--filter', 'fleet/7/#', '--from', times[1], '--until', times[2]];
  assert.deepEqual(await exported(broker, 'export', 'fleet', ...range), day);
  assert.deepEqual(await exported(broker, 'tail', 'fleet', '-o', 'json', ...range), day);
  assert.deepEqual(
    await exported(broker, 'tail', 'fleet', '-o', 'json', '--filter', '+/7/+', '--until', times[2], '-n', '3'),
    day.slice(-3),
  );
  const ask = { name: 'fleet', filter: 'fleet/7/#', from: times[1], until: times[2], limit: 30 };
  const listed: string[] = [];
  for (let page = { next: '', isEnd: false, items: [] as { topic: string; payload: { text: string } }[] }; !page.isEnd;) {
    page = (await broker.ask({ verb: 'ask', question: 'stream-record-list', ask: { ...ask, after: page.next } })) as typeof page;
    listed.push(...page.items.map(({ topic, payload }) => `${topic} ${payload.text}`));
  }
  assert.deepEqual(listed, day);
  for (const [words, message] of [
    [['--filter', 'a/#/b'], /Must be an MQTT topic filter/],
    [['--from', '1h', '--until', '2h'], /--until is earlier than --from/],
    [['--until', '5'], /add --partition/],
  ] as const)
    assert.match((await run(broker, 'stream', 'export', 'fleet', ...words)).err, message);

  await broker.stop();
  const verified = await run(broker, 'journal', 'verify');
  assert.equal(verified.code, 0, verified.out);
  assert.deepEqual(broker.warnings, []);
});

test('compressed history: a command, the settings file and Kafka set the same compression.type', async (context) => {
  const streams = 'streams=[{"name": "filed", "compression": "uncompressed"}]';
  const broker = new BrokerProcess({ settings: [...SETTINGS, streams] });
  context.after(() => broker.dispose());
  await broker.start();
  await said(broker, 'stream', 'create', 'made', '--compression', 'zstd');
  const admin = new kafkajs.Kafka({ brokers: [`127.0.0.1:${broker.portOf('kafka.tcp')}`], logLevel: kafkajs.logLevel.NOTHING }).admin();
  const types = async (): Promise<string[]> => {
    const resources = ['filed', 'made'].map((name) => ({
      type: kafkajs.ConfigResourceTypes.TOPIC,
      name,
      configNames: ['compression.type'],
    }));
    const answer = await admin.describeConfigs({ resources, includeSynonyms: false });
    return answer.resources.map(({ configEntries }) => configEntries[0].configValue);
  };
  try {
    await said(broker, 'stream', 'change', 'made', '--retention-time', '1d');
    assert.deepEqual(await types(), ['uncompressed', 'zstd']);
    assert.match(await said(broker, 'stream', 'describe', 'made'), /Compression:? +zstd/);
    await said(broker, 'stream', 'change', 'made', '--compression', 'producer');
    assert.deepEqual(await types(), ['uncompressed', 'producer']);
  } finally {
    await admin.disconnect();
  }
});

test('formats: the merged segments of format 22 are read', async (context) => {
  const broker = new BrokerProcess({ settings: SETTINGS, environment: clockOf(ARCHIVE) });
  context.after(() => broker.dispose());
  unpackData(readFileSync(ARCHIVE_PATH), broker.dataPath);
  await broker.start();
  const { streamsBytes, uncompressedBytes } = await read(broker, 'journal', 'usage');
  assert.ok(streamsBytes < uncompressedBytes / 4);
  await expectMqttReaders(broker);
});

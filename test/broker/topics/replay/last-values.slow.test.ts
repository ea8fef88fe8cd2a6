import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import mqtt from 'mqtt';
import { said } from '../../../clients/run-ctl.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { eventually } from '../../../resilience/deadline.js';

const WAIT_MS = 60_000;

async function start(context: TestContext, ...settings: string[]): Promise<BrokerProcess> {
  const broker = new BrokerProcess({ settings });
  context.after(() => broker.dispose());
  await broker.start();
  await said(broker, 'stream', 'create', 'fleet', '--filters', 'fleet/#', '--partitions', '1');
  return broker;
}

async function publish(broker: BrokerProcess, count: number, topicOf: (number: number) => string): Promise<void> {
  const client = await mqtt.connectAsync(broker.url, { reconnectPeriod: 0 });
  for (let first = 0; first < count; first += 500) {
    const numbers = Array.from({ length: Math.min(500, count - first) }, (_, at) => first + at);
    await Promise.all(numbers.map((number) => client.publishAsync(topicOf(number), String(number), { qos: 1 })));
  }
  await client.endAsync();
}

/** The last values, which end with that of the topic that was published to last. */
async function lastValues(broker: BrokerProcess, filter: string, finalTopic: string): Promise<string[]> {
  const client = await mqtt.connectAsync(broker.url, { reconnectPeriod: 0 });
  const lines: string[] = [];
  client.on('message', (topic, payload) => lines.push(`${topic} ${payload}`));
  await client.subscribeAsync(`$replay/last/${filter}`, { qos: 0 });
  await eventually('the last values have come', () => lines.at(-1)?.startsWith(`${finalTopic} `) === true, WAIT_MS);
  await client.endAsync();
  return lines;
}

test('last values: a topic that has been silent for long keeps its value across a kill, until its stream is deleted', async (context) => {
  const broker = await start(context);
  await publish(broker, 40_000, (number) => (number < 2 ? 'fleet/silent' : `fleet/busy/${number % 2}`));
  const expected = ['fleet/silent 1', 'fleet/busy/0 39998', 'fleet/busy/1 39999'];
  assert.deepEqual(await lastValues(broker, 'fleet/#', 'fleet/busy/1'), expected);
  await broker.kill();
  await broker.start();
  assert.deepEqual(await lastValues(broker, 'fleet/#', 'fleet/busy/1'), expected);
  assert.deepEqual(await lastValues(broker, '+/+', 'fleet/silent'), expected.slice(0, 1));
  await said(broker, 'stream', 'delete', 'fleet', '--yes');
  await publish(broker, 1, () => 'fleet/new');
  assert.deepEqual(await lastValues(broker, 'fleet/#', 'fleet/new'), ['fleet/new 0']);
});

test('last values: of more topics than an answer takes, the newest come', async (context) => {
  const broker = await start(context);
  await publish(broker, 52_000, (number) => `fleet/${number}`);
  const lines = await lastValues(broker, 'fleet/+', 'fleet/51999');
  assert.deepEqual([lines.length, lines.includes('fleet/0 0')], [50_000, false]);
});

test('last values: beyond their memory, old topics are left out with a warning', async (context) => {
  const broker = await start(context, 'mqtt.last_values_bytes=1MiB');
  await publish(broker, 10_000, (number) => `fleet/${number}`);
  const lines = await lastValues(broker, 'fleet/+', 'fleet/9999');
  assert.ok(lines.length > 2000 && lines.length < 4000, `${lines.length} topics`);
  assert.ok(!lines.includes('fleet/0 0') && lines.filter((line) => line.startsWith('fleet/99')).length > 90);
  assert.deepEqual(
    broker.warnings.map(({ event }) => event),
    ['replay.last-values-full'],
  );
  // Each shard has partitions of the default stream, so one of them shares its memory with the full one.
  await publish(broker, 300, (number) => `other/${number}`);
  const client = await mqtt.connectAsync(broker.url, { reconnectPeriod: 0 });
  context.after(() => client.end(true));
  const topics = new Set<string>();
  client.on('message', (topic) => topics.add(topic));
  await client.subscribeAsync('$replay/last/other/+', { qos: 0 });
  await eventually('the smaller partitions keep all their topics', () => topics.size === 300, WAIT_MS);
});

test('last values: a viewer that has caught up gets the first message of a stream that is created later', async (context) => {
  const broker = await start(context);
  await publish(broker, 1, () => 'fleet/old');
  const client = await mqtt.connectAsync(broker.url, { reconnectPeriod: 0 });
  context.after(() => client.end(true));
  const topics: string[] = [];
  client.on('message', (topic) => topics.push(topic));
  await client.subscribeAsync('$replay/last/+/+', { qos: 0 });
  await eventually('the last value has come', () => topics.length === 1, WAIT_MS);
  await said(broker, 'stream', 'create', 'later', '--filters', 'later/#', '--partitions', '1');
  await publish(broker, 1, () => 'later/new');
  await eventually('the new message has come', () => topics.length === 2, WAIT_MS);
  assert.deepEqual(topics, ['fleet/old', 'later/new']);
});

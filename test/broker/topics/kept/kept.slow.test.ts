import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { RawClient } from '../../../clients/raw-client.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { ctlAt } from '../../../harness/cluster-node.js';
import { eventually } from '../../../resilience/deadline.js';

const SMALL = ['runtime.shards=3', 'mqtt.sleep_after=0', 'journal.segment_bytes=1MiB', 'http.enabled=true', 'http.port=0'];

function logged(broker: BrokerProcess, name: string): unknown[] {
  return broker.log.filter(({ event }) => event === name);
}

async function start(context: TestContext, ...settings: string[]): Promise<BrokerProcess> {
  const broker = await BrokerProcess.start(context, ...SMALL, ...settings);
  await ctlAt(broker.dataPath, 'stream', 'create', 'fleet', '--filters', 'fleet/#', '--partitions', '1', '--retention-bytes', '256KiB');
  return broker;
}

function connect(context: TestContext, broker: BrokerProcess, clientId: string, clean = false): Promise<RawClient> {
  return RawClient.connect(context, broker.url, { clientId, clean, properties: { sessionExpiryInterval: 600 } });
}

async function sleepOn(context: TestContext, broker: BrokerProcess, clientId: string, topic: string): Promise<void> {
  const client = await connect(context, broker, clientId);
  client.say({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic, qos: 1 }] });
  await client.hear('suback');
  client.say({ cmd: 'disconnect' });
  await client.closed();
}

async function publish(context: TestContext, broker: BrokerProcess, topic: string, payloads: readonly (string | Buffer)[]): Promise<void> {
  const client = await RawClient.connect(context, broker.url);
  for (const [at, payload] of payloads.entries()) assert.ok((await client.publish({ topic, payload }, at + 1)) < 0x80);
}

/** Publishes telemetry until the segments with all earlier records have been removed. */
async function pushOut(context: TestContext, broker: BrokerProcess): Promise<void> {
  const removed = (): number => logged(broker, 'journal.segment-removed').length;
  const before = removed();
  await publish(context, broker, 'fleet/meter', new Array(100).fill(Buffer.alloc(50_000)));
  await eventually('segments are removed', () => removed() >= before + 3);
}

async function received(context: TestContext, broker: BrokerProcess, clientId: string, topic: string): Promise<string[]> {
  const client = await connect(context, broker, clientId);
  await publish(context, broker, topic, ['live']);
  await client.until(() => client.publishes.some(({ payload }) => String(payload) === 'live'), 'the live message');
  return client.publishes.slice(0, -1).map(({ payload }) => String(payload));
}

async function metric(broker: BrokerProcess, name: string): Promise<number> {
  const lines = (await (await fetch(`http://127.0.0.1:${broker.portOf('http')}/metrics`)).text())
    .split('\n')
    .filter((line) => line.startsWith(name));
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

function dropped(broker: BrokerProcess, reason: string): Promise<number> {
  return metric(broker, `robustmq_messages_dropped_total{protocol="mqtt",reason="${reason}"`);
}

for (const [indexes, settings] of [
  ['its own index', []],
  ['a shared index', ['mqtt.filter_shapes_from=0', 'mqtt.filter_indexes_max=0']],
] as const)
  test(`kept records: with ${indexes}, a sleeper and a shared queue outlast telemetry and a kill, and the room is freed`, async (context) => {
    const broker = await start(context, ...settings);
    const large = 'x'.repeat(900_000);
    await sleepOn(context, broker, 'device', 'fleet/7/commands');
    await sleepOn(context, broker, 'worker', '$share/workers/fleet/jobs');
    await publish(context, broker, 'fleet/7/commands', ['open', large]);
    await publish(context, broker, 'fleet/jobs', ['job']);
    await pushOut(context, broker);
    await publish(context, broker, 'fleet/7/commands', ['close']);
    await broker.kill();
    await broker.start();
    await eventually('the copies are counted', async () => (await metric(broker, 'robustmq_kept_bytes')) > large.length);
    assert.deepEqual(await received(context, broker, 'device', 'fleet/7/commands'), ['open', large, 'close']);
    assert.deepEqual(await received(context, broker, 'worker', 'fleet/jobs'), ['job']);
    assert.equal(await dropped(broker, 'retention'), 0);
    await ctlAt(broker.dataPath, 'session', 'delete', 'device', '--yes');
    await eventually('the large copy is freed', async () => (await metric(broker, 'robustmq_kept_bytes')) < 1000, 30_000);
  });

test('kept records: what has no room shows while the device sleeps, and is counted when it returns or ends', async (context) => {
  const broker = await start(context, 'mqtt.kept_bytes_max=0');
  for (const name of ['returns', 'ends']) {
    await sleepOn(context, broker, name, `fleet/${name}`);
    await publish(context, broker, `fleet/${name}`, ['a', 'b', 'c']);
  }
  await pushOut(context, broker);
  await publish(context, broker, 'fleet/ends', ['waits']);
  assert.equal(await metric(broker, 'robustmq_kept_refused_total'), 6);
  assert.equal(logged(broker, 'session.messages-not-kept').length, 1);
  assert.match(await ctlAt(broker.dataPath, 'session', 'show', 'returns'), /Dropped +3\n[\s\S]*Gap +3/);
  assert.match(
    await ctlAt(broker.dataPath, 'explain', '--client', 'returns', '--topic', 'fleet/returns'),
    /3 messages were deleted from the log/,
  );
  assert.deepEqual(await received(context, broker, 'returns', 'fleet/returns'), []);
  assert.match(await ctlAt(broker.dataPath, 'session', 'show', 'returns'), /Dropped +3\n[\s\S]*Gap +3/);
  assert.equal(await dropped(broker, 'retention'), 3);
  await connect(context, broker, 'ends', true);
  await eventually('the ended session is counted', async () => (await dropped(broker, 'retention')) === 6);
  assert.equal(await dropped(broker, 'session-ended'), 1);
});

for (const [cause, command] of [
  ['a limit of age', ['stream', 'change', 'fleet', '--retention-time', '1s']],
  ['the deletion of the stream', ['stream', 'delete', 'fleet', '--yes']],
] as const)
  test(`kept records: ${cause} deletes them too, and that is counted`, async (context) => {
    const broker = await start(context);
    await sleepOn(context, broker, 'device', 'fleet/commands');
    await publish(context, broker, 'fleet/commands', ['a', 'b']);
    await pushOut(context, broker);
    await eventually('the copies are counted', async () => (await metric(broker, 'robustmq_kept_bytes')) > 0);
    await ctlAt(broker.dataPath, ...command);
    await eventually('the copies are freed', async () => (await metric(broker, 'robustmq_kept_bytes')) === 0, 30_000);
    assert.deepEqual(await received(context, broker, 'device', 'fleet/commands'), []);
    assert.equal(await dropped(broker, 'retention'), 2);
  });

test('kept records: an offline back end keeps about its limit, and an alarm says that the room is nearly used up', async (context) => {
  const broker = await start(context, 'mqtt.kept_bytes_max=950KiB', 'mqtt.queue_messages_max=10', 'mqtt.queue_overflow=drop-newest');
  await sleepOn(context, broker, 'back-end', 'fleet/meter');
  await pushOut(context, broker);
  await eventually('the copies are counted', async () => (await metric(broker, 'robustmq_kept_bytes')) > 10 * 50_000);
  assert.ok((await metric(broker, 'robustmq_kept_bytes')) < 25 * 50_000);
  await eventually('the alarm comes', () => JSON.stringify(logged(broker, 'alarm.activated')).includes('mqtt.kept_bytes_max'), 60_000);
  assert.equal((await received(context, broker, 'back-end', 'fleet/meter')).length, 10);
  assert.equal((await dropped(broker, 'retention')) + (await dropped(broker, 'queue-full')), 90);
});

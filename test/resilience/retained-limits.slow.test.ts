import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import mqtt from 'mqtt';
import { RawClient } from '../clients/raw-client.js';
import { read, said } from '../clients/run-ctl.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { eventually } from './deadline.js';

const SHARDS = 3;

/** Publishes to the topics `from` to `to`, and returns the number of retained messages afterwards. */
async function retain(context: TestContext, broker: BrokerProcess, from: number, to: number): Promise<number> {
  const client = await mqtt.connectAsync(broker.url, { reconnectPeriod: 0 });
  context.after(() => client.end(true));
  for (let device = from; device < to; device += 1) await client.publishAsync(`devices/${device}/state`, 'on', { qos: 1, retain: true });
  return (await read(broker, 'mqtt', 'retained', 'list', '--limit', '1000')).items.length;
}

test('retained limits: the shards reach the limit of the node together, also after a restart', async (context) => {
  const broker = await BrokerProcess.start(context, `runtime.shards=${SHARDS}`, 'mqtt.retained_messages_max=200');
  assert.equal(await retain(context, broker, 0, 200), 200);
  assert.equal(await retain(context, broker, 200, 230), 200);
  await broker.stop();
  broker.set('mqtt.retained_messages_max=210');
  await broker.start();
  assert.equal(await retain(context, broker, 200, 230), 210);
});

test('retained limits: the shards reach the quota of a tenant together, and deletions make room on all of them', async (context) => {
  const broker = await BrokerProcess.start(context, `runtime.shards=${SHARDS}`);
  await said(broker, 'tenant', 'set', 'default', '--retained', '50');
  assert.equal(await retain(context, broker, 0, 50), 50);
  assert.equal(await retain(context, broker, 50, 70), 50);
  await said(broker, 'mqtt', 'retained', 'clear', 'devices/7/state', '--yes');
  assert.equal(await retain(context, broker, 70, 90), 50);
});

for (const collectRate of [0, 1])
  test(`retained limits: exactly the publishes that are not retained are refused, with a collect rate of ${collectRate}`, async (context) => {
    const limits = ['mqtt.retained_messages_max=10', `mqtt.retained_collect_rate=${collectRate}`];
    const broker = await BrokerProcess.start(context, `runtime.shards=${SHARDS}`, ...limits);
    const [client, reader] = [await RawClient.connect(context, broker.url), await RawClient.connect(context, broker.url)];
    await reader.subscribe('devices/#', 0);
    const topics = Array.from({ length: 30 }, (_, device) => `devices/${device}`);
    const codes = await Promise.all(topics.map((topic, at) => client.publish({ topic, retain: true, payload: 'on' }, at + 1)));
    const kept = (await read(broker, 'mqtt', 'retained', 'list')).items.map(({ topic }: { topic: string }) => topic);
    assert.deepEqual(
      codes,
      topics.map((topic) => (kept.includes(topic) ? 0 : 0x97)),
    );
    assert.ok(kept.length >= 10 && kept.length < 10 + SHARDS);
    await reader.until(() => reader.count('publish') === topics.length, 'all messages are delivered');
    assert.equal(await client.publish({ topic: kept[0], retain: true, payload: 'replaced' }, 31), 0);
    assert.equal(await client.publish({ topic: 'devices/new', retain: true, payload: '' }, 32), 0);
    assert.equal(await client.publish({ topic: 'devices/new', retain: true, payload: 'on', qos: 2 }, 1), 0x97);
    await client.publish({ topic: 'devices/new', payload: 'on', qos: 2 }, 1);
    await reader.until(() => reader.count('publish') === topics.length + 4, 'the packet identifier of the refusal is free');
    const persistent = await RawClient.connect(context, broker.url, { clientId: 'p', properties: { sessionExpiryInterval: 60 } });
    assert.equal(await persistent.publish({ topic: 'devices/new', retain: true, payload: 'on', qos: 2 }, 1), 0);
  });

test('retained limits: far from the limit of their number, a publisher still hears that its payload is too large', async (context) => {
  const broker = await BrokerProcess.start(context, 'mqtt.retained_payload_bytes_max=100');
  const client = await RawClient.connect(context, broker.url);
  await client.subscribe('#', 0);
  const codes = [10, 200, 10].map((length, at) => client.publish({ topic: `t/${at}`, retain: true, payload: 'x'.repeat(length) }, at + 1));
  assert.deepEqual(await Promise.all(codes), [0, 0x97, 0]);
});

test('retained limits: a bridge is not refused, so it carries a message that is not retained once', async (context) => {
  const remote = await BrokerProcess.start(context, `runtime.shards=${SHARDS}`);
  const bridges = [{ name: 'hq', url: remote.url, topics: [{ direction: 'in', filter: 'devices/#', qos: 1 }] }];
  const limits = ['mqtt.retained_messages_max=1'];
  const broker = await BrokerProcess.start(context, `runtime.shards=${SHARDS}`, `mqtt.bridges=${JSON.stringify(bridges)}`, ...limits);
  await eventually('the bridge runs', async () => (await read(broker, 'ask', 'bridge-list')).items[0]?.state === 'running');
  const [client, reader] = [await RawClient.connect(context, remote.url), await RawClient.connect(context, broker.url)];
  await reader.subscribe('devices/#', 0);
  for (const id of [1, 2, 3]) await client.publish({ topic: `devices/${id}`, retain: true, payload: 'on' }, id);
  await eventually('the bridge has carried all', async () => (await read(broker, 'ask', 'bridge-list')).items[0].received === 3);
  await reader.until(() => reader.count('publish') >= 3, 'all messages are delivered');
  assert.equal(reader.count('publish'), 3);
  assert.equal((await read(broker, 'mqtt', 'retained', 'list')).items.length, 1);
});

test('limit alarms: they come before a limit of the node or a tenant is reached, and end when there is room', async (context) => {
  const broker = await BrokerProcess.start(context, `runtime.shards=${SHARDS}`, 'mqtt.retained_messages_max=50', 'alarms.hold=0s');
  const alarms = async (): Promise<string[]> =>
    (await read(broker, 'alarm', 'list')).items.flatMap(({ name, message }: { name: string; message: string }) =>
      name === 'limit-near' ? [message] : [],
    );
  await said(broker, 'tenant', 'set', 'default', '--retained', '48', '--connections', '1', '--sessions', '100');
  const client = await mqtt.connectAsync(broker.url, { reconnectPeriod: 0 });
  context.after(() => client.end(true));
  for (let device = 0; device < 46; device += 1) await client.publishAsync(`devices/${device}`, 'on', { qos: 1, retain: true });
  const expected = [
    'mqtt.retained_messages_max: 46 of 50 are in use',
    'quota connections of tenant "default": 1 of 1 are in use',
    'quota retained of tenant "default": 46 of 48 are in use',
  ];
  await eventually('the alarms are raised', async () => isDeepStrictEqual(await alarms(), expected));
  await client.endAsync();
  await said(broker, 'mqtt', 'retained', 'clear', '#', '--yes');
  await eventually('the alarms have ended', async () => (await alarms()).length === 0);
});

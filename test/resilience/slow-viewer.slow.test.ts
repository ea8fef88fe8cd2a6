import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { USER_PUT } from '../../src/admin/questions/mqtt-access.js';
import { HEARTBEAT, JOIN_GROUP, SYNC_GROUP } from '../../src/protocols/kafka/messages/groups.js';
import { ALTER_CLIENT_QUOTAS } from '../../src/protocols/kafka/messages/quotas.js';
import { PRODUCE } from '../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../src/protocols/kafka/messages/topics.js';
import { RawClient } from '../clients/raw-client.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { batchOf, metadataOf, produceOf } from '../protocols/kafka/requests.js';
import { loggedIn, withUsers } from '../protocols/kafka/users.js';
import { eventually, pass } from './deadline.js';

/** Subscribes to all devices, and acknowledges each message after `delayMs`. */
async function subscriber(context: TestContext, url: string, delayMs: number): Promise<RawClient> {
  const client = await RawClient.connect(context, url, delayMs === 0 ? {} : { properties: { receiveMaximum: 1 } });
  await client.subscribe('devices/#', 1);
  client.onPacket = (packet) => {
    if (packet.cmd === 'publish') setTimeout(() => client.say({ cmd: 'puback', messageId: packet.messageId ?? 0 }), delayMs).unref();
  };
  return client;
}

function burst(device: RawClient, count: number, topic = 'devices/heat'): void {
  for (let messageId = 1; messageId <= count; messageId += 1)
    device.say({ cmd: 'publish', topic, payload: 'x', qos: 1, messageId, dup: false, retain: false });
}

/** The counters are renewed once a second, so this waits until they include the last publish. */
async function pausesAfter(broker: BrokerProcess, published: number): Promise<number> {
  const total = async (name: string): Promise<number> =>
    (await broker.counters()).node.shards.reduce((sum, { mqtt }) => sum + (mqtt?.[name] ?? 0), 0);
  await eventually('all publishes are counted', async () => (await total('publishesIn')) >= published);
  return await total('publishersPaused');
}

for (const shards of [1, 3])
  test(`slow viewer: beside two back ends that keep up, it pauses no device (${shards} shards)`, async (context) => {
    const broker = await BrokerProcess.start(context, `runtime.shards=${shards}`, 'mqtt.queue_messages_max=1000');
    // Shards take connections in turns, so the viewer is alone on its shard.
    const backEnds = [await subscriber(context, broker.url, 0), await subscriber(context, broker.url, 0)];
    await subscriber(context, broker.url, 20);
    const devices = [];
    for (let number = 0; number < 6; number += 1) devices.push(await RawClient.connect(context, broker.url));
    await Promise.all(
      devices.map(async (device) => {
        for (let messageId = 1; messageId <= 100; messageId += 1) await device.publish({ topic: 'devices/heat', qos: 1 }, messageId);
      }),
    );
    for (const backEnd of backEnds) await backEnd.until(() => backEnd.count('publish') === 600, 'all messages');
    assert.equal(await pausesAfter(broker, 600), 0);
  });

test('slow viewer: as the only subscriber it pauses a device, whose pings are answered before its queue is empty', async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=1'); // One shard: the device must wait for the viewer itself.
  const viewer = await subscriber(context, broker.url, 30);
  const device = await RawClient.connect(context, broker.url, { keepalive: 2 });
  burst(device, 1000);
  await device.until(() => device.count('puback') === 1000, 'all acknowledgements');
  for (let pings = 1; pings <= 4; pings += 1) {
    burst(device, 1);
    device.say({ cmd: 'pingreq' });
    await device.until(() => device.count('pingresp') === pings, 'the response to a ping');
  }
  assert.ok(viewer.count('publish') < 1000, 'the viewer still lags');
  assert.ok((await pausesAfter(broker, 1004)) > 0);
});

test('slow viewer: as the only subscriber of many devices it gets all their messages', async (context) => {
  // One shard: the devices must wait for the viewer itself.
  const broker = await BrokerProcess.start(context, 'runtime.shards=1', 'mqtt.queue_messages_max=1000');
  const viewer = await subscriber(context, broker.url, 1);
  const devices = [];
  for (let number = 0; number < 50; number += 1) devices.push(await RawClient.connect(context, broker.url));
  await Promise.all(
    devices.map(async (device) => {
      for (let messageId = 1; messageId <= 40; messageId += 1) await device.publish({ topic: 'devices/heat', qos: 1 }, messageId);
    }),
  );
  await viewer.until(() => viewer.count('publish') === 2000, 'all messages');
});

test('slow viewer: a device does not wait for a queue that the publishers of another topic keep growing', async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=1'); // One shard: the device must wait for the viewer itself.
  await subscriber(context, broker.url, 3);
  const backEnd = await RawClient.connect(context, broker.url);
  await backEnd.subscribe('devices/other', 0);
  const other = await RawClient.connect(context, broker.url);
  const timer = setInterval(() => burst(other, 10, 'devices/other'), 10);
  context.after(() => clearInterval(timer));
  const device = await RawClient.connect(context, broker.url, { keepalive: 0 });
  await other.until(() => other.count('puback') > 200, 'a queue at the viewer');
  for (let messageId = 1; messageId <= 3; messageId += 1) await device.publish({ topic: 'devices/heat', qos: 1 }, messageId);
  assert.ok((await pausesAfter(broker, 20)) > 0);
});

test('paused reading: it does not count against the keep-alive of MQTT, but the silence after it does', async (context) => {
  const broker = await BrokerProcess.start(context, 'mqtt.limits.client.messages_per_second=10');
  const device = await RawClient.connect(context, broker.url, { keepalive: 1 });
  const beganMs = performance.now();
  device.socket.cork();
  burst(device, 50);
  device.socket.uncork();
  await device.until(() => device.count('puback') > 0, 'the first acknowledgement');
  await pass(300);
  device.say({ cmd: 'pingreq' });
  await device.hear('pingresp');
  assert.ok(performance.now() - beganMs > 2000, 'the pause was longer than the keep-alive allows');
  assert.equal((await device.hear('disconnect')).reasonCode, 0x8d);
});

test('paused reading: a Kafka consumer that a quota holds for longer than its session stays in its consumer group', async () => {
  const { operator, port } = await withUsers();
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const [root, alice] = [await loggedIn(port, 'root'), await loggedIn(port, 'alice')];
  await root.ask(METADATA, 12, metadataOf(['held'], true));
  const entity = [{ entityType: 'user', entityName: 'alice' }];
  const ops = [{ key: 'producer_byte_rate', value: 1000, remove: false }];
  await root.ask(ALTER_CLIENT_QUOTAS, 1, { entries: [{ entity, ops }], validateOnly: false });
  const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }];
  const joining = { groupId: 'held', sessionTimeoutMs: 6000, rebalanceTimeoutMs: 6000, memberId: '', protocolType: 'test', protocols };
  const { generationId, memberId } = await alice.ask(JOIN_GROUP, 3, joining);
  const member = { groupId: 'held', generationId, memberId };
  await alice.ask(SYNC_GROUP, 2, { ...member, assignments: [] });
  assert.equal((await alice.ask(HEARTBEAT, 2, member)).errorCode, 0);
  const { throttleTimeMs } = await alice.ask(PRODUCE, 9, produceOf('held', 0, batchOf('x'.repeat(9000))));
  assert.ok(throttleTimeMs > 7000, `${throttleTimeMs} ms`);
  assert.equal((await alice.ask(HEARTBEAT, 2, member)).errorCode, 0);
  for (const client of [root, alice]) client.close();
});

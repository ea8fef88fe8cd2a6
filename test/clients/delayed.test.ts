import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { RawClient } from './raw-client.js';
import { urlOf } from './running-broker.js';
import { sharedBroker } from './shared-broker.js';

/* Messages that are published later. */

const KEPT = { sessionExpiryInterval: 3600 };
const SLACK_MS = 20_000;

async function reader(context: TestContext, url: string, clientId = 'reader'): Promise<RawClient> {
  return await RawClient.connect(context, url, { clientId, clean: false, properties: KEPT });
}

test('delayed: a message comes not before its time, with its QoS, payload and properties, and its expiry counts from then', async (context) => {
  const broker = await sharedBroker();
  const client = await reader(context, urlOf(broker));
  await client.subscribe('later/#', 2);
  const publisher = await RawClient.connect(context, urlOf(broker));
  const beganMs = Date.now();
  const properties = { messageExpiryInterval: 100, contentType: 'text/plain', userProperties: { a: 'b' }, responseTopic: 'r' };
  assert.equal(await publisher.publish({ topic: '$delayed/2/later/two', payload: 'second', qos: 2, properties }, 1), 0);
  assert.equal(await publisher.publish({ topic: '$delayed/1/later/one', payload: 'first', retain: true }, 2), 0);
  await client.until(() => client.publishes.length === 2, 'both', 2_000 + SLACK_MS);
  assert.ok(Date.now() - beganMs >= 2_000, 'not before its time');
  const [first, second] = client.publishes;
  assert.deepEqual([first.topic, String(first.payload), first.qos], ['later/one', 'first', 1]);
  assert.deepEqual([second.topic, String(second.payload), second.qos], ['later/two', 'second', 2]);
  assert.deepEqual({ ...second.properties?.userProperties }, { a: 'b' });
  assert.equal(second.properties?.contentType, 'text/plain');
  assert.equal(second.properties?.responseTopic, 'r');
  assert.ok(Number(second.properties?.messageExpiryInterval) >= 95, 'it has not aged while it waited');
  const late = await RawClient.connect(context, urlOf(broker));
  await late.subscribe('later/+', 1);
  const retained = await late.hear('publish');
  assert.deepEqual([retained.topic, retained.retain], ['later/one', true]);
});

test('delayed: what says no time or no topic, or is too late, is refused with 0x90, what is too much with 0x97', async (context) => {
  const broker = await sharedBroker('mqtt.delayed_messages_max=4', 'mqtt.delayed_max=60s');
  const client = await RawClient.connect(context, urlOf(broker));
  assert.equal(await client.publish({ topic: '$delayed/soon/t' }, 1), 0x90);
  assert.equal(await client.publish({ topic: '$delayed/5' }, 2), 0x90);
  assert.equal(await client.publish({ topic: '$delayed/61/t' }, 3), 0x90);
  const codes: number[] = [];
  for (let i = 0; i < 20; i += 1) codes.push(await client.publish({ topic: '$delayed/60/t', qos: i % 2 === 0 ? 1 : 2 }, i + 10));
  assert.equal(codes.filter((code) => code === 0).length, 4, 'one topic can use the whole limit');
  assert.ok(codes.every((code) => code === 0 || code === 0x97));
  const old = await RawClient.connect(context, urlOf(broker), {}, 4);
  old.say({ cmd: 'publish', topic: '$delayed/soon/t', payload: 'x', qos: 1, dup: false, retain: false, messageId: 1 });
  await old.closed();
  assert.equal(old.count('puback'), 0, 'never acknowledged and not kept');
});

test('delayed: a will may be delayed', async (context) => {
  const broker = await sharedBroker();
  const watcher = await RawClient.connect(context, urlOf(broker));
  await watcher.subscribe('wills', 1);
  const will = { topic: '$delayed/1/wills', payload: Buffer.from('gone'), qos: 1 as const, retain: false };
  const dying = await RawClient.connect(context, urlOf(broker), { will });
  const beganMs = performance.now();
  dying.socket.destroy();
  const heard = await watcher.hear('publish', SLACK_MS);
  assert.equal(String(heard.payload), 'gone');
  assert.ok(performance.now() - beganMs >= 990, 'after its delay');
});

test('delayed: QoS 2 messages that are sent again keep their place before the new ones behind them', async (context) => {
  const broker = await sharedBroker();
  const client = await reader(context, urlOf(broker));
  await client.subscribe('in/order', 0);
  const publisher = await reader(context, urlOf(broker), 'repeater');
  const payloads = ['1', '2', '3', '4', '5', '6'];
  publisher.socket.cork(); // One read has them all.
  const codes = payloads.map((payload, at) => publisher.publish({ topic: '$delayed/1/in/order', payload, qos: 2, dup: at < 3 }, at + 1));
  publisher.socket.uncork();
  assert.deepEqual(await Promise.all(codes), [0, 0, 0, 0, 0, 0]);
  await client.until(() => client.publishes.length === payloads.length, 'all', SLACK_MS);
  assert.deepEqual(
    client.publishes.map(({ payload }) => payload.toString()),
    payloads,
  );
});

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { IConnectPacket } from 'mqtt-packet';
import { levelHash } from '../../../../src/broker/topics/routes/level-hash.js';
import { RawClient } from '../../../clients/raw-client.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { eventually } from '../../../resilience/deadline.js';

const FLEET = ['runtime.shards=3', 'mqtt.sleep_after=0', 'mqtt.filter_shapes_from=0'];
const NUMBERS = Array.from({ length: 24 }, (_, number) => number);

interface Row {
  readonly clientId: string;
  readonly state: string;
  readonly waiting: number;
  readonly subscriptions: number;
  readonly behindMs: number | null;
}

function ask<Answer>(broker: BrokerProcess, question: string, fields: object): Promise<Answer> {
  return broker.ask({ verb: 'ask', question, ask: fields }) as Promise<Answer>;
}

function connect(context: TestContext, broker: BrokerProcess, number: number, fields: Partial<IConnectPacket> = {}): Promise<RawClient> {
  const properties = { sessionExpiryInterval: 600 };
  return RawClient.connect(context, broker.url, { clientId: `device-${number}`, clean: false, properties, ...fields });
}

async function putToSleep(context: TestContext, broker: BrokerProcess): Promise<void> {
  const one = async (number: number): Promise<void> => {
    const client = await connect(context, broker, number);
    const subscriptions = [`devices/${number}/commands/#`, `devices/${number}/config`].map((topic) => ({ topic, qos: 1 as const }));
    client.say({ cmd: 'subscribe', messageId: 1, subscriptions });
    await client.hear('suback');
    client.say({ cmd: 'disconnect' });
    await client.closed();
  };
  await Promise.all(NUMBERS.map(one));
}

async function publish(context: TestContext, broker: BrokerProcess, suffix: string, text: string, numbers = NUMBERS): Promise<void> {
  const client = await RawClient.connect(context, broker.url);
  for (const number of numbers)
    assert.ok((await client.publish({ topic: `devices/${number}/${suffix}`, payload: `${text} ${number}` }, number + 1)) < 0x80);
}

/** Each device must get these texts with its number, and then the next live message. */
async function expectOnWaking(context: TestContext, broker: BrokerProcess, texts: readonly string[]): Promise<void> {
  const clients = await Promise.all(NUMBERS.map((number) => connect(context, broker, number)));
  for (const client of clients) await client.until(() => client.publishes.length >= texts.length, 'the missed messages');
  await publish(context, broker, 'config', 'live');
  for (const [number, client] of clients.entries()) {
    await client.until(() => client.publishes.some(({ payload }) => String(payload).startsWith('live')), 'the live message');
    assert.deepEqual(
      client.publishes.map(({ payload }) => String(payload)),
      [...texts, 'live'].map((text) => `${text} ${number}`),
    );
  }
}

for (const [indexes, setting] of [
  ['its own index', 'mqtt.filter_indexes_max=1000'],
  ['a shared index', 'mqtt.filter_indexes_max=0'],
])
  test(`sleeping sessions: with ${indexes}, each gets exactly its messages after its topics have moved twice and a kill`, async (context) => {
    const broker = await BrokerProcess.start(context, ...FLEET, setting);
    await putToSleep(context, broker);
    await publish(context, broker, 'commands/open', 'first');
    await ask(broker, 'stream-create', { name: 'fleet', filters: ['devices/#'], partitions: 3 });
    await publish(context, broker, 'config', 'second');
    await ask(broker, 'stream-change', { name: 'fleet', partitions: 40 });
    await publish(context, broker, 'config', 'third');
    await publish(context, broker, 'telemetry', 'not subscribed');
    await broker.kill();
    await broker.start();
    await publish(context, broker, 'commands/close', 'fourth');
    await expectOnWaking(context, broker, ['first', 'second', 'third', 'fourth']);
  });

test('sleeping sessions: a new device does not get what its shape indexed before it subscribed, also after the topic moves back', async (context) => {
  const broker = await BrokerProcess.start(context, ...FLEET);
  const pioneer = await connect(context, broker, 99);
  await pioneer.subscribe('devices/99/config', 1);
  await publish(context, broker, 'config', 'too early');
  await ask(broker, 'stream-create', { name: 'fleet', filters: ['devices/#'], partitions: 3 });
  await putToSleep(context, broker);
  await ask(broker, 'stream-delete', { name: 'fleet' });
  await publish(context, broker, 'config', 'in time');
  await expectOnWaking(context, broker, ['in time']);
});

test('sleeping sessions: a start in a group for one filter does not bring the old records of another', async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3', 'mqtt.sleep_after=0', 'mqtt.filter_shapes_from=1');
  const subscribeAll = async (filterOf: (number: number) => string): Promise<void> => {
    for (const number of NUMBERS) {
      const client = await connect(context, broker, number);
      await client.subscribe(filterOf(number), 1);
      client.say({ cmd: 'disconnect' });
      await client.closed();
    }
  };
  await ask(broker, 'stream-create', { name: 'wide', filters: ['devices/#'], partitions: 128 });
  await (await connect(context, broker, 99)).subscribe('news', 1);
  const sender = await RawClient.connect(context, broker.url);
  // After 16 filters on each shard, the shape is watched in all groups. `news` is too rare for one.
  for (let number = 100; number < 200; number += 1) await (await connect(context, broker, number)).subscribe(`devices/${number}/config`, 1);
  await subscribeAll((number) => `devices/${number}/config`);
  await sender.publish({ topic: 'news', payload: 'old news' }, 1);
  await ask(broker, 'stream-create', { name: 'news', filters: ['news'], partitions: 1 });
  await subscribeAll(() => 'news');
  await ask(broker, 'stream-create', { name: 'other', partitions: 1 });
  await publish(context, broker, 'config', 'in time');
  await expectOnWaking(context, broker, ['in time']);
});

test('sleeping sessions: the limit of a queue counts no records of the devices that share its index', async (context) => {
  const broker = await BrokerProcess.start(context, ...FLEET, 'mqtt.filter_indexes_max=0', 'mqtt.queue_messages_max=3');
  const filterOf = (number: number): string => `devices/${number}/commands/#`;
  const bucketOf = (number: number): number => levelHash(filterOf(number), 0, filterOf(number).length, 0) & 8191;
  let neighbour = 1000;
  while (bucketOf(neighbour) !== bucketOf(0)) neighbour += 1;
  await ask(broker, 'stream-create', { name: 'fleet', filters: ['devices/#'], partitions: 1 });
  await putToSleep(context, broker);
  for (const text of ['dropped', 'a', 'b', 'c']) await publish(context, broker, 'commands/open', text, [0]);
  const sender = await RawClient.connect(context, broker.url);
  await Promise.all(
    Array.from({ length: 600 }, (_, at) => sender.publish({ topic: `devices/${neighbour}/commands/open`, payload: 'x' }, at + 1)),
  );
  const device = await connect(context, broker, 0);
  await device.until(() => device.publishes.length >= 3, 'three commands');
  assert.deepEqual(
    device.publishes.map(({ payload }) => String(payload)),
    ['a 0', 'b 0', 'c 0'],
  );
});

test('sleeping sessions: operators list, count, show, change and delete them', async (context) => {
  const broker = await BrokerProcess.start(context, ...FLEET);
  await putToSleep(context, broker);
  await publish(context, broker, 'config', 'one', [3, 5]);
  await publish(context, broker, 'config', 'two', [5]);
  await broker.stop();
  await broker.start();
  const { items, total } = await ask<{ items: Row[]; total: number }>(broker, 'mqtt-session-list', { sort: 'queued', limit: 3 });
  assert.equal(total, NUMBERS.length);
  assert.deepEqual(
    items.map(({ clientId, state, waiting, subscriptions, behindMs }) => [clientId, state, waiting, subscriptions, behindMs !== null]),
    [
      ['device-5', 'away', 2, 2, true],
      ['device-3', 'away', 1, 2, true],
      ['device-0', 'away', 0, 2, false],
    ],
  );
  const tenants = await ask<{ items: { usage: Record<string, number> }[] }>(broker, 'tenant-usage-list', {});
  const { usage } = tenants.items[0];
  assert.deepEqual([usage.sessions, usage.subscriptions], [NUMBERS.length, 2 * NUMBERS.length]);
  const matching = await ask<{ items: Row[] }>(broker, 'mqtt-subscription-list', { topic: 'devices/7/commands/x' });
  assert.deepEqual(
    matching.items.map(({ clientId }) => clientId),
    ['device-7'],
  );
  const explained = await ask<{ session: { matching: unknown[] } }>(broker, 'mqtt-explain', {
    clientId: 'device-8',
    topic: 'devices/8/config',
  });
  assert.equal(explained.session.matching.length, 1);

  const followed = JSON.stringify(await ask(broker, 'mqtt-follow', { topic: 'devices/9/config' }));
  assert.match(followed, /"device-9".*it is offline, and receives the message when it reconnects/);

  await ask(broker, 'mqtt-subscription-add', { clientId: 'device-1', filter: 'devices/1/extra', qos: 1 });
  await ask(broker, 'mqtt-subscription-remove', { clientId: 'device-1', filter: 'devices/1/config' });
  await ask(broker, 'mqtt-session-delete', { clientId: 'device-2' });
  await publish(context, broker, 'config', 'removed', [1]);
  await publish(context, broker, 'extra', 'added', [1]);
  const changed = await connect(context, broker, 1);
  assert.equal(String((await changed.hear('publish')).payload), 'added 1');
  assert.equal((await (await connect(context, broker, 2)).hear('connack')).sessionPresent, false);
});

test('sleeping sessions: a delayed will and an expiry come on time, also across a restart', async (context) => {
  const broker = await BrokerProcess.start(context, ...FLEET);
  const will = { topic: 'status/1', payload: Buffer.from('gone'), qos: 1 as const, retain: true, properties: { willDelayInterval: 10 } };
  const clients = [
    await connect(context, broker, 1, { will }),
    await connect(context, broker, 2, { properties: { sessionExpiryInterval: 9 } }),
  ];
  const leftMs = Date.now();
  for (const client of clients) client.say({ cmd: 'disconnect', reasonCode: 4 });
  for (const client of clients) await client.closed();
  await broker.stop();
  await broker.start();
  const monitor = await RawClient.connect(context, broker.url);
  await monitor.subscribe('status/#', 1);
  await sleep(leftMs + 8000 - Date.now());
  assert.equal(String((await monitor.hear('publish')).payload), 'gone');
  assert.ok(Date.now() - leftMs >= 9900, 'the will waited for its delay');
  const { items } = await ask<{ items: Row[] }>(broker, 'mqtt-session-list', { match: 'device-*' });
  assert.deepEqual(
    items.map(({ clientId }) => clientId),
    ['device-1'],
  );
});

test('sleeping sessions: a topic that only fits their shape has no subscriber, also after a kill', async (context) => {
  const broker = await BrokerProcess.start(context, ...FLEET);
  await putToSleep(context, broker);
  const codesOf = async (numbers: readonly number[]): Promise<Set<number>> => {
    const client = await RawClient.connect(context, broker.url);
    return new Set(await Promise.all(numbers.map((number) => client.publish({ topic: `devices/${number}/config` }, number + 1))));
  };
  const strangers = NUMBERS.map((number) => number + 100);
  assert.deepEqual([await codesOf(NUMBERS), await codesOf(strangers)], [new Set([0]), new Set([0x10])]);
  await broker.kill();
  await broker.start();
  assert.deepEqual(await codesOf(NUMBERS), new Set([0]));
  await eventually('every shard has told its filters', async () => !(await codesOf(strangers)).has(0));
  assert.deepEqual(await codesOf(NUMBERS), new Set([0]));
  await connect(context, broker, 1, { clean: true });
  await eventually('the filter of the ended session is gone', async () => (await codesOf([1])).has(0x10));
});

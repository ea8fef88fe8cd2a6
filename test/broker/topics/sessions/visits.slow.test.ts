import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { IConnectPacket } from 'mqtt-packet';
import { RawClient } from '../../../clients/raw-client.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { eventually } from '../../../resilience/deadline.js';
import { TRANSPORTS } from '../../../runtime/running-node.js';

/* Devices that come back to their persistent sessions. */

function connect(context: TestContext, broker: BrokerProcess, fields: Partial<IConnectPacket> = {}): Promise<RawClient> {
  return RawClient.connect(context, broker.url, {
    clientId: 'device',
    clean: false,
    properties: { sessionExpiryInterval: 3600 },
    ...fields,
  });
}

async function leave(client: RawClient): Promise<void> {
  client.say({ cmd: 'disconnect' });
  await client.closed();
}

async function subscribeAll(client: RawClient, filters: readonly string[], qos: 0 | 1 = 1): Promise<unknown[]> {
  client.packets.length = 0;
  client.say({ cmd: 'subscribe', messageId: 1, subscriptions: filters.map((topic) => ({ topic, qos })) });
  return (await client.hear('suback')).granted;
}

async function rowsOf<Row>(broker: BrokerProcess, question: string): Promise<Row[]> {
  return ((await broker.ask({ verb: 'ask', question, ask: {} })) as { items: Row[] }).items;
}

async function commitsOf(broker: BrokerProcess): Promise<number> {
  const { shards } = (await broker.ask({ verb: 'ask', question: 'journal-status', ask: {} })) as { shards: { commits: number }[] };
  return shards.reduce((sum, { commits }) => sum + commits, 0);
}

/** Publishes each topic as its own payload. */
async function publishAll(context: TestContext, broker: BrokerProcess, topics: readonly string[]): Promise<void> {
  const sender = await RawClient.connect(context, broker.url);
  for (const [at, topic] of topics.entries()) assert.ok((await sender.publish({ topic, payload: topic }, at + 1)) < 0x80);
  await leave(sender);
}

async function receivedUpTo(client: RawClient, last: string): Promise<string[]> {
  await client.until(() => client.publishes.some(({ topic }) => topic === last), last);
  return client.publishes.map(({ topic }) => topic);
}

test('visits: a repeated subscription gets retained messages, and messages between quick visits come once', async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3');
  await (await RawClient.connect(context, broker.url)).publish({ topic: 'to/config', retain: true }, 1);
  for (let visit = 0; visit < 12; visit += 1) {
    const missed = visit % 3 === 2 ? [`to/${visit}`] : [];
    await publishAll(context, broker, missed);
    const device = await connect(context, broker);
    await device.subscribe('to/#', 1);
    await device.until(() => device.publishes.length > missed.length, 'the messages');
    assert.deepEqual(device.publishes.map(({ topic }) => topic).sort(), [...missed, 'to/config']);
    for (const { messageId = 0 } of device.publishes) device.say({ cmd: 'puback', messageId });
    await leave(device);
  }
});

test('visits: a visit that changes nothing costs no commit', { skip: !TRANSPORTS.includes('native') }, async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3');
  const visit = async (): Promise<void> => {
    const device = await connect(context, broker);
    await device.subscribe('to/device', 1);
    await leave(device);
  };
  await visit();
  await visit();
  const before = await commitsOf(broker);
  for (let left = 100; left > 0; left -= 1) await visit();
  const commits = (await commitsOf(broker)) - before;
  assert.ok(commits < 25, `100 visits took ${commits} commits`);
});

test('visits: a changed subscription, will or expiry is stored before it is acknowledged', async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3');
  await leave(await connect(context, broker));
  const first = await connect(context, broker);
  await first.subscribe('to/device', 0);
  await leave(first);
  const watcher = await connect(context, broker, { clientId: 'watcher' });
  await watcher.subscribe('wills', 1);
  const second = await connect(context, broker, { will: { topic: 'wills', payload: Buffer.from('gone'), qos: 1, retain: false } });
  await second.subscribe('to/device', 1);
  await leave(await connect(context, broker, { clientId: 'brief' }));
  await connect(context, broker, { clientId: 'brief', properties: { sessionExpiryInterval: 0 } });
  await broker.kill();
  await broker.start();
  await publishAll(context, broker, ['to/device']);
  assert.deepEqual(await receivedUpTo(await connect(context, broker), 'to/device'), ['to/device']);
  assert.deepEqual(await receivedUpTo(await connect(context, broker, { clientId: 'watcher' }), 'wills'), ['wills']);
  assert.equal((await (await connect(context, broker, { clientId: 'brief' })).hear('connack')).sessionPresent, false);
});

test('visits: a connection goes to the shard of its session, with the packets behind its CONNECT', {
  skip: !TRANSPORTS.includes('native'),
}, async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3');
  const shards = new Set<number>();
  for (let visit = 0; visit < 9; visit += 1) {
    const device = await RawClient.open(context, broker.url);
    device.socket.cork();
    device.say({ cmd: 'connect', clientId: 'device', protocolVersion: 5, clean: false, properties: { sessionExpiryInterval: 3600 } });
    device.say({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: `to/${visit}`, qos: 0 }] });
    device.socket.uncork();
    assert.deepEqual((await device.hear('suback')).granted, [0]);
    const rows = await rowsOf<{ clientId: string; shard: number }>(broker, 'mqtt-client-list');
    for (const { clientId, shard } of rows) if (clientId === 'device') shards.add(shard);
    await RawClient.connect(context, broker.url); // The main thread then prefers another shard.
  }
  assert.equal(shards.size, 1);
  await eventually('each connection is counted once', async () => (await rowsOf(broker, 'mqtt-client-list')).length === 10);
  assert.equal(await broker.counter('connectionsAccepted'), 18);
});

for (const steps of [5, 80])
  test(`visits: ${steps} small changes of a session with 600 subscriptions survive a kill`, async (context) => {
    const broker = await BrokerProcess.start(context, 'runtime.shards=3');
    const named = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, number) => `${prefix}/${number}`);
    const [old, added] = [named('site/old', 600), named('site/added', steps)];
    const gateway = await connect(context, broker);
    await subscribeAll(gateway, old);
    for (const [at, filter] of added.entries()) {
      gateway.say({ cmd: 'unsubscribe', messageId: 2, unsubscriptions: [old[at]] });
      await subscribeAll(gateway, [filter]);
    }
    await subscribeAll(gateway, [old[0]]);
    await subscribeAll(gateway, [old[598]], 0);
    await broker.kill();
    await broker.start();
    await publishAll(context, broker, [...old.slice(0, steps + 1), ...added, old[598], old[599]]);
    assert.deepEqual(await receivedUpTo(await connect(context, broker), old[599]), [old[0], old[steps], ...added, old[599]]);
  });

test('limits: one SUBSCRIBE gets no more replays than allowed, and a topic has no more levels than a filter', async (context) => {
  const broker = await BrokerProcess.start(context, 'mqtt.replays_max=2', 'mqtt.topic_levels_max=3');
  const client = await RawClient.connect(context, broker.url);
  assert.deepEqual(await subscribeAll(client, ['$replay/1m/a', '$replay/1m/b', '$replay/1m/c']), [1, 1, 0x97]);
  assert.deepEqual([await client.publish({ topic: '//' }, 1), await client.publish({ topic: '///' }, 2)], [0x10, 0x90]);
  const will = { topic: 'a/b/c/d', payload: Buffer.from('gone'), qos: 1, retain: false } as const;
  await assert.rejects(RawClient.connect(context, broker.url, { will }), /CONNACK says 144/);
  await assert.rejects(broker.ask({ verb: 'ask', question: 'mqtt-publish', ask: { topic: 'a/b/c/d', payload: 'x' } }), /topic_levels_max/);
});

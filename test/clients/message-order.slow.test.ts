import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { BrokerProcess } from '../harness/broker-process.js';
import { RawClient } from './raw-client.js';

/* The order that devices rely on, beyond what MQTT promises for one topic and one QoS. Clients are spread over three shards. */

const broker = new BrokerProcess({ settings: ['streams=[{"name":"sparkplug","filters":["spBv1.0/stored/#"]}]'] });
before(() => broker.start());
after(() => broker.dispose());

function say(client: RawClient, topic: string, payload: string, qos: 0 | 1 | 2, messageId: number, retain = false): void {
  client.say({ cmd: 'publish', topic, payload, qos, dup: false, retain, ...(qos === 0 ? {} : { messageId }) });
}

function payloadsOf({ publishes }: RawClient, topic?: string): string[] {
  return publishes.filter((packet) => topic === undefined || packet.topic === topic).map(({ payload }) => payload.toString());
}

function numbers(count: number): string[] {
  return Array.from({ length: count }, (_, number) => String(number));
}

test('order: the messages of one connection on a topic keep their order, whatever their QoS', async (context) => {
  const topics = numbers(6).map((number) => `mixed/${number}`);
  const readers = await Promise.all([0, 1, 2].map(() => RawClient.connect(context, broker.url)));
  for (const reader of readers) await reader.subscribe('mixed/#', 0);
  const publisher = await RawClient.connect(context, broker.url);
  const sent = numbers(40);
  for (const [at, payload] of sent.entries())
    for (const [which, topic] of topics.entries()) say(publisher, topic, payload, ([1, 0, 0, 2, 0] as const)[at % 5], 1 + at * 6 + which);
  for (const reader of readers) {
    await reader.until(() => reader.publishes.length === sent.length * topics.length, 'all messages');
    for (const topic of topics) assert.deepEqual(payloadsOf(reader, topic), sent);
  }
});

test('order: a flood of QoS 0 behind one QoS 1 message arrives whole and in order', async (context) => {
  const reader = await RawClient.connect(context, broker.url);
  await reader.subscribe('flood', 0);
  const publisher = await RawClient.connect(context, broker.url);
  const sent = numbers(600).map((number) => number.padEnd(700));
  publisher.socket.cork();
  for (const [at, payload] of sent.entries()) say(publisher, 'flood', payload, at === 0 ? 1 : 0, 1);
  publisher.socket.uncork();
  await reader.until(() => reader.publishes.length === sent.length, 'all messages');
  assert.deepEqual(payloadsOf(reader), sent);
  assert.equal(await publisher.publish({ topic: 'flood' }, 2), 0, 'the publisher is read again');
});

test('order: the last retained message of a connection stays, whatever the QoS of the one before', async (context) => {
  const publisher = await RawClient.connect(context, broker.url);
  for (let number = 0; number < 24; number += 1) {
    say(publisher, `last/${number}`, 'old', number % 2 === 0 ? 1 : 0, 1 + number, true);
    say(publisher, `last/${number}`, 'new', number % 2 === 0 ? 0 : 1, 1 + number, true);
  }
  await publisher.until(() => publisher.count('puback') === 24, 'all answers');
  await publisher.publish({ topic: 'flushed' }, 100);
  const reader = await RawClient.connect(context, broker.url);
  await reader.subscribe('last/#', 0);
  await reader.until(() => reader.publishes.length >= 24, 'all retained messages');
  assert.deepEqual(new Set(payloadsOf(reader)), new Set(['new']));
});

for (const [group, qos] of [
  ['stored', 0],
  ['plain', 0],
  ['plain', 1],
] as const)
  test(`order: the messages of a Sparkplug edge node arrive as it sent them, its death last (${group}, QoS ${qos})`, async (context) => {
    const host = await RawClient.connect(context, broker.url);
    await host.subscribe(`spBv1.0/${group}/#`, 0);
    for (let number = 0; number < 6; number += 1) {
      const [root, edge] = [`spBv1.0/${group}`, `edge-${qos}-${number}`];
      const devices = numbers(3).map((device) => `${edge}/${device}`);
      const topics = [`NBIRTH/${edge}`, ...devices.map((it) => `DBIRTH/${it}`), `NDATA/${edge}`, ...devices.map((it) => `DDATA/${it}`)];
      const will = { topic: `${root}/NDEATH/${edge}`, payload: Buffer.from(String(topics.length)), qos: 1, retain: false } as const;
      const node = await RawClient.connect(context, broker.url, { will });
      for (const [at, topic] of topics.entries()) say(node, `${root}/${topic}`, String(at), at % 3 === 0 ? qos : 0, 1 + at);
      node.say({ cmd: 'disconnect', reasonCode: 0x04 });
      await host.until(() => host.publishes.length > topics.length, 'the death');
      assert.deepEqual(payloadsOf(host), numbers(topics.length + 1));
      host.packets.length = 0;
    }
  });

test('order: a will never follows the birth message of the next connection', async (context) => {
  const watcher = await RawClient.connect(context, broker.url);
  await watcher.subscribe('birth/#', 0);
  for (let number = 0; number < 12; number += 1) {
    const topic = `birth/${number}`;
    const will = { topic, payload: Buffer.from('Offline'), qos: 1, retain: true } as const;
    const fields = { clientId: `device-${number}`, will, properties: { sessionExpiryInterval: number % 2 }, clean: number % 4 < 2 };
    const old = await RawClient.connect(context, broker.url, fields);
    if (number % 3 === 0) old.socket.destroy();
    say(await RawClient.connect(context, broker.url, fields), topic, 'Online', 0, 0, true);
    await watcher.until(() => payloadsOf(watcher, topic).length === 2, 'both messages');
    assert.deepEqual(payloadsOf(watcher, topic), ['Offline', 'Online']);
  }
  const reader = await RawClient.connect(context, broker.url);
  await reader.subscribe('birth/#', 0);
  await reader.until(() => reader.publishes.length === 12, 'all retained messages');
  assert.deepEqual(new Set(payloadsOf(reader)), new Set(['Online']));
});

for (const retain of [true, false])
  test(`order: a retained message does not follow a newer one, from the queue or from a later page (retain: ${retain})`, async (context) => {
    // More than the first pages of three shards hold.
    const topics = numbers(1200).map((number) => `behind-${retain}/${number}`);
    const publisher = await RawClient.connect(context, broker.url);
    for (const [at, topic] of topics.entries()) {
      say(publisher, topic, 'old', 1, 1 + at, true);
      if (at % 100 === 99) await publisher.until(() => publisher.packets.length > at + 1, 'the answers');
    }
    const reader = await RawClient.connect(context, broker.url, { properties: { receiveMaximum: 20 } });
    await reader.subscribe(`behind-${retain}/#`, 1);
    for (const topic of topics) say(publisher, topic, 'new', 0, 0, retain);
    await publisher.publish({ topic: 'flushed' }, 2000);
    const last = new Map<string, string>();
    let marks = 0;
    const take = (packet: RawClient['packets'][number]): void => {
      if (packet.cmd !== 'publish') return;
      last.set(packet.topic, packet.payload.toString());
      if (packet.topic === 'mark') marks += 1;
      if (packet.qos > 0) reader.say({ cmd: 'puback', messageId: packet.messageId ?? 0 });
    };
    reader.packets.forEach(take);
    reader.onPacket = take;
    // The retained mark of each further subscription comes behind at least one more page of the first.
    await publisher.publish({ topic: 'mark', payload: 'new', retain: true }, 2001);
    for (let round = 1; round <= 20; round += 1) {
      reader.say({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'mark', qos: 1 }] });
      await reader.until(() => marks === round, 'the mark');
    }
    assert.equal(last.size, topics.length + 1);
    assert.deepEqual(new Set(last.values()), new Set(['new']));
  });

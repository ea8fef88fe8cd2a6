import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { IConnectPacket, IPublishPacket } from 'mqtt-packet';
import { BrokerProcess } from '../harness/broker-process.js';
import { assertInOrder, collect, publish } from './past-messages.js';
import { RawClient } from './raw-client.js';
import { said } from './run-ctl.js';
import { urlOf } from './running-broker.js';
import { sharedBroker } from './shared-broker.js';

const OWN = 'node.id=latest';

async function view(context: TestContext, url: string, filter: string, qos: 0 | 1 | 2, fields: Partial<IConnectPacket> = {}) {
  const client = await RawClient.connect(context, url, fields);
  const seen = collect(client);
  await client.subscribe(`$latest/${filter}`, qos);
  return { client, seen };
}

function texts(seen: readonly IPublishPacket[]): string[] {
  return seen.map(({ topic, payload, retain }) => `${topic} ${payload}${retain ? ' old' : ''}`);
}

function shown(seen: readonly IPublishPacket[]): Map<string, number> {
  return new Map(seen.map(({ topic, payload }) => [topic, Number.parseInt(String(payload), 10)]));
}

test('latest: each viewer gets the last value of each topic once, stored or retained, and then every new message', async (context) => {
  const broker = await sharedBroker(OWN);
  const publisher = await RawClient.connect(context, urlOf(broker));
  const send = (topic: string, payload: string, qos: 0 | 1, retain: boolean) =>
    publisher.say({ cmd: 'publish', topic: `one/${topic}`, payload, qos, retain, dup: false, messageId: 1 });
  await publisher.publish({ topic: 'one/both', payload: 'retained', retain: true }, 1);
  await publisher.publish({ topic: 'one/newer', payload: 'stored' }, 2);
  await publisher.publish({ topic: 'one/cleared', payload: 'x', retain: true }, 3);
  await publisher.publish({ topic: 'one/cleared', payload: '', retain: true }, 4);
  await sleep(5); // A retained message of QoS 0 wins by its time.
  send('newer', 'retained', 0, true);
  send('plain', 'retained', 0, true);
  await publisher.publish({ topic: 'one/both', payload: 'stored' }, 5);
  await publisher.publish({ topic: 'one/stored', payload: 'stored' }, 6);
  await sleep(200); // QoS 0 has no acknowledgement.
  const old = ['one/both stored old', 'one/newer retained old', 'one/plain retained old', 'one/stored stored old'];
  const viewers = [];
  for (const qos of [0, 1, 2, 0, 1, 2] as const) {
    const viewer = await view(context, urlOf(broker), 'one/#', qos);
    await viewer.client.until(() => viewer.seen.length >= old.length, 'the last values');
    assert.deepEqual(texts(viewer.seen).sort(), old);
    assert.deepEqual(
      viewer.seen.flatMap(({ properties }) => properties ?? []),
      [],
    );
    viewers.push(viewer);
  }
  await publish(publisher, 0, 100, { topic: 'one/stored' });
  for (const [at, { client, seen }] of viewers.entries()) {
    await client.until(() => seen.length >= 104, 'the new messages');
    assert.deepEqual(
      seen.slice(4).map(({ payload, retain, qos }) => `${payload} ${retain} ${qos}`),
      Array.from({ length: 100 }, (_, number) => `${number} false ${Math.min(at % 3, 1)}`),
    );
  }
  const late = await view(context, urlOf(broker), 'one/#', 1);
  await late.client.until(() => late.seen.length >= old.length, 'the last values');
  assert.deepEqual(texts(late.seen).sort(), [...old.slice(0, 3), 'one/stored 99 old']);
});

test('latest: a client that acknowledges slowly sees all topics, and little of their past', async (context) => {
  const broker = await sharedBroker(OWN);
  const client = await RawClient.connect(context, urlOf(broker));
  await client.subscribe('$latest/slow/#', 1);
  const arrivals: { topic: string; ageMs: number }[] = [];
  const link = setInterval(() => {
    const packet = client.publishes.at(arrivals.length);
    if (packet === undefined) return;
    arrivals.push({ topic: packet.topic, ageMs: Date.now() - Number(packet.payload) });
    client.say({ cmd: 'puback', messageId: packet.messageId ?? 0 });
  }, 10);
  context.after(() => clearInterval(link));
  const publisher = await RawClient.connect(context, urlOf(broker));
  while (arrivals.length < 500) {
    // One topic changes far more often than the others.
    for (let topic = 0; topic < 20; topic += 1)
      await publish(publisher, 0, topic === 0 ? 20 : 1, { topic: `slow/${topic}`, payload: String(Date.now()) });
  }
  const last = arrivals.slice(400);
  assert.equal(new Set(last.map(({ topic }) => topic)).size, 20);
  // Without skipping, the link would be behind by more messages than it has carried.
  assert.ok(client.publishes.length - arrivals.length < 128, `${client.publishes.length - arrivals.length} are on their way`);
});

test('latest: a client that stops reading stays connected, holds no publisher back, and then gets the present', async (context) => {
  const broker = await sharedBroker(OWN);
  const { client, seen } = await view(context, urlOf(broker), 'stop/#', 0);
  client.socket.pause();
  const publisher = await RawClient.connect(context, urlOf(broker));
  const filler = ' '.repeat(1000);
  for (let round = 0; round < 40; round += 1) {
    publisher.packets.length = 0;
    for (let at = 0; at < 500; at += 1) {
      const number = round * 500 + at;
      publisher.say({
        cmd: 'publish',
        topic: `stop/${at % 10}`,
        payload: number + filler,
        qos: 1,
        dup: false,
        retain: false,
        messageId: at + 1,
      });
    }
    await publisher.until(() => publisher.count('puback') === 500, 'acknowledgements');
  }
  client.socket.resume();
  await client.until(() => [...shown(seen).values()].filter((number) => number >= 19_990).length === 10, 'the last values');
  assertInOrder(seen);
  assert.ok(seen.length < 5000, `${seen.length} of 20,000`);
});

test('latest: the unacknowledged messages of another subscription do not hold it back', async (context) => {
  const broker = await sharedBroker(OWN);
  const client = await RawClient.connect(context, urlOf(broker));
  await client.subscribe('events', 1);
  client.packets.length = 0;
  await client.subscribe('$latest/beside/#', 0);
  const publisher = await RawClient.connect(context, urlOf(broker));
  await publish(publisher, 0, 10, { topic: 'events' });
  await client.until(() => client.publishes.length === 10, 'the events');
  for (let number = 0; number < 8; number += 1) {
    await sleep(100);
    await publish(publisher, number, number + 1, { topic: 'beside/a' });
    await client.until(() => shown(client.publishes).get('beside/a') === number, 'the value');
  }
});

test('latest: a new viewer of a watched filter does not get a retained message that an operator has deleted', async (context) => {
  const node = await BrokerProcess.start(context);
  const publisher = await RawClient.connect(context, node.url);
  const retain = (topic: string) => publisher.say({ cmd: 'publish', topic, payload: '1', qos: 0, retain: true, dup: false });
  retain('e/before');
  await publish(publisher, 1, 2, { topic: 'e/stored' });
  const early = await Promise.all([0, 1, 2, 3, 4, 5].map(() => view(context, node.url, 'e/#', 0)));
  for (const topic of ['e/all/1', 'e/all/2', 'e/kept']) retain(topic);
  for (const { client, seen } of early) await client.until(() => shown(seen).size === 5, 'all values');
  await said(node, 'mqtt', 'retained', 'delete', 'e/before', '--yes');
  await said(node, 'mqtt', 'retained', 'clear', 'e/all/#', '--yes');
  const late = await Promise.all([0, 1, 2].map(() => view(context, node.url, 'e/#', 0)));
  for (const { client, seen } of late) await client.until(() => seen.length >= 2, 'the last values');
  await publish(publisher, 2, 3, { topic: 'e/end' });
  for (const { client, seen } of late) {
    await client.until(() => shown(seen).has('e/end'), 'the end');
    assert.deepEqual([...shown(seen).keys()].sort(), ['e/end', 'e/kept', 'e/stored']);
  }
});

test('latest: UNSUBSCRIBE ends it, and leaves the plain filter of a persistent session', async (context) => {
  const broker = await sharedBroker(OWN);
  const fields = { clientId: 'both', clean: false, properties: { sessionExpiryInterval: 60 } };
  const { client, seen } = await view(context, urlOf(broker), 'two/#', 1, fields);
  client.packets.length = 0;
  await client.subscribe('two/#', 1);
  const publisher = await RawClient.connect(context, urlOf(broker));
  await publish(publisher, 0, 1, { topic: 'two/a' });
  await client.until(() => seen.length === 2, 'a copy for each subscription');
  client.say({ cmd: 'unsubscribe', messageId: 2, unsubscriptions: ['$latest/two/#', '$latest/two/#'] });
  assert.deepEqual((await client.hear('unsuback')).granted, [0, 0x11]);
  await publish(publisher, 1, 3, { topic: 'two/a' });
  await client.until(() => seen.length >= 4, 'the plain copies');
  assert.deepEqual(texts(seen), ['two/a 0', 'two/a 0', 'two/a 1', 'two/a 2']);
});

test('latest: Retain Handling 2 leaves out the last values, and the subscription identifier is sent', async (context) => {
  const broker = await sharedBroker(OWN);
  const publisher = await RawClient.connect(context, urlOf(broker));
  await publish(publisher, 0, 1, { topic: 'options/old' });
  const other = await view(context, urlOf(broker), 'options/#', 1);
  await other.client.until(() => other.seen.length === 1, 'the last value');
  const client = await RawClient.connect(context, urlOf(broker));
  const subscriptions = [{ topic: '$latest/options/#', qos: 0 as const, rh: 2, rap: true }];
  client.say({ cmd: 'subscribe', messageId: 1, subscriptions, properties: { subscriptionIdentifier: 7 } });
  await client.hear('suback');
  await publish(publisher, 1, 2, { topic: 'options/new', retain: true });
  await client.hear('publish');
  assert.deepEqual(
    client.publishes.map(({ topic, retain, properties }) => [topic, retain, properties?.subscriptionIdentifier]),
    [['options/new', true, 7]],
  );
});

test('latest: a malformed filter is refused with 0x8F, and the 101st with 0x97', async (context) => {
  const client = await RawClient.connect(context, urlOf(await sharedBroker(OWN)));
  const bad = ['$latest/', '$latest/$share/g/a', '$latest/$latest/a', '$replay/last/$latest/a', '$exclusive/$latest/a'];
  const good = Array.from({ length: 101 }, (_, number) => `$latest/many/${number}`);
  client.say({ cmd: 'subscribe', messageId: 1, subscriptions: [...bad, ...good, good[0]].map((topic) => ({ topic, qos: 2 })) });
  assert.deepEqual((await client.hear('suback')).granted, [...bad.map(() => 0x8f), ...new Array(100).fill(1), 0x97, 1]);
});

test('latest: beyond its memory, the largest filter loses its silent topics', async (context) => {
  const broker = await sharedBroker(OWN, 'mqtt.latest_bytes=1MiB');
  const publisher = await RawClient.connect(context, urlOf(broker));
  await publish(publisher, 0, 1, { topic: 'small/a' });
  const watch = async () => {
    const viewer = await view(context, urlOf(broker), 'full/#', 0);
    await viewer.client.subscribe('$latest/small/#', 0);
    return viewer;
  };
  await Promise.all([watch(), watch(), watch()]);
  for (let first = 0; first < 6000; first += 500) {
    publisher.packets.length = 0;
    for (let at = 0; at < 500; at += 1)
      publisher.say({ cmd: 'publish', topic: `full/${first + at}`, payload: '1', qos: 1, dup: false, retain: false, messageId: at + 1 });
    await publisher.until(() => publisher.count('puback') === 500, 'acknowledgements');
  }
  const { client, seen } = await watch();
  const has = (topic: string): boolean => seen.some((packet) => packet.topic === topic);
  await client.until(() => has('full/5999') && has('small/a'), 'the newest topic, and the small filter');
  assert.ok(!has('full/0') && seen.length < 2600, `${seen.length} topics`);
});

test('latest: access rules apply to last values and new messages as for the filter, also when they change', async (context) => {
  const node = new BrokerProcess();
  context.after(() => node.dispose());
  await node.start();
  const publisher = await RawClient.connect(context, node.url);
  const round = async (number: number): Promise<void> => {
    for (const topic of ['c/secret', 'c/later', 'c/open']) await publish(publisher, number, number + 1, { topic });
  };
  await round(0);
  await said(node, 'acl', 'add', 'secret', 'deny', 'c/secret', '--action', 'subscribe', '--allow-rest');
  const { client, seen } = await view(context, node.url, 'c/#', 1);
  await client.until(() => seen.length >= 2, 'the last values');
  await round(1);
  await client.until(() => shown(seen).get('c/open') === 1 && shown(seen).get('c/later') === 1, 'the new values');
  await said(node, 'acl', 'add', 'later', 'deny', 'c/later', '--action', 'subscribe');
  await round(2);
  await client.until(() => shown(seen).get('c/open') === 2, 'the third value');
  assert.deepEqual(texts(seen).sort(), ['c/later 0 old', 'c/later 1', 'c/open 0 old', 'c/open 1', 'c/open 2']);
  client.packets.length = 0;
  client.say({ cmd: 'subscribe', messageId: 2, subscriptions: [{ topic: '$latest/c/secret', qos: 0 }] });
  assert.deepEqual((await client.hear('suback')).granted, [0x87]);
});

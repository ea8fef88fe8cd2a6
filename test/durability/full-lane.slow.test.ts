import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Packet } from 'mqtt-packet';
import { RawClient } from '../clients/raw-client.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { fillLane, NEEDS_ROOT, TWO_LANES } from './full-lane.js';

/* The disk of one shard is full, that of the other is not: a message may need both. */

const TOPICS = Array.from({ length: 24 }, (_, number) => `t/${number}`);
const REFUSED = 0x80;
const KEPT = { clientId: 'kept', clean: false, properties: { sessionExpiryInterval: 3600 } };

function topicsOf({ packets }: RawClient): string[] {
  return packets.flatMap((packet) => (packet.cmd === 'publish' ? [packet.topic] : [])).sort();
}

/** @returns whether each of TOPICS was taken. */
async function publishAll(client: RawClient, qos: 1 | 2, retain: boolean, prefix = ''): Promise<boolean[]> {
  const isAnswer = (packet: Packet): boolean => packet.cmd === (qos === 1 ? 'puback' : 'pubrec');
  for (const [at, topic] of TOPICS.entries())
    client.say({ cmd: 'publish', topic: prefix + topic, payload: 'x', qos, messageId: at + 1, dup: false, retain });
  await client.until(() => client.packets.filter(isAnswer).length === TOPICS.length, 'all answers');
  return client.packets.filter(isAnswer).map((packet) => 'reasonCode' in packet && (packet.reasonCode ?? 0) < REFUSED);
}

function startBroker(context: TestContext): Promise<BrokerProcess> {
  return BrokerProcess.start(context, ...TWO_LANES);
}

test('one full lane: a retained message that is acknowledged is there after a start', { skip: NEEDS_ROOT }, async (context) => {
  const broker = await startBroker(context);
  const makeRoom = await fillLane(context, broker, 1);
  const taken = await publishAll(await RawClient.connect(context, broker.url), 1, true);
  await broker.kill();
  makeRoom();
  await broker.start();
  const reader = await RawClient.connect(context, broker.url);
  await reader.subscribe('t/+', 0);
  await reader.subscribe('end', 0);
  reader.say({ cmd: 'publish', topic: 'end', payload: '', qos: 0, dup: false, retain: false });
  await reader.until(() => topicsOf(reader).includes('end'), 'the end');
  assert.deepEqual(
    TOPICS.filter((topic, at) => taken[at] && !topicsOf(reader).includes(topic)),
    [],
  );
});

test('one full lane: wills reach who is there', { skip: NEEDS_ROOT }, async (context) => {
  const broker = await startBroker(context);
  await fillLane(context, broker, 1);
  const reader = await RawClient.connect(context, broker.url);
  await reader.subscribe('t/+', 1);
  for (const topic of TOPICS)
    (
      await RawClient.connect(context, broker.url, { will: { topic, payload: Buffer.from('gone'), qos: 1, retain: false } })
    ).socket.destroy();
  await reader.until(() => topicsOf(reader).length === TOPICS.length, 'all wills');
  assert.deepEqual(topicsOf(reader), TOPICS.toSorted());
});

for (const prefix of ['', '$delayed/3600/'])
  test(`one full lane: QoS 2 that is stored and comes again is not refused (${prefix}t)`, { skip: NEEDS_ROOT }, async (context) => {
    const broker = await startBroker(context);
    const all = TOPICS.map(() => true);
    assert.deepEqual(await publishAll(await RawClient.connect(context, broker.url, KEPT), 2, false, prefix), all);
    await fillLane(context, broker, 1);
    assert.deepEqual(await publishAll(await RawClient.connect(context, broker.url, KEPT), 2, false, prefix), all);
  });

import assert from 'node:assert/strict';
import { statfsSync } from 'node:fs';
import { after, before, type TestContext, test } from 'node:test';
import { BatchWriter } from '../../src/journal/batch/batch-writer.js';
import { PRODUCE } from '../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS } from '../../src/protocols/kafka/messages/topics.js';
import { RawClient } from '../clients/raw-client.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { readPartition } from '../protocols/kafka/read-partition.js';
import { numbered, produceOf } from '../protocols/kafka/requests.js';
import { eventually } from '../resilience/deadline.js';

/* Wills, retained messages and copies of Kafka records cross from one log group into another. Crashes and full disks must not show. */

const QUOTA_EXCEEDED = 0x97;
const STREAMS = 'streams=[{"name":"valves","filters":["valve/#"],"partitions":4},{"name":"meters","filters":["meter/#"],"partitions":8}]';
const broker = new BrokerProcess({ settings: ['kafka.tcp.enabled=true', 'kafka.tcp.port=0', STREAMS] });
before(() => broker.start());
after(() => broker.dispose());
const { bavail, bsize } = statfsSync(broker.dataPath);
const HAS_TOO_MUCH_ROOM = bavail * bsize >= 2 ** 40 && 'journal.free_space_min cannot be above 1 TiB';

async function crash(...settings: readonly string[]): Promise<void> {
  await broker.kill();
  for (const setting of settings) broker.set(setting);
  await broker.start();
}

function resume(context: TestContext, clientId: string, receiveMaximum = 1000): Promise<RawClient> {
  return RawClient.connect(context, broker.url, { clientId, clean: false, properties: { sessionExpiryInterval: 600, receiveMaximum } });
}

async function leave(client: RawClient): Promise<void> {
  client.say({ cmd: 'disconnect' });
  await client.closed();
}

/** Acknowledges all that the client has heard and will hear. */
function acknowledge(client: RawClient): RawClient {
  client.onPacket = (packet) => {
    if (packet.cmd === 'publish' && packet.qos === 1) client.say({ cmd: 'puback', messageId: packet.messageId ?? 0 });
  };
  client.packets.forEach(client.onPacket);
  return client;
}

/** Waits for so many messages, and then for one that is published behind them. @returns the payloads before that one. */
async function payloadsOf(context: TestContext, client: RawClient, count: number, markTopic: string): Promise<string[]> {
  await eventually(`${count} messages have come`, () => client.count('publish') >= count);
  await (await RawClient.connect(context, broker.url)).publish({ topic: markTopic, payload: 'mark' }, 1);
  await eventually('the mark has come', () => client.publishes.at(-1)?.topic === markTopic);
  return client.publishes.slice(0, -1).map(({ payload }) => payload.toString());
}

async function retainedOf(context: TestContext, filter: string, count: number): Promise<string[]> {
  const reader = await RawClient.connect(context, broker.url);
  await reader.subscribe(filter, 0);
  await reader.until(() => reader.publishes.length >= count, 'the retained messages');
  return reader.publishes.map(({ payload }) => payload.toString());
}

/** The first batch of an idempotent producer. */
function keyedBatch(producerId: number, records: readonly (readonly [key: string, value: string])[], isRetained = false): Uint8Array {
  // One header, with its lengths as zigzag varints.
  const headers = isRetained ? Buffer.from('\x02\x16mqtt:retain\x021') : Buffer.of(0);
  const writer = new BatchWriter();
  writer.begin(0, Date.now());
  for (const [key, value] of records)
    writer.append(Date.now(), Buffer.from(key), 0, key.length, Buffer.from(value), 0, value.length, headers, 0, headers.length);
  writer.finish();
  return numbered(writer.bytes.slice(0, writer.length), producerId, 0, 0);
}

async function produce(topic: string, batch: Uint8Array): Promise<readonly [errorCode: number, offset: number]> {
  const client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  const [{ errorCode, baseOffset }] = (await client.ask(PRODUCE, 9, produceOf(topic, 0, batch))).responses[0].partitionResponses;
  return [errorCode, baseOffset];
}

test('between groups: what was under way at a crash happens once, and before what clients do after it', async (context) => {
  const devices = Array.from({ length: 18 }, (_, number) => number);
  const comeOnline = async (number: number): Promise<void> => {
    const will = { topic: `state/${number}`, payload: Buffer.from('Offline'), qos: 1, retain: true } as const;
    const fields = { clientId: `device-${number}`, clean: false, will, properties: { sessionExpiryInterval: 600 * (number % 2) } };
    await (await RawClient.connect(context, broker.url, fields)).publish({ topic: will.topic, payload: 'Online', retain: true }, 1);
  };
  await Promise.all(devices.map(comeOnline));
  const monitor = await resume(context, 'monitor');
  monitor.say({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'state/#', qos: 1, rh: 2 }] });
  await monitor.hear('suback');
  await leave(monitor);
  const valves = devices.map((number) => [`valve/${number}`, 'open'] as const);
  const batch = keyedBatch(1, valves, true);
  assert.deepEqual(await produce('valves', batch), [0, 0]);
  assert.deepEqual(new Set(await retainedOf(context, 'valve/#', valves.length)), new Set(['open']));

  await crash();
  await Promise.all(devices.map(comeOnline));
  const publisher = await RawClient.connect(context, broker.url);
  for (const [at, [topic]] of valves.entries()) await publisher.publish({ topic, payload: 'closed', retain: true }, 1 + at);
  assert.deepEqual(await produce('valves', batch), [0, 0]);
  assert.deepEqual(new Set(await retainedOf(context, 'valve/#', valves.length)), new Set(['closed']), 'a repeated batch retains nothing');
  assert.deepEqual(new Set(await retainedOf(context, 'state/#', devices.length)), new Set(['Online']), 'no will follows a birth');
  const heard = await payloadsOf(context, acknowledge(await resume(context, 'monitor')), 2 * devices.length, 'state/mark');
  assert.equal(heard.filter((payload) => payload === 'Offline').length, devices.length, 'each will comes once');
});

test('between groups: a delayed message of QoS 2 that comes again after a change of streams is published once', async (context) => {
  const names = ['a', 'b', 'c'];
  const reader = await RawClient.connect(context, broker.url);
  await reader.subscribe('late/#', 0);
  const send = async (dup: boolean): Promise<RawClient> => {
    const client = await resume(context, 'repeater');
    for (const [at, name] of names.entries())
      await client.publish({ topic: `$delayed/1/late/${name}`, payload: 'once', qos: 2, dup }, 1 + at);
    return client;
  };
  await send(false);
  const topics = names.map((name) => ({ name: `late.${name}`, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }));
  await (await KafkaClient.connect(broker.portOf('kafka.tcp'))).ask(CREATE_TOPICS, 4, { topics, timeoutMs: 30_000, validateOnly: false });
  const again = await send(true);
  for (const [at, name] of names.entries()) await again.publish({ topic: `$delayed/1/late/${name}`, payload: 'mark' }, 10 + at);
  const countOf = (text: string): number => reader.publishes.filter(({ payload }) => payload.toString() === text).length;
  await reader.until(() => countOf('mark') === names.length, 'the marks');
  assert.equal(countOf('once'), names.length);
});

test('between groups: a persistent session gets the retained messages that it had not acknowledged before a crash', async (context) => {
  const publisher = await RawClient.connect(context, broker.url);
  for (let number = 1; number <= 30; number += 1) await publisher.publish({ topic: `config/${number}`, retain: true }, number);
  const [slow, done] = [await resume(context, 'slow', 5), acknowledge(await resume(context, 'done'))];
  for (const reader of [slow, done]) await reader.subscribe('config/#', 1);
  await done.until(() => done.publishes.length === 30, 'all retained messages');
  await done.subscribe('saved', 1);
  await done.until(() => done.count('suback') === 2, 'a commit behind the acknowledgements');
  await crash();
  const back = acknowledge(await resume(context, 'slow', 5));
  await back.until(() => new Set(back.publishes.map(({ topic }) => topic)).size === 30, 'all retained messages');
  assert.deepEqual(await payloadsOf(context, await resume(context, 'done'), 0, 'config/mark'), []);
});

test('between groups: a session gets each record of a dense batch once, though a crash interrupts its copies', async (context) => {
  const collector = await resume(context, 'collector');
  await collector.subscribe('meter/#', 1);
  await leave(collector);
  const records = Array.from({ length: 12_000 }, (_, number) => [`meter/${number % 50}`, String(number)] as const);
  const batch = keyedBatch(2, records);
  const firstTry = produce('meters', batch).catch(() => null);
  const watcher = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  await eventually('the log has the batch', async () => (await readPartition(watcher, 'meters', 0)).end > 0);
  await crash('runtime.shards=2'); // Two shards: the groups get other leaders.
  await firstTry;
  assert.deepEqual(await produce('meters', batch), [0, 0]);
  const heard = await payloadsOf(context, acknowledge(await resume(context, 'collector')), records.length, 'meter/mark');
  assert.deepEqual([heard.length, new Set(heard).size], [records.length, records.length]);
});

test('between groups: on a full disk a will is stored, and a refused publish leaves the retained message alone', {
  skip: HAS_TOO_MUCH_ROOM,
}, async (context) => {
  const monitor = await resume(context, 'full-monitor');
  await monitor.subscribe('full/#', 1);
  await leave(monitor);
  await (await RawClient.connect(context, broker.url)).publish({ topic: 'full/state', payload: 'Online', retain: true }, 1);
  await crash('journal.free_space_min=1TiB');
  const publisher = await RawClient.connect(context, broker.url);
  let id = 0;
  await eventually('the disk is full', async () => (await publisher.publish({ topic: 'probe' }, ++id)) === QUOTA_EXCEEDED);
  for (const fields of [{ qos: 1 }, { qos: 2 }, { payload: '' }] as const)
    assert.equal(await publisher.publish({ topic: 'full/state', retain: true, ...fields }, ++id), QUOTA_EXCEEDED);
  const witness = await RawClient.connect(context, broker.url);
  await witness.subscribe('full/#', 0);
  const will = { topic: 'full/state', payload: Buffer.from('Offline'), qos: 1, retain: true } as const;
  (await RawClient.connect(context, broker.url, { will })).socket.destroy();
  await witness.until(() => witness.publishes.length === 2, 'the will');
  assert.equal(witness.publishes[0].payload.toString(), 'Online');
  await crash('journal.free_space_min=1MiB', 'runtime.shards=3');
  assert.deepEqual(await retainedOf(context, 'full/#', 1), ['Offline']);
  assert.deepEqual(await payloadsOf(context, acknowledge(await resume(context, 'full-monitor')), 2, 'full/mark'), ['Online', 'Offline']);
});

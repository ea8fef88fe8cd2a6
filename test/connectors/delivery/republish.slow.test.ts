import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from 'amqplib';
import type { IPublishPacket } from 'mqtt';
import type { RecordRow } from '../../../src/admin/questions/stream-records.js';
import { batchOfRecords } from '../../../src/broker/topics/streams/record-batch.js';
import { boundQueue, firstBatch, produce, Received, STREAM } from '../../protocols/amqp/crossing/clients.js';
import { KafkaClient } from '../../protocols/kafka/kafka-client.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { numbers, Receiver, SinkNode } from './sink-node.js';

const MESSAGES = Number(process.env.REPUBLISH_MESSAGES ?? 9000);
const KILLS = Number(process.env.REPUBLISH_KILLS ?? 3);

test('republish: results and dead letters are stored exactly once, across kills', async (context) => {
  const sinks = await SinkNode.start(context);
  const sql = 'SELECT payload.n AS n, 1000 div (payload.n mod 1000) AS share FROM "in/#"';
  await sinks.ask('sink-create', { name: 'copy', url: 'stream:results', sql, options: { batch_rows: '200' } });
  const share = Math.floor(MESSAGES / KILLS);
  for (let kill = 0; kill < KILLS; kill += 1) {
    await sinks.publish('in', numbers(kill * share, (kill + 1) * share));
    const { counts: before } = await sinks.until('copy', ({ state }) => state === 'running');
    if (kill % 2 === 0) await sinks.until('copy', ({ counts, lag }) => counts.rows > before.rows || lag === 0);
    await pass(Math.random() * 20);
    await sinks.crash();
  }
  const expected = numbers(0, share * KILLS).filter((n) => n % 1000 !== 0);
  const refused = share * KILLS - expected.length;
  await sinks.until('copy', ({ counts, deadLettersWaiting }) => counts.rows === expected.length && deadLettersWaiting === refused);
  const receiver = await Receiver.start(context);
  await sinks.ask('sink-create', { name: 'check', url: receiver.url, streams: ['results'], from: 'earliest' });
  await sinks.until('check', ({ counts, lag }) => counts.rows >= expected.length && lag === 0);
  assert.deepEqual(receiver.taken, expected);
});

test('republish: a visible loop is refused, and a hidden one ends in a dead letter', async (context) => {
  const sinks = await SinkNode.start(context);
  const create = (name: string, to: string, ...input: string[]): Promise<string> =>
    sinks.node.ctl('sink', 'create', name, '--to', to, ...input);
  await create('there', `topic:b/\${n}`, '--filter', 'a/#');
  await assert.rejects(create('back', 'topic:a/1', '--filter', 'b/+'), /back -> there -> back/);
  await assert.rejects(create('own', 'stream:other', '--stream', 'dead-letters.own'), /in a loop/);
  await assert.rejects(create('system', 'topic:$SYS/x', '--filter', 'c'), /not a topic that a connector can write to/);
  await create('hidden', `topic:\${reply}`, '--filter', 'b/#');
  const received: string[] = [];
  await (await sinks.node.connect({}, (payload) => received.push(payload))).subscribeAsync('b/5', { qos: 1 });
  await sinks.publish('a', [5], { reply: 'a/again' });
  await sinks.publish('b', [6], { reply: '$tenant/other/x' });
  await sinks.until('there', ({ counts, deadLettersWaiting }) => counts.rows === 1 && deadLettersWaiting === 1);
  await sinks.until('hidden', ({ counts, deadLettersWaiting }) => counts.rows === 1 && deadLettersWaiting === 1);
  assert.match(await sinks.node.ctl('sink', 'dead-letters', 'there', '-o', 'json'), /passed the sinks there, hidden/);
  await eventually('the subscriber has the message', () => received.length > 0);
  assert.deepEqual(received, ['{"n":5,"reply":"a/again"}']);
});

test("republish: a publisher's header that is no list of sinks is ignored, and a real list ends a loop through a binding", async (context) => {
  const sinks = await SinkNode.start(context);
  const { node } = sinks;
  const amqp = await connect((await node.status()).listeners.find(({ name }) => name === 'amqp.tcp')?.url ?? assert.fail('no AMQP'));
  amqp.on('error', () => {});
  const channel = await amqp.createChannel();
  const received = await Received.from(channel, await boundQueue(channel, 'alarms', 'alarms.#'));
  await boundQueue(channel, 'history', 'alarms.#', STREAM);
  await node.ctl('sink', 'create', 'hot', '--to', 'topic:alarms/hot', '--filter', 'ovens/#', '--stream', 'history');
  const client = await node.connect({ protocolVersion: 5 });
  await client.publishAsync('ovens/1', 'long', { qos: 1, properties: { userProperties: { 'mq:republishers': 'x'.repeat(65_535) } } });
  await client.publishAsync('ovens/1', 'plain', { qos: 1 });
  assert.deepEqual(await received.until(2), ['long', 'plain']);
  assert.deepEqual(
    received.messages.map(({ properties }) => properties.headers?.['mq:republishers']),
    ['hot', 'hot'],
  );
  await sinks.until('hot', ({ counts, deadLettersWaiting }) => counts.rows === 2 && deadLettersWaiting === 2);
  assert.doesNotMatch(node.output, /"event":"shard\.died/);
  await amqp.close();
});

test('sinks: their topics are stored with QoS 0 by filter, rule and stream, and no other topics are', async (context) => {
  const sinks = await SinkNode.start(context);
  const { node } = sinks;
  const client = await node.connect({ protocolVersion: 4 });
  const topics = ['filter/1', 'rule/1', 'ruled-later/1', 'quiet/1', 'frugal/1', 'other/1'];
  let round = 0;
  /** Returns the topics that stored a QoS 0 message. The QoS 1 message after it is acknowledged when both are stored. */
  const stored = async (): Promise<string[]> => {
    round += 1;
    for (const topic of topics) {
      await client.publishAsync(topic, `zero-${round}`, { qos: 0 });
      await client.publishAsync(topic, 'one', { qos: 1 });
    }
    const exported = await Promise.all(['mqtt', 'without'].map((stream) => node.ctl('stream', 'export', stream)));
    const lines = exported.flatMap((text) => text.split('\n')).filter((line) => line.includes(`zero-${round}`));
    return topics.filter((topic) => lines.some((line) => line.includes(`"${topic}"`)));
  };
  await node.ctl('stream', 'create', 'without', '--filters', 'quiet/#', '--qos0', 'false');
  assert.deepEqual(await stored(), []);

  await node.ctl('rule', 'create', 'some', '--sql', 'SELECT payload FROM "rule/#"');
  await node.ctl('sink', 'create', 'by-filter', '--to', 'stream:out', '--filter', 'filter/+');
  await node.ctl('sink', 'create', 'by-rule', '--to', 'stream:out', '--rule', 'some');
  await node.ctl('sink', 'create', 'by-stream', '--to', 'stream:out', '--stream', 'without');
  await node.ctl('sink', 'create', 'frugal', '--to', 'stream:out', '--filter', 'frugal/#', '--qos0', 'false');
  assert.deepEqual(await stored(), ['filter/1', 'rule/1', 'quiet/1']);
  for (const name of ['by-filter', 'by-rule', 'by-stream']) await sinks.until(name, ({ counts, lag }) => counts.rows === 2 && lag === 0);

  await node.ctl('sink', 'delete', 'by-stream', '--yes');
  await node.ctl('rule', 'update', 'some', '--sql', 'SELECT payload FROM "ruled-later/#"');
  await node.ctl('sink', 'pause', 'by-filter');
  assert.deepEqual(await stored(), ['filter/1', 'ruled-later/1']);

  await sinks.crash();
  await node.ctl('mqtt', 'publish', 'filter/1', 'after the start', '--qos', '0');
  await node.ctl('sink', 'resume', 'by-filter');
  await sinks.until('by-filter', ({ counts, lag }) => counts.rows === 5 && lag === 0);
});

test('sinks: a topic and another broker get the rest of an expiry, and an expired message is only counted', async (context) => {
  const [sinks, remote] = await Promise.all([SinkNode.start(context), SinkNode.start(context)]);
  const inboxOf = async ({ node }: SinkNode, filter: string): Promise<IPublishPacket[]> => {
    const packets: IPublishPacket[] = [];
    const client = await node.connect({ protocolVersion: 5 });
    client.on('message', (_topic, _payload, packet) => packets.push(packet));
    await client.subscribeAsync(filter, { qos: 1 });
    return packets;
  };
  const inboxes = [await inboxOf(sinks, 'copy'), await inboxOf(remote, 'valve')];
  const url = (await remote.node.status()).listeners.find(({ name }) => name === 'mqtt.tcp')?.url;
  await sinks.ask('sink-create', { name: 'near', url: 'topic:copy', filters: ['valve'], isPaused: true });
  await sinks.ask('sink-create', { name: 'far', url, filters: ['valve'], isPaused: true });
  const client = await sinks.node.connect({ protocolVersion: 5 });
  await client.publishAsync('valve', 'stale', { qos: 1, properties: { messageExpiryInterval: 1 } });
  await pass(1100);
  await client.publishAsync('valve', 'fresh', { qos: 1, properties: { messageExpiryInterval: 600 } });
  for (const name of ['near', 'far']) {
    await sinks.ask('sink-resume', { name });
    const { counts } = await sinks.until(name, (report) => report.counts.records === 2);
    assert.deepEqual([counts.rows, counts.expired, counts.deadLetters], [1, 1, 0]);
  }
  await eventually('both subscribers have a message', () => inboxes.every(({ length }) => length > 0));
  for (const [{ payload, properties }] of inboxes) {
    const seconds = properties?.messageExpiryInterval ?? 0;
    assert.deepEqual([String(payload), seconds > 500 && seconds <= 600], ['fresh', true]);
  }
  const explained = await sinks.node.ctl('explain', '--topic', 'valve', '-o', 'json');
  const { partition, offset } = JSON.parse(explained).record;
  assert.match(
    await sinks.node.ctl('explain', '--stream=mqtt', `--partition=${partition}`, `--offset=${offset - 1}`),
    /far: unknown.*expired/s,
  );
});

test('kafka source: a stream gets the timestamps and tombstones of the original, and so does its republished copy', async (context) => {
  const [sinks, remote] = await Promise.all([SinkNode.start(context), SinkNode.start(context)]);
  const portOf = async ({ node }: SinkNode): Promise<number> =>
    (await node.status()).listeners.find(({ name }) => name === 'kafka.tcp')?.port ?? assert.fail('it has a Kafka listener');
  const [here, there] = [await KafkaClient.connect(await portOf(sinks)), await KafkaClient.connect(await portOf(remote))];
  context.after(() => [here, there].map((client) => client.close()));
  await remote.node.ctl('stream', 'create', 'users', '--partitions', '1', '--retention-time', '0s');
  const [key, thenMs] = [Buffer.from('ann'), Date.parse('2020-02-02T02:02:02Z')];
  await produce(
    there,
    'users',
    0,
    batchOfRecords(
      [Buffer.from('here'), null].map((value) => ({ key, value, headers: [] })),
      thenMs,
    ),
  );
  await sinks.ask('source-create', {
    name: 'in',
    url: `kafka://127.0.0.1:${await portOf(remote)}`,
    options: { topic: 'users', to_stream: 'users' },
  });
  await sinks.ask('sink-create', { name: 'again', url: 'stream:copy', streams: ['users'], from: 'earliest' });
  await sinks.until('again', ({ counts }) => counts.rows === 2);
  const recordsOf = async (stream: string): Promise<RecordRow[]> =>
    (await sinks.ask<{ items: RecordRow[] }>('stream-record-list', { name: stream, from: 'earliest' })).items;
  assert.deepEqual(
    (await recordsOf('users')).map(({ timestampMs, payload }) => [timestampMs, payload]),
    [
      [thenMs, { text: 'here' }],
      [thenMs, null],
    ],
  );
  assert.ok((await firstBatch(here, 'users')).maxTimestamp > thenMs, 'retention counts from the arrival');
  await eventually('the copy has both records', async () => (await recordsOf('copy')).length === 2);
  assert.deepEqual(
    (await recordsOf('copy')).map(({ payload }) => payload),
    [{ text: 'here' }, null],
  );
});

import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import { z } from 'zod';
import { askControl } from '../../../../src/launcher/control-client.js';
import { RawClient } from '../../../clients/raw-client.js';
import { type Ended, run } from '../../../clients/run-ctl.js';
import { BrokerProcess } from '../../../harness/broker-process.js';

const broker = new BrokerProcess({ settings: ['mqtt.shared_groups=[{"group":"workers","durable":true}]'] });
before(() => broker.start());
after(() => broker.dispose());

/** Enough topics for every shard to have some before a change and after it. */
const TOPICS = 12;

const DELAYED = z.object({ items: z.array(z.unknown()) });

function topicsBelow(prefix: string): string[] {
  return Array.from({ length: TOPICS }, (_, number) => `${prefix}/${number}`);
}

async function change(question: string, ask: object): Promise<void> {
  const answer = await askControl(broker.dataPath, { verb: 'ask', question, ask }, 20_000);
  assert.ok(answer !== null);
}

function resume(context: TestContext, clientId: string): Promise<RawClient> {
  return RawClient.connect(context, broker.url, { clientId, clean: false, properties: { sessionExpiryInterval: 600 } });
}

function subscribe(client: RawClient, filters: readonly string[], qos: 1 | 2 = 1): Promise<unknown> {
  const count = client.count('suback');
  client.say({ cmd: 'subscribe', messageId: 1, subscriptions: filters.map((topic) => ({ topic, qos })) });
  return client.until(() => client.count('suback') > count, 'the SUBACK');
}

async function leave(client: RawClient): Promise<void> {
  client.say({ cmd: 'disconnect' });
  await client.closed();
}

async function publishAll(context: TestContext, topics: readonly string[], payload: string): Promise<void> {
  const client = await RawClient.connect(context, broker.url);
  for (const [at, topic] of topics.entries()) assert.ok((await client.publish({ topic, payload }, at + 1)) < 0x80);
}

/** Acknowledges messages of QoS 1 until there are so many. @returns the payloads of each topic. */
async function receive(client: RawClient, topics: readonly string[], count: number): Promise<string[][]> {
  let acknowledged = 0;
  await client.until(() => {
    const { publishes } = client;
    for (const { qos, messageId = 0 } of publishes.slice(acknowledged)) if (qos === 1) client.say({ cmd: 'puback', messageId });
    acknowledged = publishes.length;
    return acknowledged >= count;
  }, `${count} messages`);
  return topics.map((topic) => client.publishes.filter((packet) => packet.topic === topic).map(({ payload }) => String(payload)));
}

test('stream changes: while a stream is created, grown and rebound, no publish is refused, lost, doubled or out of order', async (context) => {
  const topics = topicsBelow('devices');
  const [away, online] = [await resume(context, 'away'), await resume(context, 'online')];
  for (const client of [away, online]) await subscribe(client, topics);
  await leave(away);
  const publishers = await Promise.all(topics.map(() => RawClient.connect(context, broker.url)));
  const burst = 3;
  const steps = [{ partitions: 1 }, { partitions: 2 }, { partitions: 5 }, { filters: ['elsewhere/#'] }, { partitions: 11 }];
  const sent = topics.map((): string[] => []);
  for (const [step, ask] of steps.entries()) {
    let isChanging = true;
    const publishing = publishers.map(async (client, at) => {
      const next = (): Promise<number> => {
        const number = sent[at].push(String(sent[at].length));
        return client.publish({ topic: topics[at], payload: sent[at][number - 1] }, number);
      };
      for (let round = 0; round < 10 && (isChanging || round === 0); round += 1)
        assert.deepEqual(await Promise.all(Array.from({ length: burst }, next)), new Array(burst).fill(0));
    });
    await change(step === 0 ? 'stream-create' : 'stream-change', { name: 'devices', filters: ['devices/#'], ...ask });
    isChanging = false;
    await Promise.all(publishing);
  }
  assert.deepEqual(await receive(online, topics, sent.flat().length), sent);
  assert.deepEqual(await receive(await resume(context, 'away'), topics, sent.flat().length), sent);
});

test('stream changes: a session that is away gets what is published right after its stream was deleted', async (context) => {
  const topics = topicsBelow('deleted');
  await change('stream-create', { name: 'deleted', filters: ['deleted/#'], partitions: 4 });
  const client = await resume(context, 'deleted');
  await subscribe(client, topics);
  await leave(client);
  await change('stream-delete', { name: 'deleted' });
  await publishAll(context, topics, 'later');
  assert.deepEqual((await receive(await resume(context, 'deleted'), topics, TOPICS)).flat(), new Array(TOPICS).fill('later'));
});

test('stream changes: a new subscription gets nothing from the index that its topic has left behind', async (context) => {
  const topics = topicsBelow('before');
  const [other, client] = [await resume(context, 'before-other'), await resume(context, 'before')];
  await subscribe(other, topics);
  await subscribe(client, ['unrelated/#']);
  await publishAll(context, topics, 'old');
  await change('stream-create', { name: 'before', filters: ['before/#'], partitions: 1 });
  await subscribe(client, topics);
  await leave(client);
  await publishAll(context, topics, 'new');
  assert.deepEqual((await receive(await resume(context, 'before'), topics, TOPICS)).flat(), new Array(TOPICS).fill('new'));
});

test('stream changes: a shared queue without members follows its topic, and keeps its new part over a kill', async (context) => {
  const topics = topicsBelow('jobs');
  const filters = topics.map((topic) => `$share/workers/${topic}`);
  const worker = await RawClient.connect(context, broker.url);
  await subscribe(worker, filters);
  await leave(worker);
  await change('stream-create', { name: 'jobs', filters: ['jobs/#'], partitions: 4 });
  await publishAll(context, topics, 'first');
  await broker.kill();
  await broker.start();
  await publishAll(context, topics, 'second');
  const next = await RawClient.connect(context, broker.url);
  await subscribe(next, filters);
  assert.deepEqual(await receive(next, topics, 2 * TOPICS), new Array(TOPICS).fill(['first', 'second']));
});

test('stream changes: QoS 2 that is repeated after its topic has moved is stored once, also after a kill and with fewer shards', async (context) => {
  const topics = topicsBelow('pay');
  const reader = await resume(context, 'pay-reader');
  await subscribe(reader, topics);
  await leave(reader);
  const send = async (dup: boolean): Promise<void> => {
    const client = await resume(context, 'pay-writer');
    const names = [...topics, ...topics.map((topic) => `$delayed/3600/${topic}`)];
    const codes = names.map((topic, at) => client.publish({ topic, payload: 'once', qos: 2, dup }, at + 1));
    assert.deepEqual(await Promise.all(codes), new Array(names.length).fill(0));
  };
  await send(false);
  await change('stream-create', { name: 'pay', filters: ['pay/#'], partitions: 1 });
  await send(true);
  await broker.kill();
  // The settings change the stream before the shards start, which is the state after a crash between the two steps.
  broker.set('streams=[{"name":"pay","filters":["pay/#"],"partitions":7}]');
  broker.set('runtime.shards=2'); // Two shards: one fewer than before, so that one of them leads two homes.
  await broker.start();
  await send(true);
  await publishAll(context, topics, 'last');
  assert.deepEqual(await receive(await resume(context, 'pay-reader'), topics, 2 * TOPICS), new Array(TOPICS).fill(['once', 'last']));
  const delayed = await askControl(broker.dataPath, { verb: 'ask', question: 'mqtt-delayed-list', ask: {} }, 20_000);
  assert.equal(DELAYED.parse(delayed?.body).items.length, TOPICS);
});

test('stream changes: a priority moves topics with a warning, and sessions that are away follow them over a kill', async (context) => {
  const topics = topicsBelow('plant/alarm');
  const ask = (...words: string[]): Promise<Ended> => run(broker, 'stream', ...words);
  await ask('create', 'readings', '--filters', 'plant/#', '--partitions', '1', '--retention-time', '30d');
  const safety = ['create', 'safety', '--filters', 'plant/alarm/+', '--retention-time', '365d'];
  assert.match((await ask(...safety)).err, /RMQ-1022.*overlaps "plant\/#" of stream "readings"/);
  const created = await ask(...safety, '--priority', '-1');
  assert.match(created.err, /^Warning: the filter "plant\/alarm\/\+" of stream "safety" is hidden by "plant\/#" of stream "readings"/);
  for (const [clientId, filters] of [
    ['exact', topics],
    ['wildcard', ['plant/+/+']],
  ] as const) {
    const client = await resume(context, clientId);
    await subscribe(client, filters);
    await leave(client);
  }
  await publishAll(context, topics, 'first');
  assert.equal((await ask('change', 'safety', '--priority', '5')).err, '');
  await publishAll(context, topics, 'second');
  await broker.kill();
  await broker.start();
  await publishAll(context, topics, 'third');
  assert.match((await ask('describe', 'safety')).out, /Priority +5\n.*Records +24\n/s);
  const lowered = await ask('change', 'safety', '--priority', '-5');
  assert.match(lowered.err, /move from stream "safety" to stream "readings", which keeps records for 30d instead of 365d/);
  await publishAll(context, topics, 'fourth');
  assert.match((await ask('list')).out, /^safety +16 +24 .* -5 +command$/m);
  const expected = topics.map(() => ['first', 'second', 'third', 'fourth']);
  for (const clientId of ['exact', 'wildcard'])
    assert.deepEqual(await receive(await resume(context, clientId), topics, 4 * TOPICS), expected);
});

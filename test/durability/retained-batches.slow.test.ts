import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { type TestContext, test } from 'node:test';
import { generate } from 'mqtt-packet';
import { RETAINED_DELETE, RETAINED_LIST, RETAINED_SHOW } from '../../src/admin/questions/mqtt-retained.js';
import { STREAM_RECORDS } from '../../src/admin/questions/stream-records.js';
import { faultsOfStreams } from '../../src/runtime/main/check-streams.js';
import { loadSettings } from '../../src/settings/parse.js';
import { RawClient } from '../clients/raw-client.js';
import { read, run, said } from '../clients/run-ctl.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { eventually } from '../resilience/deadline.js';
import { ROOT } from '../source-files.js';

type Publish = readonly [topic: string, payload: string, qos: 0 | 1];

/** The values in the log of `mqtt.retained`. */
async function storedValues(broker: BrokerProcess): Promise<string[]> {
  const ask = { name: 'mqtt.retained', from: 'earliest' };
  const { items } = STREAM_RECORDS.answers.parse(await broker.ask({ verb: 'ask', question: STREAM_RECORDS.name, ask }));
  return items.flatMap(({ payload }) => (payload !== null && 'text' in payload ? [payload.text] : []));
}

/** Sends retained publishes with one write, so that they share batches, and waits until the broker has taken them. */
async function publishTogether(context: TestContext, broker: BrokerProcess, publishes: readonly Publish[]): Promise<void> {
  const client = await RawClient.connect(context, broker.url);
  const frames = publishes.map(([topic, payload, qos], index) =>
    generate({ cmd: 'publish', topic, payload, qos, messageId: index + 1, retain: true, dup: false }, { protocolVersion: 5 }),
  );
  client.sayBytes(Buffer.concat(frames));
  await client.until(() => client.count('puback') === publishes.filter(([, , qos]) => qos === 1).length, 'all acknowledgements');
  // QoS 0 has no acknowledgement. A later publish of the same topic is answered behind it.
  const topics = [...new Set(publishes.map(([topic]) => topic))];
  for (const [index, topic] of topics.entries()) await client.publish({ topic, payload: 'not retained' }, publishes.length + 1 + index);
}

async function expectRetained(context: TestContext, broker: BrokerProcess, filter: string, expected: readonly string[]): Promise<void> {
  const reader = await RawClient.connect(context, broker.url);
  await reader.subscribe(filter, 0);
  const retained = (): string[] => reader.publishes.filter(({ retain }) => retain).map(({ topic, payload }) => `${topic}=${payload}`);
  await reader.until(() => retained().length >= expected.length, 'the retained messages');
  assert.deepEqual(retained().sort(), [...expected].sort());
}

for (const qos of [0, 1] as const)
  test(`retained batches: only the last accepted change of a topic is written, and it survives a crash (QoS ${qos})`, async (context) => {
    const broker = await BrokerProcess.start(context, 'mqtt.retained_payload_bytes_max=100');
    const rounds = [
      { replaced: '1', deleted: '1', revived: '1', refused: '1' },
      { replaced: '2', deleted: '2', revived: '', refused: '2' },
      { replaced: '3', deleted: '', revived: '3', refused: 'x'.repeat(200) },
    ];
    const publishes = rounds.flatMap((round) =>
      Object.entries(round).map(([name, value]): Publish => [`t/${name}`, value && name + value, qos]),
    );
    await publishTogether(context, broker, publishes);
    const expected = ['t/replaced=replaced3', 't/revived=revived3', 't/refused=refused2'];
    await expectRetained(context, broker, 't/#', expected);
    const values = await storedValues(broker);
    const written = values.filter((value) => value.startsWith('replaced'));
    assert.deepEqual(written, ['replaced3']);
    await broker.kill();
    await broker.start();
    await expectRetained(context, broker, 't/#', expected);
  });

test("retained batches: a client's last publish wins when QoS 0 and QoS 1 take different ways", async (context) => {
  const broker = await BrokerProcess.start(context);
  for (const pattern of ['010', '101', '001', '100']) {
    // New topics have no subscribers yet, so no late live message can replace a retained one on its way to the reader.
    const topics = Array.from({ length: 32 }, (_, number) => `${pattern}/${number}`);
    const publishes = [...pattern].flatMap((qos, step) =>
      topics.map((topic): Publish => [topic, `${pattern}.${step}`, qos === '1' ? 1 : 0]),
    );
    await publishTogether(context, broker, publishes);
    const expected = topics.map((topic) => `${topic}=${pattern}.2`);
    await expectRetained(context, broker, `${pattern}/#`, expected);
  }
});

const COLLECTING = 'mqtt.retained_collect_rate=1';

/** Publishes retained messages with QoS 1, and waits only for their acknowledgements. */
async function publishAcknowledged(client: RawClient, messages: readonly (readonly [topic: string, payload: string])[]): Promise<void> {
  const before = client.count('puback');
  const frames = messages.map(([topic, payload], index) =>
    generate({ cmd: 'publish', topic, payload, qos: 1, messageId: index + 1, retain: true, dup: false }, { protocolVersion: 5 }),
  );
  client.sayBytes(Buffer.concat(frames));
  await client.until(() => client.count('puback') === before + messages.length, 'all acknowledgements');
}

test('retained batches: collected messages reach a new subscriber at once, and survive a crash before the store has them', async (context) => {
  const broker = await BrokerProcess.start(context, COLLECTING, 'runtime.shards=3');
  const topics = Array.from({ length: 40 }, (_, number) => `t/é${number}`);
  for (let round = 0; round < 6; round += 1) {
    const client = await RawClient.connect(context, broker.url);
    const last = topics.map((topic, number) => [topic, number % 6 === round ? '' : `${round}`] as const);
    await publishAcknowledged(client, [...topics.map((topic) => [topic, 'earlier'] as const), ...last]);
    if (round % 3 > 0) {
      await broker.kill();
      await broker.start();
    }
    const expected = last.filter(([, payload]) => payload !== '').map(([topic, payload]) => `${topic}=${payload}`);
    await expectRetained(context, broker, 't/#', expected);
  }
});

test('retained batches: a collected message that is rebuilt after a crash does not replace a later one', async (context) => {
  const broker = await BrokerProcess.start(context, COLLECTING);
  const client = await RawClient.connect(context, broker.url);
  await publishAcknowledged(client, [['state', 'logged']]);
  client.sayBytes(
    generate({ cmd: 'publish', topic: 'state', payload: 'direct', qos: 0, retain: true, dup: false }, { protocolVersion: 5 }),
  );
  await eventually('the later message', async () => (await storedValues(broker)).includes('direct'));
  await broker.kill();
  await broker.start();
  await expectRetained(context, broker, 'state', ['state=direct']);
});

test('retained batches: an operator sees a collected message at once, and it stays deleted after a crash', async (context) => {
  const broker = await BrokerProcess.start(context, COLLECTING, 'runtime.shards=3');
  const ask = ({ name }: { name: string }, given: object) => broker.ask({ verb: 'ask', question: name, ask: given });
  const client = await RawClient.connect(context, broker.url);
  await publishAcknowledged(client, [['t/shown', 'first']]);
  assert.equal(RETAINED_SHOW.answers.parse(await ask(RETAINED_SHOW, { topic: 't/shown' })).message.payload, 'first');
  await publishAcknowledged(client, [['t/listed', 'second']]);
  const listed = RETAINED_LIST.answers.parse(await ask(RETAINED_LIST, {})).items.map(({ topic }) => topic);
  assert.deepEqual(listed, ['t/listed', 't/shown']);
  await publishAcknowledged(client, [['t/deleted', 'third']]);
  await ask(RETAINED_DELETE, { topic: 't/deleted' });
  await broker.kill();
  await broker.start();
  await expectRetained(context, broker, 't/#', ['t/listed=second', 't/shown=first']);
});

const { CLUSTER_OLD_BUILD } = process.env;

test('retained partitions: no command, state file or settings file changes their number', async (context) => {
  const broker = await BrokerProcess.start(context);
  const refusal = /keeps its 18 partitions/;
  assert.match((await run(broker, 'stream', 'change', 'mqtt.retained', '--partitions', '48')).err, refusal);
  const file = join(broker.dataPath, 'state.json');
  writeFileSync(file, JSON.stringify({ version: 1, tenants: { default: { streams: { 'mqtt.retained': { partitions: 48 } } } } }));
  const applied = await run(broker, 'state', 'apply', file, '--yes');
  assert.match(applied.out + applied.err, refusal);
  await broker.stop();
  const streams = 'streams=[{"name":"mqtt.retained","compact":true,"partitions":48}]';
  const { settings } = loadSettings({ configPath: null, environment: {}, assignments: [`data_path=${broker.dataPath}`, streams] });
  assert.match(faultsOfStreams(settings).join(), refusal);
  broker.set(streams);
  await assert.rejects(broker.start(), refusal);
});

test('retained partitions: where the last release has added some, each topic has one message, and none after a clear', {
  skip: CLUSTER_OLD_BUILD === undefined && 'CLUSTER_OLD_BUILD is not set',
}, async (context) => {
  const broker = new BrokerProcess();
  context.after(() => broker.dispose());
  broker.build = resolve(CLUSTER_OLD_BUILD ?? ROOT);
  await broker.start();
  const expected = new Map<string, string>();
  const change = async (round: number): Promise<void> => {
    const devices = Array.from({ length: 400 }, (_, device) => device).filter((device) => device % 5 >= round);
    const publishes = devices.map(
      (device): Publish => [`t/${device}`, device % 5 === round && device % 2 === 0 ? '' : `round-${round}`, 1],
    );
    await publishTogether(context, broker, publishes);
    for (const [topic, payload] of publishes) expected.set(topic, payload);
  };
  for (const round of [0, 1, 2]) {
    if (round > 0) await said(broker, 'stream', 'change', 'mqtt.retained', '--partitions', String(round * 100));
    await change(round);
  }
  await broker.stop();
  broker.build = ROOT;
  for (const round of [3, 4, 5]) {
    await broker.start();
    await expectRetained(
      context,
      broker,
      't/#',
      [...expected].flatMap(([topic, payload]) => (payload === '' ? [] : [`${topic}=${payload}`])),
    );
    assert.equal(
      (await read(broker, 'mqtt', 'retained', 'list', '--limit', '1000')).items.length,
      expected.values().filter(Boolean).toArray().length,
    );
    await change(round);
    await broker.kill();
  }
});

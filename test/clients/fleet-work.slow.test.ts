import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { PUBLISH_BATCH } from '../../src/admin/questions/mqtt-messages.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { eventually } from '../resilience/deadline.js';
import { collect } from './past-messages.js';
import { RawClient } from './raw-client.js';
import { read, run, said } from './run-ctl.js';

/* An operator asks which devices are offline, and whether a command has arrived. */

function connect(context: TestContext, broker: BrokerProcess, clientId: string, sessionExpiryInterval = 3600): Promise<RawClient> {
  return RawClient.connect(context, broker.url, { clientId, clean: false, properties: { sessionExpiryInterval } });
}

async function leave(client: RawClient): Promise<void> {
  client.say({ cmd: 'disconnect' });
  await client.closed();
}

test('sessions: the offline ones are listed by when they were last seen, also after a crash', async (context) => {
  const broker = await BrokerProcess.start(context, 'mqtt.sleep_after=0');
  await connect(context, broker, 'stays');
  const leftMs = new Map<string, number>();
  for (const [clientId, expiry] of [
    ['c', 3600],
    ['a', 0xffff_ffff],
    ['d', 100_000],
    ['b', 600],
  ] as const) {
    await leave(await connect(context, broker, clientId, expiry));
    leftMs.set(clientId, Date.now());
    await sleep(50);
  }
  const list = async (...flags: string[]): Promise<{ clientId: string; sinceMs: number }[]> =>
    (await read(broker, 'session', 'list', '--sort', 'lastSeen', ...flags)).sessions;
  const names = async (...flags: string[]): Promise<string[]> => (await list(...flags)).map(({ clientId }) => clientId);
  assert.deepEqual(await names('--state', 'offline'), ['c', 'a', 'd', 'b']);
  assert.deepEqual(await names('--state', 'connected'), ['stays']);
  assert.deepEqual(await names(), ['c', 'a', 'd', 'b', 'stays']);
  await sleep(32_000); // A home notes twice a minute that it is running.
  const killedMs = Date.now();
  await broker.kill();
  await broker.start();
  await eventually('the session is restored', async () => (await names('--state', 'offline')).length === 5);
  const after = await list();
  assert.deepEqual(
    after.map(({ clientId }) => clientId),
    ['c', 'a', 'd', 'b', 'stays'],
  );
  for (const { clientId, sinceMs } of after.slice(0, 4)) assert.ok(Math.abs(sinceMs - (leftMs.get(clientId) ?? 0)) < 1000, clientId);
  assert.ok(after[4].sinceMs > (leftMs.get('b') ?? 0) && after[4].sinceMs <= killedMs, 'it was last seen shortly before the crash');
  await broker.stop();
  await broker.start();
  await eventually('the sessions are back', async () => (await list()).length === 5);
  assert.deepEqual(
    (await list()).map(({ sinceMs }) => sinceMs),
    after.map(({ sinceMs }) => sinceMs),
  );
});

test('publish: a command carries its MQTT 5 properties, and explain lists who has acknowledged it', async (context) => {
  const broker = await BrokerProcess.start(context, 'mqtt.sleep_after=0');
  const [quick, stuck, away, clean, zero] = [
    await connect(context, broker, 'quick'),
    await connect(context, broker, 'stuck'),
    await connect(context, broker, 'away'),
    await connect(context, broker, 'clean', 0),
    await connect(context, broker, 'zero'),
  ];
  for (const client of [quick, stuck, away, clean]) await client.subscribe('notices/#', 1);
  await zero.subscribe('notices/#', 0);
  const seen = collect(quick);
  collect(clean);
  await leave(away);
  await sleep(150); // A clean session's subscription counts only after a tenth of a second.
  const flags = ['--response-topic', 'replies/7', '--correlation-data', 'job-7', '--utf8'];
  const { place, hasSubscribers } = await read(broker, 'mqtt', 'publish', 'notices/firmware', 'update', ...flags);
  assert.equal(hasSubscribers, true);
  await quick.until(() => seen.length === 1, 'the notice');
  assert.deepEqual(
    { ...seen[0].properties },
    { payloadFormatIndicator: true, responseTopic: 'replies/7', correlationData: Buffer.from('job-7') },
  );
  await (await connect(context, broker, 'late')).subscribe('notices/#', 1);
  const explain = ['explain', '--stream', place.stream, '--partition', String(place.partition), '--offset', String(place.offset)];
  const states = async (...more: string[]): Promise<string[]> =>
    (await read(broker, ...explain, ...more)).sessions.items.map(({ clientId, state }: Record<string, string>) => `${clientId} ${state}`);
  await eventually('both have acknowledged', async () => (await states('--state', 'acknowledged')).length === 2);
  assert.deepEqual(await states(), ['away waiting', 'stuck sent', 'zero unknown', 'clean acknowledged', 'quick acknowledged']);
  assert.deepEqual(await states('--client', 'stuck'), ['stuck sent']);
  assert.match(
    await said(broker, ...explain, '--limit', '1'),
    /MQTT sessions: 1 waiting, 1 sent, 1 unknown, 2 acknowledged\n.*\naway +offline +waiting\s+Showing 1 of 5/,
  );
  const missing = await run(broker, ...explain.slice(0, -1), String(place.offset + 1));
  assert.match(missing.err, /RMQ-1023 .*no committed record/);
});

test('explain: a clean session that raises its QoS from 0 has not acknowledged an earlier message', async (context) => {
  const broker = await BrokerProcess.start(context);
  const client = await connect(context, broker, 'raises', 0);
  await client.subscribe('notices/#', 0);
  const { place } = await read(broker, 'mqtt', 'publish', 'notices/firmware', 'update');
  await client.hear('publish');
  await sleep(5);
  client.packets.length = 0;
  await client.subscribe('notices/#', 1);
  const where = ['--stream', place.stream, '--partition', String(place.partition), '--offset', String(place.offset)];
  assert.deepEqual((await read(broker, 'explain', ...where)).sessions.items, []);
});

test('publish: each message of a batch gets its place or its error, and a mistyped device has no subscriber', async (context) => {
  const broker = await BrokerProcess.start(context);
  const device = await connect(context, broker, 'device');
  const seen = collect(device);
  await device.subscribe('devices/1/#', 1);
  const topics = ['devices/1/a', 'devices/l/a', 'devices/+', ...new Array(300).fill('devices/1/a')];
  const messages = topics.map((topic, at) => ({ topic, payload: String(at) }));
  const { code, out } = await run(broker, 'mqtt', 'publish-batch', JSON.stringify(messages), '-o', 'json');
  const { results, failed } = PUBLISH_BATCH.answers.parse(JSON.parse(out));
  assert.deepEqual([code, failed], [1, 1]);
  assert.deepEqual(
    results.slice(0, 3).map(({ place, hasSubscribers, error }) => [place !== null, hasSubscribers, error?.code]),
    [
      [true, true, undefined],
      [true, false, undefined],
      [false, false, 'RMQ-1036'],
    ],
  );
  const offsets = results.slice(3).map(({ place }) => place?.offset ?? -1);
  assert.deepEqual(
    offsets,
    offsets.map((_, at) => offsets[0] + at),
  );
  await device.until(() => seen.length === 301, 'the commands');
  assert.deepEqual(
    seen.map(({ payload }) => Number(payload)),
    [0, ...Array.from({ length: 300 }, (_, at) => at + 3)],
  );
  const refused = await run(broker, 'mqtt', 'publish-batch', JSON.stringify([messages[0], { topic: 'a', responseTopic: 'b/#' }]));
  assert.match(refused.err, /RMQ-1036 .*messages\.1\.responseTopic/);
});

test('explain: a subscriber learns that a rule refuses the publisher, and withheld messages stay counted on any shard', async (context) => {
  const broker = await BrokerProcess.start(context);
  await said(broker, 'acl', 'add', 'no-writes', 'deny', 'plant/closed', '--action', 'publish', '--allow-rest', '--create-only');
  assert.match((await run(broker, 'acl', 'add', 'no-writes', 'allow', '#', '--create-only', '--yes')).err, /already exists/);
  await said(broker, 'acl', 'add', 'no-reads', 'deny', 'plant/secret', '--action', 'subscribe');
  const reader = await connect(context, broker, 'reader');
  await reader.subscribe('plant/#', 0);
  const writer = await connect(context, broker, 'writer', 0);
  assert.equal(await writer.publish({ topic: 'plant/closed' }, 1), 0x87);
  const { verdict, sentences } = await read(broker, 'explain', '--client', 'reader', '--topic', 'plant/closed');
  assert.equal(verdict, 'partly');
  assert.match(sentences.join('\n'), /refused 1 message to this topic, the last from "writer"/);
  for (const id of [2, 3, 4]) await writer.publish({ topic: 'plant/secret' }, id);
  const drops = async (): Promise<number> => (await read(broker, 'session', 'list', '--match', 'reader')).sessions[0].drops;
  await eventually('the session has the drops', async () => (await drops()) === 3);
  for (let takeover = 0; takeover < 4; takeover += 1) {
    await connect(context, broker, 'reader');
    assert.equal(await drops(), 3);
  }
});

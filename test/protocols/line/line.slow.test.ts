import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import mqtt, { type MqttClient } from 'mqtt';
import { SeededRandom } from '../../../src/base/random.js';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { LISTENERS } from '../../clients/shared-broker.js';
import { PATIENT_WITH_LAG } from '../../clients/three-shards.js';
import { eventually } from '../../resilience/deadline.js';
import { TEST_SEED } from '../../seed.js';
import { LineClient, type LineMessage } from './line-client.js';

/*
  What another protocol publishes reaches MQTT clients like any publish, and back: live, after an absence, after kill -9, by shared subscriptions, retained, and
  from whole batches that are stored as they came. HISTORIES=1000 plays as many random histories, TEST_SEED says with which it begins.
*/
const HISTORIES = Number(process.env.HISTORIES ?? 4);
/** Of so many histories one has a crash in it: a start costs much more than a history. */
const CRASH_EVERY = HISTORIES > 100 ? 16 : 4;

const dataPath = mkdtempSync(join(tmpdir(), 'robustmq-line-'));
let broker: ChildProcess;
let url = '';

async function start(): Promise<void> {
  const settings = [
    `data_path=${dataPath}`,
    // One shard: the sample protocol has no requests between shards.
    'runtime.shards=1',
    PATIENT_WITH_LAG,
    ...LISTENERS,
  ];
  const script = fileURLToPath(new URL('./line-broker.js', import.meta.url));
  broker = spawn(process.execPath, [script, ...settings], { stdio: ['ignore', 'pipe', 'inherit'] });
  url = await new Promise<string>((resolve, reject) => {
    broker.stdout?.once('data', (line: Buffer) => resolve(line.toString().trim()));
    broker.once('exit', (code) => reject(new Error(`the broker ended with ${code}`)));
  });
}

async function crash(): Promise<void> {
  const gone = new Promise((resolve) => broker.once('exit', resolve));
  broker.kill('SIGKILL');
  await gone;
  await start();
}

before(start);
after(() => {
  broker.kill('SIGKILL');
  rmSync(dataPath, { recursive: true, force: true });
});

/** What is wrong in the end is said as the assertion says it. */
async function soon(expectIt: () => void): Promise<void> {
  const isSo = (): boolean => {
    try {
      expectIt();
      return true;
    } catch {
      return false;
    }
  };
  await eventually('the messages came', isSo).catch(expectIt);
}

function lineClient(name: string, onMessage: (message: LineMessage) => void = () => {}): Promise<LineClient> {
  return LineClient.connect(join(dataPath, 'line-0.sock'), name, onMessage);
}

/** A client with a session that stays, and what it gets. */
async function mqttClient(clientId: string, got: string[], clean = false): Promise<MqttClient> {
  const client = mqtt.connect(url, { clientId, clean, reconnectPeriod: 0, protocolVersion: 4 });
  client.on('message', (topic, payload) => got.push(`${topic} ${payload}`));
  client.on('error', () => {});
  await new Promise<void>((resolve, reject) =>
    client.once('connect', () => resolve()).once('close', () => reject(new Error('not connected'))),
  );
  return client;
}

test('line protocol: what it publishes reaches MQTT clients that are there, were away, share, or come later', async () => {
  const [live, away, shared, late]: string[][] = [[], [], [], []];
  const clients = [await mqttClient('live', live), await mqttClient('shared-1', shared), await mqttClient('shared-2', shared)];
  await clients[0].subscribeAsync('plant/+', { qos: 1 });
  for (const client of clients.slice(1)) await client.subscribeAsync('$share/workers/plant/+', { qos: 1 });
  const sleeper = await mqttClient('away', away);
  await sleeper.subscribeAsync('plant/#', { qos: 1 });
  await sleeper.endAsync();
  const line = await lineClient('publisher');
  const expected = Array.from({ length: 20 }, (_, i) => `plant/${i % 3} ${i}`);
  await Promise.all(expected.map((_, i) => line.ask(`publish 1 ${i === 19 ? 1 : 0} plant/${i % 3}`, String(i))));
  clients.push(await mqttClient('away', away), await mqttClient('late', late));
  await clients[4].subscribeAsync('plant/#', { qos: 1 });
  await soon(() => assert.deepEqual(live, expected));
  await soon(() => assert.deepEqual(away, expected));
  await soon(() => assert.deepEqual([...shared].sort(), [...expected].sort(), 'each goes to one of the members'));
  await soon(() => assert.deepEqual(late, ['plant/1 19'], 'the retained one'));
  await Promise.all(clients.map((client) => client.endAsync()));
  line.close();
});

test('line protocol: it gets what MQTT clients publish, also what came while it was away', async () => {
  const got: string[] = [];
  const take =
    (client: () => LineClient | null) =>
    (message: LineMessage): void => {
      got.push(`${message.topic} ${message.payload}`);
      if (message.id > 0) client()?.tell(`ack ${message.id}`);
    };
  let line: LineClient | null = null;
  line = await lineClient(
    'receiver',
    take(() => line),
  );
  await line.ask('subscribe 1 field/#');
  const publisher = await mqttClient('field-publisher', [], true);
  const expected = Array.from({ length: 30 }, (_, i) => `field/${i % 4} ${i}`);
  for (const [i, message] of expected.entries()) {
    if (i === 10) line.close();
    if (i === 20)
      line = await lineClient(
        'receiver',
        take(() => line),
      );
    await publisher.publishAsync(message.split(' ')[0], message.split(' ')[1], { qos: 1 });
  }
  await soon(() => assert.deepEqual([...new Set(got)], expected));
  await publisher.endAsync();
  line.close();
});

test('line protocol: a whole batch is stored as it came, and each of its records is a publish to its topic', async () => {
  const [live, away, shared, late]: string[][] = [[], [], [], []];
  const clients = [await mqttClient('batch-live', live), await mqttClient('batch-shared', shared)];
  await clients[0].subscribeAsync('meter', { qos: 1 });
  await clients[1].subscribeAsync('$share/g/meter', { qos: 1 });
  const sleeper = await mqttClient('batch-away', away);
  await sleeper.subscribeAsync('meter', { qos: 1 });
  await sleeper.endAsync();
  const writer = new BatchWriter();
  const nowMs = Date.now();
  writer.begin(0, nowMs);
  const key = Buffer.from('meter');
  const retain = headersOf('mqtt:retain', '1');
  const expected = Array.from({ length: 5 }, (_, i) => `meter ${i}`);
  for (let i = 0; i < 5; i += 1) {
    const value = Buffer.from(String(i));
    const headers = i === 4 ? retain : null;
    writer.append(nowMs, key, 0, key.length, value, 0, value.length, headers, 0, headers?.length ?? 0);
  }
  writer.finish();
  const line = await lineClient('batcher');
  assert.equal(
    await line.ask('batch meter', writer.bytes.slice(0, writer.length)),
    await line.ask('batch meter', writer.bytes.slice(0, writer.length)).then((offset) => String(Number(offset) - 5)),
  );
  const twice = [...expected, ...expected];
  clients.push(await mqttClient('batch-away', away), await mqttClient('batch-late', late));
  await clients[3].subscribeAsync('meter', { qos: 1 });
  for (const got of [live, away, shared]) await soon(() => assert.deepEqual(got, twice));
  await soon(() => assert.deepEqual(late, ['meter 4']));
  await Promise.all(clients.map((client) => client.endAsync()));
  line.close();
});

/** One header, behind the count of headers. */
function headersOf(name: string, value: string): Buffer {
  return Buffer.concat([Buffer.from([2, name.length * 2]), Buffer.from(name), Buffer.from([value.length * 2]), Buffer.from(value)]);
}

test(`line protocol: ${HISTORIES} histories with an MQTT client that comes and goes lose nothing that was acknowledged, and keep its order`, async () => {
  for (let seed = TEST_SEED; seed < TEST_SEED + HISTORIES; seed += 1) await playHistory(seed);
});

/** Publishes one by one; whoever is not acknowledged is published again, as after any lost connection. */
async function playHistory(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const name = `h${seed}`;
  const got: string[] = [];
  let receiver: MqttClient | null = await mqttClient(name, got);
  await receiver.subscribeAsync(`${name}/#`, { qos: 1 });
  let line = await lineClient(name);
  const crashAt = seed % CRASH_EVERY === 0 ? random.below(40) : -1;
  const published = new Map<string, string[]>();
  for (let i = 0; i < 40; i += 1) {
    if (i === crashAt) {
      await crash();
      receiver = null;
      line = await lineClient(name);
    }
    if (random.below(6) === 0) {
      if (receiver === null) receiver = await mqttClient(name, got);
      else {
        receiver.end(random.below(2) === 0);
        receiver = null;
      }
    }
    const topic = `${name}/${random.below(3)}`;
    published.set(topic, [...(published.get(topic) ?? []), String(i)]);
    await line.ask(`publish 1 0 ${topic}`, String(i));
  }
  receiver ??= await mqttClient(name, got);
  await soon(() => {
    for (const [topic, expected] of published) {
      const its = got.filter((message) => message.startsWith(`${topic} `)).map((message) => message.slice(topic.length + 1));
      assert.deepEqual([...new Set(its)], expected, `seed ${seed}, ${topic}`);
    }
  });
  await receiver.endAsync();
  line.close();
}

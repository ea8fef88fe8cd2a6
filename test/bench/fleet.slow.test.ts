import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { after, before, test } from 'node:test';
import { generate, type Packet, parser } from 'mqtt-packet';
import { BrokerUnderTest } from '../../bench/robust-bench/broker-under-test.js';
import { FLEET_LOADS } from '../../bench/robust-bench/fleet-loads.js';
import { faultsOf, type LoadOutcome } from '../../bench/robust-bench/load-outcome.js';
import { createProgram } from '../../bench/robust-bench/program.js';
import { formatTable } from '../../bench/robust-bench/report.js';
import { runLoad } from '../../bench/robust-bench/run-load.js';
import { runSeries, type SeriesRequest } from '../../bench/robust-bench/run-series.js';

const { signal } = new AbortController();
const SMALL = '--devices 3 --topics-per-device 2 --warmup 0 --duration 300ms --rate 200';
let broker: BrokerUnderTest;

before(async () => {
  broker = await BrokerUnderTest.startIsolated(3);
});

after(() => broker.stop());

async function requestOf(words: string): Promise<SeriesRequest> {
  const requests: SeriesRequest[] = [];
  await createProgram(async (request) => void requests.push(request)).parseAsync(`mqtt fleet ${words}`.split(' '), { from: 'user' });
  return requests[0];
}

/** Runs a load against an MQTT 5 server that acknowledges everything and delivers nothing. */
async function recordLoad(words: string): Promise<{ packets: Packet[]; outcome: LoadOutcome }> {
  const packets: Packet[] = [];
  const server = createServer((socket) => {
    const decoder = parser({ protocolVersion: 5 });
    const reply = (packet: Packet): void => void socket.write(generate(packet, { protocolVersion: 5 }));
    decoder.on('packet', (packet: Packet) => {
      packets.push(packet);
      const messageId = packet.messageId ?? 0;
      if (packet.cmd === 'connect') reply({ cmd: 'connack', sessionPresent: false, reasonCode: 0 });
      if (packet.cmd === 'subscribe') reply({ cmd: 'suback', messageId, granted: [1] });
      if (packet.cmd === 'unsubscribe') reply({ cmd: 'unsuback', messageId, granted: [0] });
      if (packet.cmd === 'publish') reply({ cmd: 'puback', messageId, reasonCode: 0 });
    });
    socket.on('data', (bytes) => decoder.parse(bytes));
    socket.on('error', () => socket.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    const { port } = server.address() as AddressInfo;
    const { plan, targets } = await requestOf(`${words} --port ${port} --version 5 --topic-prefix site --drain 200ms`);
    return { packets, outcome: await runLoad(plan, targets[0], () => undefined, signal) };
  } finally {
    server.close();
  }
}

for (const load of Object.keys(FLEET_LOADS)) {
  test(`fleet: a small ${load} load on two threads delivers every message once and in order`, async () => {
    const isBrowsers = load === 'browsers';
    const { port } = isBrowsers ? await broker.targetOver('ws') : broker.target;
    const { plan, targets } = await requestOf(`${load} ${SMALL} --threads 2 --port ${port}${isBrowsers ? ' --subscribers 5' : ''}`);
    const outcome = await runLoad(plan, targets[0], () => undefined, signal);
    assert.deepEqual(faultsOf(outcome, plan), []);
    assert.equal(outcome.received, outcome.sent * (isBrowsers ? 5 : 1));
    assert.equal(outcome.foreign, 0);
    assert.equal(outcome.fleet?.cleanupFailure, null);
  });
}

test('fleet: the wire has all topics, properties, churn and a cleanup, and undelivered messages count as lost', async () => {
  const { packets, outcome } = await recordLoad(`workers ${SMALL} --duration 1s --retain --churn 100`);
  const topics = [0, 1, 2].flatMap((device) => [`site/device${device}/sensor0`, `site/device${device}/sensor1`]);
  const publishes = packets.filter((packet) => packet.cmd === 'publish');
  const messages = publishes.slice(0, -topics.length);
  assert.deepEqual(new Set(messages.map(({ topic }) => topic)), new Set(topics));
  assert.ok(messages.every(({ retain, payload }) => retain && payload.length === 128));
  assert.equal(new Set(messages.map(({ properties }) => properties?.userProperties?.['trace'])).size, messages.length);
  assert.equal(outcome.lost, messages.length);

  const settings = [0, 1, 2].map((device) => `site-settings/device${device}/#`);
  const subscribed = packets.flatMap((packet) => (packet.cmd === 'subscribe' ? packet.subscriptions[0].topic : []));
  const unsubscribed = packets.flatMap((packet) => (packet.cmd === 'unsubscribe' ? packet.unsubscriptions : []));
  assert.deepEqual(new Set(subscribed), new Set(['$share/workers/site/+/#', ...settings]));
  assert.deepEqual(new Set(unsubscribed), new Set(settings));
  assert.ok(outcome.fleet !== undefined && outcome.fleet.churnPerSecond > 0 && outcome.fleet.churnPerSecond <= 100);

  const deletions = publishes.slice(-topics.length).filter(({ retain, payload }) => retain && payload.length === 0);
  assert.deepEqual(deletions.map(({ topic }) => topic).sort(), topics);
  const connects = packets.filter((packet) => packet.cmd === 'connect');
  const persistent = connects.filter(({ clean }) => !clean);
  assert.equal(persistent.length, 4);
  for (const { clientId } of persistent) assert.equal(connects.findLast((connect) => connect.clientId === clientId)?.clean, true);
});

test('fleet: --shards measures a separate broker for each count, and stops them', async () => {
  const request = await requestOf(`churn ${SMALL} --shards 1,3 --output json`);
  const texts: string[] = [];
  const isSound = await runSeries(request, { out: (text) => void texts.push(text), live: null }, signal);
  assert.equal(isSound, true, texts[0]);
  const brokers: { shards: number; pid: number; median: Record<string, unknown> }[] = JSON.parse(texts[0]).brokers;
  assert.deepEqual(
    brokers.map(({ shards }) => shards),
    [1, 3],
  );
  assert.notEqual(brokers[0].pid, brokers[1].pid);
  for (const { pid, median } of brokers) {
    assert.equal(typeof median['broker_cpu_us_per_message'], 'number');
    assert.equal(existsSync(`/proc/${pid}`), false);
  }
});

test('fleet: the table of shard counts gives each rate relative to the first', async () => {
  const { plan } = await requestOf(`gateways ${SMALL}`);
  const outcome = await runLoad(plan, broker.target, () => undefined, signal);
  const series = [1, 4, 15].map((shards) => ({ shards, target: broker.target, rounds: [{ ...outcome, receivedPerSecond: shards * 10 }] }));
  const table = formatTable(plan, series);
  assert.match(table, /1 shard .* 4 shards .* 15 shards/);
  assert.match(table, /relative to 1 shard.*1\.00x.*4\.00x.*15\.00x/);
});

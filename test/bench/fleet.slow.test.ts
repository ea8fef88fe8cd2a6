import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { generate, type Packet, parser } from 'mqtt-packet';
import { BrokerUnderTest } from '../../bench/robust-bench/broker-under-test.js';
import { runCompare } from '../../bench/robust-bench/compare/run-compare.js';
import { FLEET_LOADS, schemeOf } from '../../bench/robust-bench/fleet-loads.js';
import { faultsOf, type LoadOutcome } from '../../bench/robust-bench/load-outcome.js';
import { createProgram } from '../../bench/robust-bench/program.js';
import { formatTable } from '../../bench/robust-bench/report.js';
import { LoadFailure, runLoad } from '../../bench/robust-bench/run-load.js';
import { runSeries, type SeriesRequest } from '../../bench/robust-bench/run-series.js';
import { compareRequestOf } from './requests.js';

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
    socket.on('data', (bytes: Buffer) => decoder.parse(bytes));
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
    const scheme = schemeOf(FLEET_LOADS[load]);
    const { port } = scheme === 'mqtt' ? broker.target : await broker.targetOver(scheme);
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

test('fleet: loads over TLS take the default ports, and skip verification only on loopback without --ca', async () => {
  const endpointOf = async (words: string): Promise<string> => {
    const [{ port, carrier }] = (await requestOf(words)).targets;
    return `${carrier?.scheme} ${port} ${carrier?.isInsecure ? 'unverified' : 'verified'}`;
  };
  assert.equal(await endpointOf('tls'), 'mqtts 1884 unverified');
  assert.equal(await endpointOf('browsers --tls'), 'wss 8084 unverified');
  assert.equal(await endpointOf('production --host 127.example.com'), 'mqtts 1884 verified');
  assert.equal(await endpointOf('devices --url mqtts://127.0.0.1:1'), 'mqtts 1 verified');
});

test('fleet: a slow paced load does not blame the generator, although it spins between messages', async () => {
  const { plan } = await requestOf(`light ${SMALL} --rate 500 --warmup 200ms --duration 500ms`);
  const outcome = await runLoad(plan, broker.target, () => undefined, signal);
  assert.equal(outcome.generatorLimit, null);
  assert.ok(outcome.generatorBusyShare > 0 && outcome.generatorBusyShare < 0.9, String(outcome.generatorBusyShare));
});

const SHORT = ['--devices', '3', '--warmup', '0', '--duration', '300ms', '-o', 'json'];

async function compare(...words: string[]): Promise<{ isSound: boolean; text: string }> {
  let text = '';
  const out = (part: string): void => {
    text += part;
  };
  const isSound = await runCompare(await compareRequestOf(...words, ...SHORT), { out, live: null }, signal);
  return { isSound, text };
}

test('compare: a fresh broker and a peer run in turn, a load without a listener is skipped, and the files are written', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'robust-bench-test-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const peer = `127.0.0.1:,${(await broker.targetOver('mqtts')).port}`;
  const files = ['json', 'markdown', 'svg'].flatMap((kind) => [`--${kind}`, join(folder, kind)]);
  const { isSound, text } = await compare('production', 'wss', '--peer', peer, '--shards', '3', '--rounds', '2', ...files);
  const { rows, skipped, ours } = JSON.parse(text);
  assert.equal(isSound, true, text);
  assert.deepEqual(skipped, [{ load: 'wss', reason: 'peer has no WSS listener (no port was given)' }]);
  assert.deepEqual([rows.length, rows[0].load, ours[0].shards], [1, 'production', 3]);
  const [result] = rows[0].ours;
  assert.deepEqual([result.rounds.length, rows[0].peer.rounds.length, result.faults, rows[0].peer.faults], [2, 2, [], []]);
  assert.equal(result.ratio, result.received_per_second / rows[0].peer.received_per_second);
  assert.equal(readFileSync(join(folder, 'json'), 'utf8'), `${text}\n`);
  assert.match(readFileSync(join(folder, 'markdown'), 'utf8'), /^\| `production` \|/m);
  assert.ok(readFileSync(join(folder, 'svg'), 'utf8').includes(`>${result.ratio.toFixed(2)}`));
});

test('compare: a peer that fails one load leaves the other results, and the comparison is not sound', async () => {
  const { port } = broker.target;
  const ours = `127.0.0.1:${port},,${(await broker.targetOver('ws')).port}`;
  const { isSound, text } = await compare(
    'websocket',
    'devices',
    '--broker',
    ours,
    '--peer',
    `127.0.0.1:${port},,${port}`,
    '--rounds',
    '1',
  );
  const [failed, measured] = JSON.parse(text).rows;
  assert.equal(isSound, false);
  assert.deepEqual([typeof failed.peer.failure, failed.ours[0].failure, failed.ours[0].ratio], ['string', null, null]);
  assert.deepEqual([measured.peer.failure, typeof measured.ours[0].ratio], [null, 'number']);
});

test('compare: a peer that does not listen is unreachable', async () => {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  await assert.rejects(
    compare('devices', '--shards', '3', '--peer', `127.0.0.1:${port}`),
    new LoadFailure({ kind: 'unreachable', reason: `peer has no TCP listener (127.0.0.1:${port}: ECONNREFUSED)` }),
  );
});

test('conn: --tls reaches the TLS listener of a temporary broker, and the report has the CPU time of a connect', async () => {
  const requests: SeriesRequest[] = [];
  const words = 'mqtt conn --tls --shards 3 --connections 50 --warmup 0 --duration 100ms -o json'.split(' ');
  await createProgram(async (request) => void requests.push(request)).parseAsync(words, { from: 'user' });
  const texts: string[] = [];
  assert.equal(await runSeries(requests[0], { out: (text) => void texts.push(text), live: null }, signal), true);
  const [{ carrier, median }] = JSON.parse(texts[0]).brokers;
  assert.deepEqual([carrier.scheme, median.connected], ['mqtts', 50]);
  assert.ok(median.broker_cpu_us_per_connection > 0);
});

test('fleet: a WebSocket that fills its socket with large messages delivers them all', async () => {
  const { port } = await broker.targetOver('ws');
  const { plan, targets } = await requestOf(`websocket --port ${port} --devices 2 --size 300KiB --window 16 --warmup 0 --duration 300ms`);
  const outcome = await runLoad(plan, targets[0], () => undefined, signal);
  assert.deepEqual([faultsOf(outcome, plan), outcome.received], [[], outcome.sent]);
});

import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import mqttPacket from 'mqtt-packet';
import type { BrokerProcess } from '../harness/broker-process.js';
import { residentBytesOf, startMeasured, WITHOUT_GARBAGE } from '../harness/resources.js';
import { eventually } from './deadline.js';
import { Stretch } from './stretch.js';

/** At most as many as one address has ports and one process may have descriptors. */
const CONNECTIONS = Number(process.env.STORM_CONNECTIONS ?? 500);
const ROUNDS = process.env.STORM_CONNECTIONS === undefined ? 2 : 4;
/** 10,000 in 5 s, on a machine that other tests share; this process is half of the work. */
const STORM_MS_MAX = Math.max(3_000, CONNECTIONS / 2);
/** As many as are judged by memory, where every round is slow. */
const JUDGED_CONNECTIONS = Math.min(CONNECTIONS, 2_000);
/** By then heap and tables have their size: after some thousand connections, however many there are in a round. */
const ROUNDS_WARM = Math.max(2, Math.ceil(2_500 / JUDGED_CONNECTIONS));
/** A leak shows in each span of two rounds. When V8 enlarges the young generation of a thread, that shows in one. */
const SPANS = 3;
const ROUNDS_JUDGED = ROUNDS_WARM + 2 * SPANS;
/** What heap and tables move by from round to round, and a small fraction of what a connection takes. */
const GROWTH_BYTES_MAX = 6 * 1024 * 1024 + JUDGED_CONNECTIONS * 512;

const isConnackThatAccepts = (bytes: Uint8Array): boolean => bytes[0] === 0x20 && bytes[3] === 0;
const PINGREQ: Uint8Array = Uint8Array.of(0xc0, 0);

/** Opens all connections at once. Resolves when each has heard a CONNACK. */
function storm(url: string, round: number, connections: number): Promise<Socket[]> {
  const { hostname, port } = new URL(url);
  return new Promise((resolve, reject) => {
    const sockets: Socket[] = [];
    let left = connections;
    const timer = setTimeout(() => reject(new Error(`${left} of ${connections} heard nothing after 60 s`)), 60_000);
    for (let i = 0; i < connections; i += 1) {
      const hello = mqttPacket.generate({
        cmd: 'connect',
        clientId: `storm-${round}-${i}`,
        protocolVersion: 4,
        clean: true,
        keepalive: 60,
      });
      const socket = connect(Number(port), hostname, () => socket.write(hello));
      socket.on('error', reject);
      socket.once('data', (bytes: Buffer) => {
        if (!isConnackThatAccepts(bytes)) reject(new Error(`not a CONNACK that accepts: ${bytes.toString('hex')}`));
        left -= 1;
        if (left > 0) return;
        clearTimeout(timer);
        resolve(sockets);
      });
      sockets.push(socket);
    }
  });
}

/** Every one of them gets an answer. */
async function ping(sockets: readonly Socket[]): Promise<void> {
  let answers = 0;
  for (const socket of sockets) {
    socket.once('data', () => {
      answers += 1;
    });
    socket.write(PINGREQ);
  }
  await eventually('everybody hears a PINGRESP', () => answers === sockets.length);
}

/** Most by a reset: after an orderly close the kernel keeps the port for a minute, and there are 28,000. */
function leave(sockets: readonly Socket[]): void {
  for (const [index, socket] of sockets.entries()) {
    if (index % 10 === 0) socket.destroy();
    else socket.resetAndDestroy();
  }
}

const nobodyIsThere = (broker: BrokerProcess): Promise<void> =>
  eventually('nobody is connected', async () => (await broker.counters()).connections === 0);

const noSessionIsLeft = (broker: BrokerProcess): Promise<void> =>
  eventually('no session is left', async () => (await broker.counters()).node.shards.every(({ sessions }) => sessions === 0));

test(`storm: ${CONNECTIONS} connections at once are served in seconds, and go at once`, async (context) => {
  const broker = await startMeasured(context, ['runtime.shards=3']);
  for (let round = 0; round < ROUNDS; round += 1) {
    const stretch = new Stretch();
    const sockets = await storm(broker.urlOf('mqtt.tcp'), round, CONNECTIONS);
    const { tookMs } = stretch;
    assert.ok(tookMs < stretch.limitMs(STORM_MS_MAX), `${CONNECTIONS} connections took ${tookMs.toFixed(0)} ms`);
    context.diagnostic(`${tookMs.toFixed(0)} ms`);
    await ping(sockets);
    assert.equal((await broker.counters()).connections, CONNECTIONS);
    leave(sockets);
    await nobodyIsThere(broker);
  }
  await noSessionIsLeft(broker);
});

test(`storm: ${JUDGED_CONNECTIONS} connections at once leave nothing behind in memory`, async (context) => {
  const broker = await startMeasured(context, ['runtime.shards=3'], WITHOUT_GARBAGE);
  const resident: number[] = [];
  for (let round = 0; round < ROUNDS_JUDGED; round += 1) {
    const sockets = await storm(broker.urlOf('mqtt.tcp'), round, JUDGED_CONNECTIONS);
    await ping(sockets);
    const fullBytes = residentBytesOf(broker);
    leave(sockets);
    await nobodyIsThere(broker);
    resident.push(residentBytesOf(broker));
    context.diagnostic(`${(fullBytes / 2 ** 20).toFixed(1)} MiB resident with all, ${(resident[round] / 2 ** 20).toFixed(1)} after`);
  }
  const growths = Array.from({ length: SPANS }, (_, span) => resident[ROUNDS_WARM + 2 * span + 1] - resident[ROUNDS_WARM + 2 * span - 1]);
  const median = growths.toSorted((left, right) => left - right)[1];
  const shown = growths.map((growth) => (growth / 2 ** 20).toFixed(1)).join(', ');
  assert.ok(median < GROWTH_BYTES_MAX, `after round ${ROUNDS_WARM}, resident memory grew by ${shown} MiB in spans of two rounds`);
  await noSessionIsLeft(broker);
});

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import mqttPacket, { type Packet } from 'mqtt-packet';
import { median, warnOfMemory } from './bench-journal.js';
import { NodeProcess } from './node-process.js';

/*
  How long a client with a persistent session waits for the requests that need more than one commit, beside a plain publish of QoS 1. Three shards;
  medians. OTHER is the main.js of another build, to compare with.

    node dist/bench/macro/journal/commit-waits.js [directory] [--other OTHER/dist/src/main.js]
*/

const SHARDS = 'runtime.shards=3';
const ROUNDS = 1000;
const WARM_ROUNDS = 300;

/** Sends a packet, and waits for the next one that comes. */
type Ask = (packet: Packet) => Promise<unknown>;

function publish(topic: string, qos: 1 | 2, retain: boolean): Packet {
  return { cmd: 'publish', messageId: 1, topic, payload: Buffer.alloc(128), qos, retain, dup: false };
}

const REQUESTS: Readonly<Record<string, (ask: Ask, round: number) => Promise<unknown>>> = {
  'QoS 1': (ask, round) => ask(publish(`plain/${round}`, 1, false)),
  'retained QoS 1': (ask, round) => ask(publish(`retained/${round}`, 1, true)),
  'QoS 2 until PUBCOMP': (ask, round) => ask(publish(`exact/${round}`, 2, false)).then(() => ask({ cmd: 'pubrel', messageId: 1 })),
  'SUBSCRIBE to a new filter': (ask, round) =>
    ask({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: `new/${round}/+`, qos: 1 }] }),
};

async function connectTo(port: number): Promise<Ask> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true }).unref();
  const parser = mqttPacket.parser();
  socket.on('data', (bytes: Buffer) => parser.parse(bytes)).on('error', () => socket.destroy());
  const ask: Ask = (packet) => {
    socket.write(mqttPacket.generate(packet));
    return once(parser, 'packet');
  };
  await ask({ cmd: 'connect', clientId: 'waiting', clean: false, keepalive: 0 });
  return ask;
}

const { values, positionals } = parseArgs({ options: { other: { type: 'string' } }, allowPositionals: true });
const directory = mkdtempSync(join(positionals[0] ?? '.', 'commit-waits-'));
warnOfMemory(directory);
const nodes = new Map([['RobustMQ', await NodeProcess.start(join(directory, 'ours'), SHARDS)]]);
try {
  if (values.other !== undefined) nodes.set('other build', await NodeProcess.startFrom(values.other, join(directory, 'other'), SHARDS));
  const times = new Map<string, number[]>();
  const clients = await Promise.all([...nodes].map(async ([name, { port }]) => [name, await connectTo(port)] as const));
  for (let round = 0; round < ROUNDS; round += 1)
    for (const [what, request] of Object.entries(REQUESTS))
      for (const [name, ask] of clients) {
        const beganMs = performance.now();
        await request(ask, round);
        const tookMs = performance.now() - beganMs;
        const row = `${what}, ${name}`;
        if (round >= WARM_ROUNDS) times.set(row, [...(times.get(row) ?? []), tookMs]);
        if (what.startsWith('SUBSCRIBE')) await ask({ cmd: 'unsubscribe', messageId: 1, unsubscriptions: [`new/${round}/+`] });
      }
  for (const [row, all] of times) process.stdout.write(`${row.padEnd(40)} ${median(all).toFixed(2).padStart(6)} ms\n`);
} finally {
  for (const node of nodes.values()) await node.end();
  rmSync(directory, { recursive: true, force: true });
}

import { setTimeout as sleep } from 'node:timers/promises';
import mqtt from 'mqtt';
import { PlainClient, publishAll } from '../journal/plain-client.js';
import { LocalCluster } from './local-cluster.js';

/*
  How long clients wait when one of three nodes is killed, with 100,000 retained messages and 1,000 persistent sessions that are offline.

    node dist/bench/macro/cluster/failover.js [kills [retained [sessions]]] [setting=value]...

  A publisher and a persistent subscriber are connected to the two other nodes. They use enough topics to reach every lane. The times run from
  SIGKILL until each topic has had a QoS 1 message acknowledged, and delivered, that was sent after the process was gone.
*/

const TOPICS = 64;
const PAUSE_MS = 50;
const WARM_UP_MS = 1000;
const RECOVERY_MS_MAX = 60_000;
const SESSIONS_AT_ONCE = 50;

interface Recovery {
  readonly acknowledgedMs: number;
  readonly deliveredMs: number;
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

async function fill(port: number, retained: number, sessions: number): Promise<void> {
  const leaveSession = async (number: number): Promise<void> => {
    const client = await PlainClient.connect(port, { clientId: `away-${number}`, clean: false });
    await client.subscribe(`plant/${number}/#`, 1);
    await client.disconnect();
  };
  for (let first = 0; first < sessions; first += SESSIONS_AT_ONCE)
    await Promise.all(Array.from({ length: Math.min(SESSIONS_AT_ONCE, sessions - first) }, (_, at) => leaveSession(first + at)));
  const publisher = await PlainClient.connect(port, { clientId: 'filler', clean: true });
  await publishAll(publisher, retained, (index) => `state/${index}`, 64, 1000, true);
  await publishAll(publisher, sessions, (index) => `plant/${index}/x`, 64);
  await publisher.disconnect();
}

async function measure(cluster: LocalCluster, victim: number, round: number): Promise<Recovery> {
  const [publisher, subscriber] = await Promise.all(
    ['publisher', 'subscriber'].map((clientId, at) =>
      mqtt.connectAsync({
        ...{ host: '127.0.0.1', port: cluster.portOf((victim + 1 + at) % 3), clientId, clean: false },
        ...{ reconnectPeriod: PAUSE_MS, reconnectOnConnackError: true },
      }),
    ),
  );
  const [acknowledged, delivered] = [new Map<string, number>(), new Map<string, number>()];
  const note = (times: Map<string, number>, topic: string): void => void times.set(topic, times.get(topic) ?? performance.now());
  const after = `after kill ${round}`;
  let payload = 'before';
  const probe = async (topic: string): Promise<void> => {
    while (!acknowledged.has(topic)) {
      const sent = payload;
      await publisher.publishAsync(topic, sent, { qos: 1 });
      if (sent === after) note(acknowledged, topic);
      else await sleep(PAUSE_MS);
    }
  };
  try {
    for (const client of [publisher, subscriber]) client.on('error', (error) => say(`  ${client.options.clientId}: ${error.message}`));
    subscriber.on('message', (topic, bytes) => {
      if (bytes.toString() === after) note(delivered, topic);
    });
    await subscriber.subscribeAsync('probe/#', { qos: 1 });
    const probes = Promise.allSettled(Array.from({ length: TOPICS }, (_, topic) => probe(`probe/${topic}`)));
    await sleep(WARM_UP_MS);
    const killedMs = performance.now();
    await cluster.kill(victim);
    payload = after;
    while (acknowledged.size < TOPICS || delivered.size < TOPICS) {
      if (performance.now() - killedMs > RECOVERY_MS_MAX)
        throw new Error(`only ${acknowledged.size} of ${TOPICS} topics were acknowledged, and ${delivered.size} delivered`);
      await sleep(PAUSE_MS);
    }
    await probes;
    return { acknowledgedMs: Math.max(...acknowledged.values()) - killedMs, deliveredMs: Math.max(...delivered.values()) - killedMs };
  } finally {
    await Promise.all([publisher.endAsync(true), subscriber.endAsync(true)]);
  }
}

function summaryOf(times: readonly number[]): string {
  const sorted = times.toSorted((a, b) => a - b);
  return `median ${sorted[sorted.length >> 1].toFixed(0)} ms, at most ${sorted[sorted.length - 1].toFixed(0)} ms`;
}

async function main(): Promise<void> {
  const words = process.argv.slice(2);
  const [kills = 9, retained = 100_000, sessions = 1000] = words.filter((word) => !word.includes('=')).map(Number);
  if (![kills, retained, sessions].every((count) => Number.isInteger(count) && count > 0))
    throw new Error('usage: failover.js [kills [retained [sessions]]] [setting=value]...');
  const settings = words.filter((word) => word.includes('='));
  await LocalCluster.use(settings, async (cluster) => {
    await fill(cluster.portOf(0), retained, sessions);
    const recoveries: Recovery[] = [];
    for (let round = 0; round < kills; round += 1) {
      await cluster.healthy();
      const recovery = await measure(cluster, round % 3, round);
      recoveries.push(recovery);
      say(
        `kill ${round + 1}: acknowledged after ${recovery.acknowledgedMs.toFixed(0)} ms, delivered after ${recovery.deliveredMs.toFixed(0)} ms`,
      );
      await cluster.start(round % 3);
    }
    say(`${kills} kills with ${retained.toLocaleString('en')} retained messages and ${sessions.toLocaleString('en')} persistent sessions`);
    say(`acknowledgement: ${summaryOf(recoveries.map(({ acknowledgedMs }) => acknowledgedMs))}`);
    say(`delivery: ${summaryOf(recoveries.map(({ deliveredMs }) => deliveredMs))}`);
  });
}

await main();

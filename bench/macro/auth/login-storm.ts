import { fork } from 'node:child_process';
import { Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import mqtt, { type MqttClient } from 'mqtt';
import { BrokerUnderTest } from '../../robust-bench/broker-under-test.js';

/*
  What a storm of bad logins does to a client that behaves: the round trip of its QoS 1 messages, without and with 1,000 bad logins a second, in turns.

      node dist/bench/macro/auth/login-storm.js [logins per second] [rounds]
*/

const BAD_LOGINS = fileURLToPath(new URL('bad-logins.js', import.meta.url));
const ROUND_MS = 5000;
const PAUSE_MS = 5;

async function roundTrips(client: MqttClient, lastMs: number): Promise<number[]> {
  const times: number[] = [];
  const endMs = performance.now() + lastMs;
  while (performance.now() < endMs) {
    const sentMs = performance.now();
    const arrived = new Promise<void>((resolve) => client.once('message', () => resolve()));
    await client.publishAsync('bench/storm', 'x', { qos: 1 });
    await arrived;
    times.push(performance.now() - sentMs);
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
  return times;
}

function percentile(times: readonly number[], share: number): string {
  const sorted = times.toSorted((a, b) => a - b);
  return `${(sorted[Math.floor(sorted.length * share)] ?? 0).toFixed(2)} ms`;
}

async function main(perSecond: number, rounds: number): Promise<void> {
  const broker = await BrokerUnderTest.start();
  const { host, port } = broker.target;
  const headers = { authorization: `Bearer ${broker.token}`, 'content-type': 'application/json' };
  const made = await fetch(`${broker.httpUrl}/api/v1/users/good`, { method: 'PUT', headers, body: '{"password":"good"}' });
  if (!made.ok) throw new Error(`the user: ${made.status} ${await made.text()}`);
  const client = await mqtt.connectAsync(`mqtt://${host}:${port}`, { username: 'good', password: 'good' });
  if (client.stream instanceof Socket) client.stream.setNoDelay(true); // Else Nagle's 40 ms are all that is seen.
  await client.subscribeAsync('bench/storm', { qos: 1 });
  const [quiet, stormy]: [number[], number[]] = [[], []];
  await roundTrips(client, 1000);
  for (let round = 0; round < rounds; round += 1) {
    quiet.push(...(await roundTrips(client, ROUND_MS)));
    const storm = fork(BAD_LOGINS, [host, String(port), String(perSecond)]);
    await roundTrips(client, 1000);
    stormy.push(...(await roundTrips(client, ROUND_MS)));
    storm.kill();
    await roundTrips(client, 2000); // What waits for a hash is done with.
  }
  for (const [what, times] of Object.entries({ quiet, stormy }))
    process.stdout.write(`${what}: ${times.length} messages, p50 ${percentile(times, 0.5)}, p99 ${percentile(times, 0.99)}\n`);
  await client.endAsync(true);
  await broker.stop();
}

await main(Number(process.argv[2] ?? 1000), Number(process.argv[3] ?? 3));

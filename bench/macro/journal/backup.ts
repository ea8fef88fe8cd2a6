import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import mqtt, { type MqttClient } from 'mqtt';
import { BrokerUnderTest } from '../../robust-bench/broker-under-test.js';
import { median } from './bench-journal.js';

/*
  Entry: node dist/bench/macro/journal/backup.js [flags of robust-ctl backup]
  Measures the time from an MQTT.js publish to its PUBACK, in turn without and with a backup to the broker's own disk.
*/
const CTL = fileURLToPath(new URL('../../../src/ctl.js', import.meta.url));
const ROUNDS = 5;
const CLIENTS = 20;
const PAUSE_MS = 10;
const QUIET_MS = 8000;
const STORED_BYTES = 256 * 2 ** 20;
const [LONG, SHORT] = [randomBytes(16_384), randomBytes(256)];

/** Each client publishes on a fixed schedule, so a stall counts for every message that it delays. */
async function p99During(clients: readonly MqttClient[], work: Promise<unknown>): Promise<number> {
  const latencies: Promise<number>[] = [];
  let turn = 0;
  const timer = setInterval(() => {
    for (const end = turn + CLIENTS / PAUSE_MS; turn < end; turn += 1) {
      const [number, sentMs] = [turn % CLIENTS, performance.now()];
      latencies.push(clients[number].publishAsync(`device/${number}`, SHORT, { qos: 1 }).then(() => performance.now() - sentMs));
    }
  }, 1);
  await work.finally(() => clearInterval(timer));
  return Float64Array.from(await Promise.all(latencies)).sort()[Math.floor(latencies.length * 0.99)];
}

const folder = mkdtempSync(join(tmpdir(), 'robust-bench-'));
const dataPath = join(folder, 'data');
const broker = await BrokerUnderTest.start(`data_path=${dataPath}`, 'runtime.shards=3');
try {
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => mqtt.connectAsync(`mqtt://127.0.0.1:${broker.target.port}`)));
  for (let bytes = 0; bytes < STORED_BYTES; bytes += CLIENTS * LONG.length)
    await Promise.all(clients.map((client, number) => client.publishAsync(`device/${number}`, LONG, { qos: 1 })));
  await p99During(clients, delay(QUIET_MS));
  const ratios: number[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const usual = await p99During(clients, delay(QUIET_MS));
    const beganMs = performance.now();
    const words = [CTL, 'backup', join(folder, `backup-${round}`), '--data-path', dataPath, ...process.argv.slice(2)];
    const during = await p99During(clients, promisify(execFile)(process.execPath, words));
    const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
    ratios.push(during / usual);
    process.stdout.write(`p99: ${usual.toFixed(2)} ms, and ${during.toFixed(2)} ms during a backup of ${seconds} s\n`);
  }
  process.stdout.write(`median ratio: ${median(ratios).toFixed(2)}\n`);
  await Promise.all(clients.map((client) => client.endAsync()));
} finally {
  await broker.stop();
  rmSync(folder, { recursive: true, force: true });
}

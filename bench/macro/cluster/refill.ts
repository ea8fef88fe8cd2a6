import { closeSync, fdatasyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import mqtt, { type MqttClient } from 'mqtt';
import { diskBytes } from '../journal/node-process.js';
import { PlainClient, publishAll } from '../journal/plain-client.js';
import { LocalCluster } from './local-cluster.js';

/*
  How fast a node that has lost its journal gets new copies, beside the speed of the disk, and how long publishes take meanwhile.
  The time runs from the moment at which the empty node is ready until all copies are in sync.

    node dist/bench/macro/cluster/refill.js [MiB] [setting=value]...
*/

const MIB = 1024 * 1024;
const PAYLOAD_BYTES = 16 * 1024;
const TOPICS = 64;
const PROBE_PAUSE_MS = 5;
const USUAL_MS = 5000;

/** @returns the 99th percentile of the milliseconds that QoS 1 publishes take until `work` is done. */
async function latencyDuring(client: MqttClient, work: Promise<unknown>): Promise<number> {
  const times: Promise<number>[] = [];
  const timer = setInterval(() => {
    const sentMs = performance.now();
    times.push(client.publishAsync(`probe/${times.length % TOPICS}`, 'x', { qos: 1 }).then(() => performance.now() - sentMs));
  }, PROBE_PAUSE_MS);
  await work.finally(() => clearInterval(timer));
  const sorted = (await Promise.all(times)).sort((a, b) => a - b);
  return sorted[Math.floor(sorted.length * 0.99)];
}

/** @returns MiB per second, with a flush after every eight. */
function speedOfDisk(file: string, mebibytes: number): number {
  const block = Buffer.alloc(8 * MIB, 1);
  const descriptor = openSync(file, 'w');
  const beganMs = performance.now();
  for (let written = 0; written < mebibytes; written += 8) {
    writeSync(descriptor, block);
    fdatasyncSync(descriptor);
  }
  const seconds = (performance.now() - beganMs) / 1000;
  closeSync(descriptor);
  rmSync(file);
  return mebibytes / seconds;
}

const words = process.argv.slice(2);
const mebibytes = Number(words.find((word) => !word.includes('=')) ?? 1024);
if (!Number.isInteger(mebibytes) || mebibytes < 8) throw new Error('usage: refill.js [MiB] [setting=value]...');
await LocalCluster.use(['cluster.copy_rate=0', ...words.filter((word) => word.includes('='))], async (cluster) => {
  const filler = await PlainClient.connect(cluster.portOf(0), { clientId: 'filler', clean: true });
  await publishAll(filler, (mebibytes * MIB) / PAYLOAD_BYTES, (index) => `bulk/${index % TOPICS}`, PAYLOAD_BYTES, 100);
  await filler.disconnect();
  await cluster.healthy();
  const prober = await mqtt.connectAsync({ host: '127.0.0.1', port: cluster.portOf(0) });
  try {
    await latencyDuring(prober, sleep(USUAL_MS)); // The disk is still busy with the bulk.
    const usualMs = await latencyDuring(prober, sleep(USUAL_MS));
    await cluster.kill(2);
    rmSync(cluster.journalOf(2), { recursive: true });
    await latencyDuring(prober, sleep(USUAL_MS)); // The other nodes take over its leads.
    await cluster.start(2);
    const beganMs = performance.now();
    const fillingMs = await latencyDuring(prober, cluster.inSync());
    const seconds = (performance.now() - beganMs) / 1000;
    const copied = diskBytes(cluster.journalOf(2)) / MIB;
    const disk = speedOfDisk(join(cluster.journalOf(2), '../probe'), mebibytes);
    process.stdout.write(
      `${copied.toFixed(0)} MiB in ${seconds.toFixed(1)} s: ${(copied / seconds).toFixed(0)} MiB/s; the disk writes ${disk.toFixed(0)} MiB/s\n` +
        `p99 of a publish: ${usualMs.toFixed(1)} ms before, ${fillingMs.toFixed(1)} ms meanwhile\n`,
    );
  } finally {
    await prober.endAsync(true);
  }
});

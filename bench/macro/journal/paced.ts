import { closeSync, fdatasyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { planOfScenario } from '../../robust-bench/load-plan.js';
import { medianOf, metricsOf } from '../../robust-bench/metrics.js';
import { runLoad } from '../../robust-bench/run-load.js';
import { median, warnOfMemory } from './bench-journal.js';
import { NodeProcess } from './node-process.js';

/*
  200 pairs with 20,000 messages of QoS 1 a second, beside a bare write and fdatasync that this thread makes every 10 ms meanwhile: what a message takes from
  publisher to subscriber, and what the disk takes at that moment. Several rounds; medians.

    node dist/bench/macro/journal/paced.js [directory] [--rounds n] [--rate messages per second]
*/

const FLUSH_EVERY_MS = 10;
const CHUNK_BYTES = 278;

/** @returns microseconds of each, rising. */
async function flushUntil(path: string, load: Promise<unknown>): Promise<readonly number[]> {
  let isOver = false;
  const end = (): void => {
    isOver = true;
  };
  load.then(end, end);
  const chunk = Buffer.alloc(CHUNK_BYTES, 0x61);
  const descriptor = openSync(path, 'w');
  const times: number[] = [];
  while (!isOver) {
    const beganMs = performance.now();
    writeSync(descriptor, chunk);
    fdatasyncSync(descriptor);
    times.push((performance.now() - beganMs) * 1000);
    await sleep(FLUSH_EVERY_MS);
  }
  closeSync(descriptor);
  return times.sort((a, b) => a - b);
}

const { values, positionals } = parseArgs({
  options: { rounds: { type: 'string', default: '5' }, rate: { type: 'string', default: '20000' } },
  allowPositionals: true,
});
const plan = planOfScenario('p2p', { publishers: 200, subscribers: 200, topics: 200, qos: 1, rate: Number(values.rate), durationMs: 4000 });
const directory = mkdtempSync(join(positionals[0] ?? '.', 'paced-'));
warnOfMemory(directory);
const node = await NodeProcess.start(join(directory, 'data'), 'runtime.shards=1');
try {
  const outcomes = [];
  const flushes: (readonly number[])[] = [];
  for (let round = 0; round < Number(values.rounds); round += 1) {
    const load = runLoad(plan, { host: '127.0.0.1', port: node.port, pid: node.pid }, () => undefined, new AbortController().signal);
    flushes.push(await flushUntil(join(directory, 'raw'), load));
    outcomes.push(await load);
  }
  const figures = new Map<string, number>();
  for (const metric of metricsOf(plan)) figures.set(metric.key, medianOf(metric, outcomes) ?? Number.NaN);
  for (const percent of [50, 99]) {
    const ours = figures.get(`latency_p${percent}_us`) ?? Number.NaN;
    const bare = median(flushes.map((times) => times[Math.floor((times.length * percent) / 100)]));
    process.stdout.write(`p${percent} ${ours.toFixed(0)} us, of a bare flush ${bare.toFixed(0)} us: ${(ours / bare).toFixed(1)} times\n`);
  }
  process.stdout.write(`${figures.get('broker_cpu_us_per_message')?.toFixed(1)} us of CPU for each message\n`);
} finally {
  await node.end();
  rmSync(directory, { recursive: true, force: true });
}

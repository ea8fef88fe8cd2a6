import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { FREE_PORTS } from '../../bench/robust-bench/free-ports.js';
import { countOf } from '../durability/run-options.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { ctlAt } from '../harness/cluster-node.js';
import { residentBytesOf } from '../harness/resources.js';
import { ROOT } from '../source-files.js';
import { expectNoLeftovers } from './leftovers.js';
import { churnDevices } from './mqtt-churn.js';
import { trendOf } from './trend.js';

/*
  `.ci/run --long churn`: clients come and go for an hour, and none uses a name twice. All that they leave behind has a short expiry, so the
  broker's memory and disk must be level in the second half. In the end, everything that the clients left must have expired.
  Clients arrive at fixed rates, because the broker holds more when more arrive. CHURN_MINUTES changes the duration.
*/

const MINUTES = countOf('CHURN_MINUTES', 60);
const SAMPLES_PER_MINUTE = 6;
const MIB = 2 ** 20;
const KINDS = ['device', 'idempotent_producer', 'transactional_producer', 'consumer_group', 'temporary_queues'];
const SETTINGS = [
  'runtime.shards=3',
  // With their default sizes, these caches would need hours to fill at this rate, and would look like a leak.
  'journal.tail_bytes=2MiB',
  'journal.cache_bytes=1MiB',
  'mqtt.topics_max=8192',
  'journal.segment_bytes=4MiB',
  'journal.segment_age=1m',
  'kafka.offsets_retention=2m',
  'kafka.producer_id_expiration=2m',
  'kafka.transactional_id_expiration=2m',
  'kafka.transaction_timeout_max=2m',
];

function diskBytesOf({ dataPath }: BrokerProcess): number {
  // `du` exits with 1 if a file is deleted while it runs, and still prints the total.
  return Number.parseInt(execFileSync('sh', ['-c', 'du -s -B1 "$0" 2> /dev/null || true', dataPath], { encoding: 'utf8' }), 10);
}

async function shortenRetention({ dataPath }: BrokerProcess): Promise<void> {
  await ctlAt(dataPath, 'stream', 'create', 'events', '--retention-time', '2m');
  await ctlAt(dataPath, 'stream', 'change', 'mqtt', '--retention-time', '2m');
  await ctlAt(dataPath, 'stream', 'change', 'mqtt.retained', '--tombstone-time', '2m');
}

/** Runs clients.py until the signal aborts, and rejects if it ends before that. */
function churnKafkaAndAmqp(broker: BrokerProcess, signal: AbortSignal, onClient: (kind: string) => void): Promise<void> {
  const python = process.argv[2] ?? assert.fail('usage: run.js PYTHON, which must have confluent-kafka and pika');
  const addresses = [`127.0.0.1:${broker.portOf('kafka.tcp')}`, `amqp://guest:guest@127.0.0.1:${broker.portOf('amqp.tcp')}/%2F`];
  const child = spawn(python, ['-B', join(ROOT, 'test/churn/clients.py'), ...addresses], { signal, stdio: ['ignore', 'pipe', 'inherit'] });
  createInterface({ input: child.stdout }).on('line', onClient);
  return new Promise((resolve, reject) => {
    child.on('error', (error) => (signal.aborted ? resolve() : reject(error)));
    child.on('exit', (code) => (signal.aborted ? resolve() : reject(new Error(`clients.py has ended with ${code}`))));
  });
}

async function watch(broker: BrokerProcess, counts: Map<string, number>): Promise<Record<'memory' | 'disk', number[]>> {
  const samples = { memory: [] as number[], disk: [] as number[] };
  for (let minute = 1; minute <= MINUTES; minute += 1) {
    const before = new Map(counts);
    for (let sample = 0; sample < SAMPLES_PER_MINUTE; sample += 1) {
      await sleep(60_000 / SAMPLES_PER_MINUTE);
      samples.memory.push(Math.round(residentBytesOf(broker) / MIB));
      samples.disk.push(Math.round((10 * diskBytesOf(broker)) / MIB) / 10);
    }
    const clients = KINDS.map((kind) => (counts.get(kind) ?? 0) - (before.get(kind) ?? 0)).join(' + ');
    console.log(`minute ${minute}: memory ${samples.memory.at(-1)} MiB, disk ${samples.disk.at(-1)} MiB, ${clients} clients`);
    for (const kind of KINDS) assert.notEqual(counts.get(kind), before.get(kind), `no ${kind} has finished in the last minute`);
  }
  return samples;
}

const broker = new BrokerProcess({ nodeFlags: [], defaults: FREE_PORTS, settings: SETTINGS });
const end = new AbortController();
const interrupted = new Promise<never>((_, reject) => {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, reject);
});
try {
  await broker.start();
  await shortenRetention(broker);
  const counts = new Map<string, number>();
  const count = (kind: string): void => void counts.set(kind, (counts.get(kind) ?? 0) + 1);
  const url = `mqtt://127.0.0.1:${broker.portOf('mqtt.tcp')}`;
  const clients = Promise.all([churnDevices(url, end.signal, () => count('device')), churnKafkaAndAmqp(broker, end.signal, count)]);
  const [samples] = await Promise.all([Promise.race([watch(broker, counts), interrupted]).finally(() => end.abort()), clients]);
  console.log([...counts].map(([kind, number]) => `${number} ${kind}`).join(', '));
  const trends = Object.entries(samples).map(([name, values]) => ({ name, ...trendOf(values) }));
  for (const { name, earlier, later } of trends) console.log(`${name}: ${earlier} MiB in the third quarter, ${later} MiB in the last`);
  await Promise.race([expectNoLeftovers(broker), interrupted]);
  assert.equal(broker.crash, null);
  assert.deepEqual(
    broker.warnings.filter(({ event }) => event.endsWith('.died')),
    [],
  );
  assert.deepEqual(
    trends.filter(({ isLevel }) => !isLevel),
    [],
  );
} catch (error) {
  console.error(error, broker.tail());
  process.exitCode = 1;
} finally {
  end.abort();
  await broker.dispose();
  process.exit(); // After a failure, the loop of samples is still running.
}

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import pg from 'pg';
import { BrokerProcess } from '../../robust-bench/broker-process.js';
import { BrokerUnderTest } from '../../robust-bench/broker-under-test.js';
import { describeMachine } from '../../robust-bench/machine.js';
import { FILTER, publishBacklog, publishPaced } from './fleet.js';
import { startPostgresql } from './postgresql-server.js';
import { createTable, rateOf, watchCommits } from './readings-table.js';
import { createSession, startTelegraf, UNDELIVERED_MAX } from './telegraf.js';

/*
  Entry: node dist/bench/macro/connectors/run.js [--telegraf PROGRAM] [--postgresql FOLDER]
         [--rows N] [--rounds N] [--rate N] [--seconds N] [PART...]
  Measures the way from MQTT into a real PostgreSQL. The parts are drain, down, telegraf and latency; each has a fresh broker.
*/

const CTL = fileURLToPath(new URL('../../../src/ctl.js', import.meta.url));
const PARTS = ['drain', 'down', 'telegraf', 'latency'];
const SINKS_DOWN = 9;
const WARM_UP_SECONDS = 3;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    telegraf: { type: 'string' },
    postgresql: { type: 'string' },
    rows: { type: 'string', default: '300000' },
    rounds: { type: 'string', default: '3' },
    rate: { type: 'string', default: '10000' },
    seconds: { type: 'string', default: '15' },
  },
});
const sizes = [values.rows, values.rounds, values.rate, values.seconds].map(Number);
if (!sizes.every((size) => Number.isInteger(size) && size > 0)) throw new Error('each flag takes a whole number above 0');
if (!positionals.every((part) => PARTS.includes(part))) throw new Error(`the parts are ${PARTS.join(', ')}`);
const [ROWS, ROUNDS, RATE, SECONDS] = sizes;

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];
}

interface Stage {
  readonly folder: string;
  readonly mqttUrl: string;
  readonly httpUrl: string;
  readonly broker: BrokerProcess;
  ctl(...words: string[]): Promise<unknown>;
}

/** Medians of the rounds, and the broker's highest resident memory. */
interface Drained {
  readonly rate: number;
  readonly peakMib: number;
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function figures(rounds: readonly number[], digits: number, unit: string): string {
  return `${median([...rounds]).toFixed(digits)} ${unit} (${rounds.map((value) => value.toFixed(digits)).join(', ')})`;
}

function tablesOf(prefix: string, length: number): string[] {
  return Array.from({ length }, (_, number) => `${prefix}_${number}`);
}

async function withBroker<T>(work: (stage: Stage) => Promise<T>, ...settings: string[]): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), 'robust-bench-'));
  const dataPath = join(folder, 'data');
  const started = await BrokerUnderTest.start(`data_path=${dataPath}`, 'runtime.shards=3', ...settings);
  try {
    return await work({
      folder,
      mqttUrl: `mqtt://127.0.0.1:${started.target.port}`,
      httpUrl: started.httpUrl,
      broker: new BrokerProcess(started.target.pid ?? 0),
      ctl: (...words) => promisify(execFile)(process.execPath, [CTL, ...words, '--data-path', dataPath]),
    });
  } finally {
    await started.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

function createSink({ ctl }: Stage, url: string, table: string): Promise<unknown> {
  return ctl('sink', 'create', table, '--to', url, '--filter', FILTER, '--table', table, '--from', 'earliest');
}

/** In each round a new sink writes the same backlog. Its creation counts in the CPU time. */
async function drain(stage: Stage, name: string): Promise<Drained> {
  const { broker } = stage;
  await publishBacklog(stage.mqttUrl, ROWS);
  const beforeMib = broker.residentKib() / 1024;
  const rates: number[] = [];
  const costs: number[] = [];
  for (const table of tablesOf(name, ROUNDS)) {
    await createTable(database, table);
    const cpuSeconds = broker.cpuSeconds();
    const [commits] = await Promise.all([watchCommits(database, table, ROWS), createSink(stage, server.url, table)]);
    costs.push(((broker.cpuSeconds() - cpuSeconds) * 1e6) / ROWS);
    rates.push(rateOf(commits));
    await stage.ctl('sink', 'pause', table);
    await database.query(`DROP TABLE ${table}`);
  }
  const peakMib = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${broker.pid}/status`, 'latin1'))?.[1]) / 1024;
  say(`${name}: ${figures(rates, 0, 'rows/s')}; ${figures(costs, 1, 'us')} of the broker's CPU for a row`);
  say(`${name}: ${beforeMib.toFixed(0)} MiB resident before the first round, and ${peakMib.toFixed(0)} MiB at the peak`);
  return { rate: median(rates), peakMib };
}

/** The other sinks have the same backlog, and a server that has crashed. */
async function drainBesideOutage(stage: Stage): Promise<Drained> {
  const doomed = await startPostgresql(values.postgresql);
  const client = new pg.Client(doomed.url);
  await client.connect();
  for (const table of tablesOf('doomed', SINKS_DOWN)) {
    await createTable(client, table);
    await createSink(stage, doomed.url, table);
  }
  await client.end();
  doomed.stop();
  const drained = await drain(stage, 'down');
  const metrics = await (await fetch(`${stage.httpUrl}/metrics`)).text();
  const down = metrics.match(/^robustmq_connector_state\{.*state="unavailable".*\} 1$/gm)?.length ?? 0;
  if (down !== SINKS_DOWN) throw new Error(`${down} sinks are unavailable instead of ${SINKS_DOWN}`);
  return drained;
}

/** @returns the median rate. */
async function drainByTelegraf({ folder, mqttUrl, broker }: Stage, program: string): Promise<number> {
  const tables = tablesOf('telegraf', ROUNDS);
  for (const table of tables) await createSession(mqttUrl, table);
  await publishBacklog(mqttUrl, ROWS);
  const rates: number[] = [];
  const ownCosts: number[] = [];
  const brokerCosts: number[] = [];
  for (const table of tables) {
    await createTable(database, table);
    const cpuSeconds = broker.cpuSeconds();
    const child = await startTelegraf({ program, folder, mqttUrl, databaseUrl: server.url, table });
    const ended = once(child, 'exit');
    try {
      rates.push(rateOf(await watchCommits(database, table, ROWS)));
      ownCosts.push((new BrokerProcess(child.pid ?? 0).cpuSeconds() * 1e6) / ROWS);
      brokerCosts.push(((broker.cpuSeconds() - cpuSeconds) * 1e6) / ROWS);
    } finally {
      child.kill('SIGKILL');
      await ended;
    }
    await database.query(`DROP TABLE ${table}`);
  }
  say(`telegraf: ${figures(rates, 0, 'rows/s')}; ${figures(ownCosts, 1, 'us')} of its own CPU for a row`);
  say(`telegraf: ${figures(brokerCosts, 1, 'us')} of the broker's CPU for a row`);
  return median(rates);
}

/** A latency counts from the time at which the reading was due, so a publisher that falls behind hides nothing. */
async function measureLatency(stage: Stage): Promise<void> {
  await createTable(database, 'paced');
  await createSink(stage, server.url, 'paced');
  const seconds = WARM_UP_SECONDS + SECONDS;
  const [commits, beganMs] = await Promise.all([
    watchCommits(database, 'paced', seconds * RATE, performance.now() + seconds * 1000),
    publishPaced(stage.mqttUrl, seconds * RATE, RATE),
  ]);
  const latencies = new Float64Array(seconds * RATE);
  for (const { seenMs, numbers } of commits) for (const seq of numbers) latencies[seq] = seenMs - beganMs - (seq * 1000) / RATE;
  const sorted = latencies.slice(WARM_UP_SECONDS * RATE).sort();
  const [p50, p99, most] = [0.5, 0.99, 1].map((share) => sorted[Math.ceil(sorted.length * share) - 1].toFixed(0));
  say(`latency from publish to row at ${RATE}/s: p50 ${p50} ms, p99 ${p99} ms, at most ${most} ms`);
}

// An exit stops the servers, which a signal alone would leave running.
process.once('SIGINT', () => process.exit(130));
const server = await startPostgresql(values.postgresql);
const database = new pg.Client(server.url);
await database.connect();
try {
  const wants = (part: string): boolean => positionals.length === 0 || positionals.includes(part);
  const [{ server_version: postgresql }] = (await database.query('SHOW server_version')).rows;
  say(JSON.stringify({ ...describeMachine(), postgresql, rows: ROWS }));
  const alone = wants('drain') ? await withBroker((stage) => drain(stage, 'drain')) : null;
  const tenth = wants('down') ? await withBroker(drainBesideOutage) : null;
  if (alone !== null && tenth !== null) {
    const percent = ((tenth.rate * 100) / alone.rate).toFixed(0);
    say(
      `with nine sinks down, the tenth keeps ${percent} % of its rate; the peak is ${(tenth.peakMib - alone.peakMib).toFixed(0)} MiB higher`,
    );
  }
  const program = values.telegraf;
  if (wants('telegraf') && program === undefined) say('telegraf: skipped, because --telegraf does not name its program');
  if (wants('telegraf') && program !== undefined) {
    const rate = await withBroker(
      (stage) => drainByTelegraf(stage, program),
      `mqtt.inflight_max=${UNDELIVERED_MAX}`,
      `mqtt.queue_messages_max=${ROWS}`,
    );
    if (alone !== null) say(`the sink has ${(alone.rate / rate).toFixed(2)} times the rate of Telegraf`);
  }
  if (wants('latency')) await withBroker(measureLatency);
} finally {
  await database.end();
}

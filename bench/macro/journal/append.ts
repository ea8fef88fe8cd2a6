import { closeSync, fdatasyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import type { Partition } from '../../../src/journal/log/partition.js';
import type { ShardJournal } from '../../../src/journal/shard-journal.js';
import { median, megabytesPerSecond, openBenchJournal, SETTINGS, warnOfMemory } from './bench-journal.js';

/*
  How much of the disk the journal gets out of it, beside one thread that writes chunks of the same size to a file and calls fdatasync after each:
  chunks of records that are appended one by one, as of MQTT, and whole batches, as of Kafka. In turn, in one directory, several rounds; medians.

    node dist/bench/macro/journal/append.js [directory] [--rounds n]
*/

const RECORD_BYTES = 256;
const CHUNKS = [64 * 1024, 256 * 1024, 1024 * 1024];
const BYTES_PER_ROUND = 128 * 2 ** 20;
const STREAM = 1;
const PARTITIONS = 16;
/** What the journal may have under way or collect: publishers that are not held back. */
const WINDOW_CHUNKS = 8;

interface Cost {
  readonly tookMs: number;
  readonly cpuMs: number;
}

/** @returns what tells the cost since now. */
function beginCost(): () => Cost {
  const before = process.cpuUsage();
  const beganMs = performance.now();
  return () => {
    const { user, system } = process.cpuUsage(before);
    return { tookMs: performance.now() - beganMs, cpuMs: (user + system) / 1000 };
  };
}

function writeRaw(directory: string, chunkBytes: number): Cost {
  const path = join(directory, 'raw');
  const chunk = Buffer.alloc(chunkBytes, 0x61);
  const descriptor = openSync(path, 'w');
  const costOf = beginCost();
  for (let written = 0; written < BYTES_PER_ROUND; written += chunkBytes) {
    writeSync(descriptor, chunk);
    fdatasyncSync(descriptor);
  }
  const cost = costOf();
  closeSync(descriptor);
  rmSync(path);
  return cost;
}

type Put = (partition: Partition, chunkBytes: number) => void;

const record = Buffer.alloc(RECORD_BYTES, 0x62);
const key = Buffer.from('site/1/sensor/2');

function appendTo(writer: BatchWriter, nowMs: number, records: number): void {
  for (let i = 0; i < records; i += 1) writer.append(nowMs, key, 0, key.length, record, 0, RECORD_BYTES, null, 0, 0);
}

function putRecords(partition: Partition, chunkBytes: number): void {
  const nowMs = Date.now();
  const records = Math.floor(chunkBytes / RECORD_BYTES);
  const batch = partition.open(nowMs);
  appendTo(batch.writer, nowMs, records);
  batch.added(records);
}

/** Like `putRecords`, of a batch that is there already. */
function batchPutter(chunkBytes: number): Put {
  const records = Math.floor(chunkBytes / RECORD_BYTES);
  const writer = new BatchWriter();
  writer.begin(0, Date.now());
  appendTo(writer, Date.now(), records);
  writer.finish();
  return (partition) => partition.appendBatch(writer.bytes, 0, writer.length, records);
}

/** A turn appends one chunk and yields, as turns of the broker do; publishers are held back when much is under way. */
async function appendAll(journal: ShardJournal, chunkBytes: number, put: Put): Promise<Cost> {
  const chunks = Math.floor(BYTES_PER_ROUND / chunkBytes);
  let wake: () => void = () => {};
  journal.onCommitted = () => wake();
  const costOf = beginCost();
  for (let sent = 0; sent < chunks; sent += 1) {
    put(journal.partition(STREAM, sent % PARTITIONS, SETTINGS), chunkBytes);
    journal.flush();
    await new Promise<void>((resolve) => setImmediate(resolve));
    while (journal.pendingBytes >= WINDOW_CHUNKS * chunkBytes)
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    journal.flush();
  }
  while (journal.pendingBytes > 0) {
    journal.flush();
    await new Promise<void>((resolve) => {
      wake = resolve;
    });
  }
  return costOf();
}

/** Medians. */
function textOf(costs: readonly Cost[], bare: readonly Cost[]): string {
  const [tookMs, bareMs] = [costs, bare].map((all) => median(all.map((cost) => cost.tookMs)));
  const cpu = (median(costs.map(({ cpuMs }) => cpuMs)) / 1000) * (2 ** 30 / BYTES_PER_ROUND);
  return `${megabytesPerSecond(BYTES_PER_ROUND, tookMs)}, ${Math.round((bareMs / tookMs) * 100)} %, ${cpu.toFixed(1)} s of CPU for each GiB`;
}

async function main(): Promise<void> {
  const args = process.argv.slice(2);
  const at = args.indexOf('--rounds');
  const rounds = at < 0 ? 3 : Number(args.splice(at, 2)[1]);
  const directory = mkdtempSync(join(args[0] ?? '.', 'append-'));
  warnOfMemory(directory);
  try {
    for (const chunkBytes of CHUNKS) {
      const ways: readonly (readonly [what: string, put: Put])[] = [
        ['records', putRecords],
        ['batches', batchPutter(chunkBytes)],
      ];
      const raw: Cost[] = [];
      const costs = ways.map((): Cost[] => []);
      for (let round = 0; round < rounds; round += 1) {
        raw.push(writeRaw(directory, chunkBytes));
        for (const [i, [, put]] of ways.entries()) {
          const lane = join(directory, 'lane');
          const journal = openBenchJournal(lane);
          costs[i].push(await appendAll(journal, chunkBytes, put));
          await journal.close();
          rmSync(lane, { recursive: true });
        }
      }
      const cells = [`write+fdatasync ${textOf(raw, raw)}`, ...ways.map(([what], i) => `${what} ${textOf(costs[i], raw)}`)];
      process.stdout.write(`${String(chunkBytes / 1024).padStart(5)} KiB chunks   ${cells.join('   ')}\n`);
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

await main();

import { closeSync, fdatasyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { median, warnOfMemory } from './bench-journal.js';
import { cpuMsOf, NodeProcess } from './node-process.js';
import { PlainClient, publishAll } from './plain-client.js';

/*
  A publisher that waits for each PUBACK, beside one thread that writes as many bytes to a file and calls fdatasync: time and CPU of a message. In turn, in one
  directory, several rounds; medians. OTHER is the main.js of another build, to compare with.

    node dist/bench/macro/journal/one-at-a-time.js [directory] [--rounds n] [--other OTHER/dist/src/main.js]
*/

const MESSAGES = 3_000;
const PAYLOAD_BYTES = 128;
const ONE_SHARD = 'runtime.shards=1';
/** An entry beside its payload. */
const HEAD_BYTES = 150;

interface Cost {
  readonly us: number;
  readonly cpuUs: number;
}

async function costOf(pid: number, run: () => Promise<void> | void): Promise<Cost> {
  const cpuMs = cpuMsOf(pid);
  const beganMs = performance.now();
  await run();
  const tookMs = performance.now() - beganMs;
  return { us: (tookMs * 1000) / MESSAGES, cpuUs: ((cpuMsOf(pid) - cpuMs) * 1000) / MESSAGES };
}

function writeAll(directory: string): void {
  const chunk = Buffer.alloc(PAYLOAD_BYTES + HEAD_BYTES, 0x61);
  const descriptor = openSync(join(directory, 'raw'), 'w');
  for (let written = 0; written < MESSAGES; written += 1) {
    writeSync(descriptor, chunk);
    fdatasyncSync(descriptor);
  }
  closeSync(descriptor);
}

/** A broker that keeps what is published, and its publisher. */
async function start(dataPath: string, main?: string): Promise<{ readonly node: NodeProcess; readonly publisher: PlainClient }> {
  const node = await (main === undefined ? NodeProcess.start(dataPath, ONE_SHARD) : NodeProcess.startFrom(main, dataPath, ONE_SHARD));
  const sleeper = await PlainClient.connect(node.port, { clientId: 'asleep', clean: false });
  await sleeper.subscribe('plant/#', 1);
  await sleeper.disconnect();
  const publisher = await PlainClient.connect(node.port, { clientId: 'publisher', clean: true });
  await publishAll(publisher, 5_000, () => 'plant/warm', PAYLOAD_BYTES, 1);
  return { node, publisher };
}

function medianOf(costs: readonly Cost[]): Cost {
  return { us: median(costs.map(({ us }) => us)), cpuUs: median(costs.map(({ cpuUs }) => cpuUs)) };
}

async function main(): Promise<void> {
  const args = process.argv.slice(2);
  const take = (flag: string): string | undefined => {
    const at = args.indexOf(flag);
    return at < 0 ? undefined : args.splice(at, 2)[1];
  };
  const rounds = Number(take('--rounds') ?? 5);
  const other = take('--other');
  const directory = mkdtempSync(join(args[0] ?? '.', 'one-at-a-time-'));
  warnOfMemory(directory);
  const rows = new Map<string, Cost[]>([['write and fdatasync', []]]);
  const brokers = new Map([['RobustMQ', await start(join(directory, 'ours'))]]);
  if (other !== undefined) brokers.set('other build', await start(join(directory, 'other'), other));
  try {
    for (let round = 0; round < rounds; round += 1) {
      rows.get('write and fdatasync')?.push(await costOf(process.pid, () => writeAll(directory)));
      for (const [name, { node, publisher }] of brokers) {
        const cost = await costOf(node.pid, () => publishAll(publisher, MESSAGES, () => 'plant/one', PAYLOAD_BYTES, 1));
        rows.set(name, [...(rows.get(name) ?? []), cost]);
      }
    }
    const [[, raw]] = rows;
    const bare = medianOf(raw);
    for (const [name, costs] of rows) {
      const { us, cpuUs } = medianOf(costs);
      const ratios = `${(us / bare.us).toFixed(2)} and ${(cpuUs / bare.cpuUs).toFixed(2)} times`;
      process.stdout.write(`${name.padEnd(20)} ${us.toFixed(0).padStart(6)} us, ${cpuUs.toFixed(0).padStart(4)} us of CPU   ${ratios}\n`);
    }
  } finally {
    for (const { node } of brokers.values()) await node.end();
    rmSync(directory, { recursive: true, force: true });
  }
}

await main();

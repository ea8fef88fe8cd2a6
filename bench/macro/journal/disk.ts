import { randomBytes, randomInt } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { diskBytes, NodeProcess } from './node-process.js';
import { PlainClient, publishFrame } from './plain-client.js';

/*
  The disk space of one message, as it is first written and after its segment has been compressed.

    node dist/bench/macro/journal/disk.js json|random [MESSAGES] [setting=value]...
*/

const DEVICES = 2000;
const SENSORS = [
  { sensor: 'temperature', unit: 'C', usual: 20 },
  { sensor: 'humidity', unit: '%', usual: 50 },
  { sensor: 'pressure', unit: 'hPa', usual: 1000 },
  { sensor: 'voltage', unit: 'V', usual: 240 },
  { sensor: 'power', unit: 'W', usual: 700 },
] as const;
const TOGETHER = 25;
/** Compression counts as finished when the files have had one size for this long. */
const QUIET_MS = 20_000;
const SEGMENT = /segment-[^/]*$/;

function readingOf(number: number): { readonly topic: string; readonly json: Buffer } {
  const [index, seq] = [number % DEVICES, Math.floor(number / DEVICES)];
  const { sensor, unit, usual } = SENSORS[seq % SENSORS.length];
  const device = `dev-${String(index).padStart(4, '0')}`;
  const value = randomInt(usual * 90, usual * 110) / 100;
  const fields = { device, sensor, value, unit, ts: Date.now(), seq, battery: 50 + (index % 40), rssi: randomInt(-80, -60) };
  return { topic: `fleet/${Math.floor(index / 20)}/${device}/${sensor}`, json: Buffer.from(JSON.stringify(fields)) };
}

/** @returns the bytes of all payloads. */
async function send(port: number, count: number, isRandom: boolean): Promise<number> {
  const client = await PlainClient.connect(port, { clientId: 'gateway', clean: true });
  let bytes = 0;
  for (let sent = 0; sent < count;) {
    const frames = Array.from({ length: Math.min(TOGETHER, count - sent) }, (_, at) => {
      const { topic, json } = readingOf(sent + at);
      bytes += json.length;
      return publishFrame(topic, at + 1, isRandom ? randomBytes(json.length) : json, false);
    });
    client.socket.write(Buffer.concat(frames));
    sent += frames.length;
    await client.until(() => client.acknowledged === sent);
  }
  await client.disconnect();
  return bytes;
}

async function untilQuiet(directory: string): Promise<void> {
  for (let before = -1, now = 0; now !== before; now = diskBytes(directory, SEGMENT)) {
    before = now;
    await sleep(QUIET_MS);
  }
}

async function measure(isRandom: boolean, count: number, settings: readonly string[]): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'robust-disk-'));
  const say = (what: string, bytes: number): void => void process.stdout.write(`${what}: ${(bytes / count).toFixed(1)} bytes\n`);
  const withNode = async (setting: string, use: (node: NodeProcess) => Promise<void>): Promise<number> => {
    const node = await NodeProcess.start(
      directory,
      'runtime.shards=3',
      'streams=[{"name":"fleet","filters":["fleet/#"]}]',
      ...settings,
      setting,
    );
    await use(node).finally(() => node.end());
    return diskBytes(directory, SEGMENT);
  };
  try {
    say(
      'open segment',
      await withNode('journal.compression_rate=0', async ({ port }) => say('payload', await send(port, count, isRandom))),
    );
    say('closed segment', await withNode('journal.segment_age=1s', () => untilQuiet(directory)));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

const [kind, messages = '1000000', ...settings] = process.argv.slice(2);
if (['json', 'random'].includes(kind) && /^[1-9]\d*$/.test(messages)) await measure(kind === 'random', Number(messages), settings);
else {
  process.stderr.write('usage: disk.js json|random [MESSAGES] [setting=value]...\n');
  process.exitCode = 2;
}

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { BrokerProcess } from '../robust-bench/broker-process.js';
import { BrokerUnderTest } from '../robust-bench/broker-under-test.js';

/*
  Measures the memory that a sleeping session, a user and an access rule take in a broker with three shards.

    node dist/bench/macro/fleet-memory.js [DEVICES]

  Each step adds one of them for every device. The broker is then restarted, so that the figure has no garbage from the step itself.
  The default of 200,000 devices takes up to half an hour.
*/

const BIN = fileURLToPath(new URL('../../../bin/', import.meta.url));
const SETTLE_MS = 20_000;
const FILTERS = ['devices/{}/commands/#', 'devices/{}/settings', 'devices/{}/firmware/+'];

const devices = Number(process.argv[2] ?? 200_000);
if (!Number.isSafeInteger(devices) || devices < 1) throw new Error('The number of devices must be a positive integer.');
const folder = mkdtempSync(join(tmpdir(), 'fleet-memory-'));
const dataPath = join(folder, 'data');

async function run(program: string, ...words: readonly string[]): Promise<void> {
  await promisify(execFile)(join(BIN, program), words, { cwd: folder, maxBuffer: Number.POSITIVE_INFINITY });
}

function writeForEachDevice(name: string, lineOf: (user: string) => string): string {
  const path = join(folder, name);
  writeFileSync(path, Array.from({ length: devices }, (_, index) => `${lineOf(`device-${index}`)}\n`).join(''));
  return path;
}

async function addSessions({ target }: BrokerUnderTest): Promise<void> {
  const fleet = ['--port', String(target.port), '--devices', String(devices), '--filter', ...FILTERS];
  await run('robust-bench', 'mqtt', 'sleepers', '--phases', 'create', ...fleet);
}

/** The hashes have the format of Mosquitto 1: a salt, and the SHA-512 of the password and the salt. */
async function addUsers(): Promise<void> {
  const path = writeForEachDevice('passwd', (user) => {
    const salt = createHash('sha256').update(user).digest().subarray(0, 12);
    return `${user}:$6$${salt.toString('base64')}$${createHash('sha512').update('secret').update(salt).digest('base64')}`;
  });
  await run('robust-ctl', 'user', 'import', path, '--data-path', dataPath);
}

async function addRules(): Promise<void> {
  const path = writeForEachDevice('acl', (user) => `user ${user}\ntopic readwrite devices/${user}/#`);
  const config = join(folder, 'mosquitto.conf');
  writeFileSync(config, `listener 1883\nacl_file ${path}\n`);
  await run('robust-ctl', 'import', 'mosquitto', config, '--data-path', dataPath);
}

async function withBroker<Result>(work: (broker: BrokerUnderTest) => Promise<Result>): Promise<Result> {
  const broker = await BrokerUnderTest.start(`data_path=${dataPath}`, 'runtime.shards=3');
  try {
    return await work(broker);
  } finally {
    await broker.stop();
  }
}

async function settledKib({ target }: BrokerUnderTest): Promise<number> {
  await sleep(SETTLE_MS);
  return new BrokerProcess(target.pid).anonymousKib();
}

const STEPS = { 'sleeping session with three subscriptions': addSessions, 'user with an imported hash': addUsers, 'access rule': addRules };

try {
  let beforeKib = await withBroker(settledKib);
  for (const [name, add] of Object.entries(STEPS)) {
    await withBroker(add);
    const afterKib = await withBroker(settledKib);
    process.stdout.write(`${name}: ${((afterKib - beforeKib) / devices).toFixed(2)} KiB each, among ${devices.toLocaleString('en-US')}\n`);
    beforeKib = afterKib;
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}

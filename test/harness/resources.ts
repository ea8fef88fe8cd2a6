import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { TestContext } from 'node:test';
import { FREE_PORTS } from '../../bench/robust-bench/free-ports.js';
import { PATIENT_WITH_LAG, THREE_SHARDS } from '../clients/three-shards.js';
import { type BrokerOptions, BrokerProcess } from './broker-process.js';

/** Linux reports processor time in hundredths of a second whatever the kernel's own tick is. */
const MS_PER_TICK = 10;
const PAGE_BYTES = 4096;

/** Makes every garbage collection a full one. That is slow, but resident memory then shows what the broker really holds. */
export const WITHOUT_GARBAGE: BrokerOptions = { nodeFlags: ['--gc-global'] };

export function descriptorLimit(descriptorsMax: number): BrokerOptions {
  return { prefix: ['/bin/sh', '-c', `ulimit -n ${descriptorsMax}; exec "$0" "$@"`] };
}

/** Starts a broker whose resources a test measures. It has the listeners and the flags of Node.js that users have. */
export async function startMeasured(context: TestContext, settings: readonly string[], options?: BrokerOptions): Promise<BrokerProcess> {
  const defaults = [...FREE_PORTS, THREE_SHARDS];
  if (!settings.some((setting) => setting.startsWith('mqtt.overload.'))) defaults.push(PATIENT_WITH_LAG);
  const broker = new BrokerProcess({ disk: tmpdir(), nodeFlags: [], defaults, settings, ...options });
  context.after(async () => {
    await broker.dispose();
    if (broker.crash !== null) context.diagnostic(broker.crash);
  });
  await broker.start();
  return broker;
}

/** The processor time of all its threads since it started. */
export function cpuMsOf({ pid }: BrokerProcess): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) * MS_PER_TICK; // utime and stime, proc(5).
}

/** Resident memory without mapped files, whose pages the kernel takes back when it needs them. */
export function residentBytesOf({ pid }: BrokerProcess): number {
  const [, resident, shared] = readFileSync(`/proc/${pid}/statm`, 'latin1').split(' ').map(Number);
  return (resident - shared) * PAGE_BYTES;
}

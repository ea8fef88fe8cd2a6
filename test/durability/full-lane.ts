import { cpSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { BrokerProcess } from '../harness/broker-process.js';
import { withoutMounts } from '../harness/requirements.js';
import { eventually } from '../resilience/deadline.js';
import { mountSmall } from './mounts.js';

/** Settings of a broker for `fillLane`. */
// Two shards: one lane is full, and the other is not.
export const TWO_LANES: readonly string[] = ['runtime.shards=2', 'journal.free_space_min=64MiB'];
export const NEEDS_ROOT: string | false = withoutMounts();

/** Starts the broker again with one lane on a disk of its own, which is full. @returns what makes room there. */
export async function fillLane(context: TestContext, broker: BrokerProcess, lane: number): Promise<() => void> {
  const mount = mountSmall(context, 128);
  const directory = join(broker.dataPath, 'journal', `lane-${lane}`);
  await broker.stop();
  cpSync(directory, mount, { recursive: true });
  rmSync(directory, { recursive: true });
  symlinkSync(mount, directory);
  await broker.start();
  const filler = join(mount, 'filler');
  writeFileSync(filler, Buffer.alloc(70 * 2 ** 20));
  await eventually('it is full', () => broker.log.some(({ event }) => event === 'journal.full'));
  return () => rmSync(filler, { force: true });
}

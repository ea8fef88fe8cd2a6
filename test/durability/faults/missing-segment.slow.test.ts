import assert from 'node:assert/strict';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SEGMENT_FILE } from '../../../src/storage/lmdb/names.js';
import { run, said } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { isSampled } from '../../seed.js';
import { publish } from '../tiered-broker.js';

const WAIT_MS = 30_000;
const COUNT = 700;

/** Starts a node with one lane, and fills several segments. */
async function startFilled(context: TestContext): Promise<BrokerProcess> {
  // One shard: the records are in lane 0. Compression would replace the files that the tests remove.
  const broker = await BrokerProcess.start(context, 'runtime.shards=1', 'journal.segment_bytes=1MiB');
  await said(broker, 'stream', 'create', 'history', '--filters', 'history/#', '--partitions', '1', '--compression', 'uncompressed');
  await publish(broker, 0, COUNT);
  return broker;
}

function segmentsOf({ dataPath }: BrokerProcess): string[] {
  const lane = join(dataPath, 'journal', 'lane-0');
  return readdirSync(lane)
    .flatMap((name) => (SEGMENT_FILE.test(name) ? [join(lane, name)] : []))
    .sort();
}

function countOf({ log }: BrokerProcess, name: string): number {
  return log.filter(({ event }) => event === name).length;
}

async function expectAlarm(broker: BrokerProcess, path: string): Promise<void> {
  const alarms = (): string[] => broker.log.filter(({ alarm }) => alarm === 'journal-damaged').map(({ msg }) => msg);
  const expected = `(lane 0): ${basename(path)} is missing`;
  await eventually(`the alarm says ${expected}`, () => alarms().some((message) => message.includes(expected)), WAIT_MS);
}

/** @param hasUnreadable the segment stays and its records cannot be read, which makes the export fail at its end. */
async function offsetsOf(broker: BrokerProcess, hasUnreadable: boolean): Promise<number[]> {
  const { code, out, err } = await run(broker, 'stream', 'export', 'history');
  assert.equal(code, hasUnreadable ? 1 : 0, err);
  const lines = out.trimEnd().split('\n');
  return lines.map((line) => Number(JSON.parse(line).offset));
}

const SEGMENTS = [
  ['sealed', 1],
  ['active', -1],
] as const;
/** In this order, each half of the cases has both kinds of file and both ways to end. */
const LOSSES = [
  ['.mdb', 'stop'],
  ['.mdb', 'kill'],
  ['.data', 'kill'],
  ['.data', 'stop'],
] as const;

for (const [row, [which, at]] of SEGMENTS.entries())
  for (const [ending, end] of LOSSES.filter((_, column) => isSampled(row + column)))
    test(`missing segment: without the ${which} ${ending} file after a ${end}, a single node raises the alarm and serves`, async (context) => {
      const broker = await startFilled(context);
      await broker[end]();
      const path = (segmentsOf(broker).at(at) ?? assert.fail('the lane has segments')).replace(/\.mdb$/, ending);
      rmSync(path);
      await broker.start();
      await expectAlarm(broker, path);
      await publish(broker, COUNT, COUNT + 1);
      const offsets = await offsetsOf(broker, which === 'sealed' && ending === '.data');
      assert.deepEqual(offsets.slice(0, 3), [0, 1, 2]);
      assert.ok(Math.max(...offsets) >= COUNT, 'the new record is read, and does not have the offset of a lost one');
    });

test('missing segment: a split waits until the loss is reported, and neither it nor a removal reports another', async (context) => {
  const broker = await startFilled(context);
  await broker.stop();
  const [oldest, path] = segmentsOf(broker);
  rmSync(path);
  broker.set('runtime.shards=3');
  await broker.start();
  await expectAlarm(broker, path);
  await broker.kill();
  await broker.start();
  assert.deepEqual([countOf(broker, 'journal.split-postponed'), countOf(broker, 'journal.split')], [1, 1]);
  await said(broker, 'stream', 'delete', 'history', '--yes');
  // The split has linked the segment into every lane. Those without its records may have removed it already.
  const links = [0, 1, 2].map((lane) => join(broker.dataPath, 'journal', `lane-${lane}`, basename(oldest)));
  await eventually('the segments of the stream are removed', () => !links.some((link) => existsSync(link)), WAIT_MS);
  await broker.kill();
  await broker.start();
  assert.equal(countOf(broker, 'journal.segment-missing'), 1);
});

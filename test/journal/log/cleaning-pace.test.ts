import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { AT, ATTRIBUTE, CODEC, readI16, writeI16, writeI64 } from '../../../src/journal/batch/layout.js';
import { recodeBatch } from '../../../src/journal/batch/recode.js';
import { sealBatch } from '../../../src/journal/batch/seal.js';
import type { CleaningPace, PartitionSettings } from '../../../src/journal/ports.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { JournalRig, SETTINGS } from './rig.js';

const STREAM = 1;
const PACE: CleaningPace = { segmentMs: 0, segmentBytes: 0, lagMsMin: 0, lagMsMax: 0, dirtyShare: 0.5 };
const PRODUCER = 7;

function compacted(pace: Partial<CleaningPace>, tombstoneMs = 86_400_000): PartitionSettings {
  return { ...SETTINGS, isCompacted: true, tombstoneMs, pace: { ...PACE, ...pace } };
}

function rigOn(disk: MemoryDisk = new MemoryDisk()): JournalRig {
  return new JournalRig({ store: openMemoryStore(disk), groupCount: 2 });
}

async function write(rig: JournalRig, settings: PartitionSettings, ...records: readonly (readonly [key: string, value: string])[]) {
  for (const [key, value] of records) {
    rig.append(STREAM, 0, [value], key, settings);
    await rig.settle();
  }
}

/** As a producer sends it. */
function batchOf(nowMs: number, records: readonly (readonly [key: string, value: string])[]): Uint8Array {
  const writer = new BatchWriter();
  writer.begin(0, nowMs);
  for (const [key, value] of records) {
    const [k, v] = [Buffer.from(key), Buffer.from(value)];
    writer.append(nowMs, k, 0, k.length, v, 0, v.length, null, 0, 0);
  }
  writer.finish();
  return writer.bytes.slice(0, writer.length);
}

test('cleaning: a record that was replaced goes when the longest lag is over, and the segment need not be full', async () => {
  const rig = rigOn();
  const settings = compacted({ lagMsMax: 60_000 });
  await write(rig, settings, ['a', 'a1'], ['b', 'b1'], ['a', 'a2'], ['a', 'a3']);
  await rig.elapse(55_000);
  assert.deepEqual(rig.read(STREAM, 0, 0, settings), ['a1', 'b1', 'a2', 'a3']);
  await rig.elapse(15_000);
  assert.deepEqual(rig.read(STREAM, 0, 0, settings), ['b1', 'a3']);
  await rig.journal.close();
});

test('cleaning: of much that is clean already, only what was replaced is written again', async () => {
  const rig = rigOn();
  const settings = compacted({ lagMsMax: 20_000 });
  for (let round = 0; round < 5; round += 1) {
    await write(rig, settings, [`only-${round}`, `${round} ${'x'.repeat(2000)}`], ['same', `${round}`]);
    await rig.elapse(30_000);
  }
  const [lane] = rig.journal.lanes;
  assert.equal(rig.read(STREAM, 0, 0, settings).length, 6);
  assert.equal(lane.segmentsRewritten, 4, 'each one whose record of the same key was replaced');
  await rig.elapse(60_000);
  assert.equal(lane.segmentsRewritten, 4);
  await rig.journal.close();
});

test('cleaning: no record goes before the shortest lag is over, nor what it replaced', async () => {
  const rig = rigOn();
  const settings = compacted({ segmentMs: 10_000, lagMsMin: 120_000, dirtyShare: 0 });
  await write(rig, settings, ['a', 'a1'], ['a', 'a2']);
  await rig.elapse(60_000);
  await write(rig, settings, ['a', 'a3']);
  await rig.elapse(50_000);
  assert.deepEqual(rig.read(STREAM, 0, 0, settings), ['a1', 'a2', 'a3']);
  await rig.elapse(20_000);
  assert.deepEqual(rig.read(STREAM, 0, 0, settings), ['a2', 'a3'], 'the last one is too young to replace anything');
  await rig.elapse(60_000);
  assert.deepEqual(rig.read(STREAM, 0, 0, settings), ['a3']);
  await rig.journal.close();
});

test('cleaning: a partition is compacted when the share of what is new is as large as it says', async () => {
  for (const [dirtyShare, left] of [
    [0.01, ['x', 'a2']],
    [0.9, ['x', 'a1', 'a2']],
  ] as const) {
    const rig = rigOn();
    const settings = compacted({ segmentMs: 10_000, dirtyShare });
    const long = 'x'.repeat(5000);
    await write(rig, settings, ['long', long], ['a', 'a1']);
    await rig.elapse(30_000);
    await write(rig, settings, ['a', 'a2']);
    await rig.elapse(30_000);
    assert.deepEqual(
      rig.read(STREAM, 0, 0, settings).map((value) => (value === long ? 'x' : value)),
      left,
    );
    await rig.journal.close();
  }
});

test('cleaning: a stream that says how old or how large its segments get loses what has expired, at once for all it has there', async () => {
  for (const pace of [{ segmentMs: 30_000 }, { segmentBytes: 10_000 }]) {
    const rig = rigOn();
    const settings: PartitionSettings = {
      ...{ ...SETTINGS, pace: { ...PACE, ...pace } },
      retention: { timeMs: 40_000, bytes: 0, records: 0 },
    };
    await write(rig, settings, ['a', `old ${'x'.repeat(10_000)}`]);
    await rig.elapse(35_000);
    await write(rig, settings, ['a', 'new']);
    await rig.elapse(10_000);
    assert.deepEqual(rig.read(STREAM, 0, rig.journal.partition(STREAM, 0, settings).logStart, settings), ['new']);
    await rig.journal.close();
  }
});

test('cleaning: a tiny setting of one stream does not make thousands of segments', async () => {
  const rig = rigOn();
  const settings = compacted({ segmentMs: 1, segmentBytes: 1 });
  for (let second = 0; second < 1000; second += 1) {
    await write(rig, settings, [`${second}`, 'stays']);
    rig.clock.advance(1000);
    rig.journal.onTick(rig.clock.nowMs());
  }
  const { length } = rig.journal.lanes[0].store.list();
  assert.ok(length > 20 && length < 60, `${length} segments`);
  await rig.journal.close();
});

test('cleaning: records that were compressed or sent in a transaction are compacted too, and those of an aborted one go and replace nothing', async () => {
  const disk = new MemoryDisk();
  const rig = rigOn(disk);
  const settings = compacted({ lagMsMax: 10_000 });
  const partition = rig.journal.partition(STREAM, 0, settings);
  const long = 'x'.repeat(100);
  const append = (batch: Uint8Array, count: number): number => partition.appendBatch(batch, 0, batch.length, count).baseOffset;
  const transaction = (text: string, isCommitted: boolean): void => {
    const batch = batchOf(rig.clock.nowMs(), [
      ['t', text],
      ['u', text],
    ]);
    writeI16(batch, AT.attributes, readI16(batch, AT.attributes) | ATTRIBUTE.transactional);
    writeI64(batch, AT.producerId, PRODUCER);
    sealBatch(batch, 0, batch.length);
    partition.transactions.begin(PRODUCER, 0);
    const first = append(batch, 2);
    partition.transactions.wrote(PRODUCER, first, false);
    partition.transactions.end(PRODUCER, first + 1, isCommitted);
  };
  const packed = batchOf(rig.clock.nowMs(), [
    ['a', `a1 ${long}`],
    ['b', `b1 ${long}`],
    ['c', `c1 ${long}`],
  ]);
  append(recodeBatch(packed, CODEC.gzip), 3);
  transaction('committed', true);
  transaction('aborted', false);
  await rig.settle();
  await write(rig, settings, ['a', 'a2'], ['t', 't2']);
  await rig.elapse(20_000);
  const wanted = [`b1 ${long}`, `c1 ${long}`, 'committed', 'a2', 't2'];
  assert.deepEqual(rig.read(STREAM, 0, 0, settings), wanted);
  const codecs: number[] = [];
  partition.read(0, 1, ({ codec }) => codecs.push(codec) > 0);
  assert.deepEqual(codecs, [CODEC.gzip]);
  const producers: number[] = [];
  partition.read(0, 1 << 20, ({ producerId, isIntact }) => producers.push(isIntact ? producerId : 0) > 0);
  assert.deepEqual(producers, [-1, PRODUCER, -1, -1], 'who hands out a transaction finds what is left of it');
  await rig.journal.close();
  const again = rigOn(disk);
  assert.deepEqual(again.read(STREAM, 0, 0, settings), wanted);
  await again.journal.close();
});

test('cleaning: what was written before a start goes in its time after it', async () => {
  const disk = new MemoryDisk();
  const settings = compacted({ lagMsMax: 30_000 });
  const first = rigOn(disk);
  await write(first, settings, ['a', 'a1'], ['a', 'a2']);
  await first.journal.close();
  const again = rigOn(disk);
  assert.deepEqual(again.read(STREAM, 0, 0, settings), ['a1', 'a2']);
  await again.elapse(40_000);
  assert.deepEqual(again.read(STREAM, 0, 0, settings), ['a2']);
  assert.equal(again.append(STREAM, 0, ['a3'], 'a', settings), 2, 'offsets go on');
  await again.settle();
  await again.journal.close();
});

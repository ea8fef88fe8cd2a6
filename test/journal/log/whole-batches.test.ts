import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { CODEC } from '../../../src/journal/batch/layout.js';
import { recodeBatch } from '../../../src/journal/batch/recode.js';
import { Compaction } from '../../../src/journal/log/compaction.js';
import type { PartitionSettings } from '../../../src/journal/ports.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { JournalRig, SETTINGS } from './rig.js';

/* Batches as producers send them: their times and their sizes are whatever they say. */

const STREAM = 1;
const DAY_MS = 86_400_000;
const PACE = { segmentMs: 0, segmentBytes: 0, lagMsMin: 0, lagMsMax: 0, dirtyShare: 0 };
const COMPACTED: PartitionSettings = { ...SETTINGS, isCompacted: true, tombstoneMs: 60_000, pace: PACE };

type Given = readonly [key: string, value: string | null];

function rigOn(disk: MemoryDisk = new MemoryDisk()): JournalRig {
  return new JournalRig({ store: openMemoryStore(disk), groupCount: 1, segmentBytes: 1 << 14 });
}

async function produce(rig: JournalRig, settings: PartitionSettings, timeMs: number, records: readonly Given[], codec = 0): Promise<void> {
  const writer = new BatchWriter();
  writer.begin(0, timeMs);
  for (const [key, text] of records) {
    const value = text === null ? null : Buffer.from(text);
    writer.append(timeMs, Buffer.from(key), 0, key.length, value, 0, value?.length ?? 0, null, 0, 0);
  }
  writer.finish();
  const batch = recodeBatch(writer.bytes.slice(0, writer.length), codec);
  rig.journal.partition(STREAM, 0, settings).appendBatch(batch, 0, batch.length, records.length);
  await rig.settle();
}

/** With a record of another stream. */
async function closeSegment(rig: JournalRig): Promise<void> {
  rig.append(STREAM + 1, 0, ['x'.repeat(1 << 14)]);
  await rig.settle();
  await rig.elapse(1000);
}

for (const timeMs of [1.7e18, -1, -5e15])
  test(`whole batches: one whose time is ${timeMs} is there for its days, also after a start, and so is the rest of its segment`, async () => {
    const settings = { ...SETTINGS, retention: { timeMs: 7 * DAY_MS, bytes: 0, records: 0 } };
    const disk = new MemoryDisk();
    const rig = rigOn(disk);
    await produce(rig, settings, timeMs, [['k', 'odd']]);
    await closeSegment(rig);
    await rig.elapse(5000);
    await rig.journal.close();
    const again = rigOn(disk);
    assert.deepEqual([again.read(STREAM, 0, 0, settings), again.read(STREAM + 1, 0).length], [['odd'], 1]);
    await again.journal.close();
  });

test('whole batches: a tombstone stays for its time after what it deleted is gone, however old it is', async () => {
  const rig = rigOn();
  const longAgoMs = rig.clock.nowMs() - DAY_MS;
  const round = async (value: string, ms: number): Promise<string[]> => {
    await produce(rig, COMPACTED, longAgoMs, [['other', value]]);
    await closeSegment(rig);
    await rig.elapse(ms);
    return rig.read(STREAM, 0, 0, COMPACTED);
  };
  for (const value of ['deleted', null]) await produce(rig, COMPACTED, longAgoMs, [['k', value]]);
  assert.deepEqual(await round('1', 20_000), ['', '1']);
  assert.deepEqual(await round('2', 60_000), ['', '2']);
  assert.deepEqual(await round('3', 20_000), ['3']);
  await rig.journal.close();
});

test('whole batches: a partition with more keys than there is memory for is compacted in several rounds', async () => {
  const rig = rigOn();
  const keys = Array.from({ length: 40 }, (_, number) => `key ${number}`);
  for (const version of ['old', 'new'])
    for (const key of keys) await produce(rig, SETTINGS, rig.clock.nowMs(), [[key, `${version} ${key}`]]);
  await closeSegment(rig);
  const compaction = new Compaction(rig.journal.lanes, () => rig.clock.nowMs(), SILENT_LOGGER, 1000);
  const left: number[] = [];
  for (let round = 0; round < 12; round += 1) {
    await rig.elapse(1000); // Checkpoints; the journal's own compaction sees no compacted partition.
    rig.journal.partition(STREAM, 0, COMPACTED);
    await compaction.round();
    left.push(rig.read(STREAM, 0).length);
  }
  assert.ok(new Set(left).size > 3, `some in each round: ${left}`);
  assert.deepEqual(
    rig.read(STREAM, 0),
    keys.map((key) => `new ${key}`),
  );
  await rig.journal.close();
});

test('whole batches: records of a compressed one count as they are inflated, and are inflated once', async () => {
  const rig = rigOn();
  const records = Array.from({ length: 100 }, (): Given => ['k', 'x'.repeat(10_000)]);
  await produce(rig, SETTINGS, rig.clock.nowMs(), records, CODEC.gzip);
  const sequences = Float64Array.from(records, (_, at) => 1 + at);
  const inflated = new Set<Uint8Array>();
  const taken: number[] = [];
  for (let from = 0; from < records.length; from += taken.at(-1) ?? 0)
    taken.push(
      rig.journal.groups[0].readRecords(
        sequences,
        from,
        records.length,
        250_000,
        (_s, _p, batch) => inflated.add(batch.recordsBytes).size > 0,
      ),
    );
  assert.deepEqual([taken, inflated.size], [[25, 25, 25, 25], 1]);
  await rig.journal.close();
});

test('whole batches: who wants one record of each compressed one does not get all of them inflated in one call', async () => {
  const rig = rigOn();
  const records = Array.from({ length: 100 }, (): Given => ['k', 'x'.repeat(1000)]);
  for (let batch = 0; batch < 10; batch += 1) await produce(rig, SETTINGS, rig.clock.nowMs(), records, CODEC.gzip);
  const sequences = Float64Array.from({ length: 10 }, (_, batch) => 1 + batch * records.length);
  assert.equal(
    rig.journal.groups[0].readRecords(sequences, 0, sequences.length, 250_000, () => true),
    3,
  );
  await rig.journal.close();
});

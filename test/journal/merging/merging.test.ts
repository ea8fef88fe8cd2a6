import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { SYSTEM_LOOP } from '../../../src/base/event-loop.js';
import { CODEC } from '../../../src/journal/batch/layout.js';
import { mergeBlocks } from '../../../src/journal/merging/merge-blocks.js';
import type { MergeTask } from '../../../src/journal/merging/ports.js';
import type { PartitionSettings } from '../../../src/journal/ports.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { TEST_SEED } from '../../seed.js';
import { FaultyStore } from '../../storage/faulty-store.js';
import { SETTINGS } from '../log/rig.js';
import { MemoryRemote } from '../tiering/memory-remote.js';
import { GZIP, History, MERGING, PARTITIONS, STREAM, TRUST_MARK } from './history.js';

const SEED = `(TEST_SEED=${TEST_SEED})`;
const SETTLE_MS = 30_000;

async function written(commits = 600, options: ConstructorParameters<typeof History>[0] = {}, settings = GZIP): Promise<History> {
  const history = new History(options);
  history.settings = settings;
  await history.write(commits);
  return history;
}

function codecsOf(history: History, partition = 0): Set<number> {
  const codecs = new Set<number>();
  history.partition(partition).read(0, 2 ** 30, ({ isMerged, codec }) => !isMerged || Boolean(codecs.add(codec)));
  return codecs;
}

for (const [name, codec] of Object.entries(CODEC).slice(1))
  test(`merging: with ${name}, readers find the same records by offset, sequence and time, also after a restart ${SEED}`, async () => {
    const history = await written(600, {}, { ...SETTINGS, compression: { codec, level: null } });
    const records = await history.readAll();
    const times = records.filter((_, at) => at % 200 === 0).map(({ text }) => JSON.parse(text)[2]);
    const findTimes = () => times.map((timeMs) => history.partition(1).offsetForTimestamp(timeMs));
    const sum = (field: 'bytes' | 'savedBytes') => PARTITIONS.reduce((all, partition) => all + history.partition(partition)[field], 0);
    const [found, fileBytes, bytes] = [findTimes(), history.fileBytes, sum('bytes')];
    for (const isFirst of [true, false]) {
      await history.restart();
      await history.rig.elapse(SETTLE_MS);
      assert.equal(history.merges > 0, isFirst, 'a segment is merged once');
      assert.deepEqual(await history.readAll(), records);
      assert.deepEqual(findTimes(), found);
      assert.ok(history.fileBytes < fileBytes / 2 && codecsOf(history).has(codec), `${history.fileBytes} of ${fileBytes} bytes`);
      assert.ok(Math.abs(sum('bytes') + sum('savedBytes') - bytes) < bytes / 1000, 'the size before is known');
    }
  });

test(`merging: a segment of several windows with batches of more than 64 KiB keeps its records ${SEED}`, async () => {
  const history = await written(100, { segmentBytes: 5_000_000 });
  for (let commit = 0; commit < 30; commit += 1) {
    const values = Array.from({ length: 40 }, (_, at) => `${commit}.${at}`.padEnd(at === 7 ? 70_000 : 3000));
    history.partition(commit % 3).open(history.rig.clock.nowMs()).writer.baseSequence = TRUST_MARK;
    history.rig.append(STREAM, commit % 3, values, 'k', GZIP);
    await history.write(3);
  }
  const records = await history.readAll();
  await history.restart();
  await history.rig.elapse(SETTLE_MS);
  assert.ok(history.merges === 1 && history.fileBytes < 4_000_000, `${history.fileBytes} bytes`);
  assert.deepEqual(await history.readAll(), records);
});

test(`merging: a stream that is compacted later keeps the sequences of the records that stay ${SEED}`, async () => {
  const history = await written();
  const records = await history.readAll();
  await history.restart();
  await history.rig.elapse(SETTLE_MS);
  history.settings = { ...GZIP, isCompacted: true, tombstoneMs: 1e12 };
  await history.restart();
  await history.rig.elapse(SETTLE_MS);
  const left = await history.readAll();
  const texts = new Set(left.map(({ text }) => text));
  assert.ok(left.length < records.length / 2);
  assert.deepEqual(
    left,
    records.filter(({ text }) => texts.has(text)),
  );
});

test('merging: shared values and their links stay readable beside merged batches', async () => {
  const history = await written(1);
  const value = Buffer.from('a shared value');
  for (let commit = 0; commit < 20; commit += 1) {
    for (const partition of [0, 1]) {
      const batch = history.rig.journal.partition(2, partition, SETTINGS).openShared(history.rig.clock.nowMs(), value);
      batch.writer.append(history.rig.clock.nowMs(), null, 0, 0, value, 0, 0, null, 0, 0);
      batch.added(1);
    }
    await history.write(30);
  }
  const records = await history.readAll();
  await history.restart();
  await history.rig.elapse(SETTLE_MS);
  assert.ok(history.merges > 0);
  assert.deepEqual(await history.readAll(), records);
  for (const partition of [0, 1]) assert.deepEqual(history.rig.read(2, partition), Array(20).fill(String(value)));
});

test('merging: segments whose every entry has a shared value are merged once', async () => {
  const history = new History({ groupCount: 1 });
  const values = Array.from({ length: 200 }, (_, at) => String(at).padEnd(4096));
  for (const value of values) {
    const batch = history.rig.journal.partition(2, 0, SETTINGS).openShared(history.rig.clock.nowMs(), Buffer.from(value));
    batch.writer.append(history.rig.clock.nowMs(), null, 0, 0, Buffer.alloc(0), 0, 0, null, 0, 0);
    batch.added(1);
    await history.write(1);
  }
  const records = await history.readAll();
  for (const isFirst of [true, false]) {
    await history.restart();
    await history.rig.elapse(SETTLE_MS);
    assert.ok(isFirst ? history.merges > 0 && history.merges < history.disk.segments.size : history.merges === 0, `${history.merges}`);
  }
  assert.deepEqual([await history.readAll(), history.rig.read(2, 0)], [records, values]);
});

test('merging: a segment whose records do not shrink stays as it is', async () => {
  const history = new History();
  for (let commit = 0; commit < 100; commit += 1) {
    const batch = history.partition(0).open(history.rig.clock.nowMs());
    batch.writer.append(history.rig.clock.nowMs(), null, 0, 0, randomBytes(8000), 0, 8000, null, 0, 0);
    batch.added(1);
    await history.rig.settle();
  }
  await history.restart();
  await history.rig.elapse(SETTLE_MS);
  assert.deepEqual([history.fileBytes > 0, history.merges], [true, 0]);
});

const UNMERGED: Record<string, [PartitionSettings, typeof MERGING]> = {
  'a stream without compression': [SETTINGS, MERGING],
  'a rate of 0': [GZIP, { ...MERGING, mergeRate: 0 }],
  'a cluster with an older node': [GZIP, { ...MERGING, mayMerge: () => false }],
  'a thread that fails': [GZIP, { ...MERGING, merger: { merge: async () => null } }],
};
for (const [name, [settings, merging]] of Object.entries(UNMERGED))
  test(`merging: with ${name}, segments stay as they are`, async () => {
    const history = await written(300, {}, settings);
    const { fileBytes } = history;
    await history.restart({ merging });
    await history.rig.elapse(SETTLE_MS);
    assert.deepEqual([history.fileBytes, history.merges], [fileBytes, 0]);
  });

for (const [spareShare, bytesPerMs] of [
  [1, 1000],
  [0, 125],
])
  test(`merging: with a spare share of ${spareShare} it reads ${bytesPerMs} bytes in a millisecond`, async () => {
    const history = await written();
    const { fileBytes } = history;
    let pausedMs = 0;
    const after: typeof SYSTEM_LOOP.after = (delayMs, run) => {
      pausedMs += delayMs;
      return SYSTEM_LOOP.after(0, run);
    };
    await history.restart({
      merging: {
        merger: { merge: async (task) => mergeBlocks(task), spareShare: () => spareShare },
        mergeRate: 1_000_000,
        loop: { ...SYSTEM_LOOP, after },
      },
    });
    while (history.fileBytes > fileBytes / 3) await history.rig.elapse(1);
    assert.ok(
      pausedMs > (0.6 * fileBytes) / bytesPerMs && pausedMs < (3 * fileBytes) / bytesPerMs,
      `${pausedMs} ms for ${fileBytes} bytes`,
    );
  });

test('merging: none begins while a busy node writes much faster than it could follow, and it catches up afterwards', async () => {
  const merger = { merge: async (task: MergeTask) => mergeBlocks(task), spareShare: () => 0 };
  const loop: typeof SYSTEM_LOOP = { ...SYSTEM_LOOP, after: (_delayMs, run) => SYSTEM_LOOP.after(0, run) };
  const history = new History({ merging: { merger, mergeRate: 8000, loop } });
  for (let second = 0; second < 30; second += 1) {
    history.rig.append(STREAM, 0, Array(100).fill('a reading'.repeat(20)), 'k', GZIP);
    await history.rig.settle();
    await history.rig.elapse(1000);
  }
  assert.deepEqual([history.fileBytes > 0, history.merges], [true, 0]);
  while (history.merges === 0) await history.rig.elapse(100);
});

test('merging: a backup and a stop do not wait for it, and leave no copy behind', async () => {
  const history = await written();
  const ids = [...history.disk.segments.keys()];
  const held: (() => void)[] = [];
  const merge = async (task: MergeTask) => {
    if (history.rig.journal.lanes[0].rewriting !== null) await new Promise<void>((resolve) => held.push(resolve));
    return await (MERGING.merger?.merge(task) ?? null);
  };
  await history.restart({ merging: { ...MERGING, merger: { merge } } });
  const [lane] = history.rig.journal.lanes;
  await history.rig.elapse(SETTLE_MS);
  lane.pins.isTablePinned = true;
  held[0]();
  await history.rig.elapse(1000);
  assert.deepEqual([lane.rewriting, [...history.disk.segments.keys()]], [null, ids]);
  lane.pins.release();
  await history.rig.elapse(SETTLE_MS);
  assert.equal(held.length, 2);
  await history.rig.journal.close();
  assert.deepEqual([...history.disk.segments.keys()], ids);
});

for (const fault of ['io-error', 'disk-full'] as const)
  test(`merging: ${fault} at any write loses nothing, and a later process finishes the work ${SEED}`, async () => {
    for (let write = 1; write <= 16; write += 1) {
      const history = await written(250, { segmentBytes: 100_000 });
      const [records, fileBytes] = [await history.readAll(), history.fileBytes];
      await history.rig.journal.close();
      const store = new FaultyStore(openMemoryStore(history.disk));
      await history.restart({ store, merging: MERGING });
      store.failWrite(write, fault);
      await history.rig.elapse(10_000);
      await history.restart();
      assert.deepEqual(await history.readAll(), records, `write ${write}`);
      await history.rig.elapse(SETTLE_MS);
      assert.ok(history.fileBytes < fileBytes / 2, `write ${write}`);
    }
  });

for (const damage of ['flipped', 'missing'])
  test(`merging: a segment with a ${damage} entry stays as it is, and the others are merged`, async () => {
    const history = await written();
    await history.rig.journal.close();
    const [segment] = history.disk.segments.values();
    const [{ indexes, bytes }] = segment.groups.values();
    if (damage === 'flipped') bytes[100][60] ^= 1;
    else for (const column of [indexes, bytes]) column.splice(100, 1);
    await history.restart();
    await history.rig.elapse(SETTLE_MS);
    assert.ok(history.merges > 0 && history.disk.segments.get(segment.id) === segment);
  });

const TIERED: PartitionSettings = { ...GZIP, tier: { mode: 'behind', localTimeMs: 1, localBytes: 0 } };
const TIERING = {
  objectBytes: 400_000,
  uploadIntervalMs: 2000,
  directIntervalMs: 200,
  deleteGraceMs: 5000,
  orphanGraceMs: 8000,
  evictBelowBytes: 0,
};

async function expectEvicted(history: History, records: unknown): Promise<number> {
  await history.rig.elapse(2 * SETTLE_MS);
  assert.ok(PARTITIONS.every((partition) => history.partition(partition).localStart > 0));
  assert.deepEqual(await history.readAll(), records);
  return PARTITIONS.reduce((sum, partition) => sum + (history.partition(partition).remote?.bytes ?? 0), 0);
}

test(`merging: the remote store gets merged batches also of the active segment, with their sequences ${SEED}`, async () => {
  const remote = new MemoryRemote();
  const history = await written(600, { remote, tiering: TIERING, merging: MERGING }, TIERED);
  remote.nowMs = () => history.rig.clock.nowMs();
  const bytes = PARTITIONS.reduce((sum, partition) => sum + history.partition(partition).bytes, 0);
  assert.ok((await expectEvicted(history, await history.readAll())) < bytes / 4);
});

test('merging: a read repeats no record where a remote batch ends within a local one that is not merged', async () => {
  let overlaps = 0;
  for (const commits of [230, 260, 290, 320]) {
    const remote = new MemoryRemote();
    const history = new History({ remote, tiering: { ...TIERING, objectBytes: 2 ** 24 }, merging: MERGING, segmentBytes: 500_000 });
    remote.nowMs = () => history.rig.clock.nowMs();
    history.settings = TIERED;
    const values = Array.from({ length: 25 * commits }, (_, at) => String(at).padEnd(115));
    for (let at = 0; at < values.length; at += 25) {
      history.rig.append(STREAM, 0, values.slice(at, at + 25), 'k', TIERED);
      await history.rig.settle();
    }
    await history.rig.elapse(2 * SETTLE_MS);
    const records = await history.readAll();
    assert.equal(records.length, values.length);
    const { localStart } = history.partition(0);
    history.partition(0).read(localStart - 1, 1, ({ lastOffset }) => {
      if (lastOffset >= localStart && (lastOffset + 1) % 25 !== 0) overlaps += 1;
      return false;
    });
  }
  assert.ok(overlaps > 0);
});

test(`merging: an upload that goes on within a merged batch repeats no record ${SEED}`, async () => {
  const remote = new MemoryRemote();
  const history = await written(60, { remote, tiering: TIERING }, TIERED);
  remote.nowMs = () => history.rig.clock.nowMs();
  await history.rig.elapse(5000);
  const ends = PARTITIONS.map((partition) => history.partition(partition).uploadedEnd);
  history.settings = GZIP;
  await history.write(500);
  const records = await history.readAll();
  await history.restart();
  await history.rig.elapse(SETTLE_MS);
  const straddling: number[] = [];
  for (const [partition, end] of ends.entries())
    history.partition(partition).read(end, 1, ({ baseOffset }) => baseOffset < end && straddling.push(partition) > 0);
  assert.ok(straddling.length > 0);
  history.settings = TIERED;
  await history.restart();
  await expectEvicted(history, records);
});

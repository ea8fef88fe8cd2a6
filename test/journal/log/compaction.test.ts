import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SYSTEM_LOOP } from '../../../src/base/event-loop.js';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { SeededRandom } from '../../../src/base/random.js';
import { Compaction } from '../../../src/journal/log/compaction.js';
import { formerGroupOfLane } from '../../../src/journal/placement.js';
import type { PartitionSettings } from '../../../src/journal/ports.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { StoreError } from '../../../src/storage/ports.js';
import { TEST_SEED } from '../../seed.js';
import { FaultyStore } from '../../storage/faulty-store.js';
import { JournalRig, SETTINGS } from './rig.js';

const COMPACTED: PartitionSettings = { ...SETTINGS, isCompacted: true, tombstoneMs: 60_000 };
const STREAM = 1;
const SEGMENT_BYTES = 16 * 1024;

interface Found {
  readonly offset: number;
  readonly key: string;
  /** Null: there is none. */
  readonly value: string | null;
}

function rigOn(disk: MemoryDisk, store = openMemoryStore(disk)): JournalRig {
  return new JournalRig({ store, groupCount: 2, segmentBytes: SEGMENT_BYTES, tailBytes: 4096, cacheBytes: 4096 });
}

function readAll(rig: JournalRig, partition: number, settings: PartitionSettings = COMPACTED): Found[] {
  const found: Found[] = [];
  const log = rig.journal.partition(STREAM, partition, settings);
  const status = log.read(log.logStart, Number.POSITIVE_INFINITY, (batch) => {
    while (batch.next()) {
      const text = (at: number, length: number): string => Buffer.from(batch.recordsBytes.subarray(at, at + length)).toString();
      const value = batch.valueLength < 0 ? null : text(batch.valueOffset, batch.valueLength);
      found.push({ offset: batch.offset, key: text(batch.keyOffset, batch.keyLength), value });
    }
    return true;
  });
  assert.equal(status, 'ok');
  return found;
}

function put(rig: JournalRig, partition: number, key: string, value: string | null, settings = COMPACTED): number {
  const batch = rig.journal.partition(STREAM, partition, settings).open(rig.clock.nowMs());
  const keyBytes = Buffer.from(key);
  const bytes = value === null ? null : Buffer.from(value);
  batch.writer.append(rig.clock.nowMs(), keyBytes, 0, keyBytes.length, bytes, 0, bytes?.length ?? 0, null, 0, 0);
  batch.added(1);
  return batch.baseOffset + batch.count - 1;
}

/** Ticks until a round has had its time and nothing happens any more. */
async function compact(rig: JournalRig): Promise<void> {
  for (let round = 0; round < 8; round += 1) {
    rig.clock.advance(6_000);
    rig.journal.onTick(rig.clock.nowMs());
    for (let turn = 0; turn < 60; turn += 1) {
      rig.journal.flush();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

async function fill(
  rig: JournalRig,
  count: number,
  keys: number,
  textOf: (i: number) => string,
  partition = 0,
): Promise<Map<string, Found>> {
  const last = new Map<string, Found>();
  for (let i = 0; i < count; i += 1) {
    const key = `key-${i % keys}`;
    const value = textOf(i);
    last.set(key, { offset: put(rig, partition, key, value), key, value });
    if (i % 5 === 4) await rig.settle();
  }
  await rig.settle();
  return last;
}

test('compaction: of each key the last record stays, with its offset, also after a start; the disk gets its room back', async () => {
  const disk = new MemoryDisk();
  const rig = rigOn(disk);
  const last = await fill(rig, 2_000, 10, (i) => `value ${i} ${'x'.repeat(100)}`);
  const before = rig.journal.lanes[0].store.list().reduce((sum, { bytes }) => sum + bytes, 0);
  await compact(rig);
  assert.ok(rig.journal.lanes[0].segmentsRewritten > 5);
  const found = readAll(rig, 0);
  for (const wanted of last.values())
    assert.deepEqual(
      found.find(({ offset }) => offset === wanted.offset),
      wanted,
    );
  assert.ok(found.length < 400, `${found.length} of 2,000 are left: those of the segments that are not sealed, and the last ones`);
  const after = rig.journal.lanes[0].store.list().reduce((sum, { bytes }) => sum + bytes, 0);
  assert.ok(after < before / 3, `${before} bytes became ${after}`);
  await rig.journal.close();
  const again = rigOn(disk);
  assert.deepEqual(readAll(again, 0), found);
  assert.equal(again.journal.partition(STREAM, 0, COMPACTED).nextOffset, 2_000);
  assert.equal(put(again, 0, 'key-1', 'later'), 2_000);
  await again.settle();
  await again.journal.close();
});

test('compaction: a key that was deleted does not come back, and after its time nothing of it is left', async () => {
  const disk = new MemoryDisk();
  const rig = rigOn(disk);
  await fill(rig, 600, 6, (i) => `value ${i} ${'x'.repeat(100)}`);
  put(rig, 0, 'key-3', null);
  await fill(rig, 600, 3, (i) => `other ${i} ${'x'.repeat(100)}`);
  await compact(rig);
  const ofKey = (): (string | null)[] =>
    readAll(rig, 0)
      .filter(({ key }) => key === 'key-3')
      .map(({ value }) => value);
  assert.deepEqual(ofKey(), [null], 'who reads from the start hears that it was deleted');
  rig.clock.advance(COMPACTED.tombstoneMs);
  await fill(rig, 1_200, 3, (i) => `more ${i} ${'x'.repeat(100)}`);
  await compact(rig);
  assert.deepEqual(ofKey(), []);
  await rig.journal.close();
});

test('compaction: a key that was set and deleted in the last batch of its partition does not come back', async () => {
  const rig = rigOn(new MemoryDisk());
  const closeSegment = async (): Promise<void> => {
    rig.append(STREAM + 1, 0, ['x'.repeat(SEGMENT_BYTES)]);
    await rig.settle();
    await compact(rig);
  };
  for (const value of ['set', null]) put(rig, 0, 'k', value);
  await rig.settle();
  rig.clock.advance(2 * COMPACTED.tombstoneMs);
  await closeSegment();
  put(rig, 0, 'other', 'x'.repeat(1000));
  await closeSegment();
  assert.deepEqual(
    readAll(rig, 0).map(({ key }) => key),
    ['other'],
  );
  await rig.journal.close();
});

test('compaction: what is left of a mostly deleted segment moves, and keeps offsets, sequences and indexes', async () => {
  const disk = new MemoryDisk();
  const rig = rigOn(disk);
  const small = 2;
  const groupOfSmall = rig.journal.groupOf(STREAM, small);
  const group = rig.journal.groups.find(({ id }) => id === groupOfSmall);
  assert.ok(group !== undefined);
  for (let i = 0; i < 600; i += 1) {
    put(rig, 0, `k${i}`, `bulk ${i} ${'x'.repeat(200)}`, SETTINGS);
    if (i % 20 === 0) {
      const batch = rig.journal.partition(STREAM, small, SETTINGS).open(rig.clock.nowMs());
      const bytes = Buffer.from(`small ${i}`);
      batch.writer.append(rig.clock.nowMs(), bytes, 0, bytes.length, bytes, 0, bytes.length, null, 0, 0);
      batch.added(1);
      group.openIndex('filter').add(batch, batch.count - 1, 1);
    }
    if (i % 5 === 4) await rig.settle();
  }
  await rig.settle();
  const before = readAll(rig, small, SETTINGS);
  const sequences = new Float64Array(64);
  const wanted = group.index('filter')?.read(1, sequences) ?? 0;
  assert.equal(wanted, 30);
  const valuesOf = (of: typeof group): string[] => {
    const values: string[] = [];
    of.readRecords(sequences, 0, wanted, Number.POSITIVE_INFINITY, (_sequence, _partition, batch) => {
      values.push(Buffer.from(batch.recordsBytes.subarray(batch.valueOffset, batch.valueOffset + batch.valueLength)).toString());
      return true;
    });
    return values;
  };
  const texts = valuesOf(group);
  assert.equal(texts.length, 30);
  rig.empty(STREAM, 0);
  await compact(rig);
  assert.ok(rig.journal.lanes[0].segmentsRewritten > 3);
  assert.deepEqual(readAll(rig, small, SETTINGS), before);
  assert.deepEqual(valuesOf(group), texts);
  await rig.journal.close();
  const again = rigOn(disk);
  assert.deepEqual(readAll(again, small, SETTINGS), before);
  const reopened = again.journal.group(groupOfSmall);
  assert.ok(reopened !== undefined);
  assert.equal(reopened.index('filter')?.read(1, new Float64Array(64)), 30);
  assert.deepEqual(valuesOf(reopened as typeof group), texts);
  await again.journal.close();
});

test('compaction: segments that retention removes during a rewrite are not reported as damaged', async (context) => {
  const rig = rigOn(new MemoryDisk());
  for (let i = 0; i < 600; i += 1) {
    put(rig, 0, `k${i}`, 'x'.repeat(200), SETTINGS);
    if (i % 20 === 0) put(rig, 2, `k${i}`, 'small', SETTINGS);
    if (i % 5 === 4) await rig.settle();
  }
  const [lane] = rig.journal.lanes;
  const report = context.mock.method(lane.segments, 'report');
  context.mock.method(Compaction.prototype, 'onTick', () => {}); // The journal's own rounds would do the work first.
  rig.empty(STREAM, 0);
  await compact(rig);
  const before = lane.store.list().length;
  const compaction = new Compaction([lane], () => rig.clock.nowMs(), SILENT_LOGGER, undefined, {
    ...SYSTEM_LOOP,
    soon: (resume) => {
      rig.empty(STREAM, 2);
      void compact(rig).then(resume);
    },
  });
  await compaction.round(); // It only asks for checkpoints.
  await compact(rig);
  await compaction.round();
  assert.ok(lane.store.list().length < before - 3);
  assert.equal(report.mock.callCount(), 0);
  await rig.journal.close();
});

test(`compaction: a process that ends at any write of it leaves all that is wanted (TEST_SEED=${TEST_SEED})`, async () => {
  const random = new SeededRandom(TEST_SEED);
  let rewrites = 0;
  for (let round = 0; round < 40; round += 1) {
    const disk = new MemoryDisk();
    const first = rigOn(disk);
    const last = await fill(first, 400, 7, (i) => `value ${i} ${'x'.repeat(random.below(150))}`);
    await first.journal.close();
    const store = new FaultyStore(openMemoryStore(disk));
    const rig = rigOn(disk, store);
    rig.journal.partition(STREAM, 0, COMPACTED);
    store.failWrite(1 + random.below(40));
    await compact(rig);
    rewrites += rig.journal.lanes[0].segmentsRewritten;
    // No orderly end: the next start finds what is there.
    const again = rigOn(disk);
    const found = readAll(again, 0);
    for (const wanted of last.values())
      assert.deepEqual(
        found.find(({ offset }) => offset === wanted.offset),
        wanted,
        `round ${round}`,
      );
    const offsets = found.map(({ offset }) => offset);
    assert.deepEqual(
      offsets,
      [...new Set(offsets)].sort((a, b) => a - b),
      'each once, in order',
    );
    assert.equal(again.journal.partition(STREAM, 0, COMPACTED).nextOffset, 400);
    await again.journal.close();
  }
  assert.ok(rewrites > 40, `${rewrites} rewrites`);
});

for (const isBack of [false, true])
  test(`compaction: nothing stays of a copy that is given up for want of a descriptor${isBack ? ', even if a crash brings it back' : ''}`, async () => {
    const disk = new MemoryDisk();
    const store = openMemoryStore(disk);
    const rig = rigOn(disk, store);
    put(rig, 0, 'once', 'stays');
    await fill(rig, 400, 7, (i) => `value ${i} ${'x'.repeat(100)}`);
    const before = readAll(rig, 0);
    const unsealed = (): number => [...disk.segments.values()].filter(({ isSealed }) => !isSealed).length;
    const [{ segments }] = rig.journal.lanes;
    const { reader } = segments;
    segments.reader = (id) => {
      const copy = [...disk.segments.values()].at(-1);
      if (unsealed() > 1 && copy !== undefined && copy.bytes > 0) throw new StoreError('busy', 'no descriptor is left');
      return reader.call(segments, id);
    };
    if (isBack) store.remove = () => {};
    await compact(rig);
    assert.equal(unsealed() > 1, isBack);
    await rig.journal.close();
    disk.table.delete(Buffer.from('rewrite'));
    const again = rigOn(disk);
    assert.equal(unsealed(), 1);
    const found = readAll(again, 0);
    assert.deepEqual([found[0], ...found.slice(-7)], [before[0], ...before.slice(-7)]);
    await again.journal.close();
  });

test('compaction: segments of format 8 are rewritten without the entries of their lane group', async () => {
  const disk = new MemoryDisk();
  const old = new JournalRig({
    store: openMemoryStore(disk),
    groupCount: 2,
    segmentBytes: SEGMENT_BYTES,
    moreGroups: [formerGroupOfLane(0)],
  });
  for (let i = 0; i < 400; i += 1) {
    put(old, 0, 'key', `${i}`.padEnd(200));
    old.journal.group(formerGroupOfLane(0))?.table('session').put('client', Uint8Array.of(i));
    await old.settle();
  }
  await old.journal.close();
  const rig = rigOn(disk);
  assert.equal(readAll(rig, 0).length, 400);
  await rig.elapse(300_000);
  const left = readAll(rig, 0);
  assert.ok(left.length < 100, `${left.length} records are left`);
  assert.equal(left.at(-1)?.value?.trim(), '399');
  await rig.journal.close();
});

test('compaction: the first look at many segments leaves turns for other work', async () => {
  const store = openMemoryStore();
  const rig = new JournalRig({ store, groupCount: 1, segmentBytes: 4096 });
  for (let count = 0; count < 60; count += 1) {
    rig.append(1, 0, ['x'.repeat(5000)]);
    await rig.settle();
  }
  const { segments } = rig.journal.lanes[0];
  const reader = segments.reader.bind(segments);
  const read = new Set<number>();
  segments.reader = (id) => {
    read.add(id);
    return reader(id);
  };
  const round = new Compaction(rig.journal.lanes, () => rig.clock.nowMs(), SILENT_LOGGER).round();
  await new Promise((resolve) => setImmediate(resolve));
  const readInFirstTurn = read.size;
  await round;
  assert.ok(readInFirstTurn <= 20 && read.size >= 50, `${readInFirstTurn} of ${read.size}`);
});

test('compaction: retention leaves the new segment alone between its seal and its first use', async () => {
  const disk = new MemoryDisk();
  const store = openMemoryStore(disk);
  const rig = rigOn(disk, store);
  await fill(rig, 600, 300, (i) => String(i).padEnd(100));
  const answers: (() => void)[] = [];
  let target = 0;
  const create = store.create.bind(store);
  store.create = (id) => {
    const segment = create(id);
    if (rig.journal.lanes[0].rewriting === null) return segment;
    store.create = create;
    target = id;
    const seal = segment.seal.bind(segment);
    segment.seal = (footers, done) => seal(footers, (error) => answers.push(() => done(error)));
    return segment;
  };
  await compact(rig);
  assert.equal(answers.length, 1, 'a rewrite waits for the answer to its seal');
  await fill(rig, 400, 400, (i) => String(i).padEnd(100), 1);
  await compact(rig);
  assert.ok(store.list().some(({ id }) => id === target));
  for (const answer of answers) answer();
  await compact(rig);
  const keys = new Set(readAll(rig, 0).map(({ key }) => key));
  assert.equal(keys.size, 300);
  await rig.journal.close();
});

test('compaction: a segment whose rewrite found the disk full is rewritten when there is room again', async () => {
  const disk = new MemoryDisk();
  const store = openMemoryStore(disk);
  const rig = rigOn(disk, store);
  // Each segment has a little of partition 1, so that it stays when partition 0 is emptied.
  for (let i = 0; i < 100; i += 1) {
    put(rig, 0, 'large', 'x'.repeat(1000), SETTINGS);
    put(rig, 1, 'small', String(i), SETTINGS);
    await rig.settle();
  }
  const [lane] = rig.journal.lanes;
  const create = store.create.bind(store);
  let refusals = 0;
  store.create = (id) => {
    const segment = create(id);
    if (id !== lane.rewriteTarget) return segment;
    refusals += 1;
    segment.append = (_entries, done) => setImmediate(() => done(new StoreError('disk-full', 'the quota is used up')));
    return segment;
  };
  rig.empty(STREAM, 0);
  await compact(rig);
  assert.deepEqual([refusals > 0, lane.segmentsRewritten], [true, 0]);
  store.create = create;
  await compact(rig);
  assert.ok(lane.segmentsRewritten > 0);
  assert.equal(readAll(rig, 1, SETTINGS).length, 100);
  await rig.journal.close();
});

test('retention: many dead segments are removed over several ticks', async () => {
  const rig = new JournalRig({ store: openMemoryStore(), groupCount: 1, segmentBytes: 4096 });
  for (let count = 0; count < 100; count += 1) {
    rig.append(1, 0, ['x'.repeat(5000)]);
    await rig.settle();
  }
  rig.empty(1, 0);
  const [lane] = rig.journal.lanes;
  for (let tick = 0; tick < 20; tick += 1) {
    const before = lane.segmentsRemoved;
    await rig.elapse(1000);
    assert.ok(lane.segmentsRemoved - before <= 32);
  }
  assert.ok(lane.segmentsRemoved >= 98, `${lane.segmentsRemoved}`);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PartitionSettings } from '../../../src/journal/ports.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { eventually } from '../../resilience/deadline.js';
import { FaultyStore } from '../../storage/faulty-store.js';
import { JournalRig, SETTINGS } from './rig.js';

const values = (from: number, to: number): string[] => Array.from({ length: to - from }, (_, i) => `value ${from + i}`);

test('what is committed can be read, and what is not cannot', async () => {
  const rig = new JournalRig({ store: openMemoryStore() });
  assert.equal(rig.append(1, 0, values(0, 3)), 0);
  assert.deepEqual(rig.read(1, 0), []);
  await rig.settle();
  assert.deepEqual(rig.committed, [1]);
  assert.deepEqual(rig.read(1, 0), values(0, 3));
  assert.equal(rig.append(1, 0, values(3, 5)), 3);
  await rig.settle();
  assert.deepEqual(rig.read(1, 0, 2), values(2, 5));
  assert.equal(rig.journal.pendingBytes, 0);
});

test('many partitions in many segments are there again after a start', async () => {
  const disk = new MemoryDisk();
  const store = openMemoryStore(disk);
  const rig = new JournalRig({ store, segmentBytes: 1 << 14 });
  const expected = new Map<number, string[]>();
  for (let round = 0; round < 200; round += 1) {
    for (let partition = 0; partition < 7; partition += 1) {
      const some = values(round * 10, round * 10 + ((round + partition) % 4));
      if (some.length > 0) rig.append(1, partition, some);
      expected.set(partition, [...(expected.get(partition) ?? []), ...some]);
    }
    await rig.settle();
  }
  assert.ok(store.list().length > 5, `${store.list().length} segments`);
  for (const [partition, all] of expected) assert.deepEqual(rig.read(1, partition), all);
  await rig.journal.close();
  const again = new JournalRig({ store: openMemoryStore(disk), segmentBytes: 1 << 14 });
  for (const [partition, all] of expected) {
    assert.deepEqual(again.read(1, partition), all);
    assert.deepEqual(again.read(1, partition, 40), all.slice(40));
    assert.equal(again.append(1, partition, ['more']), all.length);
  }
});

test('journal: a start reads no sealed entry of groups whose tables have not changed since', async () => {
  const disk = new MemoryDisk();
  const rig = new JournalRig({ store: openMemoryStore(disk), segmentBytes: 1 << 14 });
  for (let round = 0; round < 200; round += 1) {
    rig.append(1, 0, values(0, 20));
    await rig.settle();
  }
  await rig.elapse(1000);
  await rig.journal.close();
  const store = openMemoryStore(disk);
  const { open } = store;
  let visits = 0;
  store.open = (id) => {
    const segment = open.call(store, id);
    const { scan } = segment;
    segment.scan = (visit, ...from) => {
      const count: typeof visit = (...entry) => {
        visits += 1;
        return visit(...entry);
      };
      scan.call(segment, count, ...from);
    };
    return segment;
  };
  const again = new JournalRig({ store, segmentBytes: 1 << 14 });
  assert.ok(store.list().length > 5, `${store.list().length} segments`);
  assert.equal(visits, 0);
  assert.equal(again.read(1, 0).length, 4000);
});

test('journal: what is of streams with an interval only waits for more of it; with anything else it goes at once', async () => {
  const rig = new JournalRig({ store: openMemoryStore() });
  const interval: PartitionSettings = { ...SETTINGS, flush: 'interval' };
  rig.append(1, 0, ['a'], 'k', interval);
  rig.journal.flush();
  assert.equal(rig.journal.openCommit, 1, 'nobody waits for it');
  await eventually('the interval passes', () => rig.committed.length === 1);
  rig.append(1, 0, ['b'], 'k', interval);
  rig.append(2, 0, ['c']);
  rig.journal.flush();
  assert.equal(rig.journal.openCommit, 3);
  await rig.settle();
  assert.deepEqual(rig.read(1, 0), ['a', 'b']);
  await rig.journal.close();
});

test('journal: a partition to which nobody writes any more loses what has expired, though its segment is not full', async () => {
  const disk = new MemoryDisk();
  const rig = new JournalRig({ store: openMemoryStore(disk) });
  const hour: PartitionSettings = { ...SETTINGS, retention: { timeMs: 3_600_000, bytes: 0, records: 0 } };
  rig.append(1, 0, ['a', 'b'], 'k', hour);
  rig.append(1, 1, ['a'], 'k', hour);
  await rig.settle();
  const tickAfter = async (ms: number): Promise<void> => {
    rig.clock.advance(ms);
    rig.journal.onTick(rig.clock.nowMs());
    await rig.settle();
  };
  await tickAfter(1000);
  await tickAfter(3_590_000);
  rig.append(1, 1, ['b'], 'k', hour);
  await rig.settle();
  assert.equal(rig.journal.partition(1, 0, hour).logStart, 0);
  await tickAfter(310_000);
  const starts = (of: JournalRig): number[] => [0, 1].map((partition) => of.journal.partition(1, partition, hour).logStart);
  assert.deepEqual(starts(rig), [2, 0]);
  assert.equal(rig.append(1, 0, ['c'], 'k', hour), 2);
  await rig.settle();
  assert.deepEqual(rig.read(1, 0, 2, hour), ['c']);
  await rig.journal.close();
  const again = new JournalRig({ store: openMemoryStore(disk) });
  assert.deepEqual(starts(again), [2, 0]);
  assert.deepEqual(again.read(1, 0, 2, hour), ['c']);
  await again.journal.close();
});

test('journal: a commit overlaps others only when much waits, however much is under way', async () => {
  const store = new FaultyStore(openMemoryStore());
  const rig = new JournalRig({ store, segmentBytes: 1 << 26 });
  store.hold();
  const commitsAfter = (kib: number): number => {
    rig.append(1, 0, ['x'.repeat(kib * 1024)]);
    rig.journal.flush();
    return rig.journal.openCommit - 1;
  };
  assert.deepEqual([200, 64, 64, 140, 60, 4000, 4000].map(commitsAfter), [1, 1, 2, 2, 3, 4, 4]);
  store.release();
  await rig.settle();
  assert.equal(rig.read(1, 0).length, 7);
});

test('journal: an orderly stop writes many changed rows into the checkpoint, and leaves a few in the log', async () => {
  for (const [rows, isReplayed] of [
    [2000, false],
    [10, true],
  ] as const) {
    const disk = new MemoryDisk();
    const rig = new JournalRig({ store: openMemoryStore(disk) });
    for (let row = 0; row < rows; row += 1) rig.journal.groups[0].table('devices').put(`device-${row}`, new Uint8Array(200).fill(row));
    await rig.settle();
    await rig.journal.close();
    const [group] = new JournalRig({ store: openMemoryStore(disk) }).journal.groups;
    assert.equal(group.tables.bytesToReplay > 0, isReplayed);
    assert.equal([...group.table('devices').entries()].length, rows);
    assert.deepEqual(group.table('devices').get('device-7'), new Uint8Array(200).fill(7));
  }
});

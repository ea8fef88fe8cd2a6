import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { openLmdbStore } from '../../../src/storage/lmdb/lmdb-store.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { newDirectory } from '../../storage/lmdb/lane-directory.js';
import { JournalRig, SETTINGS } from './rig.js';

test('segments: a sealed one that nobody reads is no longer mapped, and is read again when somebody wants it', async (context) => {
  const directory = newDirectory(context);
  const rig = new JournalRig({
    store: openLmdbStore({ directory, flushDeadlineMs: 60_000 }),
    segmentBytes: 1 << 16,
    tailBytes: 1,
    cacheBytes: 1,
  });
  const isMapped = (): boolean => readFileSync('/proc/self/maps', 'utf8').includes(`${directory}/segment-0000000001.mdb`);
  const values = Array.from({ length: 40 }, (_, number) => String(number).padEnd(4000));
  try {
    for (const value of values) {
      rig.append(1, 0, [value]);
      await rig.settle();
    }
    for (let seconds = 0; seconds < 60; seconds += 10) {
      assert.deepEqual(rig.read(1, 0), values);
      await rig.elapse(10_000);
      assert.ok(isMapped(), 'it is in use');
    }
    for (let seconds = 0; seconds < 600 && isMapped(); seconds += 10) await rig.elapse(10_000);
    assert.ok(!isMapped());
    assert.deepEqual(rig.read(1, 0), values);
  } finally {
    await rig.journal.close();
  }
});

test('segments: batches that are lent stay as they are, and the loan is spent when many long entries were read for them', async () => {
  const rig = new JournalRig({
    store: openMemoryStore(new MemoryDisk()),
    groupCount: 1,
    segmentBytes: 1 << 30,
    tailBytes: 1,
    cacheBytes: 1,
  });
  for (let number = 0; number < 200; number += 1) {
    rig.append(1, 0, [`quiet ${number}.`]);
    rig.append(2, 0, ['x'.repeat(200_000)]);
    await rig.settle();
  }
  rig.journal.lend((loan) => {
    const batches: Uint8Array[] = [];
    rig.journal.partition(1, 0, SETTINGS).read(0, 1 << 20, ({ stored }) => batches.push(stored) > 0 && !loan.isSpent);
    assert.equal(batches.length, 64);
    for (const [number, batch] of batches.entries()) assert.ok(Buffer.from(batch).includes(`quiet ${number}.`));
  });
  rig.journal.lend((loan) => assert.ok(!loan.isSpent));
});

test('segments: one that a start finds open is closed by its size and by its age, unless it is empty', async () => {
  const disk = new MemoryDisk();
  const start = (): JournalRig => new JournalRig({ store: openMemoryStore(disk), segmentBytes: 10_000 });
  const sealed = (): number => [...disk.segments.values()].filter(({ isSealed }) => isSealed).length;
  const runWith = async (bytes: number): Promise<void> => {
    const rig = start();
    rig.append(1, 0, ['x'.repeat(bytes)]);
    await rig.settle();
    await rig.elapse(1000);
  };
  const runIdle = async (): Promise<void> => {
    const rig = start();
    rig.clock.advance(2e9);
    await rig.elapse(1000);
  };
  await runIdle();
  await runIdle();
  await runWith(5000);
  assert.equal(sealed(), 0);
  await runIdle();
  assert.equal(sealed(), 1, 'by age');
  await runWith(5000);
  await runWith(5000);
  assert.equal(sealed(), 2, 'by size');
});

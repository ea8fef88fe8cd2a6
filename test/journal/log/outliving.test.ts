import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import type { PartitionSettings } from '../../../src/journal/ports.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { FaultyStore } from '../../storage/faulty-store.js';
import { MortalStore } from './mortal-store.js';
import { JournalRig, SETTINGS } from './rig.js';

/* What is known when the segments that said it are gone. */

const HOUR_MS = 3_600_000;
const HOUR: PartitionSettings = { ...SETTINGS, retention: { timeMs: HOUR_MS, bytes: 0, records: 0 } };
const STREAM = 1;

function rigOn(disk: MemoryDisk): JournalRig {
  return new JournalRig({ store: openMemoryStore(disk), groupCount: 2, segmentBytes: 4096 });
}

/** One record, which the index of its group has. */
async function addIndexed(rig: JournalRig, partition: number): Promise<void> {
  const log = rig.journal.partition(STREAM, partition, HOUR);
  const batch = log.open(rig.clock.nowMs());
  rig.append(STREAM, partition, ['x'.repeat(50)], 'k', HOUR);
  log.group.openIndex('filter').add(batch, batch.count - 1, 1);
  await rig.settle();
}

test('journal: sequences of a group go on after a start, though all its records have expired', async () => {
  const disk = new MemoryDisk();
  const rig = rigOn(disk);
  const quiet = rig.journal.groupOf(STREAM, 0);
  const other = [1, 2, 3, 4, 5, 6, 7].find((partition) => rig.journal.groupOf(STREAM, partition) !== quiet);
  assert.ok(other !== undefined);
  for (let i = 0; i < 30; i += 1) await addIndexed(rig, 0);
  for (let hour = 0; hour < 2; hour += 1) {
    rig.clock.advance(HOUR_MS + 1);
    for (let i = 0; i < 100; i += 1) await addIndexed(rig, other);
    await rig.elapse(5000);
  }
  const { store, segments } = rig.journal.lanes[0];
  assert.ok(store.list().every(({ id }) => segments.reader(id).read(quiet, 30) === null));
  await rig.journal.close();
  const again = rigOn(disk);
  const group = again.journal.group(quiet);
  assert.equal(group?.nextSequence, 31);
  await addIndexed(again, 0);
  assert.equal(group.index('filter')?.last, 31);
  await again.journal.close();
});

test('journal: what was deleted stays until a crash could not bring it back, and offsets go on', async () => {
  const disk = new MemoryDisk();
  const store = new MortalStore(disk, new SeededRandom(1));
  const rig = new JournalRig({ store, groupCount: 2, segmentBytes: 4096 });
  const finish = async (steps: number): Promise<void> => {
    for (let i = 0; i < steps; i += 1) {
      rig.journal.flush();
      await store.step();
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  const tick = async (): Promise<void> => {
    rig.clock.advance(1100);
    rig.journal.onTick(rig.clock.nowMs());
    await finish(10);
  };
  for (let i = 0; i < 200; i += 1) {
    rig.append(STREAM, 0, [`${i} ${'x'.repeat(50)}`]);
    await finish(2);
  }
  const log = rig.journal.partition(STREAM, 0, SETTINGS);
  rig.journal.truncate(log.key, 150);
  for (let i = 0; i < 5; i += 1) await tick();
  const removed = rig.journal.lanes[0].segmentsRemoved;
  assert.ok(removed > 0);
  store.isFull = true;
  rig.empty(STREAM, 0);
  for (let i = 0; i < 5; i += 1) await tick();
  assert.equal(rig.journal.lanes[0].segmentsRemoved, removed);
  await store.kill();
  const again = rigOn(disk);
  const { logStart, nextOffset } = again.journal.partition(STREAM, 0, SETTINGS);
  assert.deepEqual([logStart, nextOffset, again.read(STREAM, 0, 150).length], [150, 200, 50]);
  await again.journal.close();
});

test('journal: a position that a reader took after a lost commit does not pass the records of the next start', async () => {
  const disk = new MemoryDisk();
  const store = new FaultyStore(openMemoryStore(disk));
  const rig = new JournalRig({ store });
  const id = rig.journal.groupOf(STREAM, 0);
  await addIndexed(rig, 0);
  store.fillDisk();
  await addIndexed(rig, 0);
  const position = rig.journal.group(id)?.nextSequence ?? Number.NaN;
  await store.crash();
  const again = rigOn(disk);
  await addIndexed(again, 0);
  assert.ok((again.journal.group(id)?.index('filter')?.last ?? 0) >= position);
  await again.journal.close();
});

test('journal: a note of a rewrite that could not be deleted takes no later segment with it', async () => {
  const disk = new MemoryDisk();
  const first = rigOn(disk);
  first.append(STREAM, 0, ['a']);
  await first.settle();
  await first.journal.close();
  // The process ended before the second segment was there, and what deletes the note does not reach the disk.
  const note = Buffer.alloc(16);
  note.writeDoubleBE(1, 0);
  note.writeDoubleBE(2, 8);
  disk.table.set(Buffer.from('rewrite'), note);
  const store = openMemoryStore(disk);
  store.table.apply = () => {};
  const second = new JournalRig({ store, groupCount: 2, segmentBytes: 4096 });
  const values = Array.from({ length: 100 }, (_, i) => `${i} ${'x'.repeat(100)}`);
  for (const value of values) {
    second.append(STREAM, 0, [value]);
    await second.settle();
  }
  const third = rigOn(disk);
  assert.deepEqual(third.read(STREAM, 0), ['a', ...values]);
  await third.journal.close();
});

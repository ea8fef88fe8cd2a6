import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecordKeeper } from '../../../src/journal/log/record-keeper.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { StoreError } from '../../../src/storage/ports.js';
import { JournalRig, SETTINGS } from './rig.js';

/** Ten partitions with an indexed record each in a sealed segment, and a keeper that the test drives. */
async function keeperOfTen() {
  const rig = new JournalRig({ store: openMemoryStore(), groupCount: 1, segmentBytes: 4096 });
  const partitions = Array.from({ length: 10 }, (_, number) => rig.journal.partition(1, number, SETTINGS));
  const { group } = partitions[0];
  const index = group.openIndex('commands');
  for (const [number, partition] of partitions.entries()) {
    rig.append(1, number, ['command']);
    index.add(partition.open(rig.clock.nowMs()), 0, 1);
  }
  for (let count = 0; count < 3; count += 1) {
    rig.append(2, 0, ['x'.repeat(5000)]);
    await rig.settle();
  }
  await rig.elapse(5000);
  const disk = { isFull: false };
  const steps: (() => void)[] = [];
  const keeper = new RecordKeeper({
    lanes: rig.journal.lanes,
    clock: rig.clock,
    isDiskFull: () => disk.isFull,
    whenReadable: (done) => {
      rig.clock.advance(100);
      done();
    },
    onRescued: () => {},
  });
  keeper.readers = {
    survey: (done) => done(new Map([[group.id, { end: group.nextSequence, byIndex: null }]])),
    isWanted: () => true,
    admit: () => true,
    later: (run) => void steps.push(run),
  };
  /** @param meanwhile is called between the steps. */
  const work = (meanwhile = () => {}) => {
    keeper.onTick(true);
    for (let step = steps.shift(); step !== undefined; step = steps.shift()) {
      meanwhile();
      step();
    }
  };
  return { rig, partitions, group, keeper, disk, work };
}

test('record keeper: a remote store that is down is waited for once, and local partitions are cut all the same', async () => {
  const { rig, partitions, group, keeper, work } = await keeperOfTen();
  for (const partition of partitions.slice(0, 9)) Object.defineProperty(partition, 'isTiered', { value: true });
  group.readRecords = () => {
    throw new StoreError('busy', 'the remote store does not answer');
  };
  const starts = () => partitions.map((partition) => keeper.allowedStart(partition, 1));
  const beganMs = rig.clock.monotonicMs();
  starts();
  work(starts);
  work(starts);
  assert.deepEqual(starts(), [0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);
  assert.ok(rig.clock.monotonicMs() - beganMs < 6000);
});

test('record keeper: even on a full disk a segment waits for the rows that replace it', async () => {
  const { rig, partitions, keeper, disk, work } = await keeperOfTen();
  const [lane] = rig.journal.lanes;
  const [{ segment }] = partitions[0].sealed;
  disk.isFull = true;
  keeper.mayRemove(lane, segment);
  work();
  assert.equal(keeper.mayRemove(lane, segment), false);
  await rig.settle();
  assert.equal(keeper.mayRemove(lane, segment), true);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { endMarker } from '../../../src/journal/batch/end-marker.js';
import { streamOf } from '../../../src/journal/partition-key.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { JournalRig, SETTINGS } from './rig.js';

const [KEPT, GONE] = [1, 2];

function rigOn(disk: MemoryDisk, deleted: ReadonlySet<number>): JournalRig {
  return new JournalRig({ store: openMemoryStore(disk), groupCount: 1, segmentBytes: 1 << 16, deleted });
}

/** Streams that have partitions, and rows of tables. */
function tracesIn({ journal }: JournalRig): { streams: number[]; rows: number } {
  const [group] = journal.groups;
  const rows = ['log-start', 'transaction', 'aborted', 'whole-batches'].reduce((sum, name) => sum + group.table(name).size, 0);
  return { streams: [...group.partitions()].map(({ key }) => streamOf(key)), rows };
}

async function fill(rig: JournalRig, rounds: number): Promise<string[]> {
  const kept: string[] = [];
  for (let round = 0; round < rounds; round += 1) {
    kept.push(`kept ${round}`);
    rig.append(KEPT, 0, [`kept ${round}`]);
    rig.append(GONE, 0, ['x'.repeat(10_000)]);
    await rig.settle();
  }
  return kept;
}

test('deleted streams: nothing of them stays in memory or in tables, their room is given back, and a start does not bring them back', async () => {
  const [disk, deleted] = [new MemoryDisk(), new Set<number>()];
  const rig = rigOn(disk, deleted);
  const kept = await fill(rig, 30);
  const log = rig.journal.partition(GONE, 0, SETTINGS);
  rig.journal.truncate(log.key, 2);
  for (const producerId of [7, 8]) {
    log.transactions.begin(producerId, 0);
    log.transactions.wrote(producerId, 20, false);
  }
  log.transactions.end(7, 25, false);
  const marker = endMarker(7, 0, false, 0);
  log.appendBatch(marker, 0, marker.length, 1);
  assert.deepEqual(tracesIn(rig), { streams: [KEPT, GONE], rows: 4 });
  deleted.add(GONE);
  rig.journal.onStreamsDeleted();
  assert.deepEqual(rig.read(GONE, 0, 20), ['out-of-range']);
  await rig.elapse(20_000);
  assert.deepEqual(tracesIn(rig), { streams: [KEPT], rows: 0 });
  assert.ok(rig.journal.lanes[0].segmentsRewritten >= 3);
  await rig.journal.close();

  const again = rigOn(disk, deleted);
  assert.deepEqual(again.read(GONE, 0, 29), ['out-of-range'], 'the active segment still has it');
  await again.elapse(1000);
  assert.deepEqual(tracesIn(again), { streams: [KEPT], rows: 0 });
  assert.deepEqual(again.read(KEPT, 0), kept);
  await again.journal.close();
});

test('deleted streams: what is under way to one, or comes late from another shard, harms no start', async () => {
  const [disk, deleted] = [new MemoryDisk(), new Set<number>()];
  const rig = rigOn(disk, deleted);
  const kept = await fill(rig, 2);
  let last = rig.append(GONE, 0, ['under way']);
  deleted.add(GONE);
  rig.journal.onStreamsDeleted();
  for (let late = 0; late < 3; late += 1) {
    rig.journal.onTick(rig.clock.nowMs());
    assert.deepEqual(tracesIn(rig).streams, [KEPT, GONE]);
    await rig.elapse(2000);
    assert.deepEqual(tracesIn(rig).streams, [KEPT]);
    const offset = rig.append(GONE, 0, ['late']);
    assert.ok(offset > last);
    last = offset;
  }
  await rig.journal.close();
  const again = rigOn(disk, deleted);
  assert.deepEqual(again.read(KEPT, 0), kept);
  await again.journal.close();
});

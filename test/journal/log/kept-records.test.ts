import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyIndex } from '../../../src/journal/index/key-index.js';
import type { Claim, IndexReaders } from '../../../src/journal/index-readers.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { JournalRig, SETTINGS } from './rig.js';

const STREAM = 1;
const LIMITED = { ...SETTINGS, retention: { timeMs: 0, bytes: 1, records: 0 } };
const NEVER = Number.POSITIVE_INFINITY;

/** A partition with three indexed commands, and a reader that stands before the second. */
async function commands(claims: 'known' | 'unknown', admits = true) {
  const rig = new JournalRig({ store: openMemoryStore(), groupCount: 1, segmentBytes: 4096 });
  const partition = rig.journal.partition(STREAM, 0, LIMITED);
  const { group } = partition;
  const index = group.openIndex('commands');
  rig.append(STREAM, 0, ['a', 'b', 'c'], 'k', LIMITED);
  index.add(partition.open(rig.clock.nowMs()), 0, 3);
  await rig.settle();
  const claim: Claim = { floor: 2, smallFrom: 2, largeFrom: NEVER, largeTo: 0, largeNewest: 0 };
  const byIndex = new Map([['commands', claim]]);
  const readers: IndexReaders = {
    survey: (done) => done(new Map([[group.id, { end: group.nextSequence, byIndex: claims === 'known' ? byIndex : null }]])),
    isWanted: () => true,
    admit: () => admits,
    later: (run) => void setImmediate(run),
  };
  rig.journal.keepFor(readers);
  for (let count = 0; count < 4; count += 1) {
    rig.append(STREAM, 0, ['x'.repeat(5000)], 'k', LIMITED);
    await rig.settle();
    await rig.elapse(5000);
  }
  await rig.elapse(60_000);
  assert.ok(partition.logStart > 3 && rig.journal.lanes[0].segmentsRemoved > 0);
  const waiting = (): string[] => {
    const sequences = new Float64Array(8);
    const values: string[] = [];
    group.readRecords(sequences, 0, index.read(0, sequences), NEVER, (_sequence, _key, { recordsBytes, valueOffset, valueLength }) => {
      return values.push(Buffer.from(recordsBytes.subarray(valueOffset, valueOffset + valueLength)).toString()) > 0;
    });
    return values;
  };
  return { rig, partition, group, index, byIndex, waiting };
}

test('kept records: a size limit keeps what is claimed, also across a new lead, and frees it when the claim ends', async () => {
  const { rig, group, index, byIndex, waiting } = await commands('known');
  assert.ok(rig.journal.endLead(group));
  assert.deepEqual([waiting(), index.countFrom(0), index.countLost(0, NEVER)], [['b', 'c'], 2, 0]);
  byIndex.clear();
  await rig.elapse(20_000);
  assert.deepEqual([waiting(), index.isEmpty, [...group.kept.bytesByStream()]], [[], true, []]);
});

test('kept records: without a complete survey, everything in an index is kept', async () => {
  assert.deepEqual((await commands('unknown')).waiting(), ['a', 'b', 'c']);
});

test('kept records: what the budget refuses is a loss for the readers that have not passed it', async () => {
  const { index, waiting } = await commands('known', false);
  assert.deepEqual([waiting(), index.countLost(2, NEVER), index.countLost(3, NEVER)], [[], 2, 1]);
});

test('kept records: an operator who deletes records deletes their copies too, and that is a loss', async () => {
  const { rig, partition, index, waiting } = await commands('known');
  rig.journal.truncate(partition.key, 2);
  assert.deepEqual(waiting(), ['c']);
  await rig.elapse(20_000);
  assert.deepEqual([waiting(), index.countFrom(0), index.countLost(0, NEVER)], [['c'], 1, 1]);
});

test('kept records: an index whose stored last sequence was lost in a crash still ends with its kept or lost entries', async () => {
  for (const admits of [true, false]) {
    const { index } = await commands('known', admits);
    assert.ok(index instanceof KeyIndex);
    index.parts.last = 0;
    assert.equal(index.last, 3);
  }
});

test('kept records: nothing is freed while the settings of the streams are not confirmed', async () => {
  const { rig, byIndex, waiting } = await commands('known');
  rig.areSettingsConfirmed = false;
  byIndex.clear();
  await rig.elapse(20_000);
  assert.deepEqual(waiting(), ['b', 'c']);
  rig.areSettingsConfirmed = true;
  await rig.elapse(20_000);
  assert.deepEqual(waiting(), []);
});

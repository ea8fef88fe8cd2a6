import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { BrokerError } from '../../../../src/base/errors.js';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { BLOCK, footerPrefix } from '../../../../src/journal/keeper.js';
import { checkpointKey, PART } from '../../../../src/journal/state/checkpoint-rows.js';
import { checkLane, lanesOnDisk } from '../../../../src/runtime/core/data-directory/journal-check.js';
import { openShape, readShape } from '../../../../src/runtime/core/data-directory/journal-shape.js';
import { clearInterruptedSplit, splitForShards } from '../../../../src/runtime/core/data-directory/split-at-start.js';
import { laneDirectory } from '../../../../src/runtime/serving/shard/journal-parts.js';
import { SETTINGS_SCHEMA } from '../../../../src/settings/schema.js';
import { segmentName } from '../../../../src/storage/lmdb/names.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { copyByBackup } from '../../../journal/log/backup-copy.js';
import { JournalRig } from '../../../journal/log/rig.js';
import { assertFilled, elapseUntil, fillLane, openDirectory, STREAM, temporaryDirectory } from '../../../journal/split/filled-lane.js';

/** Does to the directory what a start does. @returns the number of lanes with log groups. */
async function start(path: string, shards: number): Promise<number> {
  const settings = SETTINGS_SCHEMA.parse({ data_path: path, runtime: { shards }, journal: { groups: 4 } });
  await clearInterruptedSplit(path);
  return (await splitForShards(settings, openShape(settings, null), SILENT_LOGGER)).groupLanes;
}

/** One full lane, and one without log groups as older versions added it. */
async function filledDirectory(t: TestContext): Promise<string> {
  const path = temporaryDirectory(t);
  await start(path, 1);
  await fillLane(openDirectory(laneDirectory(path, 0)));
  await openLane(path, 1).journal.close();
  return path;
}

function openLane(path: string, lane: number): JournalRig {
  return new JournalRig({ store: openDirectory(laneDirectory(path, lane)), lane, laneCount: readShape(path)?.groupLanes ?? 0 });
}

function copyOf(t: TestContext, path: string): string {
  const copy = temporaryDirectory(t);
  fs.cpSync(path, copy, { recursive: true, filter: (file) => !file.endsWith('-lock') });
  return copy;
}

async function assertVerified(path: string): Promise<void> {
  for (const lane of lanesOnDisk(path))
    assert.deepEqual(
      (await checkLane(path, lane, false)).findings.filter(({ kind }) => kind !== 'unsummed'),
      [],
    );
}

async function assertWhole(path: string, laneCount: number): Promise<void> {
  assert.equal(readShape(path)?.groupLanes, laneCount);
  assert.equal(fs.existsSync(join(path, 'journal', 'split')), false);
  for (let lane = 0; lane < laneCount; lane += 1) {
    const rig = openLane(path, lane);
    assertFilled(rig);
    await rig.journal.close();
  }
}

/** Splits into two lanes, and calls `onStep` before each link, rename and removal. */
async function splitInSteps(t: TestContext, path: string, onStep: () => void): Promise<void> {
  const stepping =
    <Args extends unknown[], Result>(call: (...args: Args) => Result) =>
    (...args: Args): Result => {
      if (!String(args[0]).endsWith('.data')) onStep(); // A data file is part of its segment's step.
      return call(...args);
    };
  t.mock.method(fs, 'renameSync', stepping(fs.renameSync));
  t.mock.method(fs, 'rmSync', stepping(fs.rmSync));
  t.mock.method(fs.promises, 'link', stepping(fs.promises.link));
  syncBuiltinESMExports();
  try {
    await start(path, 2);
  } finally {
    t.mock.reset();
    syncBuiltinESMExports();
  }
}

test('lanes split whenever a start has more shards, and stay when it has fewer', async (t) => {
  const path = await filledDirectory(t);
  for (const [shards, lanes] of [
    [3, 3],
    [2, 3],
    [9, 4],
  ]) {
    await start(path, shards);
    await assertWhole(path, lanes);
    await assertVerified(path);
  }
});

test('the files that a kill leaves at any step of a split open whole, with the former number of shards or with more', async (t) => {
  const path = await filledDirectory(t);
  const killed: string[] = [];
  await splitInSteps(t, path, () => killed.push(copyOf(t, path)));
  assert.ok(killed.length >= 10);
  for (const [step, copy] of killed.entries()) {
    if (step % 2 === 0) await assertWhole(copy, await start(copy, 1));
    await start(copy, 2);
    await assertWhole(copy, 2);
  }
});

test('a full disk at any step of a split loses nothing, and the next start completes it', async (t) => {
  const original = await filledDirectory(t);
  let postponed = 0;
  for (let failing = 1, steps = 1; failing <= steps + 1; failing += 1) {
    const path = copyOf(t, original);
    steps = 0;
    try {
      await splitInSteps(t, path, () => {
        steps += 1;
        if (steps === failing) throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
      });
      if (readShape(path)?.groupLanes === 1) postponed += 1;
    } catch (error) {
      assert.ok(error instanceof BrokerError && error.code === 'RMQ-1019', String(error));
    }
    await start(path, 2);
    await assertWhole(path, 2);
  }
  assert.ok(postponed >= 5, 'the node starts with its former lanes if the new ones have no room');
});

test('a damaged active segment postpones the split by one start, and no new lane reuses its offsets', async (t) => {
  const path = await filledDirectory(t);
  fs.writeFileSync(join(laneDirectory(path, 0), segmentName(3)), Buffer.alloc(2 ** 15, 7));
  assert.equal(await start(path, 2), 1);
  await openLane(path, 0).journal.close();
  assert.equal(await start(path, 2), 2);
  const added = openLane(path, 1);
  assert.ok(added.append(STREAM, 1, ['next']) > 8);
  await added.journal.close();
});

test('lanes delete foreign rows, count a shared segment once, and rewrite it only when the others have given it up', async (t) => {
  const path = await filledDirectory(t);
  await start(path, 2);
  const rigs = [openLane(path, 0), openLane(path, 1)];
  const [former, added] = rigs.map(({ journal }) => journal.lanes[0]);
  const hasCheckpoint = (group: number): boolean => former.store.table.get(checkpointKey(group, PART.position, 0)) !== null;
  await elapseUntil(rigs[0], () => !hasCheckpoint(1) && !hasCheckpoint(3));
  assert.ok(hasCheckpoint(0) && hasCheckpoint(2));
  for (const rig of rigs) await rig.elapse(20_000);
  for (const { store, foreign, rewriting } of [former, added]) {
    const [first] = store.list();
    assert.deepEqual([first.id, rewriting, foreign.shareOf(first)], [1, null, Math.ceil(first.bytes / 2)]);
  }

  for (const partition of [1, 3]) rigs[1].empty(STREAM, partition);
  await elapseUntil(rigs[1], () => added.segmentsRemoved === 2);
  await elapseUntil(rigs[0], () => former.segmentsRewritten === 2);
  for (const { id, isSealed } of former.store.list()) if (isSealed) assert.equal(former.segments.reader(id).lastIndexOf(1), 0);
  assertFilled(rigs[0]);
  for (const { journal } of rigs) await journal.close();
  await assertVerified(path);
});

test('the backup of a split lane has its own log groups, and no footer of another', async (t) => {
  const path = await filledDirectory(t);
  await start(path, 2);
  const rig = openLane(path, 0);
  const disk = new MemoryDisk();
  assert.ok(await copyByBackup({ journal: rig.journal, work: () => rig.elapse(1), onSnapshot: () => {} }, disk));
  await rig.journal.close();
  const store = openMemoryStore(disk);
  store.open(1).scanFooters(footerPrefix(BLOCK.records, 1), () => assert.fail('group 1 is in the other lane'));
  assertFilled(new JournalRig({ store, laneCount: 2 }));
});

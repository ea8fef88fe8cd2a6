import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { openLaneStore } from '../../../src/runtime/core/data-directory/lane-store.js';
import type { SegmentStore } from '../../../src/storage/ports.js';
import { JournalRig } from '../log/rig.js';

/** With four groups, partition N of this stream is in group N. */
export const STREAM = 4;
const VALUES = Array.from({ length: 7 }, (_, at) => String(at).repeat(at === 1 ? 100 : 40_000));

export function temporaryDirectory(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'robustmq-split-'));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

export function openDirectory(path: string): SegmentStore {
  return openLaneStore(path, 60_000, SILENT_LOGGER);
}

export async function elapseUntil(rig: JournalRig, isDone: () => boolean): Promise<void> {
  for (const deadline = Date.now() + 30_000; !isDone(); await rig.elapse(1000)) assert.ok(Date.now() < deadline, String(isDone));
}

/** Gives each group records in sealed segments and in the active one, a checkpointed row and a later row. It closes the store. */
export async function fillLane(store: SegmentStore, lane = 0, laneCount = 1): Promise<void> {
  const rig = new JournalRig({ store, lane, laneCount, segmentBytes: 400_000 / laneCount });
  const { groups } = rig.journal;
  for (const group of groups) group.table('test').put('early', Uint8Array.of(group.id));
  for (const value of VALUES) {
    for (const { id } of groups) rig.append(STREAM, id, [value]);
    await rig.settle();
  }
  await elapseUntil(rig, () => [1, 2].every((id) => rig.journal.lanes[0].isSealed(id) && rig.journal.lanes[0].isCheckpointed(id)));
  for (const group of groups) {
    rig.append(STREAM, group.id, ['last']);
    group.table('test').put('late', Uint8Array.of(group.id));
  }
  await rig.journal.close();
}

export function assertFilled(rig: JournalRig): void {
  for (const group of rig.journal.groups) {
    assert.ok(rig.read(STREAM, group.id).join() === [...VALUES, 'last'].join(), `group ${group.id} has its records`);
    for (const row of ['early', 'late']) assert.equal(group.table('test').get(row)?.[0], group.id);
  }
  assert.equal(rig.journal.corruptEntries, 0);
}

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { openLmdbStore } from '../../../src/storage/lmdb/lmdb-store.js';
import { unlessBusy } from '../../../src/storage/ports.js';
import { evict, UNLESS_EVICTABLE } from '../../durability/page-cache.js';
import { TEST_DISK } from '../../durability/run-options.js';
import { JournalRig, SETTINGS } from './rig.js';

const COMMITS = 40;
const VALUE = 'x'.repeat(100_000);
const ALL = 2 ** 30;

/** Two partitions by turns, in several segments. */
async function longLog(context: TestContext): Promise<{ rig: JournalRig; directory: string }> {
  const directory = mkdtempSync(join(TEST_DISK, 'robustmq-prefetch-'));
  const rig = new JournalRig({ store: openLmdbStore({ directory, flushDeadlineMs: 60_000 }), segmentBytes: 2 ** 21 });
  context.after(async () => {
    await rig.journal.close();
    rmSync(directory, { recursive: true });
  });
  for (let i = 0; i < COMMITS; i += 1) {
    for (const partition of [0, 1]) rig.append(1, partition, [VALUE]);
    await rig.settle();
  }
  return { rig, directory };
}

function countAtOnce(rig: JournalRig): number | 'busy' {
  let count: number | 'busy' = 0;
  rig.journal.lend(() => {
    count = unlessBusy(() => rig.read(1, 0).length, 'busy' as const);
  }, false);
  return count;
}

test('prefetch: who has no time for the disk is told so, and afterwards finds everything', { skip: UNLESS_EVICTABLE }, async (context) => {
  const { rig, directory } = await longLog(context);
  evict(directory);
  await rig.journal.partition(1, 0, SETTINGS).prefetch(0, ALL);
  assert.equal(countAtOnce(rig), COMMITS);
  evict(directory);
  assert.equal(countAtOnce(rig), 'busy');
  evict(directory);
  assert.equal(rig.read(1, 0).length, COMMITS, 'others wait');
  assert.equal(rig.journal.corruptEntries, 0);
});

test('prefetch: segments that go and a journal that closes meanwhile are no fault', async (context) => {
  const { rig } = await longLog(context);
  const log = rig.journal.partition(1, 0, SETTINGS);
  const many = (): Promise<unknown> => Promise.all(Array.from({ length: 200 }, (_, i) => log.prefetch(i % COMMITS, ALL)));
  const first = many();
  for (const partition of [0, 1]) rig.empty(1, partition);
  while (rig.journal.lanes[0].segmentsRemoved === 0) await rig.elapse(1000);
  await first;
  for (let i = 0; i < COMMITS; i += 1) {
    rig.append(1, 0, [VALUE]);
    await rig.settle();
  }
  const second = many();
  await new Promise((resolve) => setImmediate(resolve));
  await Promise.all([rig.journal.close(), second]);
  assert.equal(rig.journal.corruptEntries, 0);
});

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkEntry } from '../../../src/journal/log/entry.js';
import { LaneCopy } from '../../../src/journal/replication/lane-copy.js';
import { LiveWalk } from '../../../src/storage/lmdb/live-walk.js';
import { openLmdbStore } from '../../../src/storage/lmdb/lmdb-store.js';
import { dataName, segmentName, TABLE_FILE } from '../../../src/storage/lmdb/names.js';
import type { SegmentId } from '../../../src/storage/ports.js';
import { damageFile } from '../../cluster/damage/file-damage.js';
import { applyTo, bytesOf, lifeOfLane } from '../../journal/replication/stores.js';
import { newDirectory, summed } from './lane-directory.js';

async function withLane(directory: string, use: (copy: LaneCopy, directory: string) => Promise<void>): Promise<void> {
  const store = openLmdbStore({
    directory,
    flushDeadlineMs: 60_000,
    isEntry: ({ group, index, bytes }) => checkEntry(bytes, group, index) === null,
  });
  await use(new LaneCopy(store), directory).finally(() => store.close());
}

async function findingsOf({ store }: LaneCopy, beforeRead = async (): Promise<void> => {}): Promise<(SegmentId | null)[]> {
  const found: (SegmentId | null)[] = [];
  await store.scrub?.({ startShare: 0.5, pace: () => beforeRead().then(() => true), onDamage: (segment) => found.push(segment) });
  return found;
}

test('store scrub: names exactly the segment or table whose file is damaged or missing', async (context) => {
  const directory = newDirectory(context);
  // Closing the store moves the entries of the open segment 3 into its file.
  await withLane(directory, async (copy) => {
    for (const operation of lifeOfLane(3)) await applyTo(copy, operation);
    await summed(directory, [1, 2]);
  });
  await withLane(directory, async (copy) => {
    const files = [1, 3].flatMap((id) => [segmentName(id), dataName(segmentName(id))].map((name) => [name, id] as const));
    for (const [name, id] of [...files, [TABLE_FILE, null] as const]) {
      const path = join(directory, name);
      const undamaged = readFileSync(path);
      // The store has its open files mapped, so they must keep their inode.
      for (const damage of ['flip', 'truncate', 'empty', ...(id === 1 ? (['remove'] as const) : [])] as const) {
        damageFile(path, damage, '');
        const found = await findingsOf(copy).finally(() => writeFileSync(path, undamaged));
        assert.deepEqual(found, [id], `${name}, ${damage}`);
      }
    }
    assert.deepEqual(await findingsOf(copy), []);
  });
});

test('store scrub: finds nothing while segments are written, sealed and removed between its reads', (context) =>
  withLane(newDirectory(context), async (copy) => {
    const operations = lifeOfLane(8);
    for (const operation of operations.splice(0, 24)) await applyTo(copy, operation);
    const changeLane = async (): Promise<void> => {
      for (const operation of operations.splice(0, 3)) await applyTo(copy, operation);
    };
    assert.deepEqual(await findingsOf(copy, changeLane), []);
    assert.equal(operations.length, 0);
  }));

test('live walk: visits each row once, in short steps, while the table is rewritten', (context) =>
  withLane(newDirectory(context), async (copy, directory) => {
    const keys = Array.from({ length: 2000 }, (_, at) => String(at).padStart(200, '0'));
    const rewrite = (): Promise<void> =>
      applyTo(copy, { kind: 'table', changes: keys.map((key) => ({ key: bytesOf(key), value: bytesOf('value') })) });
    await rewrite();
    const visited: string[] = [];
    for (const walk = new LiveWalk(join(directory, TABLE_FILE), 'table'); !walk.isDone; await rewrite()) {
      const rows = walk.step();
      assert.ok(rows.length <= 512);
      visited.push(...rows.map(([key]) => Buffer.from(key).toString('latin1')));
    }
    assert.deepEqual(visited, [...keys, '\xff']);
  }));

import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { findMissingFiles, INVENTORY_FILE, openInventoriedStore } from '../../../../src/runtime/core/data-directory/segment-inventory.js';
import { openLmdbStore } from '../../../../src/storage/lmdb/lmdb-store.js';
import { dataName, quarantineName, segmentName } from '../../../../src/storage/lmdb/names.js';
import type { SegmentStore } from '../../../../src/storage/ports.js';

const flushDeadlineMs = 60_000;

/** A closed lane with the sealed segments 1 and 2, and the active segment 3. Segment 2 has no data file. */
async function makeLane(context: TestContext): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-inventory-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const directory = join(folder, 'lane-0');
  const store = open(directory);
  for (const id of [1, 2, 3]) {
    const segment = store.create(id);
    const entry = { group: 0, index: id, bytes: new Uint8Array(id === 2 ? 100 : 100_000).fill(82) };
    assert.equal(await new Promise((resolve) => segment.append([entry], resolve)), null);
    if (id < 3) assert.equal(await new Promise((resolve) => segment.seal([], resolve)), null);
  }
  await store.close();
  return directory;
}

function open(directory: string): SegmentStore {
  return openInventoriedStore({ directory, flushDeadlineMs });
}

async function missingAtStart(directory: string): Promise<readonly string[] | undefined> {
  const store = open(directory);
  await store.close();
  return store.missingFiles;
}

test('segment inventory: each deleted file is reported once, and a lost segment counts as set aside', async (context) => {
  for (const file of [1, 3].flatMap((id) => [segmentName(id), dataName(segmentName(id))])) {
    const directory = await makeLane(context);
    rmSync(join(directory, file));
    assert.deepEqual([await missingAtStart(directory), await missingAtStart(directory)], [[file], []]);
    assert.equal(readdirSync(directory).filter((name) => name.startsWith('quarantine-')).length, file.endsWith('.mdb') ? 2 : 0);
  }
});

test('segment inventory: a crash after any change of the segments leaves nothing missing', async (context) => {
  const directory = await makeLane(context);
  const store = open(directory);
  const steps = [
    () => store.remove(1),
    () => store.create(4),
    () => store.quarantine(2, 'damaged'),
    nextTurn,
    () => store.remove(4),
    nextTurn,
  ];
  for (const [at, step] of steps.entries()) {
    await step();
    cpSync(directory, `${directory}-${at}`, { recursive: true });
    assert.deepEqual(findMissingFiles(`${directory}-${at}`), []);
  }
  await store.close();
  rmSync(join(`${directory}-1`, segmentName(4)));
  rmSync(join(`${directory}-5`, segmentName(3)));
  assert.deepEqual([findMissingFiles(`${directory}-1`), findMissingFiles(`${directory}-5`)], [[segmentName(4)], [segmentName(3)]]);
});

test('segment inventory: it does not outlive a store that removes segments without keeping it', async (context) => {
  const directory = await makeLane(context);
  const plain = openLmdbStore({ directory, flushDeadlineMs });
  plain.remove(1);
  await plain.close();
  assert.deepEqual(await missingAtStart(directory), []);
  rmSync(join(directory, segmentName(2)));
  assert.deepEqual(await missingAtStart(directory), [segmentName(2)]);
});

test('segment inventory: a repair and a torn inventory raise no alarm', async (context) => {
  const directory = await makeLane(context);
  renameSync(join(directory, segmentName(1)), join(directory, quarantineName(1, 'damaged', 0)));
  assert.deepEqual(await missingAtStart(directory), []);
  const path = join(directory, INVENTORY_FILE);
  writeFileSync(path, readFileSync(path).subarray(0, 20));
  assert.deepEqual(await missingAtStart(directory), []);
});

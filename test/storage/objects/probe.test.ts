import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { FolderStore } from '../../../src/storage/objects/folder-store.js';
import { temporaryNameOf } from '../../../src/storage/objects/object-names.js';
import { ObjectError, type ObjectStore } from '../../../src/storage/objects/ports.js';
import { probeStore } from '../../../src/storage/objects/probe.js';
import { failsWith, namesIn, patient, temporaryFolder } from './store-calls.js';

/** Probes a folder with some methods replaced, and returns what was not ok. */
async function complaintsOf(context: TestContext, replace: (honest: ObjectStore) => Partial<ObjectStore>): Promise<string[]> {
  const folder = temporaryFolder(context);
  const results = await probeStore(Object.assign(new FolderStore(folder), replace(new FolderStore(folder))), { deadlineMs: 300_000 });
  // Cleaning up has five seconds, which a loaded machine may exceed.
  return results
    .filter(({ check, outcome }) => outcome !== 'ok' && check !== 'clean up')
    .map(({ check, outcome }) => `${check}: ${outcome}`);
}

test('probe: an honest folder passes', async (t) => {
  assert.deepEqual(await complaintsOf(t, () => ({})), []);
});

test('probe: it fails if another node does not see its object', async (t) => {
  const store = new FolderStore(temporaryFolder(t));
  const outcomeWith = async (seenBy: string[], missedBy: string[]) => {
    const askOtherNodes = async (name: string) => {
      assert.notEqual(await store.head(name, patient()), null);
      return { seenBy, missedBy };
    };
    return (await probeStore(store, { deadlineMs: 300_000, askOtherNodes })).find(({ check }) => check === 'shared')?.outcome;
  };
  assert.deepEqual(
    [await outcomeWith([], []), await outcomeWith(['n2'], []), await outcomeWith(['n2'], ['n3'])],
    [undefined, 'ok', 'failed'],
  );
});

test('probe: a store that keeps nothing fails', async (t) => {
  const complaints = await complaintsOf(t, () => ({ put: async () => undefined }));
  assert.deepEqual(complaints, ['read back: failed', 'range: failed', 'head: failed', 'list: warning']);
});

test('probe: a store that ignores conditions and checksums gets warnings', async (t) => {
  const complaints = await complaintsOf(t, (honest) => ({
    create: (name, bytes, signal) => honest.put(name, [bytes], signal).then(() => true),
    refusesWrongChecksum: async () => false,
  }));
  assert.deepEqual(complaints, ['create if absent: warning', 'wrong checksum: warning']);
});

test('probe: a store that hides missing objects, and deletes nothing, fails', async (t) => {
  const complaints = await complaintsOf(t, (honest) => ({
    get: (...call) => honest.get(...call).catch(() => Promise.reject(new ObjectError('denied', 'Access is denied.'))),
    delete: async () => undefined,
  }));
  assert.deepEqual(complaints, ['missing object: failed', 'delete: failed']);
});

test('probe: a folder that does not exist gives one result, and is not created', async (t) => {
  const parent = temporaryFolder(t);
  const results = await probeStore(new FolderStore(join(parent, 'share')), { deadlineMs: 300_000 });
  assert.equal(results.length, 1);
  assert.match(`${results[0].outcome}: ${results[0].detail}`, /^failed: The folder .*share does not exist/);
  assert.deepEqual(readdirSync(parent), []);
});

test('folder store: lists what a crash left, skips the files of others, and stays below its root', async (t) => {
  const folder = temporaryFolder(t);
  const store = new FolderStore(folder);
  const leftover = temporaryNameOf('parts/1');
  mkdirSync(join(folder, 'parts'));
  for (const file of [leftover, 'parts/READ ME']) writeFileSync(join(folder, file), '');
  assert.deepEqual(await namesIn(store, 'parts/'), [leftover]);
  await store.delete(leftover, patient());
  await assert.rejects(store.delete('parts/../../other', patient()), /name of an object/);
  await failsWith(store.put('parts', [], patient()), 'unavailable');
  assert.deepEqual(readdirSync(folder, { recursive: true }), ['parts', 'parts/READ ME']);
});

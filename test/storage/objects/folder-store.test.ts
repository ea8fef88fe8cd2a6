import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, closeSync, mkdtempSync, openSync, rmSync, statSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { FolderStore } from '../../../src/storage/objects/folder-store.js';
import { pass } from '../../resilience/deadline.js';

test('folder store: a share that hangs leaves threads of the pool to the journal, and calls behind it time out', async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-share-'));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  // Opening a named pipe for reading hangs until somebody opens it for writing.
  execFileSync('mkfifo', [join(folder, 'hangs')]);
  const store = new FolderStore(folder);
  const never = new AbortController().signal;
  const reads = Array.from({ length: 8 }, () => store.get('hangs', null, () => {}, never));
  const impatient = new AbortController();
  const behind = assert.rejects(store.head('other', impatient.signal), { fault: 'timeout' });
  impatient.abort();
  let hasStat = false;
  void stat(folder).then(() => {
    hasStat = true;
  });
  for (let tries = 0; tries < 1000 && !hasStat; tries += 1) await pass(20);
  const wasServed = hasStat;
  const writer = openSync(join(folder, 'hangs'), 'r+');
  await Promise.all([...reads, behind]);
  closeSync(writer);
  assert.ok(wasServed, 'another call of the file system was served meanwhile');
  assert.equal(await store.head('other', never), null);
});

test('folder store: only the owner can read its objects and folders, and an open folder can be closed', async (context) => {
  const root = mkdtempSync(join(tmpdir(), 'robustmq-share-'));
  context.after(() => rmSync(root, { recursive: true, force: true }));
  const store = new FolderStore(root);
  const { signal } = new AbortController();
  const modeOf = (name: string) => statSync(join(root, name)).mode & 0o777;
  await store.put('parts/1/a', [Buffer.from('a')], signal);
  await store.create('parts/1/b', Buffer.from('b'), signal);
  assert.deepEqual(['parts', 'parts/1', 'parts/1/a', 'parts/1/b'].map(modeOf), [0o700, 0o700, 0o600, 0o600]);
  chmodSync(join(root, 'parts'), 0o755);
  for (const folder of ['parts/', 'absent/']) await store.makePrivate(folder, signal);
  assert.equal(modeOf('parts'), 0o700);
});

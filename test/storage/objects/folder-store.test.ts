import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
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

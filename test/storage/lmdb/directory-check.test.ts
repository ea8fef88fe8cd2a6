import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { finishNow } from '../../../src/base/task.js';
import { checkStoreFiles } from '../../../src/storage/lmdb/directory-check.js';
import { openLmdbStore } from '../../../src/storage/lmdb/lmdb-store.js';

const FLUSH_DEADLINE_MS = 60_000;

test('directory check: it pauses in a large table, and leaves a damaged file for the store to report', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-check-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  assert.equal(finishNow(checkStoreFiles(join(directory, 'missing'))).size, 0);

  const store = openLmdbStore({ directory, flushDeadlineMs: FLUSH_DEADLINE_MS });
  store.create(1);
  const rows = Array.from({ length: 10_000 }, (_, at) => ({ key: Buffer.from(`key ${at}`), value: Buffer.alloc(200, `row ${at};`) }));
  assert.equal(await new Promise((resolve) => store.table.apply(rows, resolve)), null);
  await store.close();

  assert.ok([...checkStoreFiles(directory)].length >= 10, 'two megabytes of rows take a step for each 256 KiB');
  const intact = finishNow(checkStoreFiles(directory));
  assert.deepEqual([...intact].sort(), ['segment-0000000001.mdb', 'table.mdb']);
  const reopened = openLmdbStore({ directory, flushDeadlineMs: FLUSH_DEADLINE_MS, checkedFiles: intact });
  assert.deepEqual(Buffer.from(reopened.table.get(rows[9999].key) ?? []), rows[9999].value);
  await reopened.close();

  const path = join(directory, 'table.mdb');
  writeFileSync(path, readFileSync(path, 'latin1').replaceAll('row 9999;', 'row 9998;'), 'latin1');
  const checkedFiles = finishNow(checkStoreFiles(directory));
  assert.deepEqual([...checkedFiles], ['segment-0000000001.mdb']);
  assert.throws(() => openLmdbStore({ directory, flushDeadlineMs: FLUSH_DEADLINE_MS, checkedFiles }), { fault: 'corrupt' });
});

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { MetadataStore } from '../../../src/metadata/store/metadata-store.js';
import { checkStoreFiles } from '../../../src/storage/lmdb/directory-check.js';

const FLUSH_DEADLINE_MS = 60_000;

test('metadata store: a large table is checked in steps, which find a damaged chunk at its end', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-metadata-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const chunks = Array.from({ length: 400 }, (_, at) => Buffer.alloc(64 * 1024, `chunk ${at};`));
  const identity = { clusterId: 'c', nodeId: 1, uuid: 'u' };
  const created = await MetadataStore.openInTurns(directory, FLUSH_DEADLINE_MS);
  await created.found({ kind: 'goes-on-alone', identity, state: { index: 5, term: 1, chunks } });
  await created.close();

  const path = join(directory, 'table.mdb');
  assert.ok([...checkStoreFiles(directory)].length >= 2, 'the check pauses');
  const reopened = await MetadataStore.openInTurns(directory, FLUSH_DEADLINE_MS);
  assert.equal(reopened.openLog().snapshotIndex, 5);
  await reopened.close();

  const bytes = readFileSync(path);
  bytes[bytes.indexOf('chunk 399;')] ^= 1;
  writeFileSync(path, bytes);
  await assert.rejects(MetadataStore.openInTurns(directory, FLUSH_DEADLINE_MS), { fault: 'corrupt', message: /fails its checksum/ });
});

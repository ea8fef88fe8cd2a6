import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { keepKeys } from '../../../../src/runtime/core/data-directory/key-file.js';
import { expectEmpty } from '../../../../src/runtime/operations/restore/fill-directory.js';

test('restore: it clears what an interrupted restore has left, and nothing else', (context) => {
  const top = mkdtempSync(join(tmpdir(), 'robustmq-restore-'));
  context.after(() => rmSync(top, { recursive: true }));
  const cases: readonly (readonly [folders: readonly string[], isCleared: boolean])[] = [
    [['restoring/journal'], true],
    [['restoring/journal', 'restoring/metadata'], true],
    [['journal', 'restoring/metadata'], true],
    [['journal', 'metadata', 'restoring'], false],
    [['journal', 'restoring/journal', 'restoring/metadata'], false],
    [['journal'], false],
  ];
  for (const [folders, isCleared] of cases) {
    const dataPath = mkdtempSync(join(top, 'data-'));
    for (const folder of folders) mkdirSync(join(dataPath, folder), { recursive: true });
    const before = readdirSync(dataPath, { recursive: true });
    if (isCleared) expectEmpty(dataPath);
    else assert.throws(() => expectEmpty(dataPath), /is not empty: it has journal/);
    assert.deepEqual(readdirSync(dataPath, { recursive: true }), isCleared ? [] : before);
  }
});

test('restore: the directory may have the encryption key, but no other secret', (context) => {
  const dataPath = mkdtempSync(join(tmpdir(), 'robustmq-restore-'));
  context.after(() => rmSync(dataPath, { recursive: true }));
  keepKeys(dataPath, ['k'.repeat(32)]);
  expectEmpty(dataPath);
  writeFileSync(join(dataPath, 'secrets', 'cluster-token'), '');
  assert.throws(() => expectEmpty(dataPath), /is not empty: it has secrets/);
});

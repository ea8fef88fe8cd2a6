import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { readRestoredKeys } from '../../../../src/runtime/operations/restore/restored-keys.js';
import { SETTINGS_SCHEMA } from '../../../../src/settings/schema.js';

test('restore: a key that the settings have too is not put into the data directory', (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-keys-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const [own, generated] = ['o'.repeat(32), 'g'.repeat(32)];
  writeFileSync(join(folder, 'copy'), `${own},${generated}\n`);
  const settings = SETTINGS_SCHEMA.parse({ data_path: join(folder, 'data'), encryption: { key: own } });
  assert.deepEqual(readRestoredKeys(settings, join(folder, 'copy')).given, [generated]);
});

import assert from 'node:assert/strict';
import { chmodSync, closeSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { openPrivateFile } from '../../src/base/durable-file.js';
import { SILENT_LOGGER } from '../../src/base/logger.js';
import { makeDataFoldersPrivate } from '../../src/launcher/private-folders.js';

test('private files: a start closes existing data folders and logs, and an export closes the file that it replaces', (context) => {
  const dataPath = mkdtempSync(join(tmpdir(), 'robustmq-private-'));
  context.after(() => rmSync(dataPath, { recursive: true }));
  const paths = ['journal', 'secrets', 'server.log', 'server.log.1', 'export.json', 'notes'].map((name) => join(dataPath, name));
  for (const folder of paths.slice(0, 2)) {
    mkdirSync(folder);
    chmodSync(folder, 0o755);
  }
  for (const file of paths.slice(2)) {
    writeFileSync(file, '');
    chmodSync(file, 0o644);
  }
  makeDataFoldersPrivate(dataPath, SILENT_LOGGER);
  closeSync(openPrivateFile(join(dataPath, 'export.json')));
  assert.deepEqual(
    paths.map((path) => statSync(path).mode & 0o777),
    [0o700, 0o700, 0o600, 0o600, 0o600, 0o644],
  );
});

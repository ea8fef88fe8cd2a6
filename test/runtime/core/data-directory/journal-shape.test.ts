import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import {
  markAlone,
  markLevel,
  markMember,
  migrateJournal,
  openShape,
  readShape,
} from '../../../../src/runtime/core/data-directory/journal-shape.js';
import { SETTINGS_SCHEMA, type Settings } from '../../../../src/settings/schema.js';

const MEMBER = { cluster: 'c', node: 'n' };

/** Settings for one new data directory, without and with a remote store. */
function newDirectory(context: TestContext): { local: Settings; remote: Settings; format: () => number } {
  const dataPath = mkdtempSync(join(tmpdir(), 'robustmq-shape-'));
  context.after(() => rmSync(dataPath, { recursive: true }));
  const given = { data_path: dataPath, runtime: { shards: 3 } };
  return {
    local: SETTINGS_SCHEMA.parse(given),
    remote: SETTINGS_SCHEMA.parse({ ...given, storage: { remote: { url: 's3://bucket' } } }),
    format: () => JSON.parse(readFileSync(join(dataPath, 'journal', 'shape.json'), 'utf8')).format,
  };
}

test('shape: a directory is format 9 or 10 until it has a remote store, and 11 from then on', (context) => {
  const { local, remote, format } = newDirectory(context);
  const shape = openShape(local, null);
  assert.equal(format(), 9);
  markMember(local, shape, MEMBER);
  openShape(local, null);
  assert.equal(format(), 10);
  openShape(remote, null);
  assert.deepEqual([format(), readShape(local.data_path)?.member], [11, MEMBER]);
  for (const step of [() => markAlone(local, shape), () => markMember(local, shape, MEMBER)]) {
    step();
    openShape(local, null);
    assert.equal(format(), 11);
  }
});

test('shape: an old directory with a remote store becomes format 11 only after its conversion', async (context) => {
  const { remote, format } = newDirectory(context);
  mkdirSync(join(remote.data_path, 'journal'));
  writeFileSync(join(remote.data_path, 'journal', 'shape.json'), JSON.stringify({ format: 7, groups: 4, groupLanes: 1, lanes: 1 }));
  const shape = openShape(remote, null);
  assert.equal(format(), 8);
  await migrateJournal(remote, shape, SILENT_LOGGER);
  assert.equal(format(), 11);
});

test('shape: a directory keeps the format of its feature level, alone, as a member and with a remote store', (context) => {
  const { local, remote, format } = newDirectory(context);
  const shape = openShape(local, null);
  markMember(local, shape, MEMBER);
  markLevel(local.data_path, 12);
  assert.deepEqual([format(), readShape(local.data_path)?.member], [21, MEMBER]);
  for (const step of [() => markAlone(local, shape), () => openShape(remote, null), () => markMember(remote, shape, MEMBER)]) {
    step();
    openShape(local, null);
    assert.equal(format(), 21);
  }
  for (const level of [13, 12]) markLevel(local.data_path, level);
  openShape(local, null);
  assert.deepEqual([format(), readShape(local.data_path)?.member], [22, MEMBER]);
});

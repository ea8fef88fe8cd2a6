import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TIERING_LIMITS_DEFAULT } from '../../src/journal/tiering/ports.js';
import { journalLimits } from '../../src/runtime/serving/shard/journal-parts.js';
import { changesBetween } from '../../src/settings/changes.js';
import { loadSettings } from '../../src/settings/parse.js';
import type { Settings } from '../../src/settings/schema.js';
import { shownSetting } from '../../src/settings/secrets.js';

function settingsOf(...assignments: string[]): Settings {
  const environment = { STORE_SECRET: 'hunter2' };
  return loadSettings({ configPath: null, assignments: assignments.map((text) => `storage.remote.${text}`), environment }).settings;
}

test('storage settings: the defaults are those of the journal, and only the place of the store waits for a restart', () => {
  assert.deepEqual(journalLimits(settingsOf()).tiering, TIERING_LIMITS_DEFAULT);
  const changes = changesBetween(settingsOf(), settingsOf('url=s3://bucket', 'token=abc', 'cache_bytes=0B', 'upload_interval=1s'));
  assert.deepEqual(
    changes.map(({ isHot }) => isHot),
    [false, true, true, true],
  );
});

test('storage settings: secrets may come from variables, and are neither shown nor repeated in an error', () => {
  const { remote } = settingsOf('access_key_id=key', `secret_access_key=\${STORE_SECRET}`).storage;
  assert.equal(remote.secret_access_key, 'hunter2');
  for (const key of ['secret_access_key', 'token']) assert.equal(shownSetting(`storage.remote.${key}`, 'hunter2'), '(secret)');
  const wrong = ['url=s3://key:hunter2@bucket', 'url=s3://key:a/hunter2@bucket', 'url=webhdfs://a:1/b?delegation=hunter2'];
  for (const assignment of [...wrong, 'endpoint=https://a:hunter2@b', 'secret_access_key=hunter2'])
    assert.throws(() => settingsOf(assignment), /^(?!.*hunter2).*RMQ-1002 .*storage\.remote\./s, assignment);
});

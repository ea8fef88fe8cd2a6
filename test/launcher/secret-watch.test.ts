import assert from 'node:assert/strict';
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { RecordingLogger } from '../../src/base/logger.js';
import { SecretWatch } from '../../src/launcher/secret-watch.js';
import { loadSettings } from '../../src/settings/parse.js';
import type { Settings } from '../../src/settings/schema.js';
import { rotationsBetween, secretFilesOf } from '../../src/settings/secret-rotation.js';
import { temporaryFolder } from '../storage/objects/store-calls.js';

test('secret files: a swapped link, as in Kubernetes, is noticed once, and a failed rotation is repeated', async (context) => {
  const folder = temporaryFolder(context);
  const publish = (version: string): void => {
    mkdirSync(join(folder, version));
    writeFileSync(join(folder, version, 'key'), version);
    symlinkSync(version, join(folder, 'next'));
    renameSync(join(folder, 'next'), join(folder, 'data'));
  };
  publish('one');
  const log = new RecordingLogger();
  let rotations = 0;
  const rotate = async (): Promise<void> => {
    rotations += 1;
    if (rotations === 1) throw new Error('the file is empty');
  };
  const watch = new SecretWatch([join(folder, 'data/key')], rotate, log);
  const afterLooks = async (looks: number): Promise<number> => {
    for (let look = 0; look < looks; look += 1) await watch.look();
    return rotations;
  };
  assert.equal(await afterLooks(3), 0);
  publish('two');
  assert.deepEqual([await afterLooks(1), await afterLooks(1), await afterLooks(9), await afterLooks(30)], [0, 1, 1, 2]);
  assert.deepEqual(
    log.records.map(({ event }) => event),
    ['settings.rotation-failed'],
  );
});

test('secret files: new contents count as a rotation, also in lists, and edited settings do not', (context) => {
  const folder = temporaryFolder(context);
  const files = ['header', 'id', 'key'].map((name) => join(folder, name));
  const load = (secret: string, edit: string): Settings => {
    const configPath = join(folder, 'server.toml');
    for (const file of files) writeFileSync(file, secret);
    writeFileSync(
      configPath,
      `[storage.remote]
      access_key_id_file = "id"
      secret_access_key_file = "key"
      token = "${edit}"
      [[auth.sources]]
      name = "web"
      type = "http"
      url = "http://localhost/login"
      headers = { plant = "${edit}" }
      headers_file = { authorization = "header" }`,
    );
    return loadSettings({ configPath, assignments: [], environment: {}, workingDirectory: folder }).settings;
  };
  const before = load('old', 'a');
  const rotated = (after: Settings): string[] =>
    rotationsBetween(before, after)
      .map(({ path }) => path)
      .sort();
  const keys = ['storage.remote.access_key_id', 'storage.remote.secret_access_key'];
  assert.deepEqual(secretFilesOf(before).sort(), files);
  assert.deepEqual(rotated(load('new', 'a')), ['auth.sources', ...keys]);
  assert.deepEqual(rotated(load('new', 'b')), keys);
  assert.deepEqual(rotated(load('old', 'b')), []);
});

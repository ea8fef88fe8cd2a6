import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { dataPathOf, type LoadedSettings, loadSettings } from '../../src/settings/parse.js';

const root = mkdtempSync(join(tmpdir(), 'robustmq-paths-'));
const configured = join(root, 'etc');
const elsewhere = join(root, 'elsewhere');
const configPath = join(configured, 'server.toml');
const TOML = `data_path = "./data"
[mqtt.tls]
cert = "certs/server.pem"
key = "/keys/server.key"
[[mqtt.tls.sni]]
host = "a.example"
cert = "a.pem"
key = "a.key"
[[auth.sources]]
name = "staff"
type = "password-file"
path = "staff.txt"
[auth]
chain = ["staff"]
`;

after(() => rmSync(root, { recursive: true }));
beforeEach(() => {
  for (const folder of [configured, elsewhere]) {
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder);
  }
  writeFileSync(configPath, TOML);
});

function load(workingDirectory = elsewhere, assignments: readonly string[] = []): LoadedSettings {
  return loadSettings({ configPath, assignments, environment: {}, workingDirectory });
}

test('paths: in a file they are relative to it, from wherever it is read, also within tables', () => {
  for (const folder of [configured, elsewhere]) {
    const { settings, warnings } = load(folder);
    assert.equal(settings.data_path, join(configured, 'data'));
    assert.equal(settings.mqtt.tls.cert, join(configured, 'certs/server.pem'));
    assert.equal(settings.mqtt.tls.key, '/keys/server.key');
    assert.equal(settings.mqtt.tls.sni[0].cert, join(configured, 'a.pem'));
    const [source] = settings.auth.sources;
    assert.equal(source.type === 'password-file' && source.path, join(configured, 'staff.txt'));
    assert.deepEqual(warnings, []);
    assert.equal(dataPathOf({ configPath, assignments: [], environment: {}, workingDirectory: folder }), settings.data_path);
  }
});

test('paths: defaults, --set and the environment are relative to where one stands', () => {
  const { settings } = load(elsewhere, ['data_path=here', 'mqtt.tls.cert=own.pem']);
  assert.equal(settings.data_path, join(elsewhere, 'here'));
  assert.equal(settings.mqtt.tls.cert, 'own.pem');
  writeFileSync(configPath, 'log.level = "info"\n');
  assert.equal(load().settings.data_path, join(elsewhere, 'data'));
});

test('paths: data that are only where one stands refuse the settings, also when the new place is empty', () => {
  mkdirSync(join(elsewhere, 'data', 'journal'), { recursive: true });
  for (const prepare of [() => {}, () => mkdirSync(join(configured, 'data'))]) {
    prepare();
    assert.throws(
      () => load(),
      /server\.toml:1:1: data_path = "\.\/data" exists only relative to the working .* Write ".*elsewhere\/data"/,
    );
    assert.equal(dataPathOf({ configPath, assignments: [], environment: {}, workingDirectory: elsewhere }), join(elsewhere, 'data'));
  }
  mkdirSync(join(configured, 'data', 'metadata'));
  const { settings, warnings } = load();
  assert.equal(settings.data_path, join(configured, 'data'), 'its own data win');
  assert.match(warnings[0].what, /another broker's data in .*elsewhere\/data$/);
});

test('paths: a certificate that is only where one stands is refused, and both places are named', () => {
  mkdirSync(join(elsewhere, 'certs'));
  writeFileSync(join(elsewhere, 'certs', 'server.pem'), '');
  assert.throws(() => load(), /mqtt\.tls\.cert = "certs\/server\.pem" .* nothing at .*etc\/certs\/server\.pem.* Write ".*elsewhere\/certs/);
});

test('paths: settings that are not good still say whose broker is meant', () => {
  writeFileSync(configPath, `${TOML}[mqtt]\nsession_expiry_max = 3600\nnonsense = 1\n`);
  assert.throws(() => load(), /RMQ-1002|has no unit/);
  assert.equal(dataPathOf({ configPath, assignments: [], environment: {}, workingDirectory: elsewhere }), join(configured, 'data'));
});

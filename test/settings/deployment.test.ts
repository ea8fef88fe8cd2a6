import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { defaultSettingsFile } from '../../src/settings/default-file.js';
import { listenersOf } from '../../src/settings/listeners.js';
import { dataPathOf, examineSettings, loadSettings } from '../../src/settings/parse.js';

const root = mkdtempSync(join(tmpdir(), 'robustmq-deployment-'));
after(() => rmSync(root, { recursive: true }));
const PLAIN = { configPath: null, assignments: [], environment: {}, workingDirectory: root };

test('default file: only a system installation reads the file in etc, and only if it exists', () => {
  const installed = join(root, 'usr/lib/robustmq/dist/src/settings/parse.js');
  const file = join(root, 'etc/robustmq/server.toml');
  assert.equal(defaultSettingsFile({}, installed), null);
  mkdirSync(join(root, 'etc/robustmq'), { recursive: true });
  writeFileSync(file, '');
  assert.equal(defaultSettingsFile({}, installed), file);
  assert.equal(defaultSettingsFile({ ROBUST_MQ_CONFIG: '' }, installed), null);
  assert.equal(defaultSettingsFile({}, join(root, 'usr/lib/node_modules/robustmq/dist/src/settings/parse.js')), null);
});

test('default file: the variable names it, an argument wins, and a missing file is an error', () => {
  for (const name of ['a', 'b']) writeFileSync(join(root, `${name}.toml`), `data_path = "${name}"`);
  const input = { ...PLAIN, environment: { ROBUST_MQ_CONFIG: 'a.toml' } };
  assert.equal(loadSettings(input).settings.data_path, join(root, 'a'));
  assert.equal(dataPathOf(input), join(root, 'a'));
  assert.equal(dataPathOf({ ...input, configPath: 'b.toml' }), join(root, 'b'));
  const missing = { ...PLAIN, environment: { ROBUST_MQ_CONFIG: 'missing.toml' } };
  assert.throws(() => dataPathOf(missing), /missing\.toml: there is no such file/);
  assert.equal(dataPathOf({ ...missing, assignments: ['data_path=c'] }), join(root, 'c'));
});

test("advertised host: a listener has the node's unless it has its own", () => {
  const { settings } = loadSettings({ ...PLAIN, assignments: ['node.advertised_host=node', 'kafka.tcp.advertised_host=kafka'] });
  const hosts = new Map(listenersOf(settings).map(({ name, advertised_host }) => [name, advertised_host]));
  assert.deepEqual([hosts.get('kafka.tcp'), hosts.get('rocketmq.broker')], ['kafka', 'node']);
});

test('bootstrap settings: mistakes are named without the password', () => {
  for (const [variable, value, expected] of [
    ['OPERATOR_PASSWORD', 'hush', /at least 8 characters/],
    ['PASSWORD', 'hush\r', /line end/],
    ['PASSWORD', 'hush'.repeat(100), /at most 250 characters/],
    ['USERS', '[{"name":"a"}]', /users\.0\.password/],
    ['USERS', '[{"name":"a","password":"hush"', /bootstrap\.users/],
    ['USERS', '[{"name":"a","password":"hush"},{"name":"a","password":"hush"}]', /is defined twice/],
  ] as const) {
    const { problems } = examineSettings({ ...PLAIN, environment: { [`ROBUST_MQ_SERVER_BOOTSTRAP_${variable}`]: value } });
    assert.match(JSON.stringify(problems), expected);
    assert.doesNotMatch(JSON.stringify(problems), /hush/);
  }
});

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { settingAt } from '../../src/settings/changes.js';
import { dataPathOf, type LoadedSettings, loadSettings } from '../../src/settings/parse.js';
import { settingFacts } from '../../src/settings/reference.js';
import { settingRows } from '../../src/settings/setting-rows.js';

const root = mkdtempSync(join(tmpdir(), 'robustmq-secrets-'));
after(() => rmSync(root, { recursive: true }));

const SECRET = 'a-secret-of-more-than-thirty-two-bytes';
const PLACEHOLDER = `"\${MY_SECRET}"`;
const SOURCE = 'auth.chain = ["s"]\n[[auth.sources]]\nname = "s"\ntype =';
const SQL = 'database = "d"\nquery = "q"';

/** A secret setting: its path, the table that it stands in, and a valid value. */
const SECRETS: readonly (readonly [path: string, table: string, value?: string])[] = [
  ['http.token', '[http]'],
  ['http.oidc.client_secret', '[http.oidc]'],
  ['bootstrap.password', '[bootstrap]'],
  ['bootstrap.operator_password', '[bootstrap]'],
  ['bootstrap.users.0.password', '[[bootstrap.users]]\nname = "u"'],
  ['metadata.token', '[metadata]'],
  ['storage.remote.secret_access_key', '[storage.remote]\naccess_key_id = "key"'],
  ['storage.remote.token', '[storage.remote]'],
  ['mqtt.bridges.0.password', '[[mqtt.bridges]]\nname = "b"\nurl = "mqtt://b.example"\ntopics = [{ filter = "a" }]'],
  ['connectors.sinks.0.password', '[[connectors.sinks]]\nname = "c"\nurl = "kafka://k.example"'],
  ['connectors.sources.0.password', '[[connectors.sources]]\nname = "c"\nurl = "kafka://k.example"'],
  ['auth.sources.0.secret', `${SOURCE} "jwt"\nalgorithms = ["HS256"]\nissuer = "id"\naudience = "mq"`],
  ['auth.sources.0.bind_password', `${SOURCE} "ldap"\nurl = "ldap://l.example"\nuser_dn = "uid=a"`],
  ['auth.sources.0.password', `${SOURCE} "postgresql"\n${SQL}`],
  ['auth.sources.0.password', `${SOURCE} "mysql"\n${SQL}`],
  ['auth.sources.0.password', `${SOURCE} "redis"`],
  ['auth.sources.0.url', `${SOURCE} "mongodb"\ndatabase = "d"\ncollection = "c"`, `mongodb://ann:${SECRET}@m.example`],
  ['auth.sources.0.headers.authorization', `${SOURCE} "http"\nurl = "http://h.example"`],
];

function load(toml: string, environment: Record<string, string> = {}, ...assignments: string[]): LoadedSettings {
  writeFileSync(join(root, 'a.toml'), toml);
  return loadSettings({ configPath: join(root, 'a.toml'), assignments, environment });
}

/** `password` and `password_file`; `headers.authorization` and `headers_file.authorization`. */
function keysOf(path: string): readonly [key: string, fileKey: string] {
  const key = path.replace(/^.*\.0\.|^storage\.remote\.|^http\.oidc\.|^\w+\./, '');
  return [key, key.replace(/^\w+/, '$&_file')];
}

function tokenIn(content: string | Uint8Array): string {
  writeFileSync(join(root, 'secret'), content);
  return load('http.token_file = "secret"').settings.http.token;
}

test('secrets: every setting whose name or meaning suggests a secret has a file beside it, and a case in this test', () => {
  const facts = settingFacts();
  const secrets = facts.filter(({ path, form, meaning }) => {
    const isNamedSo = /(password|passphrase|secret|token|credentials?|headers|(api|access|private)_key)$/.test(path);
    return (
      ['text', 'table'].includes(form) && (isNamedSo || /^(password|passphrase|(shared )?secret|token|connection string)/i.test(meaning))
    );
  });
  const tested = new Set(SECRETS.map(([path]) => path.replace('.0.', '[].').replace('.authorization', '')));
  assert.deepEqual(new Set(secrets.map(({ path }) => path)), tested);
  for (const { path, types } of secrets) {
    const files = facts.filter((fact) => fact.path === `${path}_file`);
    assert.ok(files.length > 0 && types.every((type) => files.some((file) => file.types.includes(type))), `${path} needs a secretFile`);
  }
});

test('secrets: each comes from a file or from a variable, and is never shown', () => {
  for (const [path, table, value = SECRET] of SECRETS) {
    const [key, fileKey] = keysOf(path);
    writeFileSync(join(root, 'secret'), `${value}\n`);
    for (const line of [`${fileKey} = "secret"`, `${key} = ${PLACEHOLDER}`]) {
      const { settings, sources, warnings } = load(`${table}\n${line}`, { MY_SECRET: value });
      assert.deepEqual([settingAt(settings, path), warnings], [value, []], line);
      assert.ok(!JSON.stringify(settingRows(settings, { sources, waiting: [] })).includes(SECRET), path);
    }
  }
});

test('secrets: a missing variable or file, or both spellings at once, is one problem with its line', () => {
  for (const [path, table] of SECRETS) {
    const [key, fileKey] = keysOf(path);
    assert.throws(() => load(`${table}\n${key} = ${PLACEHOLDER}`), /\(\S*a.toml:\d+:1: \S+ needs the environment variable MY_SECRET/);
    assert.throws(() => load(`${table}\n${fileKey} = "missing"`), /\(\S*a.toml:\d+:1: \S+ = ".*missing": there is no such file/);
    assert.throws(() => load(`${table}\n${key} = "${SECRET}"\n${fileKey} = "secret"`), /\(\S*a.toml:\d+:1: .* are both set/);
  }
  assert.equal(dataPathOf({ configPath: join(root, 'a.toml'), assignments: [], environment: {} }), join(process.cwd(), 'data'));
});

test('secrets: the later layer wins, whether it has the secret or its file', () => {
  writeFileSync(join(root, 'secret'), SECRET);
  const other = 'another-token-of-some-length';
  assert.equal(load(`http.token = "${other}"`, { ROBUST_MQ_SERVER_HTTP_TOKEN_FILE: join(root, 'secret') }).settings.http.token, SECRET);
  assert.equal(load('http.token_file = "missing"', {}, `http.token=${other}`).settings.http.token, other);
  assert.equal(load(`http.token = ${PLACEHOLDER}`, { ROBUST_MQ_SERVER_HTTP_TOKEN: other }).settings.http.token, other);
});

test('secrets: a file is read as editors save it, and refused if it is empty or has more than the secret', () => {
  const saved = [
    SECRET,
    `${SECRET}\r\n`,
    `${SECRET}\r`,
    `\n${SECRET}\n \n`,
    `\ufeff${SECRET}`,
    Buffer.from(`\ufeff${SECRET}\r\n`, 'utf16le'),
  ];
  for (const content of saved) assert.equal(tokenIn(content), SECRET);
  assert.throws(() => tokenIn('\n'), /the file is empty/);
  assert.throws(() => tokenIn(`# The token\n${SECRET}`), /the file has 2 lines/);
  assert.throws(() => tokenIn(Buffer.from(`${SECRET}é`, 'latin1')), /not UTF-8/);
  assert.throws(() => tokenIn(Buffer.from(SECRET, 'utf16le')), /not UTF-8/);
  assert.throws(() => tokenIn('x'.repeat(100_000)), /too large/);
});

test('secrets: other placeholders are refused, and variables are replaced within headers and URLs', () => {
  for (const text of [`\${MY_SECRET:-some-default}`, `\${env:MY_SECRET_TOKEN}`, '{{.Values.http.token}}'])
    assert.throws(() => load(`http.token = "${text}"`), /is a placeholder that is not supported/);
  for (const text of ['$ROBUSTMQ_HTTP_TOKEN', `a-prefix-and-\${TOKEN}`])
    assert.throws(() => load(`http.token = "${text}"`), /http.token looks like a variable, .* or put the secret in a file/);
  const [[urlPath, mongodb], [headerPath, http]] = SECRETS.slice(-2);
  const environment = { A: 'p@ss$&' };
  const withUrl = load(`${mongodb}\nurl = "mongodb://ann:\${A}@m.example"`, environment).settings;
  assert.equal(settingAt(withUrl, urlPath), 'mongodb://ann:p%40ss%24%26@m.example');
  assert.equal(settingAt(load(`${http}\nheaders.authorization = "Bearer \${A}"`, environment).settings, headerPath), 'Bearer p@ss$&');
});

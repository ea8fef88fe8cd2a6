import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { BrokerError } from '../../src/base/errors.js';
import { isLoopback } from '../../src/settings/contradictions.js';
import { issueText } from '../../src/settings/issue-text.js';
import { LEAF_KINDS } from '../../src/settings/layers.js';
import { type LoadedSettings, loadSettings, type SettingsInput } from '../../src/settings/parse.js';
import { SETTINGS_SCHEMA } from '../../src/settings/schema.js';

const directory = mkdtempSync(join(tmpdir(), 'robustmq-settings-'));
after(() => rmSync(directory, { recursive: true }));

function load(input: Partial<SettingsInput> & { readonly toml?: string | Uint8Array } = {}): LoadedSettings {
  if (input.toml !== undefined) writeFileSync(join(directory, 'server.toml'), input.toml);
  return loadSettings({
    configPath: input.toml === undefined ? null : 'server.toml',
    assignments: [],
    environment: {},
    workingDirectory: directory,
    ...input,
  });
}

function failure(input: Parameters<typeof load>[0]): BrokerError {
  try {
    load(input);
  } catch (error) {
    assert.ok(error instanceof BrokerError, String(error));
    return error;
  }
  assert.fail('expected the settings to be refused');
}

test('settings: without any source every setting has its default and says so', () => {
  const { settings, sources, files } = load();
  assert.equal(settings.mqtt.tcp.port, 1883);
  assert.equal(settings.mqtt.receive_max, 1000);
  assert.equal(settings.mqtt.connect_timeout, 10_000);
  assert.equal(settings.mqtt.session_expiry_max, 7 * 86_400_000);
  assert.equal(settings.mqtt.output_low_mark, 256 * 1024);
  assert.equal(settings.data_path, join(directory, 'data'));
  assert.ok([...sources.values()].every((source) => source.kind === 'default'));
  assert.deepEqual(files, []);
});

test('settings: each layer wins over the ones before it, and the source is remembered', () => {
  mkdirSync(join(directory, 'data'), { recursive: true });
  writeFileSync(join(directory, 'data', 'override.toml'), 'mqtt.tcp.port = 2\nmqtt.ws.port = 12\nlog.level = "warn"\n');
  const { settings, sources, files } = load({
    toml: 'node.id = "a"\n[mqtt.tcp]\nport = 1\n[mqtt.ws]\nport = 11\n',
    environment: { ROBUST_MQ_SERVER_MQTT_WS_PORT: '13', ROBUST_MQ_SERVER_LOG_LEVEL: 'error', PATH: '/bin' },
    assignments: ['log.level=debug'],
  });
  rmSync(join(directory, 'data'), { recursive: true });
  assert.deepEqual([settings.node.id, settings.mqtt.tcp.port, settings.mqtt.ws.port, settings.log.level], ['a', 2, 13, 'debug']);
  assert.deepEqual(sources.get('node.id'), { kind: 'file', where: 'server.toml:1:1' });
  assert.deepEqual(sources.get('mqtt.tcp.port'), { kind: 'override', where: 'data/override.toml:1:1' });
  assert.deepEqual(sources.get('mqtt.ws.port'), { kind: 'environment', where: 'ROBUST_MQ_SERVER_MQTT_WS_PORT' });
  assert.deepEqual(sources.get('log.level'), { kind: 'set', where: '--set log.level=debug' });
  assert.deepEqual(files, ['server.toml', 'data/override.toml']);
});

test('settings: durations, sizes, booleans, lists and numbers come from text alike', () => {
  const { settings } = load({
    environment: {
      ROBUST_MQ_SERVER__MQTT__WS__ENABLED: undefined,
      ROBUST_MQ_SERVER_MQTT__WS__ENABLED: 'false',
      ROBUST_MQ_SERVER_ROLES: 'broker, journal',
    },
    assignments: ['mqtt.keep_alive_max=2m', 'mqtt.queue_bytes_max=1GiB', 'runtime.shards=3', 'mqtt.qos_max=1'],
  });
  assert.equal(settings.mqtt.ws.enabled, false);
  assert.deepEqual(settings.roles, ['broker', 'journal']);
  assert.equal(settings.mqtt.keep_alive_max, 120_000);
  assert.equal(settings.mqtt.queue_bytes_max, 2 ** 30);
  assert.equal(settings.runtime.shards, 3);
  assert.equal(settings.mqtt.qos_max, 1);
});

test('settings: an unknown key names its line, its column and its neighbour', () => {
  const error = failure({ toml: '[mqtt.tcp]\n  prot = 1884\n' });
  assert.equal(error.code, 'RMQ-1002');
  assert.match(error.message, /server\.toml:2:3: unknown key mqtt\.tcp\.prot; did you mean mqtt\.tcp\.port\?/);
  const { message } = failure({ toml: '[[streams]]\nname = "a"\n[[streams]]\nname = "b"\nretention_tim = "30d"\n' });
  assert.match(message, /server\.toml:5:1: unknown key streams\.1\.retention_tim; did you mean retention_time\?/);
  assert.match(failure({ toml: '[mqt.tcp]\nport = 1884\n' }).message, /server\.toml:1:1: unknown key mqt; did you mean mqtt\?/);
});

test('settings: all problems are told at once', () => {
  const { message } = failure({
    toml: 'zzz = 1\n[log]\nlevel = "loud"\n[mqtt]\nconnect_timeout = "soon"\n',
    assignments: ['mqtt.tcp.port=70000'],
  });
  assert.match(message, /4 problems/);
  assert.match(message, /server\.toml:1:1: unknown key zzz/);
  assert.match(message, /server\.toml:3:1: log\.level: expected one of/);
  assert.match(message, /server\.toml:5:1: mqtt\.connect_timeout: "soon" is not a duration/);
  assert.match(message, /--set mqtt\.tcp\.port=70000: mqtt\.tcp\.port: Too big/);
});

test('settings: what is wrong with one thing does not hide what is wrong with another', () => {
  const { message } = failure({
    toml: `log.level = = 1
[[streams]]
name = "a"
[[streams]]
name = "b"
partitions = 0
[mqtt]
qos_max = 7
output_low_mark = "2MiB"
output_high_mark = "1MiB"
listener = 1
[metadata]
peers = ["n1=10.0.0.1:1228"]
`,
  });
  for (const part of [/server\.toml:1:13: /, /server\.toml:6:1: streams\.1\.partitions: Too small/, /:8:1: mqtt\.qos_max: expected one of/])
    assert.match(message, part);
  assert.match(message, /:11:1: unknown key mqtt\.listener; did you mean mqtt\.listeners\?/);
  assert.match(message, /:13:1: metadata\.peers: must include this node/);
});

test('settings: numbers, shares and truths may be written as people do, and what may stand there is named', () => {
  const { settings } = load({
    toml: 'mqtt.tcp.port = "1885"\nalarms.cpu_high = "70%"\nmqtt.ws.enabled = "False"\nlog.level = "WARN"\nauth.anonymous = "Auto"\nmqtt.session_expiry_max = "7 days"\n',
    assignments: ['mqtt.connections_max=200_000', 'mqtt.queue_bytes_max=1 gib'],
  });
  assert.deepEqual([settings.mqtt.tcp.port, settings.alarms.cpu_high, settings.mqtt.ws.enabled], [1885, 70, false]);
  assert.deepEqual([settings.log.level, settings.auth.anonymous], ['warn', 'auto']);
  assert.equal(settings.mqtt.session_expiry_max, 7 * 86_400_000);
  assert.deepEqual([settings.mqtt.connections_max, settings.mqtt.queue_bytes_max], [200_000, 2 ** 30]);
  const wrong: readonly (readonly [string, RegExp])[] = [
    ['auth.anonymous=no', /auth\.anonymous: must be one of true, false, "auto", not "no"/],
    ['mqtt.ws.enabled=yes', /must be true or false, not "yes"/],
    ['mqtt.connections_max=200,000', /must be a whole number, not "200,000": write 200000/],
    ['alarms.cpu_high=0.8', /must be a whole number, not "0\.8"/],
    ['auth.sources=[{"name":"a","type":"postgres"}]', /auth\.sources\.0\.type: must be one of .*"postgresql".*, not "postgres"/],
    ['mqtt.bridges=[{"name":"a","url":"mqtt://b","version":3,"topics":[{"filter":"#"}]}]', /version: must be one of 4, 5, not 3/],
    ['mqtt.queue_bytes_max=64M', /"64M" is not a size like "64MiB"/],
  ];
  for (const [assignment, message] of wrong) assert.match(failure({ assignments: [assignment] }).message, message);
});

test('settings: whatever is wrong with a value, the answer says more than that it is', () => {
  const values: readonly unknown[] = ['no such word', -1.5, true, [], {}, [7], { type: 'jwt' }, null];
  for (const path of LEAF_KINDS.keys())
    for (const value of values) {
      const layer = path.split('.').reduceRight<unknown>((inner, key) => ({ [key]: inner }), value);
      for (const { message } of SETTINGS_SCHEMA.safeParse(layer).error?.issues.map((issue) => ({ message: issueText(issue, value) })) ?? [])
        assert.doesNotMatch(message, /^(Invalid input|Invalid)?$/, `${path} = ${JSON.stringify(value)}`);
    }
});

test('settings: a file that sets nothing is said to', () => {
  assert.match(load({ toml: '' }).warnings[0].what, /^server\.toml sets nothing/);
  assert.deepEqual(load({ toml: 'log.level = "info"' }).warnings, []);
  const far = 'http.host = "0.0.0.0"\n';
  assert.match(load({ toml: far }).warnings[0].what, /^http\.host .*signing in to the dashboard from there is refused/);
  for (const cure of ['http.tls.enabled = true', 'http.behind_proxy = true']) assert.deepEqual(load({ toml: far + cure }).warnings, []);
});

test('settings: a syntax error has line and column, a missing file its name', () => {
  assert.match(failure({ toml: 'a = 1\nb = = 2\n' }).message, /server\.toml:2:5/);
  const missing = failure({ configPath: 'nowhere.toml' });
  assert.equal(missing.code, 'RMQ-1001');
  assert.match(missing.message, /nowhere\.toml/);
});

test('settings: a file is read as editors of Windows save it', () => {
  const toml = '[mqtt.tcp]\r\n\tport\t= 7\r\n';
  for (const saved of [
    toml,
    `\ufeff${toml}`,
    Buffer.from(`\ufeff${toml}`, 'utf16le'),
    Buffer.from(`\ufeff${toml}`, 'utf16le').swap16(),
    toml.replaceAll('\n', ''),
  ])
    assert.equal(load({ toml: saved }).settings.mqtt.tcp.port, 7);
});

test('settings: letters of another encoding, and quotation marks of a word processor, are named', () => {
  assert.match(failure({ toml: Buffer.from('# one\nnode.id = "gr\xfcn"\n', 'latin1') }).message, /server\.toml:2: is not valid UTF-8/);
  assert.match(failure({ toml: 'log.level = \u201cinfo\u201d\n' }).message, /server\.toml:1:13: U\+201C only looks like a quotation mark/);
  assert.match(failure({ toml: 'log.level\u00a0= "info"\n' }).message, /server\.toml:1:10: U\+00A0 only looks like/);
  assert.match(failure({ toml: 'log.level = "info\u201d\n' }).message, /U\+201D only looks like/);
});

test('settings: a misspelt variable or assignment is refused with a suggestion', () => {
  assert.match(failure({ environment: { ROBUST_MQ_SERVER_MQTT_TCP_PROT: '1' } }).message, /did you mean ROBUST_MQ_SERVER_MQTT_TCP_PORT\?/);
  assert.match(failure({ assignments: ['mqtt.tcp.prot=1'] }).message, /did you mean mqtt\.tcp\.port\?/);
  assert.match(failure({ assignments: ['mqtt.tcp'] }).message, /section\.key=value/);
  assert.match(failure({ assignments: ['mqtt.tcp=1'] }).message, /is a table/);
});

test('settings: where a value comes from has no secrets in it', () => {
  const sources = '[{"name":"a","type":"jwt","algorithms":["HS256"],"secret":"0123456789-0123456789-0123456789"}]';
  const loaded = load({ assignments: ['http.token=0123456789-0123456789', `auth.sources=${sources}`] });
  assert.equal(loaded.sources.get('http.token')?.where, '--set http.token=(secret)');
  assert.match(loaded.sources.get('auth.sources')?.where ?? '', /"secret":"\(secret\)"/);
  assert.doesNotMatch(failure({ assignments: ['http.token=0123'] }).message, /0123/);
  assert.match(failure({ assignments: [`auth.sources=${sources}]`] }).message, /--set auth\.sources=\(no JSON\): /);
  assert.doesNotMatch(failure({ assignments: [`auth.sources=${sources}]`] }).message, /0123/);
});

test('settings: a table where a value belongs, and the reverse, are refused', () => {
  assert.match(failure({ toml: 'mqtt = 5\n' }).message, /server\.toml:1:1: mqtt is a table/);
  assert.match(failure({ toml: '[log.level]\na = 1\n' }).message, /log\.level: expected/);
});

test('settings: values that contradict each other are refused', () => {
  assert.match(failure({ assignments: ['mqtt.output_low_mark=2MiB'] }).message, /output_low_mark: must be below/);
  assert.match(failure({ assignments: ['mqtt.ws.port=1883'] }).message, /mqtt\.ws\.port: is the same as mqtt\.tcp\.port/);
  assert.match(failure({ assignments: ['tcp', 'ws', 'tls', 'wss'].map((kind) => `mqtt.${kind}.enabled=false`) }).message, /no listener/);
});

test('settings: beyond loopback nobody may get in unproven, or the open profile must be written out', () => {
  const beyond = 'mqtt.tcp.host=0.0.0.0';
  for (const closed of ['security.profile=hardened', 'auth.anonymous=false', 'auth.listeners=[{"name":"mqtt.tcp","anonymous":false}]'])
    assert.equal(load({ assignments: [beyond, closed] }).settings.mqtt.tcp.host, '0.0.0.0', closed);
  for (const open of ['auth.anonymous=true', 'auth.anonymous=auto', 'auth.listeners=[{"name":"mqtt.ws","anonymous":false}]'])
    assert.equal(failure({ assignments: [beyond, open] }).code, 'RMQ-1012', open);
  const error = failure({ assignments: ['mqtt.tcp.host=0.0.0.0'] });
  assert.equal(error.code, 'RMQ-1012');
  assert.match(error.message, /mqtt\.tcp\.host = "0\.0\.0\.0"/);
  assert.equal(load({ assignments: ['mqtt.tcp.host=0.0.0.0', 'security.profile=open'] }).settings.mqtt.tcp.host, '0.0.0.0');
  assert.equal(load({ assignments: ['mqtt.tcp.host=0.0.0.0', 'mqtt.tcp.enabled=false'] }).settings.mqtt.tcp.enabled, false);
});

test('settings: loopback is 127.0.0.0/8, ::1 and localhost only', () => {
  for (const host of ['127.0.0.1', '127.9.9.9', '::1', 'localhost']) assert.equal(isLoopback(host), true, host);
  for (const host of ['0.0.0.0', '::', '10.0.0.1', '127.example.com', 'example.com']) assert.equal(isLoopback(host), false, host);
});

test('settings: the override file cannot move the data directory it lies in', () => {
  mkdirSync(join(directory, 'elsewhere'), { recursive: true });
  writeFileSync(join(directory, 'elsewhere', 'override.toml'), 'data_path = "./other"\n');
  assert.match(failure({ assignments: ['data_path=elsewhere'] }).message, /data_path cannot be set by a file inside data_path/);
});

test('settings: the example file is valid and holds the defaults', () => {
  const { settings } = load({ toml: readFileSync('config/server.toml', 'utf8') });
  assert.deepEqual(settings, load().settings);
});

test('settings: limits for all protocols can be given by their names outside mqtt, in every layer', () => {
  const { settings, sources } = load({
    toml: '[limits]\nconnections_max = 500\n[limits.user]\nconnections = 7\n[mqtt.limits.address]\nconnections = 1\n',
    environment: { ROBUST_MQ_SERVER_OVERLOAD_LAG_MAX: '3s' },
    assignments: ['limits.address.connections=9'],
  });
  const { connections_max, limits, overload } = settings.mqtt;
  assert.deepEqual([connections_max, limits.user.connections, limits.address.connections, overload.lag_max], [500, 7, 9, 3000]);
  assert.deepEqual(sources.get('mqtt.limits.user.connections'), { kind: 'file', where: 'server.toml:4:1' });
});

test('settings: a mistake under the other name of a limit is reported with its line, and so is a limit that a file sets twice', () => {
  assert.match(failure({ toml: '\n[limits.user]\nconnections = -1\n' }).message, /server.toml:3:1: mqtt.limits.user.connections/);
  assert.match(failure({ assignments: ['overload.lag_mx=1s'] }).message, /did you mean overload.lag_max/);
  assert.match(
    failure({ toml: '[mqtt]\nconnections_max = 5\n[limits]\nconnections_max = 6\n' }).message,
    /server.toml:4:1: limits.connections_max is already set by its other name, at server.toml:2:1/,
  );
});

test('settings: a removed setting is refused with its upgrade step, wherever it is given', () => {
  const step = /grpc\.require_token was removed in 0\.12, because .*; remove it, and send .*data_path\/secrets\/grpc-token/;
  for (const [input, where] of [
    [{ toml: '[grpc]\nrequire_token = false' }, 'server.toml:2:1'],
    [{ environment: { ROBUST_MQ_SERVER_GRPC_REQUIRE_TOKEN: 'true' } }, 'ROBUST_MQ_SERVER_GRPC_REQUIRE_TOKEN'],
    [{ environment: { ROBUST_MQ_SERVER_GRPC__REQUIRE_TOKEN: 'true' } }, 'ROBUST_MQ_SERVER_GRPC__REQUIRE_TOKEN'],
    [{ assignments: ['grpc.require_token=true'] }, '--set grpc.require_token=true'],
  ] as const) {
    const { message } = failure(input);
    assert.match(message, step);
    assert.ok(message.includes(`${where}: `), message);
  }
});

test('settings: several peers need metadata.token, also on loopback', () => {
  const assignments = ['node.id=n1', 'metadata.peers=n1=127.0.0.1:1228,n2=127.0.0.1:1229'];
  assert.match(failure({ assignments }).message, /metadata\.token: is required in a cluster, .*give them the same token/);
  load({ assignments: [...assignments, 'metadata.token=the-token-of-the-cluster'] });
  load({ assignments: ['node.id=n1', 'metadata.peers=n1=127.0.0.1:1228'] });
});

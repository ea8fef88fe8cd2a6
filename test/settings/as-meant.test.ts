import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { isCtlLine, parseCtlLine } from '../../src/launcher/ctl/command-line.js';
import { faultsOfWorld } from '../../src/runtime/main/settings-check.js';
import { startOf } from '../../src/runtime/operations/operators/answers/record-places.js';
import { isScale } from '../../src/settings/as-meant.js';
import { settingAt } from '../../src/settings/changes.js';
import { LEAF_NODES } from '../../src/settings/layers.js';
import { assignmentForOthers } from '../../src/settings/named-files.js';
import { examineSettings } from '../../src/settings/parse.js';
import type { Settings } from '../../src/settings/schema.js';
import { parseDuration } from '../../src/settings/units.js';

const root = mkdtempSync(join(tmpdir(), 'robustmq-as-meant-'));
after(() => rmSync(root, { recursive: true }));

function read(toml: string, ...assignments: string[]): { settings: Settings; problems: string; warnings: string } {
  writeFileSync(join(root, 'a.toml'), `${toml}\n[security]\nprofile = "open"\n`);
  const { loaded, problems } = examineSettings({ configPath: 'a.toml', assignments, environment: {}, workingDirectory: root });
  assert.ok(loaded !== null);
  const lines = (found: typeof problems): string => found.map(({ where, what }) => `${where}: ${what}`).join('\n');
  return { settings: loaded.settings, problems: lines(problems), warnings: lines(loaded.warnings) };
}

function refusalOf(line: string): string {
  const parsed = parseCtlLine(line.split(' '), '0');
  assert.ok(!isCtlLine(parsed), line);
  return parsed.err;
}

const AMBIGUOUS = /6M is ambiguous: write "180d" or "6m"/;
const BRIDGE = '[[mqtt.bridges]]\nname = "b"\nurl = "mqtt://b.example"\n[[mqtt.bridges.topics]]\n';

test('durations: 6M is refused in every setting, because it may be months or minutes', () => {
  const paths = [...LEAF_NODES].filter(([, { scale }]) => isScale(scale) && scale.kind === 'duration').map(([path]) => path);
  const { problems } = read('', ...paths.map((path) => `${path}=6M`));
  assert.equal(problems.split('\n').filter((line) => AMBIGUOUS.test(line)).length, paths.length);
  assert.match(read('[[streams]]\nname = "a"\nretention_time = "6M"').problems, /^a.toml:3:1: streams.0.retention_time: 6M is ambiguous/);
  assert.deepEqual(['6m', '6 MIN', '6H', '6MS', '7 days'].map(parseDuration), [360_000, 360_000, 21_600_000, 6, 604_800_000]);
});

test('durations: 6M is refused by commands and by the API', () => {
  for (const line of ['stream create a --retention-time 6M', 'stream change a --tombstone-time 6M', 'ban add client x --for 6M'])
    assert.match(refusalOf(line), AMBIGUOUS);
  assert.match(refusalOf('stream tail a --from 6M'), AMBIGUOUS);
  assert.throws(() => startOf('6M', 0), AMBIGUOUS);
});

const HOSTS = [...LEAF_NODES].filter(([, node]) => node.hostUse !== undefined).map(([path]) => path);

test('hosts: every setting that is named like a host is checked as one', () => {
  const named = [...LEAF_NODES.keys()].filter((path) => /host$/.test(path));
  assert.deepEqual(HOSTS, named);
  assert.match(read('[[auth.sources]]\nname = "r"\ntype = "redis"\nhost = "db:6380"').problems, /write host = "db" and port = 6380/);
});

test('hosts: a port, a scheme or a list in a host is refused, with the settings to write instead', () => {
  for (const path of HOSTS) {
    const advice = path.endsWith('advertised_host') ? 'advertised_host = "h" and advertised_port = 9092' : 'host = "h" and port = 9092';
    for (const text of ['h:9092', 'PLAINTEXT://h:9092']) assert.ok(read('', `${path}=${text}`).problems.endsWith(advice), path);
    for (const text of ['a,b', '1883', '10.0.0.300', '*', '[::1]:1883', '10.0.0.0/8'])
      assert.ok(read('', `${path}=${text}`).problems.includes(`${path}: "${text}"`), `${path}=${text}`);
  }
  assert.match(refusalOf('mqtt subscribe a --host h:1884'), /write --host "h" and --port 1884/);
});

test('hosts: names and addresses are taken, and IPv6 addresses also in brackets', () => {
  for (const path of HOSTS)
    for (const [text, meant] of Object.entries({ localhost: 'localhost', '127.0.0.2': '127.0.0.2', '::1': '::1', '[::1]': '::1' })) {
      const { settings, problems } = read(path === 'tls.host' ? 'tls = { cert = "a.pem", key = "a.key" }' : '', `${path}=${text}`);
      assert.deepEqual([settingAt(settings, path), problems], [meant, '']);
    }
});

test('hosts: an address that others cannot connect to is not advertised', () => {
  for (const text of ['0.0.0.0', '::'])
    assert.match(read('', `kafka.tcp.advertised_host=${text}`).problems, /is not an address that clients can connect to/);
  for (const assignment of ['grpc.advertised=0.0.0.0:1228', 'grpc.advertised=a:99999', 'metadata.peers=node-1=[::]:1228'])
    assert.match(read('', assignment).problems, /must be an address that other nodes can connect to/);
});

test('filters: an invalid topic filter is refused with its line', () => {
  const cases = [
    '[[streams]]\nname = "a"\nfilters = ["pump/#,valve/#"]',
    '[[mqtt.shared_groups]]\ngroup = "g"\nfilter = "a/b+"',
    `${BRIDGE}filter = "a/#/b"`,
    `${BRIDGE}remote_prefix = "site"\nfilter = "#"`,
  ];
  for (const toml of cases)
    assert.match(read(toml).problems, new RegExp(`^a.toml:${toml.split('\n').length}:1: .* is not a valid topic filter`));
  assert.match(read('[[streams]]\nname = "a"\nfilters = ["$share/g/a"]').problems, /without the shared subscription prefix/);
});

test('filters: a comma, a star or an outer blank is kept, with a warning', () => {
  const { settings, problems, warnings } = read('[[streams]]\nname = "a"\nfilters = ["site/+/pump, site/+/valve"]');
  assert.deepEqual([settings.streams[0].filters, problems], [['site/+/pump, site/+/valve'], '']);
  assert.match(warnings, /^a.toml:3:1: .*write \["site\/\+\/pump", "site\/\+\/valve"\]$/);
  assert.match(read(`${BRIDGE}filter = "a,b"`).warnings, /one filter with a comma/);
  assert.match(read(`${BRIDGE}filter = "a/*"`).warnings, /literal \*/);
  assert.match(read(`${BRIDGE}filter = " a"`).warnings, /ends with a space/);
  assert.equal(read('[[streams]]\nname = "a"\nfilters = ["$SYS/#", "+/a b/+", "/"]').warnings, '');
});

test('streams: check finds a key template that would fail the start', async () => {
  const faults = await faultsOfWorld(
    read('[[streams]]\nname = "a"\nkey = "{client}"\n[mqtt]\ntls.enabled = false\nwss.enabled = false').settings,
    null,
  );
  assert.ok(faults.some(([path]) => path === 'streams.0.key'));
});

test('paths: ~ is the home folder in every path, in a file and in an argument', () => {
  for (const [path, node] of LEAF_NODES) {
    if (node.place === undefined || node.isSecretFile === true) continue;
    assert.equal(settingAt(read(`${path} = "~/robustmq-test"`).settings, path), join(homedir(), 'robustmq-test'));
    assert.equal(settingAt(read('', `${path}=~/robustmq-test`).settings, path), join(homedir(), 'robustmq-test'));
  }
  assert.equal(assignmentForOthers('mqtt.tls.cert=~/a.pem', root), 'mqtt.tls.cert=~/a.pem');
});

test('paths: variables and ~user are refused instead of becoming the name of a folder', () => {
  for (const text of ['$HOME/data', `/srv/\${NAME}`, '~ann/data', '~/$NAME'])
    assert.match(read(`data_path = "${text}"`).problems, /^a.toml:1:1: data_path = .* write the full path$/);
});

test('paths: data that an earlier version stored in a folder named ~ stay in use, with a warning', () => {
  mkdirSync(join(root, '~', 'earlier', 'journal'), { recursive: true });
  const { settings, warnings } = read('data_path = "~/earlier"');
  assert.equal(settings.data_path, join(root, '~', 'earlier'));
  assert.match(warnings, /is taken literally/);
});

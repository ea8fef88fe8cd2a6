import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { planMosquitto } from '../../../../src/launcher/ctl/import/mosquitto/mosquitto-plan.js';
import type { ImportPlan } from '../../../../src/launcher/ctl/import/plan.js';
import { faultOfSettings } from '../../../../src/launcher/ctl/import/settings-file.js';
import { SETTINGS_SCHEMA } from '../../../../src/settings/schema.js';
import { said } from '../../../clients/run-ctl.js';
import { type Files, findingsOf, folderWith, lines, passwordFile } from './folders.js';

const SAMPLE = {
  'mosquitto.conf': lines('listener 1883', 'password_file passwd', 'acl_file acl'),
  passwd: passwordFile({ jörg: 'one', ann: 'two' }),
  acl: lines('user jörg', 'topic read küche/#', 'pattern deny vault/%c'),
};
const BRIDGE = ['connection up', 'address remote.example', 'topic #', 'remote_username plant'];

function planOf(context: TestContext, files: Files): ImportPlan {
  return planMosquitto(folderWith(context, { ...SAMPLE, ...files }), 'default');
}

function sampleWith(...added: string[]): Files {
  return { 'mosquitto.conf': SAMPLE['mosquitto.conf'] + lines(...added) };
}

test('import mosquitto: other line ends, encodings and spacing give the same result', (context) => {
  const contents = ({ users, rules, settings }: ImportPlan): unknown => [users, rules, settings];
  const reference = planOf(context, {});
  assert.deepEqual([reference.users.size, reference.rules.size], [2, 3]);
  const forms: ((text: string) => string | Buffer)[] = [
    (text) => text.replaceAll('\n', '\r\n'),
    (text) => text.replaceAll('\n', '\r'),
    (text) => text.replaceAll(' ', '\t'),
    (text) => text.replaceAll(' ', '   ').replaceAll('\n', ' \t\n\n  '),
    (text) => `\ufeff${text.trimEnd()}`,
    (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
    (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
    (text) => Buffer.concat([Buffer.from('# für später\n', 'latin1'), Buffer.from(text)]),
  ];
  for (const form of forms) {
    const files = Object.fromEntries(Object.entries(SAMPLE).map(([name, text]) => [name, form(text)]));
    assert.deepEqual(contents(planOf(context, files)), contents(reference), String(form));
  }
});

test('import mosquitto: a file that cannot be read with certainty is refused with its line and the cause', (context) => {
  const cases: [Files, RegExp][] = [
    [{ acl: Buffer.from(SAMPLE.acl, 'latin1') }, /acl:1: the line is not UTF-8/],
    [{ passwd: Buffer.from(SAMPLE.passwd, 'latin1') }, /passwd:1: the line is not UTF-8/],
    [{ acl: Buffer.from(SAMPLE.acl, 'utf16le') }, /not UTF-8/],
    [{ acl: 'topic deny\u00a0vault' }, /acl:1: U\+00A0/],
    [{ acl: 'user ann\u00a0\n' }, /acl:1: U\+00A0/],
    [{ acl: 'topic read\tvault' }, /acl:1: Mosquitto reads the tab/],
    [{ acl: '\ntopic deny vault # private' }, /acl:2: .*no comment may follow/],
    [{ acl: 'topic reed a' }, /the access must be/],
    [{ acl: 'user $anonymous' }, /reserved/],
    [{ 'mosquitto.conf': 'acl_file missing' }, /missing: there is no such file/],
    [sampleWith('include_dir missing'), /missing: there is no such file/],
    [sampleWith('allow_anonymous no'), /conf:4: allow_anonymous must be one of/],
    [sampleWith('allow_anonymous=false'), /conf:4: the line does not begin with an option/],
    [sampleWith('acl_file acl'), /set twice/],
    [sampleWith('per_listener_settings true'), /must be set before password_file/],
    [sampleWith('topic #'), /must follow a connection/],
    [sampleWith('mount_point a/'), /no listener can be imported: mount_point/],
  ];
  for (const [files, message] of cases) assert.throws(() => planOf(context, files), message);
});

test('import mosquitto: each restriction that cannot be kept is reported as wider access', (context) => {
  assert.equal(findingsOf(planOf(context, {}), 'wider'), '');
  const cases: [Files, RegExp][] = [
    [sampleWith('auth_plugin security.so'), /plugin cannot be loaded/],
    [sampleWith('clientid_prefixes plant-'), /clientid_prefixes/],
    [sampleWith('psk_hint plant'), /without a pre-shared key/],
    [sampleWith('use_username_as_clientid true', 'listener 1884'), /choose what %c is/],
    [{ ...sampleWith('include_dir more'), 'more/a.conf': 'require_certificate true' }, /follows no listener/],
    [{ acl: 'topic deny a/${username}' }, /a denying rule is left out/],
  ];
  for (const [files, message] of cases) assert.match(findingsOf(planOf(context, files), 'wider'), message);
});

test('import mosquitto: a listener whose protection cannot be kept is left out or stays on loopback', (context) => {
  const first = ['per_listener_settings true', 'listener 1883', 'acl_file acl', 'bind_interface eth1'];
  const others = ['listener 1884', 'acl_file other', 'listener 1885', 'mount_point a/'];
  const plan = planOf(context, { 'mosquitto.conf': lines(...first, ...others), other: 'topic #' });
  const { tcp, ws, listeners } = SETTINGS_SCHEMA.parse(plan.settings).mqtt;
  assert.deepEqual([tcp.host, ws.enabled, listeners], ['127.0.0.1', false, []]);
  assert.match(findingsOf(plan, 'lost'), /own acl_file.*mount_point.*bind_interface/s);
  assert.doesNotMatch(findingsOf(plan, 'maps'), /allow publish/);
});

test('import mosquitto: limits keep their units, and a limit of 0 becomes the highest value', (context) => {
  const limits = ['max_queued_messages 0', 'max_keepalive 90', 'max_packet_size 100000000', 'persistent_client_expiration 2m', 'max_qos 1'];
  const { settings } = planOf(context, sampleWith(...limits, 'allow_anonymous true'));
  assert.equal(faultOfSettings(settings ?? {}), null);
  const { mqtt, auth, security } = SETTINGS_SCHEMA.parse(settings);
  assert.deepEqual(
    [mqtt.queue_messages_max, mqtt.keep_alive_max, mqtt.packet_bytes_max, mqtt.session_expiry_max, mqtt.qos_max],
    [2 ** 30, 90_000, 100_000_000, 60 * 86_400_000, 1],
  );
  assert.deepEqual([mqtt.tcp.host, security.profile, auth.anonymous, auth.listeners[0].anonymous], ['0.0.0.0', 'open', false, true]);
});

test('import mosquitto: absolute paths of another machine are found in the copy', (context) => {
  const plan = planOf(context, {
    'mosquitto.conf': 'include_dir /etc/mosquitto/conf.d',
    'conf.d/a.conf': lines('password_file /mosquitto/config/passwd', 'acl_file C:\\Program Files\\mosquitto\\acl'),
  });
  assert.deepEqual([plan.users.size, plan.rules.size, findingsOf(plan, 'differs').match(/is read from/g)?.length], [2, 3, 3]);
});

test('import mosquitto: a bridge that would lose its encryption or read the environment is left out', (context) => {
  for (const line of ['bridge_psk abcd', 'remote_password ${HOME}']) {
    const plan = planOf(context, sampleWith(...BRIDGE, line));
    assert.deepEqual(SETTINGS_SCHEMA.parse(plan.settings).mqtt.bridges, []);
    assert.match(findingsOf(plan, 'lost'), /bridge "up" is left out/);
  }
});

test('import mosquitto: a dry run needs no broker, writes nothing and prints no secret', async (context) => {
  const files = sampleWith(...BRIDGE, 'remote_password hunter22', 'local_password hunter22', 'plugin_opt_key hunter22');
  const dataPath = folderWith(context, { ...SAMPLE, ...files, passwd: `${SAMPLE.passwd}bob:hunter22\nhunter22\n` });
  const args = ['import', 'mosquitto', dataPath, '--dry-run', '--settings', join(dataPath, 'new.toml')];
  const text = await said({ dataPath }, ...args);
  assert.match(text, /^Maps .*bridge "up".*\nDiffers .*\nLost .*passwd:3: user "bob".*2 users, 3 rules.*no broker is running/s);
  assert.doesNotMatch(text + (await said({ dataPath }, ...args, '-o', 'json')), /hunter22|\$[67]\$/);
  assert.equal(existsSync(join(dataPath, 'new.toml')), false);
});

test('settings: unverified names are refused on a listener that refuses anonymous clients', () => {
  assert.equal(faultOfSettings({ auth: { chain: ['unverified-name'] } }), null);
  assert.match(faultOfSettings({ auth: { chain: ['unverified-name'], anonymous: false } }) ?? '', /accepts every client/);
});

test('import mosquitto: a bridge topic in quotes keeps its spaces', (context) => {
  const plan = planOf(context, sampleWith(...BRIDGE, 'topic "living  room/#" in 1 "" up/', 'topic "a b"'));
  assert.deepEqual(SETTINGS_SCHEMA.parse(plan.settings).mqtt.bridges[0].topics.slice(-2), [
    { direction: 'in', filter: 'living  room/#', qos: 1, local_prefix: '', remote_prefix: 'up/' },
    { direction: 'out', filter: 'a b', qos: 0, local_prefix: '', remote_prefix: '' },
  ]);
  assert.throws(() => planOf(context, sampleWith(...BRIDGE, 'topic "a b in')), /never closed/);
});

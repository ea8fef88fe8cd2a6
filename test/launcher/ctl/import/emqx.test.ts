import assert from 'node:assert/strict';
import { createHash, pbkdf2Sync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { hashSync } from 'bcryptjs';
import { verifyPassword } from '../../../../src/auth/passwords/verify.js';
import { BrokerError } from '../../../../src/base/errors.js';
import { parseStoredPassword } from '../../../../src/base/stored-password.js';
import { planEmqx } from '../../../../src/launcher/ctl/import/emqx/emqx-plan.js';
import { readExport } from '../../../../src/launcher/ctl/import/emqx/export-files.js';
import { globOfExpression } from '../../../../src/launcher/ctl/import/emqx/expressions.js';
import { parseHocon } from '../../../../src/launcher/ctl/import/emqx/hocon.js';
import { readTable } from '../../../../src/launcher/ctl/import/emqx/mnesia-backup.js';
import { planUsers } from '../../../../src/launcher/ctl/import/emqx/users.js';
import { ImportPlan, type PlannedUser, ruleText } from '../../../../src/launcher/ctl/import/plan.js';
import { EMQX_EXPORT, type Files, findingsOf, folderWith } from './folders.js';

const NOW_MS = Date.UTC(2025, 0, 1);
const UNPACKED = Object.fromEntries(await readExport(EMQX_EXPORT));

/** The folder is both the unpacked export and EMQX's configuration directory. */
function planOf(context: TestContext, files: Files): Promise<ImportPlan> {
  const folder = folderWith(context, { ...UNPACKED, 'cluster.hocon': '', 'emqx.conf': '', 'acl.conf': '', ...files });
  return planEmqx(folder, folder, 'default', NOW_MS);
}

function rulesOf(plan: ImportPlan): string[] {
  return [...plan.rules.values()].map(ruleText);
}

test('import emqx: an archive gives its users and current bans, and the report names the rest without secrets', async () => {
  const plan = await planEmqx(EMQX_EXPORT, null, 'default', NOW_MS);
  assert.deepEqual([...plan.users.keys()].sort(), ['ann', 'eve', 'jörg', 'root', 'sam']);
  assert.deepEqual([...plan.bans].map(([key, { untilMs }]) => `${key} ${untilMs}`).sort(), [
    'address 2001:db8:0:0:0:0:0:1 4102444800000',
    'address 203.0.113.0/24 0',
    'client noisy 0',
    'client-pattern test-* 0',
    'user eve 0',
  ]);
  assert.match(findingsOf(plan, 'lost'), /"jwt".*"stomp:global".*rule 2 of user "ann".*several conditions/s);
  assert.match(findingsOf(plan, 'wider'), /^emqx_banned_rules: a ban is left out: username_re .*$/);
  assert.doesNotMatch(JSON.stringify(plan.findings), /secret of|[\w+/]{30}/);
});

test('import emqx: each hash algorithm accepts the old password and no other', () => {
  const userOf = (algorithm: string, hash: string): PlannedUser | undefined => {
    const plan = new ImportPlan('EMQX', 'default');
    const config = `authentication {backend = built_in_database, mechanism = password_based, password_hash_algorithm {${algorithm}}}`;
    const row = [{ tuple: ['mqtt:global', Buffer.from('ann')] }, Buffer.from(hash), Buffer.from('ab12'), 'false'];
    planUsers(plan, parseHocon(config, 'test'), (table) => (table === 'emqx_authn_mnesia' ? [row] : []));
    return plan.users.get('ann');
  };
  const cases = [
    ['name = bcrypt', hashSync('päss', 4)],
    ['', createHash('sha256').update('ab12päss').digest('hex').toUpperCase()],
  ];
  const digestOf = (name: string): string => (name === 'sha' ? 'sha1' : name);
  for (const name of ['md5', 'sha', 'sha256', 'sha512'])
    for (const [position, text] of Object.entries({ prefix: 'ab12päss', suffix: 'pässab12', disable: 'päss' }))
      cases.push([`name = ${name}, salt_position = ${position}`, createHash(digestOf(name)).update(text).digest('hex')]);
  for (const name of ['sha', 'sha224', 'sha256', 'sha384', 'sha512'])
    cases.push([`name = pbkdf2, mac_fun = ${name}, iterations = 7`, pbkdf2Sync('päss', 'ab12', 7, 24, digestOf(name)).toString('hex')]);
  for (const [algorithm, hash] of cases) {
    const stored = parseStoredPassword(userOf(algorithm, hash)?.passwordHash ?? '');
    assert.ok(stored !== null, algorithm);
    assert.deepEqual([verifyPassword(stored, Buffer.from('päss')), verifyPassword(stored, Buffer.from('pass'))], [true, false], algorithm);
  }
  assert.equal(userOf('name = plain, salt_position = suffix', 'pässab12')?.password, 'päss');
  assert.equal(userOf('name = plain, salt_position = prefix', 'pässab12'), undefined);
  assert.equal(userOf('name = sha256', 'abcd'), undefined);
});

test('import emqx: no_match follows the precedence of the files and the default of the version', async (context) => {
  const [allow, deny] = ['authorization.no_match = allow', 'authorization { no_match: "deny" } // closed'];
  const cases: [Files, string][] = [
    [{}, 'allow'],
    [{ 'META.hocon': 'version = "6.0.0"' }, 'deny'],
    [{ 'base.hocon': deny }, 'deny'],
    [{ 'base.hocon': deny, 'cluster.hocon': allow }, 'allow'],
    [{ 'cluster.hocon': allow, 'emqx.conf': Buffer.from(`\ufeff# closed\r${deny}\r\n`, 'utf16le') }, 'deny'],
  ];
  for (const [files, permission] of cases)
    assert.deepEqual(rulesOf(await planOf(context, files)), [`${permission} publish and subscribe on "#" for all clients`]);
});

test('import emqx: a rule that cannot be expressed is lost if it allows, and wider access if it denies', async (context) => {
  const rest = [
    'all, publish, ["$delayed/#"]',
    '{zone, "a"}, all, ["a"]',
    '{clientid, {re, "^a"}}, all, ["a"]',
    'all, all, ["${cert_common_name}"]',
    '{ipaddr, "x"}, all, ["a"]',
  ];
  for (const text of rest) {
    const plan = await planOf(context, { 'acl.conf': `{allow, ${text}}.\n{deny, ${text}}.` });
    assert.equal(plan.rules.size, 1);
    assert.match(findingsOf(plan, 'lost'), /acl.conf:1: an allowing rule is left out/);
    assert.match(findingsOf(plan, 'wider'), /acl.conf:2: a denying rule is left out/);
  }
  const cases: [Files, RegExp][] = [
    [{ 'acl.conf': '{deny, all, subscribe, [{eq, "#"}]}.' }, /exactly "#" is no longer refused/],
    [{ 'emqx.conf': 'authorization.sources = [{type = mysql}]' }, /"mysql" is not imported/],
    [{ 'emqx.conf': 'listeners.tcp.default.mountpoint = "${username}/"' }, /default.mountpoint/],
    [{ 'emqx.conf': 'authentication = [{backend = built_in_database, user_id_type = clientid}]' }, /can use any identifier/],
  ];
  for (const [files, message] of cases) assert.match(findingsOf(await planOf(context, files), 'wider'), message);
});

test('import emqx: a denial of everything also holds against a later rule for $SYS', async (context) => {
  const plan = await planOf(context, { 'acl.conf': '{deny, {user, <<"eve">>}, all, all}. {allow, all, subscribe, ["$SYS/brokers"]}.' });
  assert.equal(rulesOf(plan)[1], 'deny publish and subscribe on "$SYS/#" for user "eve"');
});

test('import emqx: only simple regular expressions become patterns', () => {
  const expressions = ['^a$', 'a', '^a.*', 'a\\.b.$', '^a.+b\\$', 'a|b', 'a*', '\\d', 'a\\*', '(?i)a'];
  assert.deepEqual(expressions.map(globOfExpression), ['a', '*a*', 'a*', '*a.b?', 'a?*b$*', null, null, null, null, null]);
});

test('import emqx: damaged or incomplete input is refused with its place', async (context) => {
  const cases: [Files, RegExp][] = [
    [{ 'acl.conf': '\n{deny, all}' }, /acl.conf:2: expected a full stop/],
    [{ 'acl.conf': '{deny, all, all, [“a”]}.' }, /U\+201C/],
    [{ 'acl.conf': Buffer.from('{deny, all, all, ["ü"]}.', 'latin1') }, /acl.conf:1: the line is not UTF-8/],
    [{ 'acl.conf': '['.repeat(100_000) }, /less deeply nested/],
    [{ 'emqx.conf': 'include "more.conf"' }, /emqx.conf:1: include is not supported/],
    [{ 'emqx.conf': 'a { b = 1' }, /but the file ends/],
    [{ 'mnesia/emqx_acl': UNPACKED['mnesia/emqx_acl'].subarray(0, -1) }, /emqx_acl: the table is damaged near byte \d+/],
  ];
  for (const [files, message] of cases) await assert.rejects(planOf(context, files), message);
  const archive = readFileSync(EMQX_EXPORT);
  const folder = folderWith(context, {
    ...UNPACKED,
    'cluster.hocon': '',
    zip: archive.subarray(0, 900),
    tar: gunzipSync(archive).subarray(0, 1024),
    header: gunzipSync(archive).fill('x', 0, 8),
    json: '{}',
  });
  const messages = {
    zip: /damaged or incomplete/,
    tar: /not a complete tar archive/,
    header: /the archive is damaged/,
    json: /EMQX 4/,
    '.': /does not contain acl.conf/,
  };
  for (const [name, message] of Object.entries(messages))
    await assert.rejects(planEmqx(join(folder, name), null, 'default', NOW_MS), message);
});

test('import emqx: no changed byte of a table crashes the reader', () => {
  const table = UNPACKED['mnesia/emqx_acl'];
  for (let at = 0; at < table.length; at += 1) {
    try {
      assert.equal(readTable(Buffer.from(table).fill(0xff, at, at + 1), 'table').length >= 3, true);
    } catch (error) {
      assert.ok(error instanceof BrokerError, `byte ${at}: ${error}`);
    }
  }
});

test('import emqx: the rules of the rule engine are named with the way to move them', async (context) => {
  const plan = await planOf(context, { 'emqx.conf': 'rule_engine.rules.hot.sql = "SELECT * FROM t"' });
  assert.match(findingsOf(plan, 'lost'), /these rules are not imported: hot; .*robust-ctl rule test/);
});

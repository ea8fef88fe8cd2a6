import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { runCtl } from '../../../../src/launcher/ctl/run.js';
import { checkLane, lanesOnDisk } from '../../../../src/runtime/core/data-directory/journal-check.js';
import { saveBackup } from '../../../../src/runtime/operations/backup/save-backup.js';
import { type Ended, read, run, said } from '../../../clients/run-ctl.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { remoteOptions, WITH_HTTPS } from '../../../harness/remote-ctl.js';
import { ROOT } from '../../../source-files.js';

/* The tests build on each other: the first one gives both brokers the state of everything.yaml. */

const EVERYTHING = readFileSync(join(ROOT, 'test/launcher/ctl/state/everything.yaml'), 'utf8');
const EMPTY = 'version: 1\ntenants:\n  default: {}\n';
/** More than one page of a list, and more than one request of a rehearsal. */
const MANY = Number(process.env['STATE_ENTRIES'] ?? 1010);

const first = new BrokerProcess({ disk: tmpdir(), settings: WITH_HTTPS });
const second = new BrokerProcess({ disk: tmpdir(), settings: ['streams=[{"name": "fixed"}]'] });
const webhook = createServer((_request, response) => response.end());
const webhookHost = (): string => `127.0.0.1:${(webhook.address() as AddressInfo).port}`;

before(async () => {
  await Promise.all([first.start(), second.start(), once(webhook.listen(0, '127.0.0.1'), 'listening')]);
  Object.assign(process.env, {
    RMQ_PASSWORD_ANN: 'hidden-1',
    RMQ_SECRET_GATEWAY: 'hidden-2-0123456789abcdef',
    RMQ_SINK_HOOK__PASSWORD: 'hidden-3',
    RMQ_SINK_HOOK__URL: `http://bot@${webhookHost()}/hidden-4`,
  });
});
after(() => Promise.all([first.dispose(), second.dispose(), webhook.close()]));

function fileWith(content: string | Buffer, name = 'state.yaml'): string {
  writeFileSync(join(first.dataPath, name), content);
  return join(first.dataPath, name);
}

function edited(...pairs: readonly (readonly [string | RegExp, string])[]): string {
  return pairs.reduce((text, [from, to]) => {
    assert.notEqual(text.replace(from, to), text, String(from));
    return text.replace(from, to);
  }, EVERYTHING);
}

const exported = (broker: BrokerProcess): Promise<string> => said(broker, 'state', 'export');
const apply = (broker: BrokerProcess, text: string, ...flags: string[]): Promise<string> =>
  said(broker, 'state', 'apply', fileWith(text), ...flags);

/** Applies a file over HTTPS at a terminal, where `meanwhile` happens before the person answers yes. */
async function applyAfter(meanwhile: () => Promise<unknown>, text: string): Promise<Omit<Ended, 'out'>> {
  let err = '';
  const terminal = {
    out: async () => {},
    err: (more: string) => {
      err += more;
    },
    isInteractive: true,
    hasProgress: false,
    signal: new AbortController().signal,
    confirm: () => meanwhile().then(() => true),
    secret: async () => '',
  };
  const args = ['state', 'apply', fileWith(text), ...(await remoteOptions(first.dataPath, []))];
  return { code: await runCtl({ args, saveBackup, journal: { lanesOnDisk, checkLane }, terminal }), err };
}

test('state: export, apply to an empty broker and export again give the same file', async () => {
  const diff = await run(first, 'state', 'diff', fileWith(EVERYTHING));
  assert.equal(diff.code, 4, diff.err);
  assert.match(diff.out, /Warning: tenant "default" gets its first user.*\nWarning: .*first access rule for topics/);
  assert.equal(await exported(first), EMPTY);
  assert.doesNotMatch(await apply(first, EVERYTHING, '--yes'), /hidden/);
  assert.equal(await exported(first), EVERYTHING);
  await apply(second, await exported(first), '--yes');
  assert.equal(await exported(second), EVERYTHING);
});

test('state: a second apply writes nothing, and the audit log has no secret', async () => {
  const writes = async (): Promise<unknown> => {
    const log = await said(first, 'audit', 'tail', '-n', '1000', '-o', 'json');
    assert.doesNotMatch(log, /hidden/);
    return log.match(/-(?:put|create|update|change|declare|register|set|add)"/g) ?? assert.fail(log);
  };
  const known = await writes();
  assert.equal(await apply(first, EVERYTHING, '--prune'), 'No changes.\n');
  assert.deepEqual(await writes(), known);
});

test('state: the file means the same however it was saved', async () => {
  const crlf = EVERYTHING.replaceAll('\n', '\r\n');
  const variants = {
    crlf,
    cr: EVERYTHING.replaceAll('\n', '\r'),
    bom: `\ufeff${EVERYTHING}`,
    utf16le: Buffer.from(`\ufeff${crlf}`, 'utf16le'),
    utf16be: Buffer.from(`\ufeff${crlf}`, 'utf16le').swap16(),
    latin1Comment: Buffer.concat([Buffer.from('# Grüße\n', 'latin1'), Buffer.from(EVERYTHING)]),
    jsonWithTabs: JSON.stringify(await read(first, 'state', 'export'), null, '\t'),
    typed: edited(['"007"', '007'], ['"2048"', '2048'], ['30d', '720h'], ['device, reader', 'reader, device'], ['["C"]', '[ "C" ]']),
    time: edited(['2021-01-01T00:00:00.000Z', '2021-01-01 01:00+0100']),
    merged: edited(['history:\n        partitions: 1', 'history: &one\n        partitions: 1'], ['partitions: 4', '<<: *one\n        $&']),
  };
  for (const [name, content] of Object.entries(variants))
    assert.deepEqual(await run(first, 'state', 'diff', fileWith(content), '--prune'), { code: 0, out: 'No changes.\n', err: '' }, name);
  const refused = [
    [Buffer.from(EVERYTHING, 'latin1'), /state.yaml:4: .*Latin-1/],
    [Buffer.from(EVERYTHING, 'utf16le'), /not UTF-8/],
    [EVERYTHING.replaceAll('  ', '\t'), /state.yaml:3: .*with a tab/],
    [`\`\`\`yaml\n${EVERYTHING}`, /state.yaml:1: .*Markdown fence/],
    [EVERYTHING.replace(' ', '\u00a0'), /state.yaml:1: .*no-break space/],
    ['', /the file is empty/],
    ['version: 1\ntenants:\n', /state.yaml:2: tenants is missing or empty/],
  ] as const;
  for (const [content, cause] of refused) assert.match((await run(first, 'state', 'apply', fileWith(content), '--prune', '-y')).err, cause);
});

test('state: a bad file changes nothing, and the message names its line and no secret', async () => {
  const added = (section: string, line: string): [RegExp, string] => [
    new RegExp(`\n  default:.*?\n    ${section}:\n`, 's'),
    `$&      ${line} # here\n`,
  ];
  const cases: (readonly [string | RegExp, string, RegExp])[] = [
    ['retention_time: 30d', 'retention_tim: 30d # here', /did you mean retention_time/],
    ['retention_time: 30d', 'retention_time: 30 # here', /30 /],
    ['partitions: 4', 'partitions: 2 # here', /cannot be reduced/],
    ['storage: memory', 'storage: lmdb # here', /storage cannot be changed/],
    ['type: topic', 'type: fanout # here', /type cannot be changed/],
    ['filter: cmd/#', 'filter: # here', /needs quotes/],
    ['filter: cmd/#', 'filter: a/#/b # here', /filter/],
    ['read: ^jobs', 'read: ( # here', /regular expression/],
    ['"2048"', 'big # here', /max.message.bytes/],
    [`'"int"'`, `'"long"' # here`, /add a new version/],
    ['          3:', `          4: {type: avro, schema: '"string"'} # here\n$&`, /incompatible/],
    ['          3:', `          2: {type: avro, schema: '"long"'} # here\n$&`, /higher number/],
    ['format: single', 'formt: single # here', /formt/],
    ['format: single', 'signing_secret: hidden # here', /is a secret/],
    [...added('users', 'bob: {password: hidden}'), /must be a reference/],
    [...added('users', 'bob: {password: {env: RMQ_PASSWORD_BOB}}'), /RMQ_PASSWORD_BOB is not set/],
    [...added('users', 'bob: {password: {file: none.txt}}'), /no such file/],
    [...added('users', 'bob: {}\n      bob: {}'), /already defined in line/],
    [...added('schemas', 'bad: {versions: {1: {type: avro, schema: nonsense}}}'), /Invalid AVRO schema/],
    [...added('streams', 'bad: {schema_subject: none}'), /"none"/],
    [...added('streams', 'bad: {tier: behind}'), /storage.remote/],
    [...added('exchanges', 'bad: {type: round}'), /unknown exchange type/],
    [...added('exchanges', 'amq.direct: {}'), /built in/],
    [...added('queues', 'bad: {arguments: {x-message-ttl: soon}}'), /x-message-ttl/],
    [...added('bindings', '- {source: events, queue: none}'), /no queue 'none'/],
    [...added('policies', 'bad: {pattern: x, definition: {colour: red}}'), /colour/],
    [...added('sql_rules', 'bad: {sql: SELEKT 1}'), /SELECT/],
    [...added('sinks', 'bad: {url: "topic:x", rule: none}'), /"none" does not exist/],
    [...added('sinks', `bad: {url: "http://bot:hidden@${webhookHost()}/", rule: hot}`), /contains a password/],
    [...added('sinks', 'a: {url: "topic:b", filters: [a]}\n      b: {url: "topic:a", filters: [b]}'), /loop/],
    [...added('sources', 'bad: {url: "http:", secrets: {token: {secret: none}}}'), /does not exist/],
    [/ {6}events:\n.*\n([\s\S]*source: events)/, '$1 # here', /"events", which --prune would delete/],
  ];
  for (const [from, to, cause] of cases) {
    const text = edited(['Werk Köln', 'a valid change that comes first'], [from, to]);
    const line = text.split('\n').findIndex((one) => one.includes('# here')) + 1;
    const { code, out, err } = await run(first, 'state', 'apply', fileWith(text), '--prune', '--yes');
    assert.deepEqual([code, out], [1, ''], to);
    assert.match(err, new RegExp(`state.yaml:${line}: .*${cause.source}`));
    assert.doesNotMatch(err, /hidden/);
  }
  assert.equal(await exported(first), EVERYTHING);
  const fixed = await run(second, 'state', 'apply', fileWith(edited(added('streams', 'fixed: {partitions: 20}'))), '--yes');
  assert.match(fixed.err, /defined in the broker's settings file/);
});

test('state: secrets are compared by value, and only an exported variable may be unset', async () => {
  fileWith('hidden-1\r\n', 'ann.txt');
  const text = edited(['env: RMQ_PASSWORD_ANN', 'file: ann.txt']);
  assert.equal(await apply(first, text), 'No changes.\n');
  fileWith('hidden-5', 'ann.txt');
  delete process.env['RMQ_PASSWORD_ANN'];
  delete process.env['RMQ_SINK_HOOK__PASSWORD'];
  process.env['RMQ_SINK_HOOK__URL'] = `http://bot:hidden%2F6@${webhookHost()}/hidden-4`;
  assert.match(await apply(first, text, '--yes'), /^~ user "ann"\n.*\n~ sink "hook"\n +secrets.password.*\n\nWarning: .*old password/);
  assert.equal(await apply(first, text), 'No changes.\n');
  delete process.env['RMQ_SINK_HOOK__URL'];
  const kept = await run(first, 'state', 'diff', fileWith(EVERYTHING));
  assert.deepEqual([kept.code, kept.err], [0, 'Keeping 3 stored secrets whose variable is not set, such as RMQ_PASSWORD_ANN.\n']);
  assert.match((await run(first, 'state', 'diff', fileWith(edited(['_ANN', '_AN'])))).err, /RMQ_PASSWORD_AN is not set/);
});

test('state: updates arrive, and those that lose data need a confirmation', async () => {
  const text = edited(
    ['30d', '1d'],
    ['device, reader', 'device'],
    ['"2048"', '"4096"'],
    ['60000', '1000'],
    ['order: 10', 'order: 20'],
    ['AS temp', 'AS heat'],
    ['        options:\n          format: single\n', ''],
    ['rule: hot', 'paused: true\n        filters: [a/b]'],
    ['to_topic: sensors/pushed', 'to_stream: cache'],
    ['        compatibility: full\n', ''],
  );
  const refused = await run(second, 'state', 'apply', fileWith(text));
  assert.match(refused.out, /retention_time: "30d" -> "1d".*Warning: stream "readings": retention_time falls to 1d/s);
  assert.match(refused.err, /RMQ-1025/);
  assert.equal(await exported(second), EVERYTHING);
  await apply(second, text, '--yes');
  assert.equal(await exported(second), text);
});

test('state: only a confirmed --prune deletes, and it spares other tenants of a partial file and what the settings define', async () => {
  const known = await exported(second);
  assert.equal(await apply(second, EMPTY, '--yes'), 'No changes.\n');
  assert.equal(await apply(second, await said(second, 'state', 'export', '--tenant', 'acme'), '--prune'), 'No changes.\n');
  assert.match((await run(second, 'state', 'apply', fileWith(EMPTY), '--prune')).err, /RMQ-1025/);
  assert.equal(await exported(second), known);
  await apply(second, EMPTY, '--prune', '--yes');
  assert.deepEqual(
    Object.keys((await read(second, 'state', 'export')).tenants.default.schemas),
    ['unit'],
    'a deleted version refers to it',
  );
  await said(second, 'schema', 'delete', 'reading', '--permanent', '--yes');
  await apply(second, EMPTY, '--prune', '--yes');
  assert.deepEqual(Object.keys((await read(second, 'state', 'export')).tenants.default.access_rules), ['closed-topics']);
  await said(second, 'acl', 'delete', 'closed-topics', '--yes');
  assert.equal(await exported(second), EMPTY);
  assert.match(await said(second, 'stream', 'list'), /^fixed /m);
});

test('state: a change by somebody else stops a remote apply, which says what it has applied', async () => {
  const stale = await applyAfter(() => apply(first, edited(['30d', '40d']), '--yes'), edited(['30d', '1d']));
  assert.match(stale.err, /stream "readings" has changed meanwhile; nothing was applied/);
  const text = edited(['order.*', 'late.*'], ['AS temp', 'AS heat']);
  const failed = await applyAfter(() => said(first, 'amqp', 'queue', 'delete', 'orders', '--yes'), text);
  assert.equal(failed.code, 1);
  assert.match(
    failed.err,
    /Applied:\n {2}~ stream "readings"\nFailed.*\n {2}\+ binding.*\nNot applied:\n {2}~ SQL rule "hot"\nStopped.*line \d+/,
  );
  await apply(first, text);
  assert.equal(await exported(first), text);
});

test('state: awkward names and long lists survive the round trip', async () => {
  const names = ['__proto__', '<<', 'null', '1e3', '1_0', '0o7', 'a: b', '#', ' x ', '“q”', 'é', '*', '~', '2020-01-01'];
  const numbers = Array.from({ length: MANY }, (_, index) => index);
  const tenant = {
    users: Object.fromEntries(names.map((name) => [name, { comment: `${name}\n ${name}\r\n` }])),
    access_rules: Object.fromEntries(numbers.map((number) => [number, { permission: 'allow', filter: `a/${number}` }])),
    queues: { q: {} },
    bindings: numbers.map((number) => ({ source: 'amq.direct', queue: 'q', routing_key: String(number).padStart(7, '0') })),
  };
  await apply(second, JSON.stringify({ version: 1, tenants: { 'a*': tenant } }));
  assert.deepEqual((await read(second, 'state', 'export', '--tenant', 'a*')).tenants, { 'a*': tenant });
  assert.equal(await apply(second, await exported(second), '--prune'), 'No changes.\n');
});

test('state: an overlap without a priority changes nothing, and lowering an exported priority needs a confirmation', async (context) => {
  const broker = await BrokerProcess.start(context);
  const withPriority = (field: string): string =>
    `version: 1\ntenants:\n  default:\n    streams:\n      safety: { filters: [plant/+/alarm], retention_time: 365d${field} }\n      readings: { filters: [plant/#] }\n`;
  assert.match((await run(broker, 'state', 'apply', fileWith(withPriority('')), '--yes')).err, /overlaps .* give a higher priority/);
  assert.doesNotMatch(await exported(broker), /safety|readings/);
  assert.doesNotMatch(await apply(broker, withPriority(', priority: 2')), /Warning/);
  assert.match(await exported(broker), /priority: 2/);
  const refused = await run(broker, 'state', 'apply', fileWith(withPriority(', priority: -1')));
  assert.match(refused.out, /Warning: tenant "default": .* of stream "safety" is hidden by .* of stream "readings"/);
  assert.match(refused.out, /move from stream "safety" to stream "readings"/);
  assert.match(refused.err, /--yes/);
  assert.match(await exported(broker), /priority: 2/);
});

test('state: many users with their tags and permissions are created and pruned in a few requests', async (context) => {
  const broker = await BrokerProcess.start(context);
  const names = Array.from({ length: MANY }, (_, index) => `meter-${index}`);
  const users = Object.fromEntries(names.map((name) => [name, { comment: name, amqp_tags: ['monitoring'] }]));
  const permissions = names.map((user) => ({ user, configure: '', write: user, read: '' }));
  await apply(broker, JSON.stringify({ version: 1, tenants: { default: { users, permissions } } }), '--yes');
  const { tenants } = await read(broker, 'state', 'export');
  assert.deepEqual([tenants.default.users, tenants.default.permissions.length], [users, MANY]);
  await apply(broker, EMPTY, '--prune', '--yes');
  assert.doesNotMatch(await exported(broker), /meter-/);
  const folder = join(broker.dataPath, 'audit');
  const audit = readdirSync(folder)
    .map((name) => readFileSync(join(folder, name), 'utf8'))
    .join('');
  assert.doesNotMatch(audit, /\(\d+ more\)/);
  assert.match(audit, /state-users-put/);
  assert.doesNotMatch(audit, /mqtt-user-put|mqtt-user-delete/);
});

test('state: a refused user of a batch is named and gets no tags, and one that is gone already needs no deletion', async (context) => {
  const broker = await BrokerProcess.start(context);
  const put = (ask: object) =>
    broker.ask({ verb: 'ask', question: 'state-users-put', ask }) as Promise<{ refusal?: Record<string, unknown> }>;
  const created = (...names: string[]) => names.map((name) => ({ name, when: 'create' }));
  assert.deepEqual(await put({ users: created('bob') }), {});
  const { refusal } = await put({ users: created('ann', 'bob'), tags: [{ name: 'bob', tags: ['administrator'] }] });
  assert.deepEqual([refusal?.list, refusal?.index], ['users', 1]);
  assert.match(String(refusal?.message), /user "bob" already exists/);
  assert.doesNotMatch(await exported(broker), /administrator/);
  assert.deepEqual(await put({ deletedUsers: ['nobody', 'ann', 'bob'].map((name) => ({ name })) }), {});
  assert.doesNotMatch(await exported(broker), /\b(?:ann|bob)\b/);
});

import assert from 'node:assert/strict';
import { createHash, pbkdf2Sync } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import mqtt from 'mqtt';
import { whyUnsupported } from '../../src/base/stored-password.js';
import { ScramClient } from '../auth/scram/scram-client.js';
import { read, run, said } from '../clients/run-ctl.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { eventually } from '../resilience/deadline.js';

const broker = new BrokerProcess({ settings: ['runtime.shards=3', 'auth.anonymous=false'] });
before(() => broker.start());
after(() => broker.dispose());

/** Made by `htpasswd -nbB -C 5` for the password "geheim". */
const BCRYPT = '$2y$05$AlbRu/qvwc1MY4OdykRTSu9i9QOgHMg.LJxdFtqzP1glV7tnq/FYi';

function mosquittoHash(password: string): string {
  const salt = Buffer.from('twelve bytes');
  return `$7$101$${salt.toString('base64')}$${pbkdf2Sync(password, salt, 101, 64, 'sha512').toString('base64')}`;
}

function fileWith(...lines: string[]): string {
  const path = join(broker.dataPath, 'passwords.txt');
  writeFileSync(path, lines.join('\r\n'));
  return path;
}

function connect(username: string, password: string, options: mqtt.IClientOptions = {}): Promise<mqtt.MqttClient> {
  const url = `mqtt://127.0.0.1:${broker.portOf('mqtt.tcp')}`;
  return mqtt.connectAsync(url, { username, password, protocolVersion: 5, reconnectPeriod: 0, ...options });
}

async function logsIn(username: string, password: string, options: mqtt.IClientOptions = {}): Promise<boolean> {
  const client = await connect(username, password, options).catch(() => null);
  await client?.endAsync();
  return client !== null;
}

test('user import: users keep their passwords, and each line that cannot be imported is named with its cause', async () => {
  const many = Array.from({ length: 40 }, (_, at) => `device-${at}:${mosquittoHash(`secret ${at}`)}`);
  const file = fileWith('# users', `ann:${BCRYPT}`, 'old:$apr1$salt$0123456789abcdefghijkl', 'no colon', 'plain:hunter22', ...many);
  const { code, out, err } = await run(broker, 'user', 'import', file);
  assert.equal(code, 1);
  assert.match(out, /^imported 41 users, 3 lines failed\. This is the first user .*without credentials are refused, as before\n$/);
  assert.match(err, /^line 3 \(old\): .*MD5 .*htpasswd -B.*\nline 4: expected user:hash\nline 5 \(plain\): .*mosquitto_passwd -U/);
  assert.doesNotMatch(err, /hunter22/);
  await eventually('the last user can log in', () => logsIn('device-39', 'secret 39'));
  assert.deepEqual([await logsIn('ann', 'geheim'), await logsIn('ann', 'wrong'), await logsIn('old', '')], [true, false, false]);
  const audit = join(broker.dataPath, 'audit');
  for (const name of readdirSync(audit)) assert.doesNotMatch(readFileSync(join(audit, name), 'utf8'), /hunter22|\$2y\$|\$7\$/);
});

test('user import: an existing user is skipped, unless --replace is given', async () => {
  await said(broker, 'user', 'import', fileWith(`bob:${BCRYPT}`));
  await said(broker, 'user', 'superuser', 'bob', 'yes');
  const file = fileWith(`bob:${mosquittoHash('second')}`);
  assert.equal(await said(broker, 'user', 'import', file), 'imported 0 users, skipped 1 existing user\n');
  assert.equal((await read(broker, 'user', 'import', file, '--replace')).imported, 1);
  await eventually('the new password works', () => logsIn('bob', 'second'));
  assert.equal((await read(broker, 'user', 'list', '--prefix', 'bob')).items[0].isSuperuser, true);
  assert.match((await run(broker, 'user', 'import', file, '--tenant', 'nowhere')).err, /^RMQ-1023 .*tenant "nowhere" does not exist/);
});

test('user list: --prefix selects names in all tenants', async () => {
  await said(broker, 'tenant', 'set', 'zone');
  for (const tenant of ['default', 'zone'])
    await said(broker, 'user', 'import', fileWith(`zo-1:${BCRYPT}`, `y:${BCRYPT}`), '--tenant', tenant);
  assert.match(await said(broker, 'user', 'list', '--prefix', 'zo'), /^USER .*\nzo-1 +default .*\nzo-1 +zone .*\n$/);
});

test('user show: finds only the exact name', async () => {
  await said(broker, 'user', 'add', 'shown-2', '--no-password');
  assert.match((await run(broker, 'user', 'show', 'shown')).err, /RMQ-1023.*user "shown"/);
  await said(broker, 'user', 'add', 'shown', '--no-password', '--role', 'sensors');
  assert.match(await said(broker, 'user', 'show', 'shown'), /shown\n.*sensors/s);
});

test('password hashes: the reason for refusing one names its format', () => {
  assert.match(whyUnsupported('{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g='), /SHA-1/);
  assert.match(whyUnsupported('$5$salt$hash'), /crypt\(3\)/);
  assert.match(whyUnsupported(BCRYPT.replace('$05$', '$31$')), /cost is above the limit/);
});

test('password rotation: a second user works beside the first, and gets a client id once its session is deleted', async () => {
  await said(broker, 'user', 'import', fileWith(`app-1:${mosquittoHash('old')}`, `app-2:${mosquittoHash('new')}`));
  const persistent = { clientId: 'rotated', clean: false, properties: { sessionExpiryInterval: 600 } };
  await eventually('the first user has a session', () => logsIn('app-1', 'old', persistent));
  await eventually('the second user can log in', () => logsIn('app-2', 'new'));
  assert.equal(await logsIn('app-2', 'new', persistent), false, 'only its own user resumes a session');
  await said(broker, 'session', 'delete', 'rotated', '--yes');
  await eventually('the client id is free', () => logsIn('app-2', 'new', persistent));
});

test('tenant delete: the refusal counts what the tenant has, and names the flag that deletes it', async () => {
  await said(broker, 'tenant', 'set', 'acme');
  await said(broker, 'user', 'import', fileWith(`eve:${BCRYPT}`), '--tenant', 'acme');
  await said(broker, 'stream', 'create', 'orders', '--tenant', 'acme', '--partitions', '1');
  const { err } = await run(broker, 'tenant', 'delete', 'acme', '--yes');
  assert.match(err, /the tenant still has 1 user and 1 stream\)\. Use --with-everything to delete them too/);
});

test('user import: CSV files give passwords or salted hashes, and their faults name the format', async () => {
  const lines = [
    '\ufeffuser_id,password,is_superuser',
    'csv-1,"a,""b"": ",TRUE',
    'csv-2,"hunter22,0',
    'csv-3,,0',
    `csv-4,${BCRYPT},0`,
    'csv-5,a\x07,0',
  ];
  const { out, err } = await run(broker, 'user', 'import', fileWith(...lines));
  assert.match(out, /^imported 1 user, 4 lines failed/, err);
  assert.match(err, /^line 3: expected 3 CSV fields.*\nline 4 \(csv-3\): .*empty\nline 5 \(csv-4\): .*password_hash\nline 6 /);
  assert.match(JSON.stringify(await read(broker, 'user', 'list', '--prefix', 'csv-1')), /"isSuperuser":true/);
  assert.match((await run(broker, 'user', 'import', fileWith('ann,hunter22'))).err, /^line 1: a CSV file needs a header/);

  const hashed = fileWith('Username;password_hash;salt', `csv-6;${createHash('sha256').update('secretNaCl').digest('hex')};NaCl`);
  assert.match((await run(broker, 'user', 'import', hashed)).err, /needs --hash/);
  await said(broker, 'user', 'import', hashed, '--hash', 'sha256', '--salt-position', 'suffix');
  await eventually('both users can log in', async () => (await logsIn('csv-1', 'a,"b": ')) && logsIn('csv-6', 'secret'));
});

test('user import: files from spreadsheets are taken, and a refusal names its cause', async () => {
  await said(broker, 'user', 'import', fileWith('sep=;', 'user_id;password;', 'sheet-1; a,b"c ;'));
  await said(broker, 'user', 'import', fileWith('user_id\tsalt\tpassword\t\t', 'sheet-2\t\tsecret\t\t'));
  await eventually('both users can log in', async () => (await logsIn('sheet-1', 'a,b"c')) && logsIn('sheet-2', 'secret'));
  for (const [lines, fault] of [
    [['user_id,password,Location', 'meter,hunter22,cellar'], /^line 1: the header has unknown columns: "location"/],
    [['user_id,username,password', 'a,b,hunter22'], /^line 1: the header has more than one column for the name/],
    [['user_id,password,password_hash', 'a,hunter22,'], /^line 1: the header has both password and password_hash/],
    [['user_id,password,', 'a,hunter22,disabled'], /^line 2: a column without a name has a value/],
    [['user_id,password'], /^line 1: the file has a header, but no users/],
    [['# nobody'], /^line 1: the file has no users/],
    [['[', '  {"user_id": "a", "password": "hunter22"}', ']'], /^line 1: the file is JSON/],
    [['user_id,password', 'twice,hunter22', 'twice,hunter22'], /^line 2 \(twice\): line 3 has the same name/],
  ] as const) {
    const { code, err } = await run(broker, 'user', 'import', fileWith(...lines));
    assert.match(err, fault);
    assert.doesNotMatch(err, /hunter22/);
    assert.equal(code, 1);
  }
});

test('verbs: create refuses an existing object, and update a missing one', async () => {
  const file = fileWith('a long password');
  for (const line of [
    'tenant VERB plant',
    `secret VERB db --file ${file}`,
    `secret VERB db --file ${file} --tenant plant`,
    'amqp vhost VERB shop',
    `amqp user VERB clerk --password-file ${file}`,
    'amqp permission VERB shop clerk .* .* .*',
    'amqp topic-permission VERB shop clerk amq.topic .* .*',
    ...['', ' --operator', ' --vhost shop'].map((flag) => `amqp policy VERB cap ^a {"max-length":5} --apply-to queues${flag}`),
  ]) {
    const wordsOf = (verb: string) => line.replace('VERB', verb).split(' ');
    assert.match((await run(broker, ...wordsOf('update'))).err, /nothing to update/, line);
    await said(broker, ...wordsOf('create'));
    assert.match((await run(broker, ...wordsOf('create'))).err, /exists already/, line);
    await said(broker, ...wordsOf('update'));
  }
});

/** Logs in with MQTT 5's enhanced authentication. */
async function logsInByScram(name: string, password: string): Promise<boolean> {
  const scram = new ScramClient('SCRAM-SHA-512', name, password);
  const properties = { authenticationMethod: 'SCRAM-SHA-512', authenticationData: Buffer.from(scram.first) };
  const client = mqtt.connect(`mqtt://127.0.0.1:${broker.portOf('mqtt.tcp')}`, { protocolVersion: 5, reconnectPeriod: 0, properties });
  client.handleAuth = (packet, done) => {
    const authenticationData = Buffer.from(scram.final(String(packet.properties?.authenticationData)));
    done(undefined, { cmd: 'auth', reasonCode: 0x18, properties: { ...properties, authenticationData } });
  };
  const isIn = await new Promise<boolean>((resolve) => client.on('connect', () => resolve(true)).on('error', () => resolve(false)));
  await client.endAsync(true);
  return isIn;
}

test('user passwd --keep-old: both passwords work, plain and by SCRAM, until the old one is ended', async () => {
  const passwd = (password: string, ...flags: string[]): Promise<string> =>
    said(broker, 'user', 'passwd', 'fleet', '--password-file', fileWith(password), ...flags);
  const outcomes = async (password: string): Promise<boolean[]> => [
    await logsIn('fleet', password),
    await logsInByScram('fleet', password),
  ];
  await said(broker, 'user', 'add', 'fleet', '--password-file', fileWith('first'));
  const early = await connect('fleet', 'first');
  assert.match(await passwd('second', '--keep-old', '1h'), /The old password is accepted until \d{4}-/);
  await passwd('second', '--keep-old', '1h'); // A repeated request must not make the new password the old one.
  await said(broker, 'user', 'update', 'fleet', '--role', 'sensors');
  assert.deepEqual(
    [await outcomes('first'), await outcomes('second'), await outcomes('third')],
    [
      [true, true],
      [true, true],
      [false, false],
    ],
  );
  const shown = await read(broker, 'user', 'show', 'fleet');
  assert.ok(Math.abs(shown.oldPasswordUntilMs - Date.now() - 3_600_000) < 600_000);
  assert.doesNotMatch(JSON.stringify(shown), /argon2|SCRAM/);
  assert.match(await said(broker, 'user', 'list', '--prefix', 'fleet'), /yes, old until /);
  const late = await connect('fleet', 'second');
  await early.publishAsync('still/here', '', { qos: 1 });

  const closed = once(early.stream, 'close');
  await said(broker, 'user', 'update', 'fleet', '--keep-old', '0');
  await closed;
  assert.deepEqual(
    [await outcomes('first'), await outcomes('second')],
    [
      [false, false],
      [true, true],
    ],
  );
  await late.publishAsync('still/here', '', { qos: 1 });
  assert.match((await run(broker, 'user', 'update', 'fleet', '--keep-old', '1h')).err, /has no old password/);

  const expired = once(late.stream, 'close');
  await passwd('third', '--keep-old', '1s');
  await expired;
  assert.deepEqual(
    [await outcomes('second'), await outcomes('third')],
    [
      [false, false],
      [true, true],
    ],
  );
  assert.equal((await read(broker, 'user', 'show', 'fleet')).oldPasswordUntilMs, undefined);
  const audit = join(broker.dataPath, 'audit');
  for (const name of readdirSync(audit)) assert.doesNotMatch(readFileSync(join(audit, name), 'utf8'), /argon2|SCRAM-SHA-\d+\$/);
});

test('user import: thousands of users go in batches, and a malformed line fails alone', async () => {
  const hash = mosquittoHash('secret');
  const lines = Array.from({ length: 2500 }, (_, at) => `batch-${at}:${hash}`);
  const report = await run(broker, 'user', 'import', fileWith(...lines, `${'n'.repeat(300)}:${hash}`));
  assert.equal(report.out, 'imported 2,500 users, 1 line failed\n');
  assert.match(report.err, /^line 2501 /);
  assert.deepEqual([await logsIn('batch-0', 'secret'), await logsIn('batch-2499', 'secret')], [true, true]);
  assert.equal((await read(broker, 'user', 'import', fileWith(...lines))).skipped, 2500);
});

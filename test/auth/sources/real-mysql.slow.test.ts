import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { makeCredentials } from '../../../src/auth/passwords/credentials.js';
import { AUTH_SOURCE_SCHEMA } from '../../../src/settings/auth-source-schema.js';
import { freePort } from '../../harness/free-port.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { eventually } from '../../resilience/deadline.js';
import {
  certificateFor,
  directoryFor,
  factsOf,
  identityOf,
  loginsByTls,
  openGuarded,
  outcomeOf,
  programPath,
  startServer,
  VERIFIED,
} from './real-server.js';

skipFileIf(withoutOpenssl());

const mariadbd = programPath('mariadbd');

test('a real MariaDB lets in, refuses and gives rules', { skip: mariadbd === '' && 'mariadb-server is not installed' }, async (context) => {
  const directory = directoryFor(context);
  const data = join(directory, 'data');
  const user = process.getuid?.() === 0 ? ['--user=root'] : [];
  const plain = ['--no-defaults', `--datadir=${data}`, ...user];
  execFileSync(programPath('mariadb-install-db'), [...plain, '--auth-root-authentication-method=normal', '--skip-test-db'], {
    stdio: 'ignore',
  });
  const port = await freePort();
  const socket = join(directory, 's');
  const { cert, key, ca } = certificateFor(context);
  const child = await startServer(
    context,
    mariadbd,
    [
      ...plain,
      `--port=${port}`,
      '--bind-address=127.0.0.1',
      `--socket=${socket}`,
      `--pid-file=${join(directory, 'pid')}`,
      '--skip-networking=0',
      ...[`--ssl-cert=${cert}`, `--ssl-key=${key}`, `--ssl-ca=${ca}`],
    ],
    port,
  );

  const admin = await createConnection({ socketPath: socket, user: 'root', multipleStatements: true });
  admin.on('error', () => {}); // It is killed below.
  await admin.query(`CREATE DATABASE mqtt; CREATE USER 'broker'@'127.0.0.1' IDENTIFIED BY 'pw'; GRANT ALL ON mqtt.* TO 'broker'@'127.0.0.1'; USE mqtt;
    CREATE TABLE users (name VARCHAR(255) PRIMARY KEY, password_hash VARCHAR(255), is_superuser BIT(1));
    CREATE TABLE rules (name VARCHAR(255), permission VARCHAR(8), action VARCHAR(16), topic TEXT, qos VARCHAR(8), retain BIT(1))`);
  const { passwordHash } = await makeCredentials('secret');
  await admin.execute('INSERT INTO users VALUES (?, ?, 1)', ['alice', passwordHash]);
  await admin.execute("INSERT INTO rules VALUES ('alice', 'allow', 'subscribe', 'a/#', '0,1', 0)");
  const at = { type: 'mysql', host: '127.0.0.1', port, user: 'broker', password: 'pw', database: 'mqtt' };
  const query = 'SELECT password_hash, is_superuser FROM users WHERE name = ${username}';
  const source = await openGuarded(context, {
    ...at,
    query,
    rules_query: 'SELECT permission, action, topic, qos, retain FROM rules WHERE name = ${username}',
  });

  assert.equal(await outcomeOf(source, 'alice', 'secret'), 'allowed');
  assert.equal(await outcomeOf(source, 'alice', 'wrong'), 'denied');
  assert.throws(() => AUTH_SOURCE_SCHEMA.parse({ name: 'x', ...at, query, tls: { enabled: true } }), /must be a host name with tls.verify/);
  assert.deepEqual(await loginsByTls(context, ca, (host, tls) => ({ ...at, query, host, tls })), VERIFIED);
  assert.equal(await outcomeOf(source, 'bob', 'secret'), 'ignored');
  for (const name of ['ALICE', 'alice ', 'álice'])
    assert.equal(await outcomeOf(source, name, 'secret'), 'ignored', `"${name}" is not alice`);
  const [[plan]] = await admin.execute<RowDataPacket[]>('EXPLAIN SELECT * FROM users WHERE name = CAST(? AS BINARY)', ['alice']);
  assert.equal(plan.key, 'PRIMARY', 'the exact comparison uses the index');
  assert.equal(await outcomeOf(source, "' OR '1' = '1", 'secret'), 'ignored', 'a name is a value');
  await admin.query('CREATE TABLE old (name VARCHAR(255) CHARACTER SET latin1, password_hash VARCHAR(255))');
  await admin.execute("INSERT INTO old VALUES ('alice', ?)", [passwordHash]);
  const old = await openGuarded(context, { ...at, query: 'SELECT password_hash FROM old WHERE name = ${clientid}' });
  const outcomeOfClient = async (clientId: string) => (await old.judge({ ...factsOf('alice', 'secret'), clientId })).kind;
  for (let i = 0; i < 10; i += 1) assert.equal(await outcomeOfClient(`😀${i}`), 'failed', 'it cannot be compared');
  assert.equal(await outcomeOfClient('alice'), 'account', 'and that is no matter of others');
  const grant = await source.recheck(identityOf('alice'));
  const [rule] = grant?.rules ?? [];
  assert.deepEqual([grant?.isSuperuser, rule.filter, rule.qos, rule.retain], [true, 'a/#', [0, 1], 'plain']);
  await admin.query("INSERT INTO rules VALUES ('alice', 'allow', 'subscribe', 'a/#/b', '', NULL)");
  assert.equal(await outcomeOf(source, 'alice', 'secret'), 'failed', 'a rule that is none lets nobody in');

  const slow = 'SELECT SLEEP(60) AS password_hash, ${username} AS name';
  const hasty = await openGuarded(context, { ...at, query: slow, timeout: 200, connections: 2 });
  for (let i = 0; i < 4; i += 1) assert.equal(await outcomeOf(hasty, `u${i}`, 'secret'), 'failed');
  const waiting = "SELECT id FROM information_schema.processlist WHERE user = 'broker' AND command <> 'Sleep'";
  await eventually('what was given up has ended', async () => (await admin.query<RowDataPacket[]>(waiting))[0].length === 0);

  await admin.query('DELETE FROM users');
  assert.equal(await source.recheck(identityOf('alice')), null);

  child.kill('SIGKILL');
  await new Promise((resolve) => child.once('exit', resolve));
  assert.equal(await outcomeOf(source, 'alice', 'secret'), 'failed');
});

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Db, MongoClient } from 'mongodb';
import type { MqttClient } from 'mqtt';
import { makeCredentials } from '../../../src/auth/passwords/credentials.js';
import { connectClient, disconnectOf, settle, startBroker, urlOf } from '../../clients/running-broker.js';
import { freePort } from '../../harness/free-port.js';
import { withoutOpenssl } from '../../harness/requirements.js';
import {
  certificateFor,
  directoryFor,
  identityOf,
  loginsByTls,
  openGuarded,
  outcomeOf,
  programPath,
  startServer,
  VERIFIED,
} from './real-server.js';

/* FerretDB speaks MongoDB's protocol in an implementation of its own, with SCRAM and TLS; MongoDB itself is in no registry. */

const ferretdb = programPath(process.env.FERRETDB ?? 'ferretdb');
const SKIP = ferretdb === '' && 'ferretdb is not installed; FERRETDB names the program';

/** Arguments for a server that keeps its data in a directory and knows the user `broker`. */
function argsFor(directory: string, port: number): string[] {
  return [
    ...['--handler=sqlite', `--sqlite-url=file:${directory}/`, `--state-dir=${directory}`, `--listen-addr=127.0.0.1:${port}`],
    ...['--debug-addr=-', '--telemetry=disable', '--log-level=ERROR', '--test-enable-new-auth'],
    ...['--setup-database=admin', '--setup-username=broker', '--setup-password=pw'],
  ];
}

async function openDatabase(context: TestContext, port: number): Promise<Db> {
  const client = new MongoClient(`mongodb://broker:pw@127.0.0.1:${port}/`);
  context.after(() => client.close());
  await client.connect();
  return client.db('mqtt');
}

test('a real server of documents lets in, refuses and gives rules', { skip: SKIP || withoutOpenssl() }, async (context) => {
  const port = await freePort();
  const tlsPort = await freePort();
  const { cert, key, ca } = certificateFor(context);
  const tls = [`--listen-tls=127.0.0.1:${tlsPort}`, `--listen-tls-cert-file=${cert}`, `--listen-tls-key-file=${key}`];
  const at = { type: 'mongodb', url: `mongodb://broker:pw@127.0.0.1:${port}/`, database: 'mqtt', collection: 'users' };
  const source = await openGuarded(context, { ...at, rules_collection: 'rules' });
  assert.equal(await outcomeOf(source, 'alice', 'secret'), 'failed', 'it is asked before the server is there');
  const child = await startServer(context, ferretdb, [...argsFor(directoryFor(context), port), ...tls], port);
  const database = await openDatabase(context, port);
  const users = database.collection('users');
  const rules = database.collection('rules');
  const { passwordHash } = await makeCredentials('secret');

  await users.insertMany([
    { username: 'alice', password_hash: passwordHash, is_superuser: true },
    { username: 'empty', password_hash: null },
  ]);
  assert.equal(await outcomeOf(source, 'alice', 'secret'), 'allowed');
  assert.equal(await outcomeOf(source, 'alice', 'wrong'), 'denied');
  assert.equal(await outcomeOf(source, 'empty', 'secret'), 'denied');
  assert.equal(await outcomeOf(source, 'bob', 'secret'), 'ignored');
  const byTls = (host: string, believed: object) => ({ ...at, url: `mongodb://broker:pw@${host}:${tlsPort}/`, tls: believed });
  assert.deepEqual(await loginsByTls(context, ca, byTls), VERIFIED);
  for (const url of [at.url.replace('pw', 'px'), at.url.replace('broker:pw@', '')])
    assert.equal(
      await outcomeOf(await openGuarded(context, { ...at, url }), 'alice', 'secret'),
      'failed',
      'it is our own name that is not taken',
    );

  const names = ['{"$ne":""}', '{ $gt: "" }', '$where', '$username', 'a.b', 'username.$', '[$ne]', "' || '1' == '1", '${username}', '/.*/'];
  for (const name of names) assert.equal(await outcomeOf(source, name, 'secret'), 'ignored', `${name} is a text`);
  await users.insertMany(names.map((username) => ({ username, password_hash: passwordHash })));
  for (const name of names) assert.equal(await outcomeOf(source, name, 'secret'), 'allowed', `${name} is a name like any other`);

  await rules.insertMany([
    { username: 'alice', order: 2, permission: 'allow', action: 'all', topic: 'site/${clientid}/#' },
    { username: 'alice', order: 1, permission: 'deny', action: 'publish', topic: 'site/+/secret', qos: [1, 2], retain: true },
    { username: 'bob', topic: '#' },
  ]);
  const before = await source.recheck(identityOf('alice'));
  assert.equal(before?.isSuperuser, true);
  assert.deepEqual(
    before?.rules?.map(({ permission, actions, filter, qos, retain }) => [permission, actions.join(), filter, qos.join(), retain]),
    [
      ['deny', 'publish', 'site/+/secret', '1,2', 'retained'],
      ['allow', 'publish,subscribe', 'site/${clientid}/#', '', 'any'],
    ],
  );
  await rules.insertMany(Array.from({ length: 1000 }, (_, at) => ({ username: 'bob', topic: `site/${at}` })));
  await users.insertOne({ username: 'bob', password_hash: passwordHash });
  assert.equal(await outcomeOf(source, 'bob', 'secret'), 'failed', 'more rules than are taken');
  await rules.deleteOne({ username: 'bob' });
  assert.equal((await source.recheck(identityOf('bob')))?.rules?.length, 1000);

  await users.updateOne({ username: 'alice' }, { $set: { password_hash: (await makeCredentials('other')).passwordHash, is_superuser: 0 } });
  const after = await source.recheck(identityOf('alice'));
  assert.ok(after?.isSuperuser === false && after.stamp !== before?.stamp);
  await users.deleteOne({ username: 'alice' });
  assert.equal(await source.recheck(identityOf('alice')), null);

  const salted = await openGuarded(context, {
    ...at,
    filter: { 'login.name': '${username}' },
    hash: { algorithm: 'sha256', salt: 'prefix' },
  });
  const digest = createHash('sha256').update('NaClsecret').digest('hex');
  await users.insertOne({ login: { name: 'carol' }, password_hash: Buffer.from(digest), salt: Buffer.from('NaCl') });
  assert.equal(await outcomeOf(salted, 'carol', 'secret'), 'allowed', 'also of bytes, and of a field within a field');
  assert.equal(await outcomeOf(salted, 'carol', 'secretNaCl'), 'denied');

  child.kill('SIGKILL');
  await new Promise((resolve) => child.once('exit', resolve));
  assert.equal(await outcomeOf(salted, 'carol', 'secret'), 'failed');
});

test('a real server of documents and a whole broker: who is changed or deleted goes within 5 s; away, and back again', {
  skip: SKIP,
}, async (context) => {
  const port = await freePort();
  const directory = directoryFor(context);
  const child = await startServer(context, ferretdb, argsFor(directory, port), port);
  const users = (await openDatabase(context, port)).collection('users');
  const { passwordHash } = await makeCredentials('secret');
  await users.insertMany(['alice', 'bob', 'carol'].map((username) => ({ username, password_hash: passwordHash })));
  const passwords = join(directory, 'passwords');
  writeFileSync(passwords, `dave:${passwordHash}\n`);
  const source = { type: 'mongodb', url: `mongodb://broker:pw@127.0.0.1:${port}/`, database: 'mqtt', collection: 'users', cache_ttl: '1s' };
  const broker = await startBroker(
    context,
    `auth.sources=${JSON.stringify([
      { name: 'needed', ...source },
      { name: 'passed-over', ...source, on_failure: 'ignore' },
      { name: 'file', type: 'password-file', path: passwords },
    ])}`,
    'auth.chain=needed,file',
    'auth.listeners=[{"name":"mqtt.ws","chain":["passed-over","file"]}]',
  );
  const connect = (username: string, listener: 'mqtt.tcp' | 'mqtt.ws' = 'mqtt.tcp', password = 'secret') =>
    connectClient(context, urlOf(broker, listener), { username, password, protocolVersion: 5 });
  const deleted = await connect('alice');
  const changed = await connect('bob');
  const carol = await connect('carol');
  const startedMs = performance.now();
  const gone = [disconnectOf(deleted), disconnectOf(changed)];
  await users.deleteOne({ username: 'alice' });
  await users.updateOne({ username: 'bob' }, { $set: { password_hash: (await makeCredentials('other')).passwordHash } });
  assert.deepEqual(await Promise.all(gone), [0x87, 0x87]);
  assert.ok(performance.now() - startedMs < 5000, 'within 5 s');
  await assert.rejects(connect('alice'), { code: 0x86 });
  await connect('bob', 'mqtt.tcp', 'other');

  child.kill('SIGKILL');
  await new Promise((resolve) => child.once('exit', resolve));
  await untilCode(0x88, () => connect('carol'));
  await assert.rejects(connect('dave'), { code: 0x88 }, 'a source that is needed and does not answer lets nobody pass');
  await connect('dave', 'mqtt.ws');
  await settle(carol);

  await startServer(context, ferretdb, argsFor(directory, port), port);
  await untilCode(0, () => connect('carol'));
  await connect('dave');
});

/** Connects until that is what becomes of it. */
async function untilCode(code: number, connect: () => Promise<MqttClient>): Promise<void> {
  const deadlineMs = performance.now() + 15_000;
  let last: unknown;
  while (last !== code) {
    assert.ok(performance.now() < deadlineMs, `${last} instead of ${code}`);
    last = await connect().then(
      async (client) => {
        await client.endAsync(true);
        return 0;
      },
      (error: unknown) => (error instanceof Error && 'code' in error ? error.code : null),
    );
  }
}

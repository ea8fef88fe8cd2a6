import assert from 'node:assert/strict';
import { pbkdf2Sync } from 'node:crypto';
import { test } from 'node:test';
import { USER_DELETE, USER_LIST, USER_PUT } from '../../../src/admin/questions/mqtt-access.js';
import { ALTER_USER_SCRAM_CREDENTIALS, DESCRIBE_USER_SCRAM_CREDENTIALS } from '../../../src/protocols/kafka/messages/access.js';
import { eventually } from '../../resilience/deadline.js';
import { KafkaClient } from './kafka-client.js';
import { loggedIn, login, withUsers } from './users.js';

const SHA256 = 1;
const SHA512 = 2;
const NOT_SUPERUSER = 31;
const SALT = Buffer.from('salt of the test');

function setting(name: string, password: string, mechanism = SHA256, iterations = 4096) {
  const [bytes, digest] = mechanism === SHA256 ? ([32, 'sha256'] as const) : ([64, 'sha512'] as const);
  return { name, mechanism, iterations, salt: SALT, saltedPassword: pbkdf2Sync(password, SALT, iterations, bytes, digest) };
}

test('kafka users: superusers set passwords, by which their users log in with each protocol, and take them away again', async () => {
  const { node, operator, port } = await withUsers('auth.anonymous=false');
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const [root, alice] = [await loggedIn(port, 'root'), await loggedIn(port, 'alice')];
  const alter = async (client: KafkaClient, change: Partial<{ deletions: object[]; upsertions: object[] }>): Promise<number[]> => {
    const request = { deletions: [], upsertions: [], ...change } as Parameters<
      typeof client.ask<typeof ALTER_USER_SCRAM_CREDENTIALS.definition>
    >[2];
    return (await client.ask(ALTER_USER_SCRAM_CREDENTIALS, 0, request)).results.map(({ errorCode }) => errorCode);
  };
  const infos = async (...names: string[]) => {
    const { results } = await root.ask(DESCRIBE_USER_SCRAM_CREDENTIALS, 0, { users: names.map((name) => ({ name })) });
    return results.map(({ user, errorCode, credentialInfos }) => [user, errorCode, credentialInfos.map(({ mechanism }) => mechanism)]);
  };
  const comesIn = async (user: string, password: string): Promise<boolean> => {
    const client = await KafkaClient.connect(port);
    const code = await login(client, user, password);
    client.close();
    return code === 0;
  };

  assert.deepEqual(await alter(alice, { upsertions: [setting('root', 'mine')] }), [NOT_SUPERUSER]);
  assert.equal((await alice.ask(DESCRIBE_USER_SCRAM_CREDENTIALS, 0, { users: null })).errorCode, NOT_SUPERUSER);
  const wrong = [setting('', 'x'), setting('a', 'x', SHA256, 100), { ...setting('b', 'x'), mechanism: 3 }];
  const twice = [setting('c', 'x'), setting('c', 'x', SHA512)];
  assert.deepEqual(
    await alter(root, { upsertions: [...wrong, ...twice], deletions: [{ name: 'nobody', mechanism: SHA256 }] }),
    [91, 93, 93, 33, 92],
  );

  assert.deepEqual(await alter(root, { upsertions: [setting('carol', 'first'), setting('alice', 'other')] }), [0, 0]);
  await alice.closed;
  await eventually('carol is let in', () => comesIn('carol', 'first'));
  assert.deepEqual(
    [await comesIn('alice', 'other'), await comesIn('alice', 'secret'), await comesIn('carol', 'wrong')],
    [true, false, false],
  );
  assert.deepEqual(await infos('carol', 'alice', 'nobody'), [
    ['carol', 0, [SHA256]],
    ['alice', 0, [SHA512, SHA256]],
    ['nobody', 91, []],
  ]);
  assert.deepEqual(
    (await infos()).map(([user]) => user),
    ['alice', 'bob', 'carol', 'root'],
  );

  await operator.ask(USER_PUT, { name: 'carol', roles: ['billing'] });
  await node.query({ verb: 'ask', question: 'stream-list', ask: {} }); // Shards get the change before this query.
  assert.deepEqual(await alter(root, { upsertions: [setting('carol', 'first')] }), [0]);
  assert.deepEqual(await alter(root, { deletions: [{ name: 'carol', mechanism: SHA512 }] }), [91]);
  assert.deepEqual(await alter(root, { deletions: [{ name: 'carol', mechanism: SHA256 }] }), [0]);
  await eventually('no password lets carol in', async () => !(await comesIn('carol', 'first')));
  assert.deepEqual((await operator.ask(USER_LIST, { prefix: 'carol' })).items[0].roles, ['billing']);
  await operator.ask(USER_DELETE, { name: 'carol' });
  root.close();
});

test('kafka users: a password that SASLprep changes works by PLAIN however it was set, and the operator is warned', async () => {
  const { operator, port } = await withUsers('auth.anonymous=false');
  const password = 'm²-secret';
  assert.match((await operator.ask(USER_PUT, { name: 'carol', password })).text, /by PLAIN but not by SCRAM$/);
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const root = await loggedIn(port, 'root');
  await root.ask(ALTER_USER_SCRAM_CREDENTIALS, 0, { deletions: [], upsertions: [setting('dave', password)] });
  root.close();
  for (const user of ['carol', 'dave'])
    await eventually(`${user} logs in`, async () => {
      const client = await KafkaClient.connect(port);
      const code = await login(client, user, password);
      client.close();
      return code === 0;
    });
});

test('kafka users: a request for all users describes each of thousands once', async () => {
  const { operator, port } = await withUsers();
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const root = await loggedIn(port, 'root');
  const keys = setting('', 'secret');
  const names = Array.from({ length: 2100 }, (_, at) => `device-${at}`).sort();
  await root.ask(ALTER_USER_SCRAM_CREDENTIALS, 0, { deletions: [], upsertions: names.map((name) => ({ ...keys, name })) });
  const { results } = await root.ask(DESCRIBE_USER_SCRAM_CREDENTIALS, 0, { users: null });
  root.close();
  assert.deepEqual(
    results.map(({ user }) => user).filter((user) => user.startsWith('device-')),
    names,
  );
});

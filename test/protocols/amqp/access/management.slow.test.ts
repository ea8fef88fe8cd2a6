import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ACCESS_ROUTES } from '../../../../src/admin/amqp/access-routes.js';
import { askOfCaller, checkNeed } from '../../../../src/admin/http/roles.js';
import { USER_PUT } from '../../../../src/admin/questions/mqtt-access.js';
import { AMQP_ACCOUNT_ANSWERS } from '../../../../src/runtime/operations/operators/answers/amqp-account-answers.js';
import { AMQP_PERMISSION_ANSWERS } from '../../../../src/runtime/operations/operators/answers/amqp-permission-answers.js';
import { ALL, HASH, PASSWORD, Rig } from './rig.js';

type Call = (method: string, path: string, body?: object) => Promise<readonly [status: number, body: unknown]>;

/** The tests of this file share a broker, and the built-in guest loses its rights in the last of them. */
async function open(context: TestContext): Promise<{ readonly rig: Rig; readonly as: (user: string, password?: string) => Call }> {
  const rig = await Rig.open(context, 'node.id=amqp-management-access', 'auth.anonymous=true');
  const as =
    (user: string, password = PASSWORD): Call =>
    async (method, path, body) => {
      const headers = { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` };
      const response = await fetch(`${rig.node.managementUrl}/api${path}`, {
        method,
        headers,
        body: body === undefined ? null : JSON.stringify(body),
      });
      const text = await response.text();
      return [response.status, text === '' ? null : JSON.parse(text)];
    };
  return { rig, as };
}

async function statusesOf(call: Call, requests: readonly (readonly [string, string, object?])[]): Promise<readonly number[]> {
  const statuses: number[] = [];
  for (const [method, path, body] of requests) statuses.push((await call(method, path, body))[0]);
  return statuses;
}

test('management access: users, vhosts, permissions and limits are created, read and deleted as in RabbitMQ', async (context) => {
  const { rig, as } = await open(context);
  await rig.addUser('root', { '/': ALL }, { tags: ['administrator'] });
  const root = as('root');
  assert.deepEqual(await root('GET', '/whoami'), [200, { name: 'root', tags: ['administrator'], is_internal_user: true }]);
  const { ok: hash } = (await root('GET', '/auth/hash_password/pw'))[1] as { readonly ok: string };
  const topic = { exchange: 'amq.topic', write: '^a', read: '^b' };
  const puts = [
    ['PUT', '/vhosts/%2Fprod', { description: 'live', tags: 'eu, a', default_queue_type: 'quorum' }],
    ['PUT', '/users/ann', { password_hash: hash, tags: ['management'] }],
    ['PUT', '/permissions/%2Fprod/ann', ALL],
    ['PUT', '/topic-permissions/%2Fprod/ann', topic],
    ['PUT', '/vhost-limits/%2Fprod/max-queues', { value: 5 }],
    ['PUT', '/user-limits/ann/max-channels', { value: 7 }],
  ] as const;
  assert.deepEqual(await statusesOf(root, puts), [201, 201, 201, 201, 204, 204]);
  await rig.as('ann', '/prod', 'pw').channel();
  assert.deepEqual(await statusesOf(root, puts), [204, 204, 204, 204, 204, 204]);

  const who = { user: 'ann', vhost: '/prod' };
  const metadata = { description: 'live', tags: ['eu', 'a'], default_queue_type: 'quorum' };
  const counts = { messages: 0, messages_ready: 0, messages_unacknowledged: 0 };
  const expected: Readonly<Record<string, unknown>> = {
    '/vhosts/%2Fprod': { name: '/prod', ...metadata, ...counts, metadata, tracing: false, protected_from_deletion: false },
    '/users/ann': {
      name: 'ann',
      password_hash: hash,
      hashing_algorithm: 'rabbit_password_hashing_sha256',
      tags: ['management'],
      limits: { 'max-channels': 7 },
    },
    '/permissions/%2Fprod/ann': { ...who, ...ALL },
    '/users/ann/permissions': [{ ...who, ...ALL }],
    '/vhosts/%2Fprod/topic-permissions': [{ ...who, ...topic }],
    '/vhost-limits': [{ vhost: '/prod', value: { 'max-queues': 5 } }],
    '/user-limits/ann': [{ user: 'ann', value: { 'max-channels': 7 } }],
    '/users/without-permissions': [],
  };
  for (const [path, body] of Object.entries(expected)) assert.deepEqual(await root('GET', path), [200, body], path);

  const bad = [
    ['PUT', '/permissions/none/ann', ALL],
    ['PUT', '/permissions/%2F/none', ALL],
    ['PUT', '/permissions/%2F/ann', { ...ALL, read: '(' }],
    ['PUT', '/users/bob', { password: 'x' }],
    ['PUT', '/users/bob', { password_hash: 'c2hvcnQ=', tags: '' }],
    ['PUT', '/users/a%00b', { password: 'x', tags: '' }],
    ['PUT', '/vhosts/other', { default_queue_type: 'lazy' }],
    ['PUT', '/user-limits/ann/max-queues', { value: 1 }],
    ['DELETE', '/vhosts/%2F'],
  ] as const;
  assert.deepEqual(await statusesOf(root, bad), new Array(bad.length).fill(400));
  const deletes = ['/topic-permissions/%2Fprod/ann/amq.topic', '/permissions/%2Fprod/ann', '/users/ann', '/vhosts/%2Fprod'].map(
    (path) => ['DELETE', path] as const,
  );
  assert.deepEqual(await statusesOf(root, [...deletes, ...deletes]), [204, 204, 204, 204, 404, 404, 404, 404]);
});

test('management access: exported users, vhosts and permissions are the same after an import', async (context) => {
  const { rig, as } = await open(context);
  await rig.addUser('root', { '/': ALL }, { tags: ['administrator'] });
  const root = as('root');
  await root('PUT', '/vhosts/moved', { tags: ['x'] });
  await root('PUT', '/vhost-limits/moved/max-connections', { value: 9 });
  await root('PUT', '/users/argon', { password: PASSWORD, tags: 'monitoring', limits: { 'max-connections': 4 } });
  await root('PUT', '/permissions/moved/argon', { configure: '^a', write: '', read: '.*' });
  await root('PUT', '/topic-permissions/moved/argon', { exchange: 'amq.topic', write: '', read: '' });
  const [, before] = await root('GET', '/definitions');
  assert.deepEqual(
    await statusesOf(root, [
      ['POST', '/users/bulk-delete', { users: ['argon', 'none'] }],
      ['DELETE', '/vhosts/moved'],
    ]),
    [204, 204],
  );
  assert.deepEqual(await root('POST', '/definitions', before as object), [204, null]);
  assert.deepEqual((await root('GET', '/definitions'))[1], before);
  await rig.as('argon', 'moved').classic();
});

test('management access: only an administrator of the default tenant reaches users, permissions and other vhosts', async (context) => {
  const { rig, as } = await open(context);
  for (const vhost of ['east', 'west']) await rig.addVhost(vhost);
  for (const tag of ['none', 'management', 'policymaker', 'monitoring', 'administrator'])
    await rig.addUser(tag, { east: ALL }, { tags: [tag] });
  await rig.addUser('east@chief', { east: ALL }, { tags: ['administrator', 'monitoring'] });
  await rig.ask(USER_PUT, { name: 'super', passwordHash: HASH, isSuperuser: true });
  await rig.settle();
  const vhostsOf = async (user: string): Promise<unknown> => {
    const [status, rows] = await as(user)('GET', '/vhosts');
    return status === 200
      ? (rows as readonly { name: string }[])
          .map(({ name }) => name)
          .filter((name) => name !== 'moved')
          .sort()
      : status;
  };
  const users = ['none', 'management', 'policymaker', 'monitoring', 'east@chief', 'super'];
  assert.deepEqual(await Promise.all(users.map(vhostsOf)), [401, ['east'], ['east'], ['/', 'east', 'west'], ['east'], ['/']]);
  const forAllTags = /^\/(whoami|vhosts|vhost-limits(\/:vhost)?)$/;
  const closed = ACCESS_ROUTES.filter(({ path }) => !forAllTags.test(path)).map(
    ({ method, path }) => [method, path.replace(/:\w+/g, 'east')] as const,
  );
  for (const user of users) assert.deepEqual(new Set(await statusesOf(as(user), closed)), new Set([401]), user);
  assert.deepEqual(
    await statusesOf(as('east@chief'), [
      ['PUT', '/queues/east/q', {}],
      ['PUT', '/queues/west/q', {}],
    ]),
    [201, 401],
  );
  assert.deepEqual(
    await statusesOf(as('administrator'), [
      ['GET', '/users'],
      ['PUT', '/queues/west/q', {}],
    ]),
    [200, 401],
  );
  assert.equal((await as('administrator', 'wrong')('GET', '/whoami'))[0], 401);
  await rig.ban('user', 'management');
  await rig.settle();
  assert.equal(await vhostsOf('management'), 401);
});

test('management access: an operator of one tenant can ask nothing about vhosts, tags and permissions', () => {
  const caller = { name: 'ann', role: 'admin', tenant: 'default', proof: '', by: '', session: null } as const;
  for (const { question } of [...AMQP_ACCOUNT_ANSWERS, ...AMQP_PERMISSION_ANSWERS]) {
    assert.throws(() => checkNeed(question, caller), /covers all tenants/, question.name);
    if (question.name === 'amqp-hash-get') assert.equal(question.role, 'admin');
  }
  const ask = askOfCaller(USER_PUT, { isConfined: false }, caller);
  assert.deepEqual(ask, { isConfined: true, tenant: 'default' });
});

test('management access: guest manages no protected broker, and does not come back once it is deleted', async (context) => {
  const { rig, as } = await open(context);
  const [guest, admin] = [as('guest', 'guest'), as('boss')];
  await rig.addUser('boss', {}, { tags: ['administrator'] });
  await rig.ask(USER_PUT, { name: 'device', passwordHash: HASH });
  assert.deepEqual(await guest('GET', '/users'), [401, { error: 'not_authorised', reason: 'Not management user' }]);
  await rig.as('guest', '/', 'guest').classic();
  assert.deepEqual(await statusesOf(admin, [['PUT', '/users/guest', { password: 'other', tags: '' }]]), [204]);
  await rig.as('guest', '/', 'other').classic();
  assert.deepEqual(
    await statusesOf(admin, [
      ['DELETE', '/users/guest'],
      ['GET', '/users/guest'],
    ]),
    [204, 404],
  );
  await assert.rejects(rig.as('guest', '/', 'guest').classic(), /403/);
});

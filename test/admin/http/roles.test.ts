import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { after, test } from 'node:test';
import type { InjectOptions } from 'fastify';
import { AccessToken } from '../../../src/admin/http/access-token.js';
import { openAdminApp } from '../../../src/admin/http/app.js';
import type { Role } from '../../../src/admin/questions/operators.js';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { RETAINED } from '../../../src/broker/topics/streams/definition.js';
import { memorySessions, StubAccess } from './stub-access.js';

/* Walks through every operation that the API describes, so that one that is new is looked at, too. */

interface Operation {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly url: string;
  readonly name: string;
  readonly hasTenant: boolean;
}

const TOKEN = 'a-token-of-sixteen-characters';
const OURS = { 'sec-fetch-site': 'same-origin' };
const access = new StubAccess();
const { fastify: app } = await openAdminApp({
  ...{ access, token: new AccessToken(TOKEN), metrics: 'nobody', isBehindProxy: false, sessions: memorySessions(), log: SILENT_LOGGER },
  server: null,
});
after(() => app.close());

const operations: readonly Operation[] = await describedOperations();
const changes = operations.filter(({ method }) => method !== 'GET');

async function describedOperations(): Promise<Operation[]> {
  const reply = await app.inject({ url: '/api/openapi.json', headers: { authorization: `Bearer ${TOKEN}` } });
  const paths: Record<string, Record<string, { operationId: string; parameters: { name: string }[]; requestBody?: object }>> = reply.json()
    .paths;
  delete paths['/api/v1/events']; // It answers as long as somebody listens.
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, { operationId, parameters, requestBody }]) => ({
      method: method.toUpperCase() as Operation['method'],
      url: path.replace(/\{\w+\}/g, 'x'),
      name: operationId,
      hasTenant: parameters.some(({ name }) => name === 'tenant') || JSON.stringify(requestBody ?? {}).includes('"tenant":{'),
    })),
  );
}

async function signedIn(name: string, role: Role, tenant: string | null = null): Promise<string> {
  access.grants.set(name, { name, role, tenant, proof: 'p' });
  const reply = await app.inject({ method: 'POST', url: '/api/v1/session', payload: { name, password: name } });
  assert.deepEqual([reply.statusCode, reply.json().role, reply.json().tenant], [200, role, tenant]);
  return String(reply.headers['set-cookie']).split(';')[0];
}

/** @returns the status, and whether the node was asked. */
async function ask(options: InjectOptions): Promise<readonly [status: number, wasAsked: boolean]> {
  access.by = '';
  const { statusCode } = await app.inject(options);
  return [statusCode, access.by !== ''];
}

test('csrf: a page of another origin changes nothing with a cookie, by no operation, with and without a body', async () => {
  const cookie = await signedIn('root', 'admin');
  assert.ok(changes.length > 25, `${changes.length} operations change something`);
  const strangers = [
    {},
    { 'sec-fetch-site': 'cross-site' },
    { 'sec-fetch-site': 'same-site', origin: 'http://localhost:80' },
    { 'sec-fetch-site': 'none' },
    { origin: 'http://evil.example' },
    { origin: 'null' },
  ];
  for (const { method, url, name } of [...changes, { method: 'DELETE', url: '/api/v1/session', name: 'sign out' } as const])
    for (const headers of strangers)
      for (const payload of [undefined, {}]) {
        const outcome = await ask({ method, url, headers: { cookie, ...headers }, ...(payload === undefined ? {} : { payload }) });
        assert.deepEqual(outcome, [403, false], `${name} ${JSON.stringify(headers)}`);
      }
  const ours = [OURS, { origin: 'http://localhost:80' }];
  for (const { method, url, name } of changes)
    for (const headers of ours)
      assert.deepEqual(await ask({ method, url, headers: { cookie, host: 'localhost:80', ...headers } }), [200, true], name);
  for (const { method, url, name } of changes)
    assert.deepEqual(
      await ask({ method, url, headers: { authorization: `Bearer ${TOKEN}`, origin: 'http://evil.example' } }),
      [200, true],
      name,
    );
  const foreign = { origin: 'http://evil.example' };
  const reply = await app.inject({ method: 'POST', url: '/api/v1/session', headers: foreign, payload: { token: TOKEN } });
  assert.equal(reply.statusCode, 403, 'nor does it sign somebody in');
  assert.equal(reply.headers['access-control-allow-origin'], undefined);
});

test('roles: a viewer changes nothing, an operator acts on clients alone, and the refusal names the role that is needed', async () => {
  const [viewer, operator] = [await signedIn('vic', 'viewer'), await signedIn('olga', 'operator')];
  for (const { method, url, name } of changes)
    assert.deepEqual(await ask({ method, url, headers: { cookie: viewer, ...OURS } }), [403, false], name);
  const done: string[] = [];
  for (const { method, url, name } of changes) if ((await ask({ method, url, headers: { cookie: operator, ...OURS } }))[1]) done.push(name);
  assert.ok(done.includes('mqtt-client-disconnect') && done.includes('mqtt-ban-put'));
  assert.ok(!done.some((name) => /user|acl|tenant|operator|token|stream-(?!produce$)|cluster/.test(name)), done.join());
  for (const { url, name } of operations.filter(({ method }) => method === 'GET')) {
    const isForAdmins = ['operator-list', 'token-list', 'secret-list', 'amqp-hash-get'].includes(name);
    assert.deepEqual(await ask({ url, headers: { cookie: viewer } }), isForAdmins ? [403, false] : [200, true], name);
  }
  const refused = await app.inject({ method: 'DELETE', url: '/api/v1/users/x', headers: { authorization: 'Bearer vic' } });
  assert.match(refused.json().hint, /role admin/, 'of a program with a token, too');
});

test('roles: an operator of one tenant asks for that one alone, and is refused where a question has none', async () => {
  const cookie = await signedIn('ann', 'admin', 'acme');
  const asked = new Map<string, unknown>();
  access.answer = async (question, given) => {
    asked.set(question, typeof given === 'object' && given !== null && 'tenant' in given ? given.tenant : null);
    return {};
  };
  for (const { method, url, name, hasTenant } of operations) {
    const [status, wasAsked] = await ask({ method, url, headers: { cookie, ...OURS } });
    if (!hasTenant) assert.equal(wasAsked, ['address-list', 'sink-type-list', 'source-type-list'].includes(name), name);
    assert.ok(!wasAsked || !hasTenant || asked.get(name) === 'acme', `${name} was asked for ${asked.get(name)}`);
    assert.equal(status, wasAsked ? 200 : 403, name);
    const other = method === 'GET' || method === 'DELETE' ? { url: `${url}?tenant=other` } : { url, payload: { tenant: 'other' } };
    if (hasTenant) assert.deepEqual(await ask({ method, headers: { cookie, ...OURS }, ...other }), [403, false], name);
  }
  for (const name of ['mqtt-client-list', 'mqtt-user-put', 'mqtt-explain']) assert.equal(asked.get(name), 'acme');
  for (const name of ['operator-add', 'operator-change', 'token-add', 'mqtt-tenant-put', 'auth-source-test'])
    assert.ok(!asked.has(name), name);
  assert.equal((await app.inject({ url: '/metrics', headers: { cookie } })).statusCode, 403, 'it has names of other tenants');
});

test('roles: the stream with the retained messages of all tenants is not for an operator of the default one', async () => {
  const cookie = await signedIn('dora', 'admin', 'default');
  for (const { method, url, name } of operations.filter(({ url }) => url.includes('/streams/x'))) {
    const asked = { method, headers: { cookie, ...OURS } };
    assert.deepEqual(await ask({ ...asked, url: url.replace('/x', `/${RETAINED}`) }), [403, false], name);
    assert.deepEqual(await ask({ ...asked, url }), [200, true], name);
  }
  const { url } = operations.find(({ name }) => name === 'sink-explain') ?? assert.fail('it is an operation');
  assert.deepEqual(await ask({ method: 'GET', url: `${url}?stream=${RETAINED}`, headers: { cookie } }), [403, false]);
});

test('roles: who is deleted between the headers of a request and its body is refused', async () => {
  const cookie = await signedIn('gone', 'admin');
  const payload = new PassThrough();
  const outcome = ask({ method: 'POST', url: '/api/v1/tokens', headers: { cookie, 'content-type': 'application/json', ...OURS }, payload });
  await new Promise((resolve) => setTimeout(resolve, 50));
  access.grants.delete('gone');
  payload.end('{}');
  assert.deepEqual(await outcome, [401, false]);
});

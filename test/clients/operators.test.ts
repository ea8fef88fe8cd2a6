import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, test } from 'node:test';
import { DASHBOARD_LINK } from '../../src/admin/questions/dashboard.js';
import { TENANT_CLEAR, TENANTS } from '../../src/admin/questions/mqtt-rules.js';
import { OPERATOR_ADD, OPERATOR_CHANGE, OPERATOR_DELETE, TOKEN_ADD, TOKEN_DELETE } from '../../src/admin/questions/operators.js';
import type { Question } from '../../src/admin/questions/question.js';
import { NO_QUOTAS } from '../../src/metadata/catalogue/resources.js';
import type { RunningNode } from '../../src/runtime/main/node.js';
import { eventually } from '../resilience/deadline.js';
import { sharedBrokerWith } from './shared-broker.js';

const PASSWORD = 'correct horse';
let dataPath = '';
let node: RunningNode;
beforeEach(async () => {
  const wanted = ['http.enabled=true', 'http.port=0', 'auth.failures_max=2', 'auth.backoff=1m'];
  node = await sharedBrokerWith(
    (settings) => {
      dataPath = settings.data_path;
      return settings;
    },
    ...wanted,
  );
});

async function put<A extends object, R extends object>(question: Question<A, R>, ask: A): Promise<R> {
  return question.answers.parse(await node.query({ verb: 'ask', question: question.name, ask }));
}

function call(path: string, method: string, headers: Record<string, string>, body?: object): Promise<Response> {
  const json: Record<string, string> = body === undefined ? {} : { 'content-type': 'application/json' };
  const options = { method, headers: { 'sec-fetch-site': 'same-origin', ...headers, ...json }, redirect: 'manual' } as const;
  return fetch(`http://${node.httpAddress}${path}`, body === undefined ? options : { ...options, body: JSON.stringify(body) });
}

async function signIn(words: object): Promise<{ readonly status: number; readonly cookie: string }> {
  const reply = await call('/api/v1/session', 'POST', {}, words);
  await reply.text();
  return { status: reply.status, cookie: reply.headers.get('set-cookie')?.split(';')[0] ?? '' };
}

test('operators: sign in by password, the audit log has their names, and another password signs them out', async () => {
  await put(OPERATOR_ADD, { name: 'ann', password: PASSWORD, role: 'operator', tenant: null, comment: '' });
  const { status, cookie } = await signIn({ name: 'ann', password: PASSWORD });
  assert.equal(status, 200);
  assert.equal((await call('/api/v1/mqtt/messages', 'POST', { cookie }, { topic: 'a', payload: 'x' })).status, 200);
  assert.equal((await call('/api/v1/operators', 'GET', { cookie })).status, 403);
  const auditText = (): string =>
    readdirSync(join(dataPath, 'audit'))
      .map((name) => readFileSync(join(dataPath, 'audit', name), 'utf8'))
      .join('');
  await eventually('it is written down', () => /"mqtt-publish".*"by":"http 127\.0\.0\.1 as ann"/.test(auditText()));
  assert.ok(!auditText().includes(PASSWORD) && !auditText().includes('argon2'));

  await put(OPERATOR_CHANGE, { name: 'ann', role: 'viewer' });
  assert.equal(
    (await call('/api/v1/mqtt/messages', 'POST', { cookie }, { topic: 'a', payload: 'x' })).status,
    403,
    'a role holds from the next request on',
  );
  await put(OPERATOR_CHANGE, { name: 'ann', password: `${PASSWORD}!` });
  assert.equal((await call('/api/v1/session', 'GET', { cookie })).status, 401);
  const again = await signIn({ name: 'ann', password: `${PASSWORD}!` });
  await put(OPERATOR_DELETE, { name: 'ann' });
  assert.equal((await call('/api/v1/session', 'GET', { cookie: again.cookie })).status, 401);
  const wrong = [await signIn({ name: 'ann', password: PASSWORD }), await signIn({ name: 'ann', password: PASSWORD })];
  assert.deepEqual(
    [...wrong, await signIn({ name: 'ann', password: PASSWORD })].map((it) => it.status),
    [401, 401, 429],
  );
});

test('operators: one of a tenant sees its users alone', async () => {
  const tenants = ['acme', 'other'];
  for (const name of tenants) await put(TENANTS.put, { name, quotas: NO_QUOTAS, comment: '', expected: null });
  const { token } = await put(TOKEN_ADD, { name: 'acme-app', role: 'admin', tenant: 'acme', endsAtMs: 0, comment: '' });
  const { token: all } = await put(TOKEN_ADD, { name: 'all', role: 'admin', tenant: null, endsAtMs: 0, comment: '' });
  const authorization = `Bearer ${token}`;
  for (const tenant of tenants)
    assert.equal((await call('/api/v1/users/u', 'PUT', { authorization: `Bearer ${all}` }, { tenant, password: '' })).status, 200);
  const rows = async (path: string): Promise<unknown> =>
    ((await (await call(path, 'GET', { authorization })).json()) as { items: unknown }).items;
  const users = (await rows('/api/v1/users')) as { tenant: string }[];
  assert.deepEqual(
    users.map(({ tenant }) => tenant),
    ['acme'],
  );
  const shown = (await rows('/api/v1/tenants')) as { name: string }[];
  assert.deepEqual(
    shown.map(({ name }) => name),
    ['acme'],
  );
  for (const name of ['acme-app', 'all']) await put(TOKEN_DELETE, { name });
  for (const name of tenants) await put(TENANT_CLEAR, { name, expected: null });
  assert.equal((await call('/api/v1/users', 'GET', { authorization })).status, 401);
});

test('dashboard: the link of robust-ctl signs in once', async () => {
  const { url } = await put(DASHBOARD_LINK, {});
  assert.ok(url.startsWith(`http://${node.httpAddress}/dashboard/#/link/`));
  const key = url.slice(url.lastIndexOf('/') + 1);
  assert.deepEqual([(await signIn({ key })).status, (await signIn({ key })).status], [200, 401]);
});

test('operators: a viewer changes the own password, stays signed in, and everybody else with the old one is signed out', async () => {
  await put(OPERATOR_ADD, { name: 'vic', password: PASSWORD, role: 'viewer', tenant: 'default', comment: '' });
  const [own, other] = [await signIn({ name: 'vic', password: PASSWORD }), await signIn({ name: 'vic', password: PASSWORD })];
  const statusOf = async ({ cookie }: { readonly cookie: string }): Promise<number> =>
    (await call('/api/v1/session', 'GET', { cookie })).status;
  const change = async (current: string, password: string): Promise<number> =>
    (await call('/api/v1/session/password', 'PUT', { cookie: own.cookie }, { current, password })).status;
  assert.deepEqual([await change(PASSWORD, 'short'), await change('wrong', `${PASSWORD}!`)], [400, 403]);
  assert.deepEqual([await statusOf(own), await statusOf(other)], [200, 200], 'nothing has changed');
  assert.equal(await change(PASSWORD, `${PASSWORD}!`), 200);
  assert.deepEqual([await statusOf(own), await statusOf(other)], [200, 401]);
  assert.equal((await signIn({ name: 'vic', password: `${PASSWORD}!` })).status, 200);
  const guesses = [await change('wrong 1', PASSWORD), await change('wrong 2', PASSWORD), await change(`${PASSWORD}!`, PASSWORD)];
  assert.deepEqual(guesses, [403, 403, 429], 'wrong ones are delayed as for who signs in');
  await put(OPERATOR_CHANGE, { name: 'vic', password: PASSWORD });
  assert.equal(await statusOf(own), 401, 'a password of an admin ends the session that outlived the last one');
  await put(OPERATOR_DELETE, { name: 'vic' });
});

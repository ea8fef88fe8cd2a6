import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { AccessToken } from '../../../src/admin/http/access-token.js';
import { openAdminApp } from '../../../src/admin/http/app.js';
import type { Role } from '../../../src/admin/questions/operators.js';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { memorySessions, StubAccess } from './stub-access.js';

const TOKEN = 'a-token-of-sixteen-characters';
const access = new StubAccess();
const { fastify: app } = await openAdminApp({
  access,
  token: new AccessToken(TOKEN),
  metrics: 'nobody',
  isBehindProxy: false,
  sessions: memorySessions(),
  log: SILENT_LOGGER,
  server: null,
});
after(() => app.close());

function tokenOf(name: string, role: Role, tenant: string | null): { authorization: string } {
  access.grants.set(name, { name, role, tenant, proof: 'p' });
  return { authorization: `Bearer ${name}` };
}

test('http: a viewer token scrapes /metrics, but no token of a single tenant does', async () => {
  const statusOf = async (headers: Record<string, string>): Promise<number> => (await app.inject({ url: '/metrics', headers })).statusCode;
  assert.equal(await statusOf({}), 401);
  for (const role of ['viewer', 'operator', 'admin'] as const) {
    assert.equal(await statusOf(tokenOf('all', role, null)), 200);
    assert.equal(await statusOf(tokenOf('one', role, 'acme')), 403);
  }
});

test("http: a cookie counts beside a proxy's own password or bearer token, and a token of the broker wins over it", async () => {
  const signedIn = await app.inject({ method: 'POST', url: '/api/v1/session', payload: { token: TOKEN } });
  const cookie = String(signedIn.headers['set-cookie']).split(';')[0];
  const statusOf = async (authorization: string, method: 'GET' | 'DELETE' = 'GET'): Promise<number> =>
    (await app.inject({ method, url: '/api/v1/mqtt/clients/a', headers: { cookie, authorization } })).statusCode;
  assert.equal(await statusOf('Basic YTpi'), 200);
  assert.equal(await statusOf('Basic YTpi', 'DELETE'), 403, 'a change still needs the same origin');
  for (const authorization of ['Bearer of.the.proxy', 'Bearer']) {
    assert.equal(await statusOf(authorization), 200);
    assert.equal(await statusOf(authorization, 'DELETE'), 403, 'a change still needs the same origin');
    assert.equal((await app.inject({ url: '/api/v1/mqtt/clients/a', headers: { authorization } })).statusCode, 401);
    assert.equal((await app.inject({ url: '/api/control', headers: { cookie, authorization } })).statusCode, 401);
  }
  const who = await app.inject({ url: '/api/v1/session', headers: { cookie, ...tokenOf('reader', 'viewer', null) } });
  assert.equal(who.json().name, 'reader');
});

test('http: a name that does not fit into a path is taken from the query, where the path has a dash', async () => {
  const askOf = async (method: 'PUT' | 'DELETE', path: string): Promise<unknown> =>
    (await app.inject({ method, url: `/api/v1${path}`, headers: { authorization: `Bearer ${TOKEN}` } })).json().ask;
  assert.deepEqual(await askOf('DELETE', '/mqtt/retained/-?topic=..'), { topic: '..' });
  assert.deepEqual(await askOf('PUT', '/users/-?name=.'), { name: '.' });
  assert.deepEqual(await askOf('DELETE', '/mqtt/retained/-'), { topic: '-' });
  assert.deepEqual(await askOf('DELETE', '/mqtt/retained/a?topic=b'), { topic: 'a' });
});

test('http: tenants and viewers get a share of the event streams, and an admin still gets one', async (context) => {
  const origin = await app.listen({ host: '127.0.0.1', port: 0 });
  const streams: Response[] = [];
  context.after(async () => {
    for (const stream of streams) await stream.body?.cancel();
    app.server.closeAllConnections();
  });
  const openAll = async (headers: Record<string, string>, query = 'topics=numbers'): Promise<number> => {
    for (let opened = 0; ; opened += 1) {
      const answer = await fetch(`${origin}/api/v1/events?${query}`, { headers });
      streams.push(answer);
      if (answer.status === 429) return opened;
      assert.equal(answer.status, 200);
    }
  };
  assert.equal(await openAll(tokenOf('a', 'admin', 'acme'), 'filter=x'), 4);
  assert.equal(await openAll(tokenOf('b', 'viewer', 'acme')), 4, 'the tokens of a tenant have one share');
  assert.equal(await openAll(tokenOf('c', 'viewer', 'globex')), 8);
  assert.equal(await openAll(tokenOf('d', 'viewer', null)), 8);
  assert.equal(await openAll(tokenOf('e', 'viewer', 'initech')), 0);
  assert.equal(await openAll({ authorization: `Bearer ${TOKEN}` }), 8);
});

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { brotliDecompressSync, gunzipSync } from 'node:zlib';
import fastify, { type FastifyInstance, type LightMyRequestResponse } from 'fastify';
import { AccessToken } from '../../../src/admin/http/access-token.js';
import { openAdminApp } from '../../../src/admin/http/app.js';
import { addDashboard } from '../../../src/admin/http/dashboard-files.js';
import { IDLE_MS_MAX, SESSION_MS_MAX, type Session } from '../../../src/admin/http/session-record.js';
import { Sessions } from '../../../src/admin/http/sessions.js';
import { ManualClock } from '../../../src/base/clock.js';
import { BrokerError } from '../../../src/base/errors.js';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { memorySessions, StubAccess } from './stub-access.js';

const TOKEN = 'a-token-of-sixteen-characters';
const SESSION = '/api/v1/session';
const OURS = { 'sec-fetch-site': 'same-origin' };
const apps: FastifyInstance[] = [];
after(() => Promise.all(apps.map((app) => app.close())));

async function open(
  access: StubAccess,
  sessions: Sessions = memorySessions(),
  token = TOKEN,
  isBehindProxy = false,
): Promise<FastifyInstance> {
  const options = { access, token: new AccessToken(token), metrics: 'nobody' as const, isBehindProxy, sessions, log: SILENT_LOGGER };
  const { fastify: app } = await openAdminApp({ ...options, server: null });
  apps.push(app);
  return app;
}

async function signIn(app: FastifyInstance, words: object): Promise<string> {
  const reply = await app.inject({ method: 'POST', url: SESSION, payload: words });
  assert.equal(reply.statusCode, 200, reply.body);
  const header = String(reply.headers['set-cookie']);
  assert.match(header, /^robustmq-\d+=[\w-]{32}; Path=\/; HttpOnly; SameSite=Strict; Max-Age=43200$/);
  return header.split(';')[0];
}

async function statusOf(app: FastifyInstance, cookie: string): Promise<number> {
  return (await app.inject({ url: SESSION, headers: { cookie } })).statusCode;
}

test('session: the token and the key of a link sign in, the key once', async () => {
  const access = new StubAccess();
  access.keys.add('k');
  const app = await open(access);
  for (const words of [{ token: TOKEN }, { key: 'k' }]) {
    const cookie = await signIn(app, words);
    const who = (await app.inject({ url: SESSION, headers: { cookie } })).json();
    assert.deepEqual([who.role, who.tenant], ['admin', null]);
    assert.equal((await app.inject({ url: '/api/v1/mqtt/clients', headers: { cookie } })).statusCode, 200);
    assert.equal(access.by, 'key' in words ? 'http 127.0.0.1 by a link' : 'http 127.0.0.1');
    assert.equal((await app.inject({ method: 'DELETE', url: SESSION, headers: { cookie, ...OURS } })).statusCode, 200);
    assert.equal(await statusOf(app, cookie), 401);
  }
  for (const [words, status] of [
    [{ key: 'k' }, 401],
    [{ token: 'wrong' }, 401],
    [{}, 400],
    [{ token: TOKEN, key: 'k' }, 400],
  ] as const)
    assert.equal((await app.inject({ method: 'POST', url: SESSION, payload: words })).statusCode, status, JSON.stringify(words));
  assert.equal((await app.inject({ url: `${SESSION}?quiet` })).statusCode, 204);
  assert.deepEqual(access.signIns.slice(0, 2), ['http 127.0.0.1', 'http 127.0.0.1 by a link']);
  assert.match(access.signIns[2], /^http 127\.0\.0\.1: RMQ-1032 .*the link has already been used/);
});

test('session: ends after 12 h, after 30 min without a request, and with the token that it began with', async () => {
  const clock = new ManualClock();
  let kept: readonly Session[] = [];
  const store = {
    read: () => kept,
    write: (sessions: readonly Session[]) => {
      kept = sessions;
    },
  };
  const app = await open(new StubAccess(), new Sessions(clock, store));
  const idle = await signIn(app, { token: TOKEN });
  const busy = await signIn(app, { token: TOKEN });
  for (let ms = 0; ms < SESSION_MS_MAX; ms += IDLE_MS_MAX - 1) {
    assert.equal(await statusOf(app, busy), 200);
    clock.advance(IDLE_MS_MAX - 1);
  }
  assert.deepEqual([await statusOf(app, busy), await statusOf(app, idle)], [401, 401]);

  const cookie = await signIn(app, { token: TOKEN });
  assert.ok(!JSON.stringify(kept).includes(cookie.split('=')[1]), 'what is stored signs nobody in');
  assert.equal(await statusOf(await open(new StubAccess(), new Sessions(clock, store)), cookie), 200, 'it outlives a restart');
  const other = await open(new StubAccess(), new Sessions(clock, store), `${TOKEN}-new`);
  assert.equal(await statusOf(other, cookie), 401);
});

test('session: one that changes the password goes on, also if the node hears of the new one later; without the change it does not', async () => {
  const access = new StubAccess();
  const grant = { name: 'ann', role: 'viewer', tenant: null, proof: 'old' } as const;
  access.grants.set('ann', grant);
  const app = await open(access);
  const own = await signIn(app, { name: 'ann', password: 'ann' });
  const change = async (): Promise<number> => {
    const request = { method: 'PUT', url: `${SESSION}/password`, payload: { current: 'ann', password: 'long enough' } } as const;
    return (await app.inject({ ...request, headers: { cookie: own, ...OURS } })).statusCode;
  };
  assert.deepEqual([await change(), await statusOf(app, own)], [200, 200]);
  access.grants.set('ann', { ...grant, proof: 'new' });
  assert.equal(await statusOf(app, own), 200);
  access.answer = () => {
    access.grants.set('ann', { ...grant, proof: 'of an admin' });
    return Promise.reject(new BrokerError('RMQ-1030', '(changed meanwhile)'));
  };
  assert.deepEqual([await change(), await statusOf(app, own)], [412, 401]);
  const byToken = await signIn(app, { token: TOKEN });
  const request = { method: 'PUT', url: `${SESSION}/password`, headers: { cookie: byToken, ...OURS } } as const;
  assert.equal((await app.inject({ ...request, payload: { current: '', password: 'long enough' } })).statusCode, 403);
});

test('session: from beyond this machine a password needs TLS, or a proxy that has it', async () => {
  const from = (app: FastifyInstance, headers = {}): Promise<LightMyRequestResponse> =>
    app.inject({ method: 'POST', url: SESSION, remoteAddress: '10.0.0.9', headers, payload: { token: TOKEN } });
  const refused = await from(await open(new StubAccess()));
  assert.deepEqual([refused.statusCode, refused.json().code], [403, 'RMQ-1040']);
  assert.match(refused.json().hint, /http\.tls/);
  const access = new StubAccess();
  const app = await open(access, memorySessions(), TOKEN, true);
  const { statusCode, headers } = await from(app, { 'x-forwarded-proto': 'https' });
  assert.equal(statusCode, 200);
  const cookie = String(headers['set-cookie']);
  assert.match(cookie, /^__Host-.*; Secure/);
  const proxied = { cookie, 'x-forwarded-proto': 'https', 'x-forwarded-for': '127.0.0.1, 192.0.2.7' };
  await app.inject({ url: '/api/v1/mqtt/clients', remoteAddress: '127.0.0.1', headers: proxied });
  assert.equal(access.by, 'http 192.0.2.7', 'the address that the proxy saw, not what a browser wrote before it');
});

test('dashboard: everybody gets the page, with its guards, and / leads there', async () => {
  const app = await open(new StubAccess());
  for (const url of ['/', '/dashboard']) {
    const { statusCode, headers } = await app.inject({ url });
    assert.deepEqual([statusCode, headers.location], [302, './dashboard/']);
  }
  const { headers } = await app.inject({ url: '/dashboard/' });
  assert.match(String(headers['content-security-policy']), /^default-src 'none'; script-src 'self';/);
  assert.deepEqual([headers['x-content-type-options'], headers['referrer-policy']], ['nosniff', 'no-referrer']);
  assert.equal((await app.inject({ url: '/dashboard/..%2f..%2fpackage.json' })).statusCode, 404);
});

test('dashboard: files come packed once, names with a hash are kept by browsers, and another content is another tag', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-page-'));
  const script = 'const letters = 1;\n'.repeat(200);
  mkdirSync(join(folder, 'deep'));
  writeFileSync(join(folder, 'index.html'), '<title>x</title>');
  writeFileSync(join(folder, 'deep/main-3F2A9C1B.js'), script);
  const app = fastify();
  apps.push(app);
  addDashboard(app, folder);
  rmSync(folder, { recursive: true }); // They are in memory.
  const url = '/dashboard/deep/main-3F2A9C1B.js';
  for (const [accepted, unpack] of [
    ['gzip, deflate', gunzipSync],
    ['gzip, deflate, br', brotliDecompressSync],
    ['br;q=0', (bytes: Buffer) => bytes],
  ] as const) {
    const { headers, rawPayload } = await app.inject({ url, headers: { 'accept-encoding': accepted } });
    assert.equal(unpack(rawPayload).toString(), script);
    assert.match(String(headers['cache-control']), /immutable/);
    assert.equal(headers['content-type'], 'text/javascript; charset=utf-8');
  }
  const { headers } = await app.inject({ url: '/dashboard/' });
  assert.equal(headers['cache-control'], 'no-cache');
  const again = await app.inject({ url: '/dashboard/index.html', headers: { 'if-none-match': String(headers.etag) } });
  assert.equal(again.statusCode, 304);
});

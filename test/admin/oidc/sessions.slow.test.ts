import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { FastifyInstance, LightMyRequestResponse } from 'fastify';
import { AccessToken } from '../../../src/admin/http/access-token.js';
import { openAdminApp } from '../../../src/admin/http/app.js';
import { IDLE_MS_MAX } from '../../../src/admin/http/session-record.js';
import { Sessions } from '../../../src/admin/http/sessions.js';
import { SsoRechecks } from '../../../src/admin/http/sso-rechecks.js';
import { scopeAndPromptOf } from '../../../src/admin/oidc/code-flow.js';
import { SingleSignOn } from '../../../src/admin/oidc/single-sign-on.js';
import { ManualClock } from '../../../src/base/clock.js';
import { RecordingLogger } from '../../../src/base/logger.js';
import { OIDC_SCHEMA } from '../../../src/settings/oidc-schema.js';
import { loadSettings } from '../../../src/settings/parse.js';
import { StubAccess } from '../http/stub-access.js';
import { IdentityProvider } from './identity-provider.js';

/** It is only named as the redirect URL, and never contacted. */
const BROKER = 'https://mq.example.com';
const MINUTE = 60_000;

/** The HTTP API of a node with a manual clock, and its provider. */
class Rig {
  readonly clock = new ManualClock();
  readonly log = new RecordingLogger();
  readonly access = new StubAccess();
  stored = '';
  readonly sessions = new Sessions(this.clock, {
    read: () => null,
    write: (all) => {
      this.stored = JSON.stringify(all);
    },
  });
  readonly rechecks = new SsoRechecks(this);
  provider!: IdentityProvider;
  app!: FastifyInstance;

  static async start(context: TestContext, ...changes: string[]): Promise<Rig> {
    const rig = new Rig();
    const { access, sessions, rechecks, log } = rig;
    rig.provider = await IdentityProvider.start(BROKER);
    const sso = rig.reload(...changes);
    const token = new AccessToken('a-token-of-sixteen-characters');
    const opened = await openAdminApp({
      access,
      token,
      metrics: 'nobody',
      isBehindProxy: false,
      sessions,
      sso,
      rechecks,
      log,
      server: null,
    });
    rig.app = opened.fastify;
    context.after(async () => {
      rechecks.close();
      rig.provider.close();
      opened.endStreams();
      rig.app.server.closeAllConnections();
      await opened.close();
    });
    return rig;
  }

  reload(...changes: string[]): SingleSignOn {
    const assignments = [...this.provider.settings, ...changes.map((change) => `http.oidc.${change}`)];
    const { settings } = loadSettings({ configPath: null, environment: {}, assignments });
    const sso = new SingleSignOn(settings.http.oidc, () => BROKER, this.clock);
    this.rechecks.use(sso);
    return sso;
  }

  begin(cookie = ''): Promise<LightMyRequestResponse> {
    return this.app.inject({ method: 'POST', url: '/api/v1/session/oidc', headers: { cookie } });
  }

  async finish(begun: LightMyRequestResponse, login: string): Promise<LightMyRequestResponse> {
    const payload = { oidc: await this.provider.logIn(begun.json().url, login) };
    return await this.app.inject({ method: 'POST', url: '/api/v1/session', headers: { cookie: cookieOf(begun) }, payload });
  }

  async signIn(login: string): Promise<string> {
    const reply = await this.finish(await this.begin(), login);
    assert.equal(reply.statusCode, 200, reply.body);
    return cookieOf(reply);
  }

  async pass(ms: number): Promise<void> {
    await this.rechecks.checkDue(); // The timer may have begun a round before the clock moves.
    this.clock.advance(ms);
    await this.rechecks.checkDue();
  }

  async roleOf(cookie: string): Promise<string> {
    return (await this.app.inject({ url: '/api/v1/session', headers: { cookie } })).json().role ?? 'signed out';
  }
}

function cookieOf({ headers }: LightMyRequestResponse): string {
  return String(headers['set-cookie']).split(';')[0];
}

for (const givesRefreshTokens of [true, false]) {
  const means = givesRefreshTokens ? 'rotating refresh tokens' : 'only an access token';

  test(`sso, ${means}: a session follows the groups, and ends with the last group or with the account`, async (context) => {
    const rig = await Rig.start(context);
    const { provider } = rig;
    provider.givesRefreshTokens = givesRefreshTokens;
    const cookies = [await rig.signIn('ann'), await rig.signIn('bob')];
    const roles = (): Promise<string[]> => Promise.all(cookies.map((cookie) => rig.roleOf(cookie)));
    for (let round = 0; round < 4; round += 1) await rig.pass(5 * MINUTE);
    assert.deepEqual(await roles(), ['admin', 'operator']);
    provider.groups.set('ann', ['staff']);
    provider.groups.delete('bob');
    await rig.pass(5 * MINUTE);
    assert.deepEqual(await roles(), ['viewer', 'signed out']);
    provider.groups.set('ann', []);
    await rig.pass(5 * MINUTE);
    assert.deepEqual(await roles(), ['signed out', 'signed out']);
    assert.match(rig.access.signIns[2], /by sso bob .*ended at a recheck: the provider (answered invalid_grant|no longer accepts)/);
    assert.match(rig.access.signIns[3], /by sso ann .*ended at a recheck: .*has no role/);
    assert.deepEqual(
      rig.log.records.map(({ event }) => event),
      givesRefreshTokens ? [] : ['oidc.no-refresh-token'],
    );
    assert.doesNotMatch(rig.stored, /token|login/i);
  });
}

test('sso: without a new ID token, the groups of the first one end when UserInfo no longer reports them', async (context) => {
  const rig = await Rig.start(context);
  rig.provider.givesRefreshTokens = false;
  rig.provider.wrongClaims = { preferred_username: 'ann', groups: ['mq-admins'] };
  const cookie = await rig.signIn('ann');
  assert.equal(await rig.roleOf(cookie), 'admin');
  rig.provider.groups.set('ann', []);
  await rig.pass(5 * MINUTE);
  assert.equal(await rig.roleOf(cookie), 'signed out');
});

test('sso: a session outlasts a short outage of the provider, and ends after 15 minutes without a confirmation', async (context) => {
  const rig = await Rig.start(context);
  const cookie = await rig.signIn('ann');
  const fail: IdentityProvider['outage'] = (response) => response.writeHead(503).end();
  rig.provider.outage = fail;
  await rig.pass(14 * MINUTE);
  assert.match(String(rig.log.records[0].fields.why), /HTTP status 503/);
  rig.provider.outage = null;
  await rig.pass(MINUTE / 2);
  rig.provider.outage = fail;
  await rig.pass(15 * MINUTE - 1);
  assert.equal(await rig.roleOf(cookie), 'admin');
  await rig.pass(1);
  assert.equal(await rig.roleOf(cookie), 'signed out');
});

test('sso: rechecks neither count as activity nor extend a session beyond session_max', async (context) => {
  const rig = await Rig.start(context, 'session_max=40m');
  const [idle, busy] = [await rig.signIn('ann'), await rig.signIn('bob')];
  for (let ms = 0; ms < IDLE_MS_MAX; ms += 5 * MINUTE) {
    await rig.pass(5 * MINUTE);
    assert.equal(await rig.roleOf(busy), 'operator');
  }
  assert.equal(await rig.roleOf(idle), 'signed out');
  await rig.pass(10 * MINUTE);
  assert.equal(await rig.roleOf(busy), 'signed out');
});

test('sso: the cookie lasts for session_max, although the first lease is shorter', async (context) => {
  const rig = await Rig.start(context);
  const reply = await rig.finish(await rig.begin(), 'ann');
  assert.match(String(reply.headers['set-cookie']), /Max-Age=43200$/);
  assert.equal(reply.json().endsAtMs, rig.clock.nowMs() + 15 * MINUTE);
});

test('sso: the provider is not asked after a reload that turns rechecks off or names another client', async (context) => {
  for (const [change, role] of [
    ['recheck=0', 'admin'],
    ['client_id=other', 'signed out'],
  ]) {
    const rig = await Rig.start(context);
    const cookie = await rig.signIn('ann');
    rig.provider.outage = (response) => response.writeHead(503).end();
    rig.reload(change);
    await rig.pass(5 * MINUTE);
    await rig.pass(20 * MINUTE);
    assert.deepEqual([await rig.roleOf(cookie), rig.log.records], [role, []]);
  }
});

test('sso: an open event stream ends when the person is removed, or loses its tenant', async (context) => {
  const rig = await Rig.start(context);
  const origin = await rig.app.listen({ host: '127.0.0.1', port: 0 });
  const streams: Response[] = [];
  for (const login of ['ann', 'kim'])
    streams.push(await fetch(`${origin}/api/v1/events?topics=numbers`, { headers: { cookie: await rig.signIn(login) } }));
  assert.deepEqual(
    streams.map(({ status }) => status),
    [200, 200],
  );
  rig.provider.groups.delete('ann');
  rig.provider.groups.set('kim', ['beta']);
  await rig.pass(5 * MINUTE);
  for (const stream of streams) assert.match(await stream.text(), /^retry:/);
});

test('sso: a person with several groups has the rights of each, and no mixture of them', async (context) => {
  const rig = await Rig.start(context);
  const cookie = await rig.signIn('kim');
  const tenantOf = async (method: 'GET' | 'DELETE', path: string, selected = ''): Promise<unknown> => {
    const headers = { cookie, 'sec-fetch-site': 'same-origin', 'robustmq-tenant': selected };
    const reply = await rig.app.inject({ method, url: `/api/v1${path}`, headers });
    return reply.statusCode === 200 ? (reply.json().ask.tenant ?? 'all') : reply.statusCode;
  };
  for (const [tenant, change] of [
    ['default', 'default'],
    ['beta', 'beta'],
    ['other', 403],
  ]) {
    assert.equal(await tenantOf('GET', `/mqtt/clients?tenant=${tenant}`), tenant);
    assert.equal(await tenantOf('DELETE', `/mqtt/clients/a?tenant=${tenant}`), change);
  }
  for (const [selected, read, changed] of [
    ['', 'default', 'default'],
    ['beta', 'beta', 'beta'],
    ['*', 'all', 403],
    ['other', 'all', 403],
  ] as const) {
    assert.equal(await tenantOf('GET', '/mqtt/clients', selected), read);
    assert.equal(await tenantOf('DELETE', '/mqtt/clients/a', selected), changed);
  }
  assert.equal(await tenantOf('DELETE', '/mqtt/clients/a?tenant=other', 'other'), 403);
  assert.equal(await tenantOf('DELETE', '/operators/ann'), 403);
  assert.equal((await rig.app.inject({ url: '/metrics', headers: { cookie } })).statusCode, 200);
});

test('sso: after a refusal the provider is told to ask for the account, once', async (context) => {
  const rig = await Rig.start(context);
  const promptOf = (begun: LightMyRequestResponse): string | null => new URL(begun.json().url).searchParams.get('prompt');
  for (const refused of ['eve', 'mallory']) {
    const first = await rig.begin();
    const second = await rig.begin(cookieOf(await rig.finish(first, refused)));
    assert.deepEqual([first, second, await rig.begin(cookieOf(second))].map(promptOf), [null, 'login', null]);
    assert.equal((await rig.finish(second, 'ann')).statusCode, 200);
  }
});

test('sso: each provider gets its parameters for another account and for a refresh token', () => {
  const of = (issuer: string): object => scopeAndPromptOf(OIDC_SCHEMA.parse({ issuer, scopes: ['email', 'offline_access'] }), true);
  assert.deepEqual(of('https://id.example.com'), { scope: 'openid email offline_access', prompt: 'login consent' });
  for (const issuer of ['https://login.microsoftonline.com/1234/v2.0', 'https://id.example.com/adfs'])
    assert.deepEqual(of(issuer), { scope: 'openid email offline_access', prompt: 'login' });
  assert.deepEqual(scopeAndPromptOf(OIDC_SCHEMA.parse({ issuer: 'https://id.example.com' }), false), { scope: 'openid profile email' });
  assert.deepEqual(of('https://accounts.google.com'), { scope: 'openid email', access_type: 'offline', prompt: 'select_account consent' });
});

test('sso: an ID token that gives a role is enough to sign in and to stay, although UserInfo refuses', async (context) => {
  const roles = [{ group: 'mq-admins', role: 'admin' }];
  for (const entries of [roles, [...roles, { email: 'bob@example.com', role: 'viewer' }]]) {
    const rig = await Rig.start(context, `roles=${JSON.stringify(entries)}`);
    rig.provider.outagePath = '/me';
    rig.provider.outage = (response) => response.writeHead(401).end();
    assert.equal((await rig.finish(await rig.begin(), 'ann')).statusCode, 401, 'only UserInfo has the groups');
    rig.provider.wrongClaims = { groups: ['mq-admins'] };
    const cookie = await rig.signIn('ann');
    for (let round = 0; round < 4; round += 1) await rig.pass(5 * MINUTE);
    assert.equal(await rig.roleOf(cookie), 'admin');
  }
});

test('sso: a refresh token is not sent again after the request for the keys has failed', async (context) => {
  const rig = await Rig.start(context);
  const cookie = await rig.signIn('ann');
  rig.provider.outagePath = '/jwks';
  rig.provider.outage = (response) => response.writeHead(503).end();
  await rig.pass(5 * MINUTE);
  assert.match(String(rig.log.records[0].fields.why), /jwks: HTTP status 503/);
  rig.provider.outage = null;
  for (let round = 0; round < 4; round += 1) await rig.pass(5 * MINUTE);
  assert.equal(await rig.roleOf(cookie), 'admin');
});

test("sso: status 403 ends a session at once if it has OAuth's error, and is an outage otherwise", async (context) => {
  const rig = await Rig.start(context);
  const cookie = await rig.signIn('ann');
  rig.provider.outagePath = '/token';
  for (const [type, body, role] of [
    ['text/html', '<p>Blocked', 'admin'],
    ['application/json', '{"message":"blocked"}', 'admin'],
    ['application/json', '{"error":"invalid_grant"}', 'signed out'],
  ]) {
    rig.provider.outage = (response) => response.writeHead(403, { 'content-type': type }).end(body);
    await rig.pass(type === 'text/html' ? 5 * MINUTE : MINUTE);
    assert.equal(await rig.roleOf(cookie), role, body);
  }
});

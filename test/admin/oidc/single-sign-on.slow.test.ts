import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { ATTEMPT_MS_MAX } from '../../../src/admin/oidc/attempt.js';
import { SingleSignOn } from '../../../src/admin/oidc/single-sign-on.js';
import { ManualClock } from '../../../src/base/clock.js';
import { authorityPathOf, developmentPair } from '../../../src/runtime/core/tls/development-authority.js';
import { loadSettings } from '../../../src/settings/parse.js';
import { CLIENT_SECRET, IdentityProvider } from './identity-provider.js';

/** It is only named as the redirect URL, and never contacted. */
const BROKER = 'https://mq.example.com';
const clock = new ManualClock();

async function startProvider(context: TestContext, tls?: { cert: string; key: string }): Promise<IdentityProvider> {
  const provider = await IdentityProvider.start(BROKER, tls);
  context.after(() => provider.close());
  return provider;
}

function ssoOf(provider: IdentityProvider, ...changes: string[]): SingleSignOn {
  const assignments = [...provider.settings, ...changes.map((change) => `http.oidc.${change}`)];
  const { settings } = loadSettings({ configPath: null, environment: { SECRET: CLIENT_SECRET }, assignments });
  return new SingleSignOn(settings.http.oidc, () => BROKER, clock);
}

test('oidc: a callback counts once, in its own browser, for ten minutes, and in each of two tabs', async (context) => {
  const provider = await startProvider(context);
  const sso = ssoOf(provider);
  const first = await sso.begin(null);
  const { url, browserKey } = await sso.begin(first.browserKey);
  const queries = [await provider.logIn(first.url, 'ann'), await provider.logIn(url, 'bob')];
  await assert.rejects(sso.finish(null, queries[0]), /has not begun a sign-in/);
  for (const query of ['', 'state=%ff', queries[0].replace('state=1', 'state=2')])
    await assert.rejects(sso.finish(browserKey, query), /state does not belong/);
  await assert.rejects(sso.finish(browserKey, queries[0].replace('localhost', 'other')), /unexpected "iss"/);
  assert.equal((await sso.finish(browserKey, queries[0])).claims.sub, 'id-ann');
  assert.equal((await sso.finish(browserKey, queries[1])).claims.sub, 'id-bob');
  await assert.rejects(sso.finish(browserKey, queries[0]), /invalid_grant/);
  clock.advance(ATTEMPT_MS_MAX);
  await assert.rejects(sso.finish(browserKey, queries[1]), /longer than 10 minutes/);
});

test('oidc: the secret can come from a variable and go in a header, and refusals of the provider are passed on', async (context) => {
  const provider = await startProvider(context);
  const signIn = async (login: string, ...changes: string[]): Promise<unknown> => {
    const sso = ssoOf(provider, ...changes);
    const { url, browserKey } = await sso.begin(null);
    return (await sso.finish(browserKey, await provider.logIn(url, login))).claims.groups;
  };
  assert.deepEqual(await signIn('bob', 'client_auth=client_secret_basic', `client_secret=\${SECRET}`), ['acme']);
  await assert.rejects(signIn('bob', 'client_secret=wrong'), /the provider answered invalid_client/);
  await assert.rejects(signIn('mallory'), /the provider answered access_denied: unknown/);
  provider.wrongClaims = { sub: 'id-ann' };
  await assert.rejects(signIn('bob'), /"sub"/);
});

test('oidc: a provider that hangs, floods, redirects or has another issuer is named as the cause', async (context) => {
  const provider = await startProvider(context);
  await assert.rejects(ssoOf(provider, `issuer=${provider.issuer.replace('localhost', '127.0.0.1')}`).begin(null), /names the issuer/);
  provider.outage = (response) => response.end(Buffer.alloc(2 ** 20 + 1));
  await assert.rejects(ssoOf(provider).begin(null), /larger than 1 MiB/);
  provider.outage = (response) => response.writeHead(302, { location: '/other' }).end();
  await assert.rejects(ssoOf(provider).begin(null), /HTTP status 302/);
  provider.outage = (response) => response.end(JSON.stringify({ issuer: provider.issuer, authorization_endpoint: 'javascript:0' }));
  await assert.rejects(ssoOf(provider).begin(null), /no authorization endpoint with HTTPS/);
  provider.outage = (response) => response.write('{');
  const hasty = ssoOf(provider, 'timeout=100ms');
  const errors = await Promise.all(Array.from({ length: 33 }, () => hasty.begin(null).then(String, String)));
  assert.equal(errors.filter((error) => error.includes('no response within 100 ms')).length, 32);
  assert.equal(errors.filter((error) => error.includes('RMQ-1033')).length, 1);
});

test('oidc: a provider with a private CA is trusted only with that CA', async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-oidc-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const provider = await startProvider(context, await developmentPair(folder, Date.now()));
  await assert.rejects(ssoOf(provider).begin(null), /cannot be used.*certificate/);
  assert.ok((await ssoOf(provider, `ca=${authorityPathOf(folder)}`).begin(null)).url.startsWith(`${provider.issuer}/auth?`));
});

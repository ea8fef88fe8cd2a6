import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { exportJWK, exportSPKI, generateKeyPair, type JWTPayload, SignJWT, UnsecuredJWT } from 'jose';
import { Jwt } from '../../../src/auth/sources/jwt.js';
import type { Judgement } from '../../../src/auth/sources/source.js';
import { ManualClock } from '../../../src/base/clock.js';
import { RecordingLogger, SILENT_LOGGER } from '../../../src/base/logger.js';
import { AUTH_SOURCE_SCHEMA } from '../../../src/settings/auth-source-schema.js';
import { directoryFor, factsOf } from './real-server.js';

const SECRET = 'a secret that is long enough for it';
const NOW_MS = 1_700_000_000_000;
const NOW = NOW_MS / 1000;

function open(settings: Readonly<Record<string, unknown>>): Jwt {
  const parsed = AUTH_SOURCE_SCHEMA.parse({ name: 'jwt', type: 'jwt', ...settings });
  assert.ok(parsed.type === 'jwt');
  return new Jwt(parsed, new ManualClock(NOW_MS), SILENT_LOGGER);
}

const hmac = (more: object = {}): Jwt => open({ algorithms: ['HS256'], secret: SECRET, ...more });

function sign(claims: JWTPayload, algorithm = 'HS256', secret = SECRET): Promise<string> {
  return new SignJWT(claims).setProtectedHeader({ alg: algorithm }).sign(Buffer.from(secret));
}

async function kindOf(source: Jwt, token: string, user: string | null = null): Promise<Judgement['kind']> {
  return (await source.judge(factsOf(user, token))).kind;
}

test('jwt: a token that is signed and lasts lets in; what it says is what its client may, until it expires', async () => {
  const token = await sign({ sub: 'alice', exp: NOW + 60, admin: true, acl: { pub: ['a/#'], sub: ['b'] } });
  const judgement = await hmac({ superuser_claim: 'admin' }).judge(factsOf('alice', token));
  assert.ok(judgement.kind === 'allowed');
  const { user, isSuperuser, rules, expiresAtMs } = judgement.grant;
  assert.deepEqual([user, isSuperuser, expiresAtMs], ['alice', true, NOW_MS + 60_000 + 5000]);
  assert.deepEqual(
    rules?.map(({ actions, filter }) => [...actions, filter]),
    [
      ['publish', 'a/#'],
      ['subscribe', 'b'],
    ],
  );
});

test('jwt: what is wrong with a token refuses it', async () => {
  const bad: readonly (readonly [string, JWTPayload, object?])[] = [
    ['expired', { sub: 'a', exp: NOW - 6 }],
    ['not yet valid', { sub: 'a', nbf: NOW + 6 }],
    ['another issuer', { sub: 'a', iss: 'x' }, { issuer: 'y' }],
    ['no issuer', { sub: 'a' }, { issuer: 'y' }],
    ['another audience', { sub: 'a', aud: ['x'] }, { audience: 'y' }],
    ['of another client', { sub: 'a', cid: 'c2' }, { claims: { cid: '${clientid}' } }],
    ['without a name', {}],
  ];
  for (const [what, claims, more] of bad) assert.equal(await kindOf(hmac(more), await sign(claims)), 'denied', what);
  assert.equal(await kindOf(hmac(), await sign({ sub: 'a', exp: NOW - 4 })), 'allowed', 'clocks may differ');
  assert.equal(await kindOf(hmac({ claims: { cid: '${clientid}' } }), await sign({ sub: 'a', cid: 'c1' })), 'allowed');
  assert.equal(await kindOf(hmac(), await sign({ sub: 'a' }, 'HS256', `${SECRET}!`)), 'denied');
  assert.equal(await kindOf(hmac(), await sign({ sub: 'a' }, 'HS384')), 'denied', 'an algorithm that is not on the list');
  assert.equal(await kindOf(hmac(), new UnsecuredJWT({ sub: 'a' }).encode()), 'ignored', 'alg none has no signature');
});

test('jwt: nobody can be somebody else than the token says', async () => {
  const token = await sign({ sub: 'alice' });
  assert.equal(await kindOf(hmac(), token, 'alice'), 'allowed');
  assert.equal(await kindOf(hmac(), token, 'bob'), 'denied');
  const named = await sign({ name: 'bob' });
  assert.equal(await kindOf(hmac(), named, 'bob'), 'denied', 'nothing binds the name to the token');
  assert.equal(await kindOf(hmac({ claims: { name: '${username}' } }), named, 'bob'), 'allowed');
  assert.equal(await kindOf(hmac({ claims: { name: '${username}' } }), named, 'eve'), 'denied');
});

test('jwt: what is no token is for the next source', async () => {
  for (const password of ['secret', 'a.b.c', '', 'x'.repeat(20_000)])
    assert.equal(await kindOf(hmac(), password, 'u'), 'ignored', password.slice(0, 9));
  assert.equal((await hmac().judge(factsOf('u', null))).kind, 'ignored');
  const fromName = hmac({ from: 'username' });
  assert.equal((await fromName.judge(factsOf(await sign({ sub: 'alice' }), null))).kind, 'allowed');
});

test('jwt: public keys of each kind, and a signature with the public key as secret is none', async (context) => {
  const directory = directoryFor(context);
  for (const algorithm of ['RS256', 'PS512', 'ES256', 'ES384', 'EdDSA']) {
    const { publicKey, privateKey } = await generateKeyPair(algorithm, { extractable: true });
    const pem = await exportSPKI(publicKey);
    const path = join(directory, `${algorithm}.pem`);
    writeFileSync(path, pem);
    const source = open({ algorithms: [algorithm], public_key: path });
    const token = await new SignJWT({ sub: 'a' }).setProtectedHeader({ alg: algorithm }).sign(privateKey);
    assert.equal(await kindOf(source, token), 'allowed', algorithm);
    assert.equal(await kindOf(source, await sign({ sub: 'a' }, 'HS256', pem)), 'denied', 'CVE-2016-5431');
  }
});

test('jwt: a public key that is renewed in place counts soon; one that cannot be read changes nothing', async (context) => {
  const path = join(directoryFor(context), 'key.pem');
  const pairs = await Promise.all([1, 2].map(() => generateKeyPair('ES256', { extractable: true })));
  const tokens = await Promise.all(
    pairs.map(({ privateKey }) => new SignJWT({ sub: 'a' }).setProtectedHeader({ alg: 'ES256' }).sign(privateKey)),
  );
  writeFileSync(path, await exportSPKI(pairs[0].publicKey));
  const settings = AUTH_SOURCE_SCHEMA.parse({ name: 'jwt', type: 'jwt', algorithms: ['ES256'], public_key: path });
  assert.ok(settings.type === 'jwt');
  const clock = new ManualClock(NOW_MS);
  const source = new Jwt(settings, clock, SILENT_LOGGER);
  const kinds = (): Promise<string[]> => Promise.all(tokens.map((token) => kindOf(source, token)));
  assert.deepEqual(await kinds(), ['allowed', 'denied']);
  writeFileSync(path, 'half of a k');
  clock.advance(3000);
  assert.deepEqual(await kinds(), ['allowed', 'denied']);
  writeFileSync(path, await exportSPKI(pairs[1].publicKey));
  clock.advance(3000);
  assert.deepEqual(await kinds(), ['denied', 'allowed']);
});

test('jwt: keys of a server are fetched once, a key that it does not have is refused, and its silence is a failure', async (context) => {
  const { publicKey, privateKey } = await generateKeyPair('ES256', { extractable: true });
  const keys = { keys: [{ ...(await exportJWK(publicKey)), kid: 'k1', alg: 'ES256' }] };
  let asked = 0;
  let isDown = false;
  const url = await serve(context, () => {
    asked += 1;
    return isDown ? null : JSON.stringify(keys);
  });
  const tokenOf = (kid: string): Promise<string> => new SignJWT({ sub: 'a' }).setProtectedHeader({ alg: 'ES256', kid }).sign(privateKey);
  const source = open({ algorithms: ['ES256'], jwks_url: url });
  for (let i = 0; i < 5; i += 1) assert.equal(await kindOf(source, await tokenOf('k1')), 'allowed');
  for (let i = 0; i < 5; i += 1) assert.equal(await kindOf(source, await tokenOf(`guess${i}`)), 'denied');
  assert.equal(asked, 1, 'tokens that name other keys fetch nothing for a while');
  isDown = true;
  await assert.rejects(open({ algorithms: ['ES256'], jwks_url: url }).judge(factsOf(null, await tokenOf('k1'))), /cannot be fetched/);
});

test('jwt: while the provider is away its known keys go on counting, and a token of a new key has to wait for it', async (context) => {
  const { publicKey, privateKey } = await generateKeyPair('ES256', { extractable: true });
  const key = await exportJWK(publicKey);
  let kids = ['old'];
  let isDown = false;
  const url = await serve(context, () => (isDown ? null : JSON.stringify({ keys: kids.map((kid) => ({ ...key, kid, alg: 'ES256' })) })));
  const settings = AUTH_SOURCE_SCHEMA.parse({ name: 'jwt', type: 'jwt', algorithms: ['ES256'], jwks_url: url, jwks_refresh: '1m' });
  assert.ok(settings.type === 'jwt');
  const clock = new ManualClock(NOW_MS);
  const log = new RecordingLogger();
  const source = new Jwt(settings, clock, log);
  context.after(() => source.close());
  const kindBy = async (kid: string): Promise<string> => {
    const token = await new SignJWT({ sub: 'a' }).setProtectedHeader({ alg: 'ES256', kid }).sign(privateKey);
    return await source.judge(factsOf(null, token)).then(
      ({ kind }) => kind,
      (error: unknown) => (error instanceof Error ? error.name : ''),
    );
  };
  assert.equal(await kindBy('old'), 'allowed');
  isDown = true;
  kids = ['new'];
  clock.advance(3 * 60_000);
  assert.deepEqual([await kindBy('old'), await kindBy('old'), await kindBy('new')], ['allowed', 'allowed', 'SourceFault']);
  assert.equal(log.records.filter(({ event }) => event === 'auth.keys').length, 1);
  isDown = false;
  clock.advance(60_000);
  assert.deepEqual([await kindBy('new'), await kindBy('old')], ['allowed', 'denied'], 'and a key that was taken away counts no more');
});

async function serve(context: TestContext, answer: () => string | null): Promise<string> {
  const server = createServer((_request, response) => {
    const text = answer();
    response.writeHead(text === null ? 500 : 200, { 'content-type': 'application/json' }).end(text ?? '');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  context.after(() => server.close());
  const address = server.address();
  assert.ok(typeof address === 'object' && address !== null);
  return `http://127.0.0.1:${address.port}/keys`;
}

test('jwt: every setting that names a claim follows a path whose keys have dots', async () => {
  const source = hmac({
    user_claim: 'https://a.example/me.name',
    roles_claim: 'resource_access.mq.example.com.roles',
    rules_claim: 'resource_access.mq.example.com.acl',
    superuser_claim: 'https://a.example/me.root',
    claims: { 'https://a.example/me.site': 'north' },
  });
  const access = { mq: { roles: ['other'] }, 'mq.example.com': { roles: ['visitor'], acl: { sub: ['a'] } } };
  const tokenAt = (site: string): Promise<string> =>
    sign({ 'https://a.example/me': { name: 'ann', root: true, site }, resource_access: access });
  const judgement = await source.judge(factsOf(null, await tokenAt('north')));
  assert.ok(judgement.kind === 'allowed');
  const { user, roles, rules, isSuperuser } = judgement.grant;
  assert.deepEqual([user, roles, rules?.map(({ filter }) => filter), isSuperuser], ['ann', ['visitor'], ['a'], true]);
  assert.equal(await kindOf(source, await tokenAt('south')), 'denied');
});

test('jwt: roles or rules that cannot be read refuse the login, and the reason names the claim', async () => {
  for (const [settings, claims, reason] of [
    [{ roles_claim: 'groups' }, { _claim_names: { groups: 'src1' } }, /roles_claim: the provider left out the claim "groups"/],
    [{ roles_claim: 'groups' }, { hasgroups: true }, /too many groups/],
    [{ roles_claim: 'groups' }, { groups: '[staff, visitor]' }, /a list written as one string/],
    [{ roles_claim: 'groups' }, { groups: ['staff', 7] }, /"groups" is not a name/],
    [{ roles_claim: 'groups' }, { groups: [{ name: 'visitor' }] }, /"groups" is not a name/],
    [{ roles_claim: 'access' }, { access: { mq: { roles: ['visitor'] } } }, /"access" is not a name/],
    [{ roles_claim: 'access' }, { access: { mq: { role: 'visitor' } } }, /"access" is not a name/],
    [{ roles_claim: 'access' }, { access: { admin: { enabled: false } } }, /"access" is not a name/],
    [{ roles_claim: 'access.roles' }, { access: '{"roles":["visitor"]}' }, /leads through a claim that is not an object/],
    [{ roles_claim: 'access.roles' }, { access: [{ roles: ['visitor'] }] }, /leads through a claim that is not an object/],
    [{}, { _claim_names: { acl: 'src1' } }, /rules_claim: the provider left out/],
  ] as const)
    await assert.rejects(kindOf(hmac(settings), await sign({ sub: 'ann', ...claims })), { name: 'SourceFault', message: reason });
});

test('jwt: the keys of an object are roles, except those that are false', async () => {
  const token = await sign({ sub: 'ann', roles: { visitor: { 1234: 'example.com' }, staff: true, admin: false } });
  const judgement = await hmac({ roles_claim: 'roles' }).judge(factsOf(null, token));
  assert.deepEqual(judgement.kind === 'allowed' && judgement.grant.roles, ['staff', 'visitor']);
});

test('jwt: a token that is too long is denied, and not left to the next source', async () => {
  const judgement = await hmac().judge(factsOf('ann', await sign({ sub: 'ann', groups: 'x'.repeat(20_000) })));
  assert.match(judgement.kind === 'denied' ? judgement.sentence : judgement.kind, /the limit is 16384/);
});

test('jwt: a token without the claim of roles logs in, with one warning in ten minutes', async () => {
  const settings = AUTH_SOURCE_SCHEMA.parse({ name: 'jwt', type: 'jwt', algorithms: ['HS256'], secret: SECRET, roles_claim: 'roles' });
  assert.ok(settings.type === 'jwt');
  const clock = new ManualClock(NOW_MS);
  const log = new RecordingLogger();
  const source = new Jwt(settings, clock, log);
  for (const claims of [{ roles: [] }, {}, { roles: null }, { hasgroups: true }])
    assert.equal(await kindOf(source, await sign({ sub: 'ann', ...claims })), 'allowed');
  clock.advance(600_000);
  assert.equal(await kindOf(source, await sign({ sub: 'bob', role: 'a' })), 'allowed');
  assert.deepEqual(
    log.records.map(({ event, fields }) => [event, fields]),
    [
      ['auth.claim-absent', { source: 'jwt', claim: 'roles', user: 'ann', present: 'sub' }],
      ['auth.claim-absent', { source: 'jwt', claim: 'roles', user: 'bob', present: 'sub role', suppressed: 2 }],
    ],
  );
});

test('jwt: a source without audience refuses a token that has one, and names the setting', async () => {
  for (const aud of ['canteen', ['canteen', 'mq']])
    assert.deepEqual(await hmac().judge(factsOf(null, await sign({ sub: 'ann', aud }))), {
      kind: 'denied',
      sentence: 'the token has the claim aud, which this source does not check: set audience',
    });
  const token = await sign({ sub: 'ann', aud: 'mq', iss: 'plant', client_id: 'c1' });
  assert.equal(await kindOf(hmac({ audience: 'mq' }), token), 'allowed');
  assert.equal(await kindOf(hmac({ claims: { aud: 'mq' } }), token), 'allowed');
  assert.equal(await kindOf(hmac({ claims: { aud: 'other' } }), token), 'denied');
});

test("jwt: with a provider's keys, the issuer and the application that a token names must be checked", async (context) => {
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  const keys = JSON.stringify({ keys: [await exportJWK(publicKey)] });
  const server = createServer((_, response) => response.end(keys));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close());
  const jwks_url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  for (const [claims, settings, outcome] of [
    [{}, {}, 'allowed'],
    [{ iss: 'id', aud: 'mq' }, { audience: 'mq' }, 'set issuer'],
    [{ iss: 'id', aud: 'mq', azp: 'app' }, { issuer: 'id', audience: 'mq' }, 'allowed'],
    [{ iss: 'id', azp: 'app' }, { issuer: 'id' }, 'set claims.azp'],
    [{ iss: 'id', client_id: 'app' }, { issuer: 'id' }, 'set claims.client_id'],
    [{ iss: 'id', client_id: 'app' }, { claims: { iss: 'id', client_id: 'app' } }, 'allowed'],
  ] as const) {
    const source = open({ algorithms: ['ES256'], jwks_url, ...settings });
    const token = await new SignJWT({ sub: 'ann', ...claims }).setProtectedHeader({ alg: 'ES256' }).sign(privateKey);
    const judgement = await source.judge(factsOf(null, token));
    await source.close();
    assert.equal(judgement.kind === 'denied' ? judgement.sentence.split(': ')[1] : judgement.kind, outcome, JSON.stringify(claims));
  }
});

test('jwt: a token without the claim that rules_claim names gets an empty list of rules', async () => {
  const rulesOf = async (settings: object) => {
    const judgement = await hmac(settings).judge(factsOf(null, await sign({ sub: 'ann' })));
    return judgement.kind === 'allowed' ? judgement.grant.rules : judgement.kind;
  };
  assert.deepEqual(await rulesOf({ rules_claim: 'rights' }), []);
  assert.deepEqual(await rulesOf({ rules_claim: 'acl' }), []);
  assert.equal(await rulesOf({}), null);
  assert.equal(await rulesOf({ rules_claim: '' }), null);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mappingFor, mergeClaims, needsUserInfo, noRole, personOf } from '../../../src/admin/oidc/claims.js';
import type { Claims } from '../../../src/base/claims.js';
import { browserOriginOf } from '../../../src/runtime/serving/listeners/browser-origin.js';
import { HTTP_SCHEMA } from '../../../src/settings/http-schema.js';
import { OIDC_SCHEMA } from '../../../src/settings/oidc-schema.js';
import { loadSettings } from '../../../src/settings/parse.js';
import { shownSetting } from '../../../src/settings/secrets.js';

const SETTINGS = OIDC_SCHEMA.parse({
  roles: [
    { group: 'example.com', role: 'viewer' },
    { group: 'acme', role: 'operator', tenant: 'acme' },
    { group: '/ops', role: 'operator' },
    { email: 'Kim@example.com', role: 'admin' },
    { subject: 'Lee 1', role: 'operator', tenant: 'lee' },
  ],
});

function outcomeOf(claims: Claims, claim = 'groups'): string {
  const settings = { ...SETTINGS, groups_claim: claim };
  const person = personOf({ sub: '7', ...claims }, settings);
  const mapping = mappingFor(person.memberships, settings.roles);
  return mapping === null ? noRole(person, claims, settings).message : `${mapping.role} of ${mapping.tenant || 'all'}`;
}

test('claims: groups are found in nested claims, in names with dots, and in a single string', () => {
  assert.equal(outcomeOf({ realm_access: { roles: ['acme'] } }, 'realm_access.roles'), 'operator of acme');
  assert.equal(outcomeOf({ resource_access: { mq: {}, 'mq.eu': { roles: ['acme'] } } }, 'resource_access.mq.eu.roles'), 'operator of acme');
  assert.equal(outcomeOf({ 'https://example.com/groups': [1, null, '/ops'] }, 'https://example.com/groups'), 'operator of all');
  assert.equal(outcomeOf({ hd: 'example.com' }, 'hd'), 'viewer of all');
});

test('claims: the highest role wins, and keeps its own tenant', () => {
  assert.equal(outcomeOf({ groups: ['example.com', 'acme'] }), 'operator of acme');
  assert.equal(outcomeOf({ groups: ['acme', '/ops'] }), 'operator of all');
});

test('claims: only the verified address itself has its role', () => {
  const email = 'kim@Example.com';
  assert.equal(outcomeOf({ email, email_verified: true }), 'admin of all');
  assert.match(outcomeOf({ email, email_verified: 'false' }), /has not verified/);
  assert.match(outcomeOf(mergeClaims({ email }, { email: 'eve@example.com', email_verified: true })), /no role/);
  assert.match(outcomeOf({ email: '\u212aim@example.com', email_verified: true }), /no role/);
  assert.match(outcomeOf({ groups: ['', 'email:kim@example.com'], email: '', email_verified: true }), /no role/);
});

test("claims: Entra ID's xms_edov verifies only the address beside it, and never overrules email_verified", () => {
  const email = 'kim@example.com';
  for (const mark of [true, '1']) assert.equal(outcomeOf({ email, xms_edov: mark }), 'admin of all');
  assert.equal(outcomeOf(mergeClaims({ email, xms_edov: true }, { email: 'other@example.com' })), 'admin of all');
  assert.match(outcomeOf(mergeClaims({ email: 'eve@example.com', xms_edov: true }, { email })), /no role/);
  assert.match(outcomeOf({ email, xms_edov: false }), /has not verified/);
  assert.match(outcomeOf({ email, xms_edov: true, email_verified: false }), /has not verified/);
  assert.match(outcomeOf({ email }), /neither email_verified nor xms_edov/);
});

test('claims: an entry names a subject exactly, and a refusal shows the subject', () => {
  assert.equal(outcomeOf({ sub: 'Lee 1' }), 'operator of lee');
  for (const sub of ['lee 1', 'Lee_1']) assert.match(outcomeOf({ sub, groups: ['subject:Lee 1'] }), /no role/);
  assert.match(noRole(personOf({ sub: '7' }, SETTINGS), {}, SETTINGS).cure, /Your subject is 7$/);
});

test('claims: groups can be the keys of an object, and a refusal names a claim of another form', () => {
  assert.equal(outcomeOf({ groups: { acme: { 1234: 'example.com' } } }), 'operator of acme');
  assert.match(outcomeOf({ realm_access: { roles: ['acme'] } }, 'realm_access'), /the claim "realm_access" is not a name/);
});

test('claims: a refusal tells missing groups from too many and from unmapped ones', () => {
  assert.match(outcomeOf({}), /sent no groups in the claim "groups"/);
  assert.match(outcomeOf({ _claim_names: { groups: 'src1' } }), /too many/);
  assert.match(outcomeOf({ groups: Array(12).fill('ops') }), /"ops" and 2 more/);
});

test('claims: UserInfo is asked only for what is missing, and a name is one word', () => {
  const claims = { sub: '7', preferred_username: 'x as\nann\u202e', email_verified: false };
  assert.deepEqual([needsUserInfo(claims, SETTINGS), needsUserInfo({ ...claims, groups: [] }, SETTINGS)], [true, false]);
  assert.equal(personOf(claims, SETTINGS).name, 'x_as_ann_');
});

test('oidc settings: the default redirect URL has the public host where browsers can sign in by it', () => {
  const originOf = (http: object, host = 'mq.example.com'): string | null => browserOriginOf(HTTP_SCHEMA.parse(http), host, 8443);
  const tls = { enabled: true };
  assert.equal(originOf({ host: '0.0.0.0', tls }), 'https://mq.example.com:8443');
  assert.equal(originOf({ behind_proxy: true }), 'https://mq.example.com');
  assert.deepEqual([originOf({ tls }), originOf({ host: '0.0.0.0' }), originOf({ host: '0.0.0.0', tls }, '')], [null, null, null]);
});

test('oidc settings: mistakes are refused by name, and the secret is never shown', () => {
  const valid = ['issuer=https://id.example.com', 'client_id=mq', 'roles=[{"group":"a","role":"admin"}]'];
  for (const [change, reason] of [
    ['issuer=http://id.example.com', /begins with https/],
    ['issuer=https://id.example.com/.well-known/openid-configuration', /the issuer itself/],
    ['client_id=', /needs http.oidc.client_id/],
    ['roles=[]', /at least one/],
    ['roles=[{"role":"admin"}]', /either group or email/],
    ['roles=[{"group":"a","subject":"b","role":"admin"}]', /only one of them/],
    ['redirect_url=https://mq.example.com/', /must end with/],
  ] as const) {
    const assignments = [...valid, change].map((text) => `http.oidc.${text}`);
    assert.throws(() => loadSettings({ configPath: null, environment: {}, assignments }), reason);
  }
  assert.equal(shownSetting('http.oidc.client_secret', 'x'), '(secret)');
});

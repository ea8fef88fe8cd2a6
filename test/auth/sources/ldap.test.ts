import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valuesOfDn } from '../../../src/auth/sources/ldap-name.js';
import { AUTH_SOURCE_SCHEMA } from '../../../src/settings/auth-source-schema.js';
import { directoryAnswer, MockServer, settingsOf } from './mock-servers.js';
import { factsOf, openGuarded } from './real-server.js';

test('ldap: a locked account is refused, whatever code its directory has for it, and others get in', async (context) => {
  let code = 0;
  const directory = await MockServer.open(context, { answer: (bytes) => directoryAnswer(bytes, bytes.includes('uid=locked') ? code : 0) });
  const source = await openGuarded(context, settingsOf('ldap', directory.port));
  const rows: readonly (readonly [number, string])[] = [
    [49, 'denied'], // invalidCredentials: Active Directory.
    [53, 'denied'], // unwillingToPerform: 389 DS, FreeIPA.
    [19, 'denied'], // constraintViolation: too many tries.
    [50, 'denied'],
    [80, 'failed'], // other: it says nothing of who the client is.
  ];
  for (const [answer, kind] of rows) {
    code = answer;
    for (let i = 0; i < 6; i += 1) assert.equal((await source.judge(factsOf('locked', `${i}`))).kind, kind, `code ${code}`);
    assert.deepEqual([source.isDown, (await source.judge(factsOf('alice', 'pw'))).kind], [false, 'allowed'], `after code ${code}`);
  }
  assert.equal(directory.opened, 1, 'and the connection is as good as before');
  code = 52; // unavailable: that is about the directory.
  for (let i = 0; i < 5; i += 1) await source.judge(factsOf('locked', 'pw'));
  assert.equal(source.isDown, true);
});

test('ldap: what is allowed from one address is not allowed from another by memory', async (context) => {
  const directory = await MockServer.open(context, { answer: (bytes) => directoryAnswer(bytes, bytes.includes('l=10.0.0.2') ? 49 : 0) });
  const user_dn = 'uid=${username},l=${address},dc=plant';
  const source = await openGuarded(context, { ...settingsOf('ldap', directory.port), user_dn, cache_ttl: 60_000 });
  const from = async (address: string): Promise<string> => (await source.judge({ ...factsOf('alice', 'pw'), address })).kind;
  assert.deepEqual([await from('10.0.0.1'), await from('10.0.0.2'), await from('10.0.0.1')], ['allowed', 'denied', 'allowed']);
  assert.equal(source.counters.fromMemory, 1);
});

test('ldap: after a bind by a name that is no DN, the directory is asked who the user is', async (context) => {
  const directory = await MockServer.open(context, 'ldap');
  const source = await openGuarded(context, { ...settingsOf('ldap', directory.port), user_dn: '${username}@plant.example' });
  const judgement = await source.judge(factsOf('ANN', 'pw'));
  assert.equal(judgement.kind === 'allowed' && judgement.grant.user, 'Ann');
  assert.equal((await source.judge(factsOf('änn', 'pw'))).kind, 'denied', 'a spelling that only the directory takes for the same');
});

test('ldap: the values of a DN are unescaped', () => {
  assert.deepEqual(valuesOfDn({ dn: 'uid=o\\2Cdd+cn=a\\+b=c,ou=J\\C3\\BCrgen\\\\,dc=x' }), ['o,dd', 'a+b=c', 'Jürgen\\', 'x']);
});

test('ldap: attributes with rules are refused beside user_dn, which would not read them', () => {
  for (const attribute of ['publish_attribute', 'subscribe_attribute'])
    assert.throws(
      () => AUTH_SOURCE_SCHEMA.parse({ name: 'x', ...settingsOf('ldap', 389), [attribute]: 'topics' }),
      /use base_dn and filter/,
    );
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { factsOf, identityOf, loginsByTls, openGuarded, outcomeOf, VERIFIED } from './real-server.js';
import { NO_SLAPD, startSlapd } from './real-slapd.js';

test('a real slapd: bind as the user, search and bind, search and compare', {
  skip: NO_SLAPD,
}, async (context) => {
  const { port, tlsPort, ca } = await startSlapd(context);
  const url = `ldap://127.0.0.1:${port}`;
  const search = { type: 'ldap', url, base_dn: 'dc=example', filter: '(&(objectClass=inetOrgPerson)(uid=${username}))' };

  const direct = await openGuarded(context, { type: 'ldap', url, user_dn: 'uid=${username},ou=people,dc=example' });
  assert.equal(await outcomeOf(direct, 'alice', 'secret'), 'allowed');
  assert.equal(await outcomeOf(direct, 'alice', 'wrong'), 'denied');
  assert.equal(await outcomeOf(direct, 'alice', ''), 'denied', 'an empty password would bind as nobody');
  assert.equal(await outcomeOf(direct, 'nobody', 'secret'), 'denied');
  assert.equal(await outcomeOf(direct, 'o,dd', 'secret'), 'allowed', 'a comma is escaped');
  assert.equal(await outcomeOf(direct, '\\', 'secret'), 'allowed');
  assert.equal(await outcomeOf(direct, ' ', 'secret'), 'denied', 'a space is no backslash');
  assert.equal(await outcomeOf(direct, 'alice,ou=people,dc=example', 'secret'), 'denied', 'a name is one value');

  const bindDn = { type: 'ldap', user_dn: 'uid=${username},ou=people,dc=example' };
  const byStartTls = (host: string, tls: object) => ({ ...bindDn, url: `ldap://${host}:${port}`, start_tls: true, tls });
  assert.deepEqual(await loginsByTls(context, ca, byStartTls), VERIFIED);
  assert.deepEqual(await loginsByTls(context, ca, (host, tls) => ({ ...bindDn, url: `ldaps://${host}:${tlsPort}`, tls })), VERIFIED);

  const bind = await openGuarded(context, { ...search, publish_attribute: 'description', superuser_attribute: 'title' });
  assert.equal(await outcomeOf(bind, 'alice', 'secret'), 'allowed');
  assert.equal(await outcomeOf(bind, 'alice', 'wrong'), 'denied');
  assert.equal(await outcomeOf(bind, 'alice', ''), 'denied');
  assert.equal(await outcomeOf(bind, 'nobody', 'secret'), 'ignored');
  assert.equal(await outcomeOf(bind, '*', 'secret'), 'ignored', 'an asterisk is a character');
  assert.equal(await outcomeOf(bind, 'alice)(uid=*', 'secret'), 'ignored');
  const grant = await bind.recheck(identityOf('alice'));
  assert.deepEqual([grant?.isSuperuser, grant?.rules?.map(({ filter }) => filter)], [true, ['site/1/#', 'site/2/#']]);
  assert.equal(await bind.recheck(identityOf('nobody')), null);

  const compare = await openGuarded(context, { ...search, method: 'compare', bind_dn: 'cn=admin,dc=example', bind_password: 'adminpw' });
  assert.equal(await outcomeOf(compare, 'alice', 'secret'), 'allowed');
  assert.equal(await outcomeOf(compare, 'alice', 'wrong'), 'denied');
  assert.equal(await outcomeOf(compare, 'bob', 'plain'), 'denied', 'a password in clear is compared with nothing');
  const wrong = await openGuarded(context, { ...search, method: 'compare', bind_dn: 'cn=admin,dc=example', bind_password: 'x' });
  assert.equal(await outcomeOf(wrong, 'alice', 'secret'), 'failed', 'it is our own name that the directory does not take');
});

test("a real slapd: the user's name is spelled as in the directory, however the client spells it", { skip: NO_SLAPD }, async (context) => {
  const url = `ldap://127.0.0.1:${(await startSlapd(context)).port}`;
  const search = { base_dn: 'dc=example', filter: '(uid=${username})' };
  const compare = { ...search, method: 'compare', bind_dn: 'cn=admin,dc=example', bind_password: 'adminpw' };
  const userOf = async (settings: object, name: string) => {
    const judgement = await (await openGuarded(context, { type: 'ldap', url, ...settings })).judge(factsOf(name, 'secret'));
    return 'grant' in judgement ? judgement.grant.user : judgement.kind;
  };
  for (const settings of [{ user_dn: 'uid=${username},ou=people,dc=example' }, search, compare]) {
    const users = [];
    for (const name of ['alice', 'ALICE', ' Alice ', 'O,DD', 'ａlice']) users.push(await userOf(settings, name));
    assert.deepEqual(users, ['alice', 'alice', 'alice', 'o,dd', 'denied'], JSON.stringify(settings));
  }
  assert.equal(await userOf({ ...search, filter: '(&(objectClass=person)(mail=${username}@example.com))' }, 'alice.SMITH'), 'Alice.Smith');
});

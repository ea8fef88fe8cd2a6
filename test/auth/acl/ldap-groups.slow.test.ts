import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from 'ldapts';
import { said } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { identityOf, openGuarded, outcomeOf } from '../sources/real-server.js';
import { NO_SLAPD, startSlapd } from '../sources/real-slapd.js';
import { ALL_PROTOCOLS, connectPublishers } from './publishers.js';

const GROUPS = 'ou=groups,dc=example';
const WITH_PASSWORDS = ['mqtt', 'kafka', 'amqp'] as const;

test('LDAP groups are roles, and their changes reach connected clients and cached logins', { skip: NO_SLAPD }, async (context) => {
  const url = `ldap://127.0.0.1:${(await startSlapd(context)).port}`;
  const admin = new Client({ url });
  await admin.bind('cn=admin,dc=example', 'adminpw');
  await admin.add(GROUPS, { objectClass: 'organizationalUnit', ou: 'groups' });
  const addGroup = (cn: string, uid: string, base = GROUPS) =>
    admin.add(`cn=${cn},${base}`, { objectClass: 'groupOfNames', cn, member: `uid=${uid},ou=people,dc=example` });
  await addGroup('Odd People', 'o\\,dd');
  await addGroup('outside', 'o\\,dd', 'dc=example');
  const direct = { type: 'ldap', url, group_base_dn: GROUPS, user_dn: 'uid=${username},ou=people,dc=example' };
  const search = { type: 'ldap', url, group_base_dn: GROUPS, base_dn: 'dc=example', filter: '(uid=${username})' };
  for (const settings of [direct, search]) {
    const source = await openGuarded(context, settings);
    assert.deepEqual((await source.recheck(identityOf('o,dd')))?.roles, ['Odd People']);
    const misspelt = await openGuarded(context, { ...settings, group_base_dn: 'ou=none,dc=example' });
    assert.equal(await outcomeOf(misspelt, 'alice', 'secret'), 'failed', 'no client logs in without its roles');
  }

  const sources = JSON.stringify([{ ...search, name: 'people', cache_ttl: '1h', timeout: '30s', group_filter: '(member=${dn})' }]);
  const broker = await BrokerProcess.start(context, ...ALL_PROTOCOLS, 'auth.chain=people', 'auth.refresh=1s', `auth.sources=${sources}`);
  await said(broker, 'stream', 'create', 'orders');
  await said(broker, 'acl', 'add', 'no-orders', 'deny', 'orders/#', '--role', 'trainee', '--allow-rest');
  const alice = await connectPublishers(context, broker, 'alice', 'secret', WITH_PASSWORDS);
  await alice.untilAccepted(WITH_PASSWORDS);
  await addGroup('trainee', 'alice');
  await alice.untilAccepted([]);
  assert.deepEqual(await (await connectPublishers(context, broker, 'alice', 'secret', WITH_PASSWORDS)).accepted(), []);
  await admin.del(`cn=trainee,${GROUPS}`);
  await alice.untilAccepted(WITH_PASSWORDS);
  await admin.unbind();

  await said(broker, 'acl', 'add', 'not-alice', 'deny', 'orders/#', '--user', 'alice', '--order', '0', '--yes');
  assert.deepEqual(await (await connectPublishers(context, broker, 'ALICE', 'secret', WITH_PASSWORDS)).accepted(), [], 'ALICE is alice');
});

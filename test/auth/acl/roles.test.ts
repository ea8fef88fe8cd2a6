import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROLE_LIST } from '../../../src/admin/questions/client-roles.js';
import { USER_PUT } from '../../../src/admin/questions/mqtt-access.js';
import { RulesBook } from '../../../src/auth/acl/rules-book.js';
import { identityIn, visitorIn } from '../../../src/auth/ports.js';
import { rolesOfClaim } from '../../../src/auth/sources/outside-roles.js';
import { SourceFault } from '../../../src/auth/sources/source.js';
import type { Command } from '../../../src/metadata/catalogue/commands.js';
import { identityOfKey, userKeyOf } from '../../../src/protocols/amqp/access/user-key.js';
import { Machine, SAMPLES } from '../../metadata/catalogue/samples.js';
import { sharedNode } from '../../runtime/shared-node.js';
import { Operator } from '../operator.js';
import { identity, rule } from './rules.js';

const GUESTS = { kind: 'role', value: 'guests' } as const;
const { value: USER } = SAMPLES['put-user'];

function putUser(roles: readonly string[]): Command {
  return { kind: 'put-user', value: { ...USER, roles }, expected: null };
}

test('roles: the catalogue refuses invalid names and too many roles', () => {
  const machine = new Machine();
  for (const role of ['', 'a,b', ' a', 'a\n']) assert.equal(machine.refuse(putUser([role])).code, 'invalid');
  assert.equal(machine.refuse(putUser(Array.from({ length: 65 }, (_, at) => `r${at}`))).code, 'limit');
});

test('roles: they do not follow a user into another tenant', () => {
  const book = new RulesBook(undefined, () => ({ roles: ['stored'] }));
  const ann = identity({ roles: ['claimed'] });
  assert.deepEqual(book.rolesOf(identityIn('default', ann, '')), ['claimed', 'stored']);
  for (const visitor of [identityIn('acme', ann, ''), visitorIn('acme', ann)])
    assert.deepEqual([book.rolesOf(visitor), visitor.roles], [[], undefined]);
});

test('roles: deleting a user does not lift the denials of its roles', () => {
  const book = new RulesBook(undefined, () => null);
  book.put('default', 'no-commands', rule('cmd/#', { permission: 'deny', principal: GUESTS }));
  book.put('default', 'the-rest', rule('#'));
  assert.equal(book.compile(identity({ source: 'users' })).mayReceive('cmd/1'), false);
  assert.equal(book.compile(identity({ source: 'tokens' })).mayReceive('cmd/1'), true);
});

test("roles: those of a source follow a request of RabbitMQ's management API to its shard", () => {
  const machine = new Machine();
  machine.accept(SAMPLES['put-user']);
  assert.deepEqual(identityOfKey(machine.catalogue.reader, userKeyOf(identity({ user: USER.name, roles: ['a', 'b'] })))?.roles, ['a', 'b']);
});

test('roles: a claim is a list, one name, a path or a scope, and anything else refuses the login', () => {
  const claims = { 'https://a.example/roles': ['b', 'a', 'b'], one: 'Plant Staff', realm: { roles: ['x'] }, scope: 'read write', odd: [1] };
  const names = ['https://a.example/roles', 'one', 'realm.roles', 'scope', 'absent.path', 'constructor', ''];
  assert.deepEqual(
    names.map((name) => rolesOfClaim(claims, name).roles),
    [['a', 'b'], ['Plant Staff'], ['x'], ['read', 'write'], undefined, undefined, undefined],
  );
  for (const name of ['odd', 'realm']) assert.throws(() => rolesOfClaim(claims, name), SourceFault);
  assert.throws(() => rolesOfClaim({ roles: Array(1025).fill('a') }, 'roles'), /the limit is 1024/);
});

test('roles: pages list each role once, with all its users', async () => {
  const operator = new Operator(await sharedNode());
  for (const name of ['ghijk', 'abcdefk', 'ag']) await operator.ask(USER_PUT, { name, roles: [...name] });
  const seen: string[] = [];
  let page = await operator.ask(ROLE_LIST, { limit: 2 });
  for (;;) {
    seen.push(...page.items.map(({ name, userCount }) => name + userCount));
    if (page.next === null) break;
    page = await operator.ask(ROLE_LIST, { limit: 2, after: page.next });
  }
  assert.equal(seen.join(' '), 'a2 b1 c1 d1 e1 f1 g2 h1 i1 j1 k2');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { declarersIn, withDeclarer } from '../../../../src/protocols/amqp/topology/declarers.js';

function textOf(user: string, address = '10.0.0.1'): string {
  return JSON.stringify({ tenant: 'default', user, clientId: '', address, isSuperuser: false, source: 'users', rules: [] });
}

test('declarers: a queue keeps the first and the last seven, and older versions read the first', () => {
  const stored = [...'bcdefghij'].reduce((text, user) => withDeclarer(text, textOf(user), true) ?? assert.fail(user), textOf('a'));
  assert.deepEqual(
    declarersIn(stored).map(({ user }) => user),
    [...'adefghij'],
  );
  assert.equal(JSON.parse(stored).user, 'a');
  assert.equal(withDeclarer(stored, textOf('k'), false), null);
});

test('declarers: another connection of a known declarer causes no write', () => {
  const stored = withDeclarer(textOf('a'), textOf('b'), false) ?? assert.fail();
  for (const user of 'ab') assert.equal(withDeclarer(stored, textOf(user, '10.0.0.2'), true), null);
});

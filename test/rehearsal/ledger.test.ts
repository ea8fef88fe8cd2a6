import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Account, differencesOf, Ledger } from './ledger.js';

function accountWith(name: string, ...ids: string[]): Account {
  const account = new Account(name);
  for (const id of ids) account.receive(id);
  return account;
}

test('rehearsal: an account needs every acknowledged message, may have a refused one, and must have no other', async () => {
  const ledger = new Ledger();
  await ledger.send('a', () => Promise.resolve());
  await ledger.send('a', () => Promise.reject(new Error('refused')));
  assert.deepEqual(ledger.faultsOf(accountWith('reader', 'a:0')), []);
  assert.deepEqual(ledger.faultsOf(accountWith('reader', 'a:0', 'a:0', 'a:1')), []);
  assert.deepEqual(ledger.faultsOf(accountWith('reader', 'a:1', 'a:2')), [
    'reader lacks 1 of the messages, such as a:0',
    'reader has, although nobody sent them, 1 of the messages, such as a:2',
  ]);
});

test('rehearsal: an exact copy has each message as often as its original', () => {
  const log = accountWith('the log', 'a', 'b', 'b');
  assert.deepEqual(differencesOf(accountWith('the table', 'b', 'a', 'b'), log), []);
  assert.deepEqual(differencesOf(accountWith('the table', 'a', 'a', 'b', 'c'), log), [
    'the table differs from the log in 3 of the messages, such as a, b, c',
  ]);
});

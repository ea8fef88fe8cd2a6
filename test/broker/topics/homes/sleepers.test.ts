import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sessionKey } from '../../../../src/base/tenant-names.js';
import { Sleepers } from '../../../../src/broker/topics/homes/sleepers.js';

const SLEEP = { dueMs: Number.POSITIVE_INFINITY, subscriptions: 2, keptFilters: 2, drops: 0, placedRevision: 1 };
const ROWS = { read: () => null, sleepOf: () => null };

test('sleepers: the end of a tenant marks its sessions, but not those of a new tenant with its name', () => {
  const sleepers = new Sleepers(() => {});
  const [old, other, young] = [sessionKey('acme', 'old'), sessionKey('other', 'old'), sessionKey('acme', 'young')];
  sleepers.add(old, SLEEP, ROWS);
  sleepers.add(other, SLEEP, ROWS);
  const endAcme = (): boolean => sleepers.endTenants((tenant) => tenant === 'acme');
  assert.equal(endAcme(), true);
  assert.equal(endAcme(), false, 'the sessions are marked once');
  sleepers.add(young, SLEEP, ROWS);
  assert.deepEqual(
    [old, other, young].map((key) => sleepers.isOver(key)),
    [true, false, false],
  );
  sleepers.delete(old, SLEEP);
  sleepers.add(old, SLEEP, ROWS);
  assert.equal(sleepers.isOver(old), false);
  assert.deepEqual(sleepers.total, { sessions: 3, subscriptions: 6 });
});

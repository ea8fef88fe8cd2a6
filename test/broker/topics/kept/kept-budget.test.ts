import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeptBudget } from '../../../../src/broker/topics/kept/kept-budget.js';
import { QuotaTable } from '../../../../src/broker/topics/quotas/quota-table.js';

const KIB = 1024;

function shards(keptBytesMax: number, keptTenantBytesMax = 0): KeptBudget[] {
  const memory = QuotaTable.memoryFor(64, 3);
  return [0, 1, 2].map((shard) => new KeptBudget(new QuotaTable(memory, 3, shard, 1), { keptBytesMax, keptTenantBytesMax }));
}

test('kept budget: one shard can use all of it, and its room returns when it closes', () => {
  const [first, second] = shards(100 * KIB);
  assert.equal(first.take('a', 100 * KIB, true), null);
  assert.equal(second.take('b', 1, true), 'node');
  first.recount(new Map());
  assert.equal(second.take('b', 100 * KIB, true), null);
});

test('kept budget: long backlogs leave a quarter, and a tenant leaves the rest to others', () => {
  const [first, second] = shards(100 * KIB, 40 * KIB);
  assert.equal(first.take('a', 30 * KIB, false), null);
  assert.equal(second.take('a', KIB, false), 'tenant');
  assert.equal(second.take('a', 10 * KIB, true), null);
  assert.equal(first.take('a', KIB, true), 'tenant');
  assert.equal(first.take('b', 40 * KIB, true), null);
});

test('kept budget: reading the use of idle tenants leaves the table to the others', () => {
  const [first, second] = shards(100 * KIB, 40 * KIB);
  for (let tenant = 0; tenant < 1000; tenant += 1) assert.equal(second.useOf(`idle${tenant}`).used, 0);
  assert.equal(first.take('a', 40 * KIB, true), null);
  assert.deepEqual(second.useOf('a'), { used: 40 * KIB, max: 30 * KIB });
  assert.equal(second.take('a', KIB, true), 'tenant');
});

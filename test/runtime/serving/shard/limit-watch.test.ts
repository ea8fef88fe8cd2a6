import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fullestUses } from '../../../../src/runtime/serving/shard/limit-watch.js';

test('limit watch: it reports only the 100 fullest uses', () => {
  const uses = Array.from({ length: 1000 }, (_, used) => ({ subject: `tenant ${used}`, used, max: 1000 }));
  assert.deepEqual(fullestUses([{ subject: 'unlimited', used: 1, max: 0 }, ...uses], 90), uses.slice(900).reverse());
});

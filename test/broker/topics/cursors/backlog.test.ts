import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countReached } from '../../../../src/broker/topics/cursors/backlog.js';

/** @param orders of stretches of 100 messages, the newest first. */
function groupOf(group: number, ...orders: number[]) {
  const stretches = orders.map((order) => ({ first: 0, order, messages: 100, bytes: 100 }));
  return { group, count: 100 * orders.length, stretches, sinceLeft: [0, 0] as const };
}

test('backlog: the limits reach the newest stretches of all groups', () => {
  const groups = [groupOf(0, 50, 30, 10), groupOf(1, 60, 40, 35)];
  assert.deepEqual(Object.fromEntries(countReached(groups, 450, 1e9) ?? []), { 0: 1, 1: 3 });
  assert.equal(countReached(groups, 600, 1e9), null);
});

test('backlog: a producer whose times go back does not make the newest the oldest', () => {
  assert.deepEqual(Object.fromEntries(countReached([groupOf(0, -1000, 30, 20, 10)], 350, 1e9) ?? []), { 0: 3 });
});

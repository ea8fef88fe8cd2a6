import assert from 'node:assert/strict';
import { test } from 'node:test';
import { groupByReceivers } from '../../../../src/broker/topics/gather/receiver-classes.js';
import type { Plan } from '../../../../src/broker/topics/routes/ports.js';

const [ann, bob, cy, dee] = Array.from({ length: 4 }, () => ({ subscriber: {} }));

/** Returns the order of the rows. Each letter is a row, and names its plan by its lists of receivers. */
function grouped(letters: string, lists: Record<string, readonly (readonly object[])[]>): number[] {
  const plans = [...letters].map((letter) => ({ receivers: lists[letter] }) as Plan);
  const chosen = Int32Array.from(plans.keys());
  groupByReceivers({ plans, stretches: chosen.slice() }, chosen, chosen.length);
  return [...chosen];
}

test('the rows of plans without a common session move together, and keep their order', () => {
  assert.deepEqual(grouped('ababab', { a: [[ann, bob]], b: [[cy]] }), [0, 2, 4, 1, 3, 5]);
});

test('plans keep the order among them if they share a session or a list, also through a third plan', () => {
  const shared = [bob];
  const lists = { a: [[ann]], b: [[dee]], c: [shared], d: [[ann], shared] };
  assert.deepEqual(grouped('abcdcbad', lists), [0, 2, 3, 4, 6, 7, 1, 5]);
});

test('nothing moves while a plan is outdated', () => {
  assert.deepEqual(grouped('ababab', { a: [[ann]], b: [] }), [0, 1, 2, 3, 4, 5]);
});

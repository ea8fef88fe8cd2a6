import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BundledTicks } from '../../../../src/runtime/cluster/member/bundled-ticks.js';

test('bundled ticks: an idle shard gets every tick, at most three late, and all of them before a request', () => {
  let owed = 0;
  const ticks = new BundledTicks(() => owed--);
  const owedAfter = (count: number, mayRest = true): number[] =>
    Array.from({ length: count }, () => {
      owed += 1;
      ticks.onTick(mayRest);
      return owed;
    });
  assert.equal(Math.max(...owedAfter(100)), 0);
  assert.deepEqual(owedAfter(6), [1, 2, 3, 0, 1, 2]);
  assert.deepEqual(
    [owedAfter(2, false), owedAfter(2)],
    [
      [0, 0],
      [1, 2],
    ],
  );
  ticks.wake();
  assert.deepEqual([owed, ...owedAfter(2)], [0, 0, 0]);
});

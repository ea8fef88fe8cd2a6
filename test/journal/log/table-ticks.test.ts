import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TableTicks } from '../../../src/journal/log/table-ticks.js';

test('table ticks: a tick that runs out of time is continued by the next one', () => {
  let [nowMs, costMs] = [0, 10];
  const ticked: number[] = [];
  const groups = [0, 1, 2, 3, 4].map((id) => {
    const onTick = (): void => {
      ticked.push(id);
      nowMs += costMs;
    };
    return { tables: { onTick } };
  });
  const ticks = new TableTicks(groups, { monotonicMs: () => nowMs });
  const tick = (): number[] => {
    ticks.onTick(0);
    return ticked.splice(0);
  };
  assert.deepEqual(tick(), [0, 1, 2]);
  assert.deepEqual(tick(), [3, 4, 0]);
  costMs = 0;
  assert.deepEqual(tick(), [1, 2, 3, 4, 0]);
});

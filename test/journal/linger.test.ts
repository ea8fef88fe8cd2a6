import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SYSTEM_LOOP } from '../../src/base/event-loop.js';
import { Linger } from '../../src/journal/linger.js';

test('linger: a commit waits only soon after another, only if all its records may, and only until its timer', (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  let flushes = 0;
  const linger = new Linger({ nowMs: () => 0, monotonicMs: () => 102 }, SYSTEM_LOOP, () => {
    flushes += 1;
  });
  linger.unhurriedBytes = 50;
  assert.equal(linger.holds(50, 6), false, 'the shard was idle');
  linger.onSent(100);
  linger.unhurriedBytes = 50;
  assert.deepEqual([linger.holds(50, 0), linger.holds(80, 6), linger.holds(50, 6)], [false, false, true]);
  context.mock.timers.tick(3);
  assert.equal(flushes, 0);
  context.mock.timers.tick(1);
  assert.deepEqual([flushes, linger.holds(50, 6)], [1, false]);
});

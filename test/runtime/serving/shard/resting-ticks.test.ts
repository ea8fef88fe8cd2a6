import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EventLoop } from '../../../../src/base/event-loop.js';
import { type Rest, RestingTicks } from '../../../../src/runtime/serving/shard/resting-ticks.js';

test('resting ticks: an idle shard gets its ticks in bundles or skips them, and work brings back single ones', () => {
  const intervals = new Set<{ readonly periodMs: number; readonly run: () => void; elapsedMs: number }>();
  const loop: EventLoop = {
    soon: () => assert.fail(),
    after: () => assert.fail(),
    every(periodMs, run) {
      const interval = { periodMs, run, elapsedMs: 0 };
      intervals.add(interval);
      return { cancel: () => intervals.delete(interval) };
    },
  };
  let ticks = 0;
  let rest: Rest = 'none';
  const timer = new RestingTicks(
    loop,
    () => (ticks += 1),
    () => rest,
  );
  const ticksOfSteps = (steps: number): number[] =>
    Array.from({ length: steps }, () => {
      ticks = 0;
      for (const interval of [...intervals]) {
        interval.elapsedMs += 100;
        if (interval.elapsedMs % interval.periodMs === 0) interval.run();
      }
      return ticks;
    });
  assert.deepEqual(ticksOfSteps(200), new Array(200).fill(1));
  rest = 'bundle';
  assert.deepEqual(ticksOfSteps(13), [1, 0, 0, 0, 0, 5, 0, 0, 0, 0, 5, 0, 0]);
  timer.onWork();
  assert.deepEqual(ticksOfSteps(101), [...new Array(100).fill(1), 0]);
  rest = 'skip';
  assert.deepEqual(ticksOfSteps(14), [0, 0, 0, 5, 0, 0, 0, 0, 1, 0, 0, 0, 0, 1]);
  rest = 'sleep';
  assert.deepEqual(ticksOfSteps(45), [0, 0, 0, 0, 1, ...new Array(19).fill(0), 1, ...new Array(19).fill(0), 1]);
  timer.close();
  assert.deepEqual(ticksOfSteps(10), new Array(10).fill(0));
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ArrivalClock, PULL_US_MAX } from '../../src/base/arrival-clock.js';
import { ManualClock } from '../../src/base/clock.js';

const START_US = 1_700_000_000_000_000;

function open(): { readonly clock: ManualClock; readonly arrivals: ArrivalClock } {
  const clock = new ManualClock();
  return { clock, arrivals: new ArrivalClock({ epochUs: START_US, monotonicUs: 0 }, clock, 0) };
}

test('arrival clock: it runs on from the stamp of a node that is ahead, and ignores one that is behind', () => {
  const { clock, arrivals } = open();
  arrivals.raiseTo(START_US - 5_000_000);
  assert.equal(arrivals.next(), START_US);
  arrivals.raiseTo(START_US + 5_000_000);
  assert.equal(arrivals.next(), START_US + 5_000_001);
  clock.advance(10);
  assert.equal(arrivals.next(), START_US + 5_010_000);
});

test('arrival clock: a wrong clock pulls it only so far, however often it tries', () => {
  const { clock, arrivals } = open();
  for (const stamp of [2 * START_US, Number.POSITIVE_INFINITY, Number.NaN, 2 * START_US]) arrivals.raiseTo(stamp);
  clock.advance(1);
  assert.equal(arrivals.next(), START_US + PULL_US_MAX + 1000);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FillRates, type FillRatesParts, type RunningFill } from '../../../../src/runtime/cluster/member/fill-rates.js';

/** The seconds that lane 4 takes for 7,000 bytes, on a node that may pull 1,000 bytes a second. */
function secondsBeside(others: readonly RunningFill[], isTooSlow = false): number {
  let nowMs = 0;
  const after = (delayMs: number, run: () => void): void => {
    nowMs += delayMs;
    run();
  };
  const parts = { clock: { monotonicMs: () => nowMs }, loop: { after }, copyRate: () => 1000, otherFills: () => others };
  const pace = new FillRates(parts as unknown as FillRatesParts).of(4);
  for (let part = 0; part < 7; part += 1) pace.wait(1000, isTooSlow, () => {});
  return Math.round(nowMs / 1000);
}

test('fill rates: the only fill of a node gets the whole rate, and several share it', () => {
  assert.equal(secondsBeside([]), 7);
  assert.equal(secondsBeside([[5, false]]), 14);
});

test('fill rates: of the fills that are slower than their lanes, one at a time gets most of the rate', () => {
  assert.equal(secondsBeside([[1, false]], true), 8);
  assert.equal(secondsBeside([[5, true]], true), 8);
  assert.equal(secondsBeside([[1, true]], true), 56);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { trendOf } from './trend.js';

const samplesOf = (valueAt: (at: number) => number): number[] => Array.from({ length: 120 }, (_, at) => valueAt(at));

test('churn: a value that rises in the first half and then has only teeth is level', () => {
  assert.deepEqual(trendOf(samplesOf((at) => Math.min(at, 50) * 4 + (at % 10) * 10)), { earlier: 250, later: 250, isLevel: true });
});

test('churn: steady growth under the teeth is found', () => {
  assert.equal(trendOf(samplesOf((at) => 200 + at / 2 + (at % 10) * 10)).isLevel, false);
});

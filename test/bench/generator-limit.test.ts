import assert from 'node:assert/strict';
import { test } from 'node:test';
import { busyShareOf, judgeGenerator, limitOfRounds, withWaiting } from '../../bench/robust-bench/generator-limit.js';

const LIMIT = 'The load generator was the limit: its busiest thread was busy 97% of the time, so the broker may be faster than this.';

test('generator limit: one saturated thread is the limit although the others idle, and several half-busy threads are not', () => {
  assert.deepEqual(judgeGenerator([0.1, 0.97, 0.1, 0.1], 0, 1_000), { generatorBusyShare: 0.97, generatorLimit: LIMIT });
  assert.deepEqual(judgeGenerator([0.6, 0.89, 0.6], 0, 1_000), { generatorBusyShare: 0.89, generatorLimit: null });
});

test('generator limit: with a given rate, the generator is the limit only if it is busy and misses the rate', () => {
  assert.equal(judgeGenerator([0.97], 1_000, 990).generatorLimit, null);
  assert.equal(judgeGenerator([0.97], 1_000, 900).generatorLimit, LIMIT);
  assert.equal(judgeGenerator([0.2], 1_000, 100).generatorLimit, null);
});

test('generator limit: spinning for the next message is not work, and no elapsed time gives a share of 0', () => {
  const from = { active: 100, idle: 50 };
  assert.equal(busyShareOf(from, { active: 1_100, idle: 50 }), 1);
  assert.equal(busyShareOf(from, withWaiting({ active: 1_100, idle: 50 }, 750)), 0.25);
  assert.equal(busyShareOf(from, from), 0);
});

test('generator limit: a series is limited if at least half of its rounds are', () => {
  const [limited, free] = [0.97, 0.5].map((share) => judgeGenerator([share], 0, 1));
  const series = [[], [free, limited, free], [free, limited], [limited, free, limited]];
  assert.deepEqual(series.map(limitOfRounds), [null, null, LIMIT, LIMIT]);
});

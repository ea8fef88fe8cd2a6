import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../../src/base/clock.js';
import { BrokerError } from '../../../../src/base/errors.js';
import {
  KEPT_MAX,
  SAMPLE_SECONDS,
  type Sampler,
  SubjectHistory,
  WATCHED_MAX,
} from '../../../../src/runtime/operations/watch/subject-history.js';

const DAY_MS = 86_400_000;
const subjectOf = (name: string | number, tenant = 'default'): { tenant: string; name: string } => ({ tenant, name: String(name) });

function rig(sample: Sampler['sample']): { history: SubjectHistory; step: (ms?: number) => Promise<void> } {
  const clock = new ManualClock();
  clock.advance(60_000);
  const history = new SubjectHistory({ gauges: ['lag'], counters: ['records'], sample }, clock);
  const step = async (ms = SAMPLE_SECONDS * 1000): Promise<void> => {
    clock.advance(ms);
    await history.tick();
  };
  return { history, step };
}

test('subject history: shards are asked only in the 24 hours after a request, and once in each step', async () => {
  let calls = 0;
  const { history, step } = rig(async () => {
    calls += 1;
    return [];
  });
  await step();
  assert.equal(calls, 0);
  history.read(subjectOf('orders'), 60);
  await step();
  await step(0);
  assert.equal(calls, 1);
  await step(DAY_MS);
  assert.equal(calls, 1);
});

test('subject history: totals become rates, a total that starts again is a gap, and tenants are kept apart', async () => {
  const totals = [100, 150, 250, 10, 15];
  const { history, step } = rig(async () => [{ ...subjectOf('orders'), values: { lag: totals.length, records: totals.shift() ?? null } }]);
  history.want();
  while (totals.length > 0) await step();
  assert.deepEqual(history.read(subjectOf('orders'), 25).series, { lag: [5, 4, 3, 2, 1], records: [null, 10, 20, null, 1] });
  assert.deepEqual(history.read(subjectOf('orders', 'acme'), 10).series, { lag: [null, null], records: [null, null] });
});

test('subject history: it keeps a bounded number of subjects, and watched ones are not displaced', async () => {
  let round = 0;
  let asked: readonly string[] = [];
  const { history, step } = rig(async (watched) => {
    round += 1;
    asked = watched.map(({ name }) => name);
    const others = Array.from({ length: 500 }, (_, at) => subjectOf(`other ${round} ${at}`));
    return [...(round === 1 ? watched : []), ...others].map((subject) => ({ ...subject, values: { lag: 1 } }));
  });
  for (let name = 0; name < 100; name += 1) history.read(subjectOf(name), 60);
  for (let steps = 0; steps < 3; steps += 1) await step();
  assert.deepEqual([asked.length, asked.at(-1)], [WATCHED_MAX, '99']);
  const isKept = (name: string): boolean => history.read(subjectOf(name), 60).series.lag.includes(1);
  const names = [...asked, ...[1, 2, 3].flatMap((of) => Array.from({ length: 500 }, (_, at) => `other ${of} ${at}`))];
  const kept = names.filter(isKept);
  assert.deepEqual([kept.length, kept.slice(0, WATCHED_MAX)], [KEPT_MAX, asked]);
});

test('subject history: a silent shard leaves a gap, and a bug in the sampler fails one request instead of the thread', async () => {
  const failures = [new BrokerError('RMQ-1024', '(shard 1)'), new TypeError('a bug')];
  const { history, step } = rig(() => Promise.reject(failures.shift()));
  history.want();
  await step();
  assert.deepEqual(history.read(subjectOf('orders'), 5).series.lag, [null]);
  await step();
  assert.throws(() => history.read(subjectOf('orders'), 5), /a bug/);
  assert.deepEqual(history.read(subjectOf('orders'), 5).series.lag, [null]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { LeftoverCounts, WAIT_MS_MAX } from '../../../../src/broker/topics/cursors/leftover-counts.js';
import type { CountedGroup } from '../../../../src/broker/topics/cursors/requests.js';
import type { DurableSession } from '../../../../src/broker/topics/sessions/durable-session.js';
import { DROP } from '../../../../src/telemetry/metrics/drops.js';

const SESSION = {
  coming: [],
  positions: () => [['jobs', []]],
  cursors: { views: () => [{ group: 1, next: 1, countedAhead: 0, countFrom: () => 0 }] },
} as unknown as DurableSession;

function openFront() {
  const answers: ((groups: CountedGroup[]) => void)[] = [];
  const peers = {
    hasSplitSince: () => false,
    byLeader: (items: unknown[]) => [items],
    ask: (_kind: unknown, _group: number, _request: unknown, answer: (groups: CountedGroup[]) => void) => answers.push(answer),
  };
  const counts = new Float64Array(256);
  const clock = { ms: 0, monotonicMs: () => clock.ms };
  return { answers, counts, clock, leftovers: new LeftoverCounts({ peers, counts, clock } as unknown as ShardContext) };
}

test('leftover counts: a caller waits for the sessions that have ended before its call, and not for later ones', () => {
  const { answers, counts, leftovers } = openFront();
  const called: string[] = [];
  leftovers.whenCounted(() => called.push('nothing'));
  for (const name of ['first', 'second', 'third']) {
    leftovers.add(SESSION);
    leftovers.whenCounted(() => called.push(name));
  }
  answers[1]([[1, 20, 0, 21]]);
  assert.deepEqual(called, ['nothing']);
  answers[0]([[1, 3, 0, 6, 2]]);
  assert.deepEqual(called, ['nothing', 'first', 'second']);
  assert.deepEqual([counts[DROP.sessionEnded], counts[DROP.retention]], [23, 2]);
});

test('leftover counts: a count that is stuck does not hold up later callers for good, and its late answer is still counted', () => {
  const { answers, counts, clock, leftovers } = openFront();
  const called: string[] = [];
  leftovers.add(SESSION);
  leftovers.whenCounted(() => called.push('stuck'));
  clock.ms = WAIT_MS_MAX;
  leftovers.whenCounted(() => called.push('later'));
  assert.deepEqual(called, ['stuck', 'later']);
  answers[0]([[1, 3, 0, 4]]);
  assert.deepEqual([called.length, counts[DROP.sessionEnded]], [2, 3]);
});

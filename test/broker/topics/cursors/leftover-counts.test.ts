import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { LeftoverCounts } from '../../../../src/broker/topics/cursors/leftover-counts.js';
import type { CountedGroup } from '../../../../src/broker/topics/cursors/requests.js';
import type { DurableSession } from '../../../../src/broker/topics/sessions/durable-session.js';
import { DROP } from '../../../../src/telemetry/metrics/drops.js';

const SESSION = {
  coming: [],
  positions: () => [['jobs', []]],
  cursors: new Map([[1, { group: 1, next: 1, countedAhead: 0, countFrom: () => 0 }]]),
} as unknown as DurableSession;

test('leftover counts: a caller waits for the sessions that have ended before its call, and not for later ones', () => {
  const answers: ((groups: CountedGroup[]) => void)[] = [];
  const peers = {
    byLeader: (items: unknown[]) => [items],
    ask: (_kind: unknown, _group: number, _request: unknown, answer: (groups: CountedGroup[]) => void) => answers.push(answer),
  };
  const counts = new Float64Array(256);
  const leftovers = new LeftoverCounts({ peers, counts } as unknown as ShardContext);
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

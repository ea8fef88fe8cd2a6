import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawPlan } from '../draw-plan.js';
import { DAMAGE_RUN_FAULTS, type Plan, type Step } from '../plan.js';
import { play } from '../play.js';

/** Node 0 leads the only lane, and has 40 records by 500 ms. */
function planOf(nodes: number, segmentBytes: number, faults: readonly Step[]): Plan {
  const produce = (atMs: number): Step => ({ kind: 'produce', client: 'producer-0', partition: 0, topic: 't/orders/0', qos: 1, atMs });
  const steps = [...Array.from({ length: 20 }, (_, at) => produce(20 * at)), ...faults].sort((left, right) => left.atMs - right.atMs);
  return {
    seed: 1,
    setup: { shards: 1, lanes: 1, flushMs: 1, segmentBytes, cacheBytes: 2 ** 14, nodes, logSegmentBytes: 2 ** 11 },
    profiles: {},
    steps,
  };
}

test('simulated damage: one seed gives the same run twice and keeps every promise', async () => {
  const plan = drawPlan(1, { faults: DAMAGE_RUN_FAULTS, shards: 1, hasDamage: true });
  const first = await play(plan);
  const second = await play(plan);
  assert.deepEqual(first.failures, []);
  assert.ok(first.history.damage.done > 0);
  assert.deepEqual([second.events, second.hash], [first.events, first.hash]);
});

test('simulated damage: a leader with a damaged entry waits for the intact copy, and does not fill another without that entry', async () => {
  const { failures, history } = await play(
    planOf(3, 2 ** 27, [
      { kind: 'kill-node', node: 1, how: 'process', shards: null, forMs: 1500, atMs: 0 },
      { kind: 'kill-node', node: 2, how: 'process', shards: null, forMs: 15_000, atMs: 1200 },
      { kind: 'damage', node: 0, file: 'active-segment', how: 'flip', forMs: 0, atMs: 1200 },
    ]),
  );
  assert.deepEqual(failures, []);
  assert.ok(history.complaints.some(({ event }) => event === 'lane.waiting'));
});

for (const how of ['remove', 'truncate'] as const)
  test(`simulated damage: the only voter of two waits after "${how}" of a segment, and a third node ends that without loss`, async () => {
    const { failures, history } = await play(
      planOf(2, 2 ** 11, [
        { kind: 'damage', node: 0, file: 'sealed-segment', how, forMs: 0, atMs: 1500 },
        { kind: 'resize', node: 0, how: 'join', cuts: false, atMs: 13_000 },
      ]),
    );
    assert.deepEqual(failures, []);
    assert.ok(history.complaints.some(({ event }) => event === 'lane.waiting'));
    assert.equal(history.finalLog?.length, 40);
  });

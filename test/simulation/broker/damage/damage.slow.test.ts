import assert from 'node:assert/strict';
import { test } from 'node:test';
import { REPLICA_LIMITS } from '../../../../src/journal/replication/limits.js';
import { drawPlan } from '../draw-plan.js';
import { DAMAGE_RUN_FAULTS, type Plan, type Step } from '../plan.js';
import { play } from '../play.js';

/** Node 0 leads the only lane, and has 40 records by 500 ms. */
function planOf(nodes: number, segmentBytes: number, faults: readonly Step[], acceptedLosses: readonly number[] = []): Plan {
  const produce = (atMs: number): Step => ({ kind: 'produce', client: 'producer-0', partition: 0, topic: 't/orders/0', qos: 1, atMs });
  const steps = [...Array.from({ length: 20 }, (_, at) => produce(20 * at)), ...faults].sort((left, right) => left.atMs - right.atMs);
  return {
    seed: 1,
    setup: {
      shards: 1,
      lanes: 1,
      flushMs: 1,
      segmentBytes,
      cacheBytes: 2 ** 14,
      nodes,
      logSegmentBytes: 2 ** 11,
      voteWaitMs: REPLICA_LIMITS.voteWaitMs,
      acceptedLosses,
    },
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

for (const how of ['remove', 'truncate', 'flip'] as const)
  test(`simulated damage: the only voter of two waits after "${how}" of a segment, and a third node ends that without loss`, async () => {
    const { failures, history } = await play(
      planOf(2, how === 'flip' ? 2 ** 27 : 2 ** 11, [
        { kind: 'damage', node: 0, file: how === 'flip' ? 'active-segment' : 'sealed-segment', how, forMs: 0, atMs: 1500 },
        { kind: 'resize', node: 0, how: 'join', cuts: false, atMs: 13_000 },
      ]),
    );
    assert.deepEqual(failures, []);
    assert.ok(history.complaints.some(({ event }) => event === 'lane.waiting'));
    assert.equal(history.finalLog?.length, 40);
  });

/** Every node gets a damaged entry in the same segment, and finds it when it opens the lane. */
function damageOnAll(nodes: number): Step[] {
  return Array.from({ length: nodes }, (_, node) => ({ kind: 'damage', node, file: 'active-segment', how: 'flip', forMs: 0, atMs: 1500 }));
}

test('simulated damage: a lane whose copies are all damaged waits, although all voters are reachable', async () => {
  const { history } = await play(planOf(3, 2 ** 27, damageOnAll(3), [1]));
  const events = history.complaints.map(({ event }) => event);
  assert.ok(events.includes('lane.waiting'));
  assert.ok(!events.includes('lane.loss-accepted'));
  assert.equal(history.finalLog, null);
});

for (const nodes of [2, 3])
  test(`simulated damage: ${nodes} damaged copies serve the remaining records if the operator accepts the loss`, async () => {
    const { history } = await play(planOf(nodes, 2 ** 27, damageOnAll(nodes), [0]));
    assert.ok(history.complaints.some(({ event }) => event === 'lane.loss-accepted'));
    assert.ok((history.finalLog?.length ?? 0) > 0);
  });

test('simulated damage: accepting a loss loses nothing while one voter has an intact copy', async () => {
  const { failures, history } = await play(planOf(3, 2 ** 27, damageOnAll(1), [0]));
  assert.deepEqual(failures, []);
  assert.ok(!history.complaints.some(({ event }) => event === 'lane.loss-accepted'));
  assert.equal(history.finalLog?.length, 40);
});

for (const [file, awayMs] of [
  ['lane-directory', 13_000],
  ['journal-directory', 2000],
] as const)
  test(`simulated damage: a rolled-back ${file} elects no lagging copy while the complete one is away for ${awayMs} ms`, async () => {
    const { failures, history } = await play(
      planOf(3, 2 ** 27, [
        { kind: 'snapshot-files', node: 2, atMs: 0 },
        { kind: 'kill-node', node: 1, how: 'process', shards: null, forMs: 1300, atMs: 0 },
        { kind: 'kill-node', node: 0, how: 'process', shards: null, forMs: awayMs, atMs: 1200 },
        { kind: 'damage', node: 2, file, how: 'roll-back', forMs: 0, atMs: 1200 },
      ]),
    );
    assert.deepEqual(failures, []);
    assert.deepEqual(history.damage, { done: 1, spared: 0 });
    assert.equal(history.finalLog?.length, 40);
  });

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LaneSplitOptions, LaneSplits, STEADY_MS } from '../../../src/runtime/formation/lane-splits.js';

/** Ticks a cluster of three nodes, whose only lane has a copy in sync on each of `replicas`. Returns the number of proposed splits. */
function splitsProposed(replicas: readonly number[], isPlanning: boolean): number {
  const nodes = [1, 2, 3].map((id) => ({ id, roles: ['journal'], state: 'active', threads: 1 }));
  const plan = {
    level: 10,
    splitsLanes: true,
    groups: 12,
    replicas: 3,
    firstLanes: 1,
    nodes,
    lanes: [{ replicas, leader: 1 }],
    isPlanning,
  };
  const report = { isServing: true, copies: replicas.map((node) => ({ node, state: 'in-sync' })) };
  const union = { cluster: 'c', state: 'founded', founder: 1, groups: 12, lanes: 1, replicas: 3 };
  let [nowMs, proposed] = [0, 0];
  const options = {
    cluster: () => ({ plan, reportOf: () => report, health: { roomOf: () => null } }),
    reader: { get: () => ({ id: 'c', value: JSON.stringify(union), revision: 1 }) },
    propose: async () => {
      proposed += 1;
    },
    clock: { monotonicMs: () => nowMs },
    log: { info: () => {} },
  };
  const splits = new LaneSplits(options as unknown as LaneSplitOptions);
  for (; nowMs < 2 * STEADY_MS; nowMs += 100) splits.tick();
  return proposed;
}

test('lane splits: a node that has joined starts no split before the planner has given it its copies', () => {
  assert.equal(splitsProposed([1, 2], true), 0);
  assert.equal(splitsProposed([1, 2, 3], false), 1);
});

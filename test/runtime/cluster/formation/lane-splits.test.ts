import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type LaneSplitOptions,
  LaneSplits,
  nextStepOf,
  STEADY_MS,
  splitStateOf,
} from '../../../../src/runtime/cluster/formation/lane-splits.js';

/** Ticks a cluster of three nodes, whose only lane has a copy in sync on each of `replicas`. Returns the number of proposed splits. */
function splitsProposed(replicas: readonly number[], isPlanning: boolean): number {
  const nodes = [1, 2, 3].map((id) => ({ id, roles: ['journal'], state: 'active', threads: 1 }));
  const plan = {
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

const MIB = 2 ** 20;

/** Three nodes of two threads, with lanes whose open segments have 10 MiB. */
function viewOf(lanes: number, split: object | undefined, roomBytes: number, pausedLane = -1) {
  const nodes = [1, 2, 3].map((id) => ({ id, roles: ['journal'], state: 'active', threads: 2 }));
  const plan = { splitsLanes: true, groups: 12, replicas: 3, nodes, split, lanes: Array(lanes).fill({ replicas: [1, 2, 3] }) };
  const report = { isServing: true, openBytes: 10 * MIB, copies: nodes.map(({ id }) => ({ node: id, state: 'in-sync' })) };
  const health = { roomOf: (node: number) => (node === 2 ? roomBytes : null) };
  return { plan, reportOf: () => report, health, isServing: (lane: number) => lane !== pausedLane } as never;
}

test('lane splits: a split is postponed until every node has room for all its new lanes', () => {
  assert.equal(splitStateOf(viewOf(3, undefined, 44 * MIB)), 'postponed');
  assert.equal(splitStateOf(viewOf(3, undefined, 45 * MIB)), 'due');
  assert.equal(splitStateOf(viewOf(6, undefined, 0)), 'none');
});

test('lane splits: the next lane pauses only when all lanes serve and it has room', () => {
  const split = { from: 3, begun: 1 };
  assert.deepEqual(nextStepOf(viewOf(6, split, 15 * MIB)), { lanes: 6, split: { from: 3, begun: 2 } });
  assert.deepEqual(nextStepOf(viewOf(6, { from: 3, begun: 2 }, 15 * MIB)), { lanes: 6, split: undefined });
  assert.equal(nextStepOf(viewOf(6, split, 14 * MIB)), null);
  assert.equal(nextStepOf(viewOf(6, split, 15 * MIB, 3)), null);
});

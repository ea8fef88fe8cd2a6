import assert from 'node:assert/strict';
import { test } from 'node:test';
import { placeLanes } from '../../../../src/runtime/cluster/formation/placement.js';
import type { LanePlacement, PlanNode } from '../../../../src/runtime/cluster/formation/ports.js';

function nodeOf(id: number, facts: Partial<PlanNode> = {}): PlanNode {
  return { id, uuid: `u${id}`, name: `n${id}`, roles: ['broker', 'journal'], state: 'active', zone: '', linkAddress: '', ...facts };
}

function nodesOf(count: number): PlanNode[] {
  return Array.from({ length: count }, (_, at) => nodeOf(at + 1));
}

function spreadOf(nodes: readonly PlanNode[], counts: (id: number) => number): number {
  const all = nodes.map(({ id }) => counts(id));
  return Math.max(...all) - Math.min(...all);
}

function movedCopies(before: readonly LanePlacement[], after: readonly LanePlacement[]): number {
  return after.flatMap(({ replicas }, lane) => replicas.filter((id) => !before[lane].replicas.includes(id))).length;
}

test('placement: copies are on different nodes, and copies and leads are even to within one', () => {
  for (const count of [1, 3, 4, 5, 7, 25])
    for (const lanes of [1, 2, 3, 7, 16, 64])
      for (const replicas of [1, 2, 3, 5]) {
        const nodes = nodesOf(count);
        const placed = placeLanes(nodes, lanes, replicas);
        const about = `${count} nodes, ${lanes} lanes, ${replicas} copies`;
        assert.equal(placed.length, lanes);
        for (const lane of placed) {
          assert.equal(new Set(lane.replicas).size, Math.min(replicas, count), about);
          assert.ok(lane.replicas.includes(lane.leader), about);
        }
        assert.ok(spreadOf(nodes, (id) => placed.filter((lane) => lane.replicas.includes(id)).length) <= 1, about);
        assert.ok(spreadOf(nodes, (id) => placed.filter((lane) => lane.leader === id).length) <= 1, about);
      }
});

test('placement: only journal nodes that are joining or active get copies', () => {
  const nodes = [nodeOf(1, { roles: ['broker'] }), nodeOf(2, { state: 'leaving' }), nodeOf(3, { state: 'joining' }), nodeOf(4), nodeOf(5)];
  for (const { replicas } of placeLanes(nodes, 8, 5)) assert.deepEqual(replicas, [3, 4, 5]);
});

test('placement: with two journal nodes the lower one leads everything, unless there is only one copy', () => {
  const nodes = [nodeOf(7), nodeOf(4), nodeOf(1, { roles: ['broker'] })];
  for (const lane of placeLanes(nodes, 8, 3)) assert.deepEqual(lane, { replicas: [4, 7], leader: 4 });
  assert.equal(placeLanes(nodes, 8, 1).filter(({ leader }) => leader === 7).length, 4);
});

test('placement: copies spread over zones, also where that makes the counts uneven', () => {
  const zones = ['a', 'a', 'a', 'b', 'b', 'c'];
  const nodes = zones.map((zone, at) => nodeOf(at + 1, { zone }));
  const placed = placeLanes(nodes, 12, 3);
  for (const { replicas } of placed)
    assert.deepEqual(
      replicas.map((id) => zones[id - 1]),
      ['a', 'b', 'c'],
    );
  assert.deepEqual(
    nodes.map(({ id }) => placed.filter(({ replicas }) => replicas.includes(id)).length),
    [4, 4, 4, 6, 6, 12],
  );
  for (const { replicas } of placeLanes(nodes.slice(0, 5), 12, 3)) assert.equal(new Set(replicas.map((id) => zones[id - 1])).size, 2);
});

test('placement: a node that joins or leaves moves little more than its own share', () => {
  const lanes = 64;
  for (let count = 3; count < 12; count += 1) {
    const [fewer, more] = [placeLanes(nodesOf(count), lanes, 3), placeLanes(nodesOf(count + 1), lanes, 3)];
    const share = Math.ceil((3 * lanes) / (count + 1));
    assert.ok(movedCopies(fewer, more) <= 1.75 * share, `${movedCopies(fewer, more)} copies move to make ${count + 1} nodes`);
  }
});

test('placement: the result does not depend on the order of the nodes, and is the same in every version of this level', () => {
  const nodes = nodesOf(5);
  assert.deepEqual(placeLanes(nodes.toReversed(), 16, 3), placeLanes(nodes, 16, 3));
  assert.equal(
    placeLanes(nodes, 6, 3)
      .map(({ replicas, leader }) => `${replicas.join('')}:${leader}`)
      .join(' '),
    '124:1 145:4 245:4 123:3 234:2 135:5',
  );
});

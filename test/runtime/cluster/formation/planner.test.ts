import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../../src/base/random.js';
import { EMPTY_COPY_BYTES } from '../../../../src/runtime/cluster/formation/placement-draft.js';
import { firstPlacement, type StoredPlacement, withLaneCount } from '../../../../src/runtime/cluster/formation/placement-record.js';
import { beginMoves, FILLS_PER_NODE_MAX, type PlannerFacts, planPlacement } from '../../../../src/runtime/cluster/formation/planner.js';
import type { PlanNode } from '../../../../src/runtime/cluster/formation/ports.js';
import { reportOf } from './lane-reports.js';
import { planOf } from './small-plan.js';

function nodesOf(count: number, threads = 2, zones = 0): PlanNode[] {
  return planOf(Array.from({ length: count }, (_, at) => (zones === 0 ? '' : `z${at % zones}`))).nodes.map((node) => ({
    ...node,
    threads,
  }));
}

/** The facts of a cluster that has carried out the placement. */
function factsOf({ lanes }: StoredPlacement, nodes: readonly PlanNode[], changes: Partial<PlannerFacts> = {}): PlannerFacts {
  const reports = lanes.map(({ leader, replicas }) => reportOf(leader, Object.fromEntries(replicas.map((id) => [id, 'in-sync']))));
  return { nodes, groups: lanes.length, replicas: 3, reportOf: (lane) => reports[lane], roomOf: () => null, ...changes };
}

/** Plans, and carries out all moves. */
function plan(before: StoredPlacement, nodes: readonly PlanNode[], changes: Partial<PlannerFacts> = {}): StoredPlacement {
  const planned = planPlacement(before, factsOf(before, nodes, changes));
  return { ...planned, lanes: planned.lanes.map((lane) => lane.next ?? lane) };
}

function settled(nodes: readonly PlanNode[], lanes: number): StoredPlacement {
  return plan(firstPlacement(nodes, lanes, 3), nodes);
}

const leadsOf = ({ lanes }: StoredPlacement, id: number): number => lanes.filter(({ leader }) => leader === id).length;
const copiesOf = ({ lanes }: StoredPlacement, id: number): number => lanes.filter(({ replicas }) => replicas.includes(id)).length;

function newCopies(before: StoredPlacement, after: StoredPlacement): number {
  return after.lanes.flatMap(({ replicas }, lane) => replicas.filter((id) => !before.lanes[lane].replicas.includes(id))).length;
}

for (const count of [3, 9, 30])
  for (const groups of [128, 256])
    test(`planner: with ${count} nodes of 15 threads and ${groups} groups, no thread leads more than twice the mean`, () => {
      for (const zones of [0, 3])
        for (const lanes of new Set([Math.min(groups, 15 * count), groups])) {
          const nodes = nodesOf(count, 15, zones);
          const grown = withLaneCount(firstPlacement(nodes.slice(0, 3), 1, 3), lanes);
          for (const start of [firstPlacement(nodes, lanes, 3), grown]) {
            const placement = plan(start, nodes, { groups });
            const led = new Array<number>(15 * count).fill(0);
            for (let group = 0; group < groups; group += 1)
              led[15 * (placement.lanes[group % lanes].leader - 1) + ((group % lanes) % 15)] += 1;
            assert.ok(Math.max(...led) <= Math.max(1, (2 * groups) / led.length), `${Math.max(...led)} groups, ${lanes} lanes`);
            assert.ok(nodes.every(({ id }) => leadsOf(placement, id) > 0));
          }
        }
    });

test('planner: any cluster gets whole lanes in different zones, a lead on every node, and then stays as it is', () => {
  for (let seed = 1; seed <= 300; seed += 1) {
    const random = new SeededRandom(seed);
    const nodes = nodesOf(3 + random.below(7), 1, random.below(4)).map((node) => ({ ...node, threads: 1 + random.below(8) }));
    const lanes = 1 + random.below(32);
    const changes = { replicas: 1 + random.below(5), groups: 32 };
    const loads = Array.from({ length: random.below(lanes) }, () => random.below(9));
    const placement = plan({ ...firstPlacement(nodesOf(1 + random.below(12)), lanes, 3), loads }, nodes, changes);
    const zonesOf = (ids: readonly number[]): number => new Set(ids.map((id) => nodes[id - 1].zone || id)).size;
    for (const { replicas, leader } of placement.lanes) {
      assert.equal(new Set(replicas).size, Math.min(changes.replicas, nodes.length), `seed ${seed}`);
      assert.equal(zonesOf(replicas), Math.min(replicas.length, zonesOf(nodes.map(({ id }) => id))), `seed ${seed}`);
      assert.ok(replicas.includes(leader), `seed ${seed}`);
    }
    assert.equal(new Set(placement.lanes.map(({ leader }) => leader)).size, Math.min(lanes, nodes.length), `seed ${seed}`);
    assert.deepEqual(plan(placement, nodes, changes), placement, `seed ${seed}`);
  }
});

test('planner: a node that joins gets its share, a few copies at a time, and little else moves', () => {
  const before = settled(nodesOf(5), 60);
  const nodes = nodesOf(6);
  const first = planPlacement(before, factsOf(before, nodes));
  assert.equal(copiesOf(first, 6), FILLS_PER_NODE_MAX);
  assert.deepEqual(beginMoves(first, factsOf(before, nodes)), first);
  assert.equal(copiesOf(beginMoves(first, factsOf(first, nodes)), 6), 2 * FILLS_PER_NODE_MAX);
  const after = plan(first, nodes);
  assert.deepEqual([copiesOf(after, 6), leadsOf(after, 6)], [30, 10]);
  assert.ok(newCopies(before, after) <= 33, String(newCopies(before, after)));
});

test('planner: leads follow the threads of the nodes and the load of the lanes', () => {
  const unequal = nodesOf(3).map((node) => ({ ...node, threads: node.id === 1 ? 8 : 2 }));
  assert.equal(leadsOf(settled(unequal, 24), 1), 16);
  const loaded = plan({ ...settled(nodesOf(3, 1), 9), loads: [10] }, nodesOf(3, 1));
  assert.equal(leadsOf(loaded, loaded.lanes[0].leader), 1);
});

test('planner: a node that is away keeps all, a sick one its copies, and a lost or drained one nothing', () => {
  const nodes = nodesOf(4);
  const before = settled(nodes, 8);
  assert.deepEqual(plan({ ...before, conditions: { 4: 'away' } }, nodes).lanes, before.lanes);
  const sick = plan({ ...before, conditions: { 4: 'sick' } }, nodes);
  assert.deepEqual([leadsOf(sick, 4), newCopies(before, sick)], [0, 0]);
  assert.equal(copiesOf(plan({ ...before, conditions: { 4: 'lost' } }, nodes), 4), 0);
  assert.equal(copiesOf(plan({ ...before, drained: [4] }, nodes), 4), 0);
});

test('planner: a copy stays if there is no other node, no room, or no leader to copy from', () => {
  const drained = plan({ ...settled(nodesOf(3), 6), drained: [3] }, nodesOf(3));
  assert.deepEqual([leadsOf(drained, 3), copiesOf(drained, 3)], [0, 6]);
  const lost: StoredPlacement = { ...settled(nodesOf(3), 6), conditions: { 3: 'lost' } };
  assert.equal(copiesOf(plan(lost, nodesOf(4), { roomOf: () => 4 * 4096 + 2 * EMPTY_COPY_BYTES }), 3), 4);
  assert.equal(copiesOf(plan(lost, nodesOf(4), { roomOf: () => EMPTY_COPY_BYTES }), 3), 6);
  assert.equal(copiesOf(plan(lost, nodesOf(4), { reportOf: () => null }), 3), 6);
});

test('planner: moves to a new node are taken back when its disk turns out to be too small', () => {
  const before = settled(nodesOf(3), 12);
  const first = planPlacement(before, factsOf(before, nodesOf(4)));
  const facts = factsOf(before, nodesOf(4), { roomOf: (id) => (id === 4 ? 2 * (4096 + EMPTY_COPY_BYTES) : null) });
  assert.equal(copiesOf(plan(first, nodesOf(4), facts), 4), 2);
});

test('planner: a full disk gives up one copy at a time', () => {
  const nodes = nodesOf(4);
  const before: StoredPlacement = { ...settled(nodes, 8), conditions: { 4: 'sick' } };
  const facts = factsOf(before, nodes, { roomOf: (id) => (id === 4 ? 0 : null) });
  assert.equal(copiesOf(planPlacement(planPlacement(before, facts), facts), 4), copiesOf(before, 4) - 1);
});

test('planner: lanes that a postponed split has yet to make stay with their parents, and do not keep a disk full', () => {
  const split = { from: 12, begun: 2 };
  const nodes = nodesOf(5, 4);
  const round = (placement: StoredPlacement, full: number): StoredPlacement => {
    const { reportOf } = factsOf(placement, nodes);
    const isMade = (lane: number): boolean => lane < 12 + split.begun;
    const changes = { split, reportOf: (lane: number) => (isMade(lane) ? reportOf(lane) : null) };
    return planPlacement(placement, factsOf(placement, nodes, { ...changes, roomOf: (id) => (id === full ? 0 : null) }));
  };
  for (const full of [1, 2, 3, 4]) {
    let placement: StoredPlacement = { ...round(withLaneCount(settled(nodesOf(4, 4), 12), 24), 0), conditions: { [full]: 'sick' } };
    for (let rounds = 0; rounds < 30; rounds += 1) placement = round(placement, full);
    assert.equal(copiesOf(placement, full), 0);
    assert.deepEqual(placement.lanes.slice(14), placement.lanes.slice(2, 12));
  }
});

test('planner: a move that is almost complete is not given up, also if its fill was resumed or has ended', () => {
  const nodes = nodesOf(4);
  const before: StoredPlacement = { ...settled(nodesOf(3), 1), lanes: [{ replicas: [1, 2, 4], leader: 1 }] };
  const report = { ...reportOf(1, { 1: 'in-sync', 2: 'in-sync', 3: 'in-sync', 4: 'filling' }), bytes: 10_000 };
  const goesOn = (target: object): boolean => {
    const copies = report.copies.map((copy) => (copy.node === 4 ? { ...copy, ...target } : copy));
    const changes = { reportOf: () => ({ ...report, copies }), roomOf: (id: number) => (id === 4 ? 2000 : null) };
    return copiesOf(plan(before, nodes, changes), 4) === 1;
  };
  assert.equal(goesOn({ copiedBytes: 0, totalBytes: 1000 }), true);
  assert.equal(goesOn({ state: 'behind', copiedBytes: 0, totalBytes: 0 }), true);
  assert.equal(goesOn({ copiedBytes: 1000, totalBytes: 10_000 }), false);
  assert.equal(goesOn({ state: 'behind', obstacle: 'no-room', copiedBytes: 0, totalBytes: 0 }), false);
});

test('planner: a pinned lane stays until one of its nodes goes', () => {
  const pinned = { ...withLaneCount(settled(nodesOf(3), 1), 4), pinned: [0, 1, 2, 3] };
  assert.deepEqual(plan(pinned, nodesOf(5)).lanes, pinned.lanes);
  const after = plan(pinned, nodesOf(5).slice(1));
  assert.deepEqual([copiesOf(after, 1), after.pinned], [0, []]);
});

test('planner: of two nodes the first leads all lanes, unless it is sick or drained', () => {
  const pair = plan(settled(nodesOf(3), 6), nodesOf(2));
  assert.equal(leadsOf(pair, 1), 6);
  assert.equal(leadsOf(plan({ ...pair, drained: [1] }, nodesOf(2)), 2), 6);
  assert.equal(leadsOf(plan({ ...pair, conditions: { 1: 'sick' } }, nodesOf(2)), 2), 6);
});

test('planner: a move is given up when its node runs out of room, and the copy stays where it is', () => {
  const nodes = nodesOf(4);
  const moving = { ...firstPlacement(nodes, 1, 3), lanes: [{ replicas: [1, 2, 4], leader: 1 }], conditions: { 3: 'sick' } } as const;
  const report = reportOf(1, { 1: 'in-sync', 2: 'in-sync', 3: 'in-sync', 4: 'filling' });
  const replicasWith = (roomBytes: number) =>
    plan(moving, nodes, { reportOf: () => report, roomOf: (id) => (id === 4 ? roomBytes : 1) }).lanes[0].replicas;
  assert.deepEqual(replicasWith(4096), [1, 2, 4]);
  assert.deepEqual(replicasWith(1024), [1, 2, 3]);
});

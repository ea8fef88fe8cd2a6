import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterPlan } from '../../../../src/runtime/cluster/formation/ports.js';
import { Availability } from '../../../../src/runtime/cluster/member/availability.js';
import type { Directory } from '../../../../src/runtime/cluster/member/directory.js';
import { LaneOutages } from '../../../../src/runtime/cluster/member/lane-outages.js';

const PLAN = { self: 1, nodes: [{ id: 1 }, { id: 2 }, { id: 3 }], lanes: [{ replicas: [1, 2, 3], leader: 2 }] } as unknown as ClusterPlan;

/** Node 1 has links to these nodes. Node 2 leads the only lane. */
function linkedTo(...nodes: readonly number[]): Directory {
  const threadsOf = (node: number): unknown[] => (node === 1 || nodes.includes(node) ? [[0, {}]] : []);
  return { lanes: new Map(nodes.includes(2) ? [[0, {}]] : []), lastVotersOf: () => [1, 2, 3], threadsOf } as unknown as Directory;
}

function reasonsAt(...looks: readonly (readonly [nowMs: number, directory: Directory])[]): (string | null)[] {
  const availability = new Availability();
  return looks.map(([nowMs, directory]) => {
    availability.look(directory, PLAN, nowMs);
    return availability.reason;
  });
}

test('availability: a node that loses all links keeps its clients for a moment, unless it was paused', () => {
  const [all, none] = [linkedTo(2, 3), linkedTo()];
  assert.deepEqual(reasonsAt([0, all], [100, none], [300, all]), [null, null, null]);
  assert.match(reasonsAt([0, all], [100, none], [1100, none])[2] ?? '', /cannot reach a majority/);
  const [, awake, alone, linked] = reasonsAt([0, all], [20_000, all], [20_010, none], [20_200, all]);
  assert.match(alone ?? '', /was paused/);
  assert.deepEqual([awake, linked], [null, null]);
});

test('availability: a thread that was busy while another node died keeps its clients', () => {
  assert.deepEqual(reasonsAt([0, linkedTo(2, 3)], [2000, linkedTo(3)]), [null, null]);
});

/** Node 1 of five has reached only these nodes for a while. Each lane is on three neighbours, and is led if two of them are reached. */
function amongFive(reached: readonly number[], forMs: number): Availability {
  const ids = [1, 2, 3, 4, 5];
  const lanes = ids.map((_, lane) => ({ replicas: [0, 1, 2].map((step) => ids[(lane + step) % 5]) }));
  const plan = { self: 1, nodes: ids.map((id) => ({ id })), lanes } as unknown as ClusterPlan;
  const directory = {
    lanes: new Map([...lanes.entries()].filter(([, { replicas }]) => replicas.filter((id) => reached.includes(id)).length >= 2)),
    lastVotersOf: () => null,
    threadsOf: (node: number) => (reached.includes(node) ? [[0, {}]] : []),
  } as unknown as Directory;
  const availability = new Availability();
  for (let nowMs = 0; nowMs <= forMs; nowMs += 100) availability.look(directory, plan, nowMs);
  return availability;
}

test('availability: three nodes of five serve without the lanes that lack a majority', () => {
  assert.deepEqual(amongFive([1, 2, 3], 2900).downLanes, []);
  const { reason, downLanes } = amongFive([1, 2, 3], 3000);
  assert.deepEqual([reason, downLanes], [null, [2, 3]]);
});

test('availability: two nodes of five send their clients away', () => {
  const { reason, downLanes } = amongFive([1, 2], 10_000);
  assert.match(reason ?? '', /cannot reach a majority/);
  assert.deepEqual(downLanes, []);
});

test('availability: after all lanes were down, clients wait a second for the lanes that return later, and thirty at the start', () => {
  const plan = { ...PLAN, lanes: [PLAN.lanes[0], PLAN.lanes[0]] };
  const takesClients = (ledLanes: number[], afterMs: number, hasServed = true): boolean => {
    const availability = new Availability();
    const ledBy = (lanes: number[]) => ({ ...linkedTo(2, 3), lanes: new Map(lanes.map((lane) => [lane, {}])) }) as unknown as Directory;
    if (hasServed) availability.look(ledBy([0, 1]), plan, -100);
    for (let nowMs = 0; nowMs <= 9000; nowMs += 100) availability.look(ledBy([]), plan, nowMs);
    availability.look(ledBy(ledLanes), plan, 9000 + afterMs);
    return availability.reason === null;
  };
  assert.deepEqual([takesClients([0], 900), takesClients([0], 1000), takesClients([0, 1], 100)], [false, true, true]);
  assert.deepEqual(
    [takesClients([0], 29_900, false), takesClients([0], 30_000, false), takesClients([0, 1], 100, false)],
    [false, true, true],
  );
});

test('availability: a node that starts waits for a lane that opens slowly, also if another lane has had a leader all the time', () => {
  const plan = { ...PLAN, lanes: [PLAN.lanes[0], PLAN.lanes[0]] };
  const waitOf = (availability: Availability): number => {
    let nowMs = 0;
    for (; availability.reason !== null; nowMs += 100) availability.look(linkedTo(2, 3), plan, nowMs);
    return nowMs;
  };
  assert.equal(waitOf(new Availability()), 30_100);
  assert.equal(waitOf(new Availability(true)), 8100, 'the successor of a thread waits only for an election');
});

test('lane outages: the time for which a thread was paused does not count', () => {
  const downAtMs = (directory: Directory): number => {
    const outages = new LaneOutages();
    for (const nowMs of [0, 1000]) outages.look(directory, PLAN, nowMs);
    for (let nowMs = 21_000; ; nowMs += 100) {
      outages.look(directory, PLAN, nowMs);
      if (outages.isDown(0)) return nowMs;
    }
  };
  assert.equal(downAtMs(linkedTo(3)), 28_000, 'an election has 8 seconds');
  assert.equal(downAtMs(linkedTo()), 23_000, 'the links to a majority have 3 seconds');
});

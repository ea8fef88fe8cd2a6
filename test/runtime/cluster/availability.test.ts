import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Availability } from '../../../src/runtime/cluster/availability.js';
import type { Directory } from '../../../src/runtime/cluster/directory.js';
import type { ClusterPlan } from '../../../src/runtime/formation/ports.js';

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
  assert.match(reasonsAt([0, all], [100, none], [500, none])[2] ?? '', /cannot reach a majority/);
  const [, awake, alone, linked] = reasonsAt([0, all], [20_000, all], [20_010, none], [20_200, all]);
  assert.match(alone ?? '', /was paused/);
  assert.deepEqual([awake, linked], [null, null]);
});

test('availability: a thread that was busy while another node died keeps its clients', () => {
  assert.deepEqual(reasonsAt([0, linkedTo(2, 3)], [2000, linkedTo(3)]), [null, null]);
});

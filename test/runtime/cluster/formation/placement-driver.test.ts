import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '../../../../src/base/clock.js';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import type { NodeFault } from '../../../../src/journal/replication/node-faults.js';
import { putUnion, unionOf } from '../../../../src/metadata/cluster-records.js';
import { LOAD_STEP_BYTES } from '../../../../src/runtime/cluster/formation/lane-loads.js';
import { drainNode, type LaneMove, moveLane } from '../../../../src/runtime/cluster/formation/placement-changes.js';
import { PlacementDriver } from '../../../../src/runtime/cluster/formation/placement-driver.js';
import {
  placementOf,
  placementOfPlan,
  putPlacement,
  type StoredPlacement,
} from '../../../../src/runtime/cluster/formation/placement-record.js';
import type { ClusterPlan } from '../../../../src/runtime/cluster/formation/ports.js';
import type { ClusterView } from '../../../../src/runtime/cluster/member/ports.js';
import { FormingCluster } from './forming-cluster.js';
import { reportOf } from './lane-reports.js';

/** Four nodes with four lanes on a real catalogue. The lanes follow their placement at once. */
class Rig {
  readonly cluster: FormingCluster;
  readonly down = new Set<number>();
  readonly faults = new Map<number, NodeFault>();
  /** The load of lane 0, in steps. */
  load = 0;
  readonly view: Pick<ClusterView, 'isLinked' | 'reportOf' | 'health'> = {
    isLinked: (id) => !this.down.has(id),
    reportOf: (lane) => {
      const { leader, replicas } = this.plan.lanes[lane];
      const report = reportOf(leader, Object.fromEntries(replicas.map((id) => [id, this.down.has(id) ? 'unreachable' : 'in-sync'])));
      return { ...report, writtenBytes: lane === 0 ? this.#writtenBytes : 0 };
    },
    health: { faultOf: (id) => this.faults.get(id) ?? null, roomOf: () => null },
  };
  readonly #clock = new ManualClock();
  #drivers: PlacementDriver[] = [];
  #writtenBytes = 0;

  constructor(context: TestContext) {
    this.cluster = new FormingCluster(context);
  }

  get plan(): ClusterPlan {
    return this.cluster.nodes[0].plan;
  }

  get stored(): StoredPlacement {
    return placementOfPlan(this.cluster.reader, this.plan);
  }

  async start(): Promise<this> {
    for (const past of ['own', 'joins', 'joins', 'joins'] as const) this.cluster.add({ past, settings: { runtime: { shards: 4 } } });
    await this.cluster.settle();
    assert.equal(this.plan.isPlanning, true);
    this.restart();
    await this.pass(5);
    assert.equal(this.plan.isPlanning, false);
    return this;
  }

  restart(): void {
    this.#drivers = this.cluster.nodes.map((node) => {
      return new PlacementDriver({
        plan: () => node.plan,
        cluster: () => this.view,
        reader: this.cluster.reader,
        propose: async (commands) => this.cluster.apply(...commands),
        rebuildAfterMs: () => 600_000,
        clock: this.#clock,
        log: SILENT_LOGGER,
      });
    });
  }

  async pass(seconds: number): Promise<void> {
    for (let passed = 0; passed < seconds; passed += 5) {
      this.#clock.advance(5000);
      this.#writtenBytes += 5 * this.load * LOAD_STEP_BYTES;
      for (const [at, driver] of this.#drivers.entries()) if (!this.down.has(at + 1)) driver.tick();
      await nextTurn();
    }
  }

  shareOf(id: number): [leads: number, copies: number] {
    const { lanes } = this.plan;
    return [lanes.filter(({ leader }) => leader === id).length, lanes.filter(({ replicas }) => replicas.includes(id)).length];
  }
}

test('placement: a settled cluster writes nothing, even through a restart or a short fault', async (context) => {
  const rig = await new Rig(context).start();
  const { revision } = rig.cluster.reader;
  rig.down.add(1);
  rig.faults.set(2, 'disk-full');
  await rig.pass(25);
  rig.down.clear();
  rig.faults.clear();
  await rig.pass(700);
  assert.equal(rig.cluster.reader.revision, revision);
});

test('placement: the copies of an absent node are rebuilt after ten minutes, and return only when it does', async (context) => {
  const rig = await new Rig(context).start();
  rig.down.add(1);
  await rig.pass(595);
  assert.deepEqual(rig.shareOf(1), [1, 3]);
  await rig.pass(10);
  assert.deepEqual(rig.shareOf(1), [0, 0]);
  rig.restart();
  await rig.pass(60);
  assert.deepEqual(rig.shareOf(1), [0, 0]);
  rig.down.clear();
  await rig.pass(40);
  assert.deepEqual(rig.shareOf(1), [1, 3]);
});

test('placement: nodes that see no majority give up on no other node', async (context) => {
  const rig = await new Rig(context).start();
  const before = rig.stored;
  rig.down.add(3).add(4);
  await rig.pass(700);
  assert.deepEqual(rig.stored, before);
});

test('placement: a lasting load is recorded, and a small change of it is not', async (context) => {
  const rig = await new Rig(context).start();
  for (const [load, recorded] of [
    [10, 10],
    [12, 10],
    [20, 20],
    [0, 0],
  ]) {
    rig.load = load;
    await rig.pass(300);
    assert.equal(rig.stored.loads[0] ?? 0, recorded);
  }
});

test('placement: new lanes begin on the nodes of their parents, and the number of copies can change', async (context) => {
  const rig = await new Rig(context).start();
  const { reader } = rig.cluster;
  const { lanes } = rig.plan;
  rig.cluster.apply(putUnion(reader, { ...(unionOf(reader) ?? assert.fail()), lanes: 8, replicas: 4 }));
  await nextTurn();
  assert.deepEqual([rig.plan.lanes, rig.plan.isPlanning], [[...lanes, ...lanes], true]);
  await rig.pass(5);
  assert.deepEqual(rig.shareOf(1), [2, 8]);
});

test('placement: the largest record fits into the catalogue, and reads back', async (context) => {
  const { cluster, plan, stored } = await new Rig(context).start();
  const lane = { replicas: [9996, 9997, 9998, 9999, 10_000], leader: 9998 };
  const numbers = Array.from({ length: 1024 }, (_, at) => at);
  const largest = { ...stored, lanes: numbers.map(() => ({ ...lane, next: lane })), pinned: numbers, loads: numbers.map(() => 999) };
  assert.ok(cluster.apply(putPlacement(cluster.reader, largest))[0].isOk);
  assert.deepEqual(placementOf(cluster.reader, plan.nodes, 1024, 5), largest);
});

test('placement: a move takes the lead or one copy, and a bad request is refused with its reason', async (context) => {
  const { plan, stored, view, down, faults } = await new Rig(context).start();
  const before = { ...stored, lanes: [{ replicas: [1, 2, 3], leader: 1 }] };
  const move = (wanted: Partial<LaneMove>, placement = before): unknown =>
    moveLane(placement, plan, view, { lane: 0, to: 'n4', ...wanted }).lanes[0];
  assert.deepEqual(move({ to: '2' }), { replicas: [1, 2, 3], leader: 2 });
  assert.deepEqual(move({}), { replicas: [2, 3, 4], leader: 4 });
  assert.deepEqual(move({ from: 'n2' }), { replicas: [1, 3, 4], leader: 1 });
  assert.throws(() => move({ lane: 1 }), /there is no lane 1/);
  const doubled = { ...before, lanes: [before.lanes[0], before.lanes[0]] };
  const postponed = { ...plan, lanes: doubled.lanes, split: { from: 1, begun: 0 } };
  assert.throws(() => moveLane(doubled, postponed, view, { lane: 1, to: 'n4' }), /a split has not made lane 1 yet/);
  assert.throws(() => move({ to: 'n9' }), /there is no journal node n9/);
  assert.throws(() => move({ from: 'n4' }), /n4 has no copy/);
  assert.throws(() => move({ from: 'n1', to: 'n2' }), /n2 already has a copy/);
  assert.throws(() => move({}, { ...before, drained: [4] }), /n4 is drained/);
  faults.set(4, 'disk-full');
  assert.throws(() => move({}), /n4 has the fault disk-full/);
  down.add(4);
  assert.throws(() => move({}), /n4 is unreachable/);
  assert.throws(() => drainNode({ ...before, drained: [1, 2, 3] }, plan, 'n4'), /last journal node that is not drained/);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDraining } from '../../../../src/metadata/cluster-records.js';
import { faultOfDraining, lossByLeaving } from '../../../../src/metadata/membership.js';
import { Departures, SETTLE_MS } from '../../../../src/runtime/cluster/formation/departures.js';
import type { LaneReport } from '../../../../src/runtime/cluster/member/ports.js';
import { FormingCluster } from './forming-cluster.js';
import { reportOf } from './lane-reports.js';

test('departures: a leaving node is released only when every lane has reported for a while that it has no copy there', async (context) => {
  const cluster = new FormingCluster(context);
  const [first, second] = [cluster.add({ past: 'own' }), cluster.add({ past: 'joins' })];
  assert.match(lossByLeaving(cluster.reader, cluster.recordOf(first)) ?? '', /exist on no other node/);
  await cluster.settle();
  assert.equal(lossByLeaving(cluster.reader, cluster.recordOf(first)), null);
  assert.equal(faultOfDraining(cluster.reader, cluster.recordOf(first)), null);
  cluster.change(second, { state: 'leaving' });
  await cluster.settle();
  assert.match(faultOfDraining(cluster.reader, cluster.recordOf(first)) ?? '', /the last one with the role journal/);

  let nowMs = 0;
  const reports: (LaneReport | null)[] = [reportOf(1, { 1: 'in-sync' }), null];
  let { plan } = first;
  const departures = new Departures({
    cluster: () => ({ plan, reportOf: (lane) => reports[lane] }),
    reader: cluster.reader,
    propose: async (commands) => cluster.apply(...commands),
    clock: { monotonicMs: () => nowMs },
  });
  const drainsAfter = (ms: number, report: LaneReport | null): boolean => {
    reports[1] = report;
    for (const endMs = nowMs + ms; nowMs <= endMs; nowMs += 100) departures.tick();
    return isDraining(cluster.reader, cluster.recordOf(second));
  };
  const [holding, empty] = [reportOf(1, { 1: 'in-sync', 2: 'unreachable' }), reportOf(1, { 1: 'in-sync' })];
  assert.equal(drainsAfter(2 * SETTLE_MS, null), true, 'a lane without a leader may need it');
  assert.equal(drainsAfter(SETTLE_MS - 500, empty), true);
  assert.equal(drainsAfter(2 * SETTLE_MS, holding), true);
  assert.equal(drainsAfter(SETTLE_MS - 500, empty), true, 'the wait begins again');
  assert.equal(drainsAfter(500, empty), false);

  cluster.change(second, { state: 'active' });
  cluster.change(second, { state: 'leaving' });
  assert.equal(isDraining(cluster.reader, cluster.recordOf(second)), true, 'a cancelled departure does not count for the next');

  assert.ok(plan !== null);
  plan = { ...plan, lanes: [...plan.lanes, ...plan.lanes], split: { from: 2, begun: 1 } };
  reports.push(empty, null);
  assert.equal(drainsAfter(2 * SETTLE_MS, empty), false, 'a lane that a postponed split has yet to make does not need the node');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LaneHealth, laneHealth } from '../../../../src/runtime/cluster/formation/lane-health.js';
import type { LaneReport } from '../../../../src/runtime/cluster/member/ports.js';
import { reportOf } from './lane-reports.js';
import { planOf } from './small-plan.js';

const WHOLE = { 1: 'in-sync', 2: 'in-sync', 3: 'in-sync' } as const;

function healthOf(report: LaneReport | null, zones?: readonly string[]): LaneHealth {
  return laneHealth(planOf(zones), () => report)[0];
}

test('lane health: the verdict is the worst that is true', () => {
  assert.equal(healthOf(reportOf(1, WHOLE)).verdict, 'healthy');
  assert.equal(healthOf(reportOf(2, WHOLE)).verdict, 'moving');
  assert.equal(healthOf(reportOf(1, { 1: 'in-sync', 2: 'in-sync', 3: 'filling', 4: 'in-sync' })).verdict, 'moving');
  assert.equal(healthOf(reportOf(2, { ...WHOLE, 1: 'unreachable' })).verdict, 'under-replicated');
  assert.equal(healthOf({ ...reportOf(1, WHOLE), isServing: false }).verdict, 'no-leader');
  assert.equal(healthOf(null).verdict, 'no-leader');
});

test('lane health: it names the nodes that are behind, unreachable, not begun or not wanted', () => {
  const { behind, unreachable, filling, surplus, copiesInSync } = healthOf(reportOf(1, { 1: 'in-sync', 2: 'behind', 4: 'unreachable' }));
  assert.deepEqual(
    { behind, unreachable, filling, surplus, copiesInSync },
    { behind: [2], unreachable: [4], filling: [3], surplus: [4], copiesInSync: 1 },
  );
});

test('lane health: a shared zone counts only where the cluster has several', () => {
  assert.deepEqual(healthOf(null, ['a', 'a', 'b']).sharedZones, ['a']);
  assert.deepEqual(healthOf(null, ['a', 'a', 'a']).sharedZones, []);
  assert.deepEqual(healthOf(null, ['', '', 'b']).sharedZones, []);
});

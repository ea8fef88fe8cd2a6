import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Membership } from '../../src/admin/questions/cluster.js';
import { BrokerError } from '../../src/base/errors.js';
import type { ClusterHealth } from '../../src/launcher/ctl/cluster-health.js';
import { follow, joinProgress, leaveProgress } from '../../src/launcher/ctl/cluster-progress.js';
import { problemsOf } from '../../src/launcher/ctl/cluster-status.js';
import type { RunCall } from '../../src/launcher/ctl/verb.js';
import type { ClusterView, LaneReport } from '../../src/runtime/cluster/member/ports.js';
import { describeLanes } from '../../src/runtime/operations/operators/answers/lane-answers.js';
import { reportOf } from '../runtime/cluster/formation/lane-reports.js';
import { planOf } from '../runtime/cluster/formation/small-plan.js';

const WHOLE = { 1: 'in-sync', 2: 'in-sync', 3: 'in-sync' } as const;

/** As node 3 sees it. */
function healthOf(report: LaneReport | null, membership: Partial<Membership> = {}, plan = planOf(), cutOffNode = 0): ClusterHealth {
  const view: ClusterView = {
    ...{ plan, reportOf: () => report, fronts: () => [], isServing: () => true },
    isAvailable: true,
    hasOpenFronts: true,
    isPartlyCutOff: (id) => id === cutOffNode,
    awaitsLeader: () => false,
    ...{ askShard: () => {}, askNode: () => {}, serveNodes: () => {} },
    health: { faultOf: () => null, roomOf: () => null },
    isLinked: (id) => report?.copies.some(({ node, state }) => node === id && state === 'unreachable') !== true,
  };
  const own = { nodeId: 3, mode: 'member', reason: '', isForming: false, level: 1, levelMax: 1, isOneBroker: true, replicas: 3 } as const;
  return { membership: { ...own, nodes: plan.nodes, ...membership }, placement: describeLanes(view) };
}

test('ctl cluster status: each kind of problem is one sentence, and a healthy cluster has none', () => {
  assert.deepEqual(problemsOf(healthOf(reportOf(1, WHOLE))), []);
  assert.deepEqual(problemsOf(healthOf(null)), ['no leader: lane 0']);
  assert.deepEqual(
    problemsOf(healthOf(reportOf(1, { 1: 'in-sync', 2: 'unreachable', 3: 'behind' }), { replicas: 5 }, planOf(['a', 'a', 'b']))),
    [
      'unreachable: n2',
      'too few copies in sync: lane 0',
      'n3 is behind: lane 0',
      'copies share a zone: lane 0',
      'only 3 journal nodes for 5 copies',
    ],
  );
});

test('ctl cluster join: it waits for the copies of this node, but not for what only an operator can change', () => {
  assert.deepEqual(joinProgress(healthOf(reportOf(1, { ...WHOLE, 2: 'unreachable', 3: 'filling' }))), {
    isDone: false,
    text: 'copying lane 0: 1.00 KiB of 4.00 KiB; unreachable: n2',
  });
  assert.equal(joinProgress(healthOf(reportOf(1, { 1: 'in-sync' }))).isDone, false);
  assert.equal(joinProgress(healthOf(reportOf(1, { ...WHOLE, 2: 'unreachable' }))).isDone, true);
  assert.equal(joinProgress(healthOf(null, { mode: 'waiting', isForming: true })).isDone, false);
  assert.deepEqual(joinProgress(healthOf(null, { mode: 'waiting', reason: 'a role' })), { isDone: true, text: 'a role' });
});

test('ctl cluster join: it waits for a lead that is about to move, but not for one that cannot', () => {
  assert.deepEqual(joinProgress(healthOf(reportOf(2, WHOLE))), {
    isDone: false,
    text: 'waiting for another node to take the lead of lane 0',
  });
  assert.equal(joinProgress(healthOf(reportOf(1, WHOLE))).isDone, true);
  const cutOff = healthOf(reportOf(2, WHOLE), {}, planOf(), 1);
  assert.deepEqual([joinProgress(cutOff).isDone, problemsOf(cutOff)], [true, ['n1 lacks a link to another node']]);
  for (const state of ['unreachable', 'filling', 'behind'] as const)
    assert.equal(joinProgress(healthOf(reportOf(2, { ...WHOLE, 1: state }))).isDone, true, state);
});

test('ctl cluster leave: it says what blocks, and ends when the node is removed or stays', () => {
  const leaving = { nodes: [{ id: 4, name: 'n4', roles: ['journal'], state: 'leaving' }] };
  assert.match(leaveProgress(healthOf(null, leaving), 4, 'n4').text, /waiting for a leader of lane 0/);
  assert.deepEqual(leaveProgress(healthOf(reportOf(1, WHOLE), leaving), 4, 'n4'), {
    isDone: false,
    text: 'waiting for the cluster to remove n4',
  });
  assert.deepEqual(leaveProgress(healthOf(null, { nodes: [] }), 4, 'n4'), { isDone: true, text: 'node n4 (4) has left' });
  assert.match(leaveProgress(healthOf(null), 4, 'n4').text, /was cancelled/);
});

test('cluster leave: a node whose metadata thread ends before its process counts as stopped', async () => {
  const errors = [new BrokerError('RMQ-1029', ''), new BrokerError('RMQ-1009', '')];
  const node = { put: () => Promise.reject(errors.shift()) };
  const call = { node, terminal: { signal: new AbortController().signal, hasProgress: false } } as unknown as RunCall;
  assert.equal(await follow(call, () => assert.fail('it gives no answer'), 'it has stopped'), 'it has stopped');
});

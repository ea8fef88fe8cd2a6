import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClaimState, ClusterState, Member, PodState } from '../src/cluster-state.js';
import { plan } from '../src/plan.js';

/** How one node differs from a healthy one. Null: the part does not exist. */
interface Node {
  readonly pod?: Partial<PodState> | null;
  readonly claim?: Partial<ClaimState>;
  readonly member?: Partial<Member> | null;
  readonly copy?: string;
}

const OUTDATED: Node = { pod: { isOutdated: true } };
const DOWN: Node = { pod: { isReady: false, nodeId: null, risk: 'refused' }, member: { isReachable: false }, copy: 'unreachable' };
const REPLACE: Node = { claim: { needsReplacing: true } };

/** The pod mq-N is node N + 1. The only lane is on the first three. */
function cluster(nodes: readonly Node[], wanted = nodes.length, leader = 1): ClusterState {
  const healthy = { roles: ['meta', 'broker', 'journal'], version: '', state: 'active', isReachable: true };
  const members = nodes.flatMap(({ member }, at) => (member === null ? [] : [{ id: at + 1, name: `mq-${at}`, ...healthy, ...member }]));
  const voters = members.filter(({ state }) => state !== 'removed').map(({ id }) => id);
  const running = { uid: '', isReady: true, isTerminating: false, isOutdated: false, risk: null };
  const pods = nodes.flatMap(({ pod }, at) => (pod === null ? [] : [{ name: `mq-${at}`, nodeId: at + 1, ...running, ...pod }]));
  const bound = { uid: '', isTerminating: false, needsReplacing: false, leavingId: null, growTo: null };
  const copies = nodes.slice(0, 3).map(({ copy = 'in-sync' }, at) => ({ node: `mq-${at}`, state: copy, isVoter: true }));
  return {
    pools: [{ name: 'mq', replicas: pods.length, wanted, isObserved: true }],
    pods,
    claims: nodes.map(({ claim }, at) => ({ pod: `mq-${at}`, ...bound, ...claim })),
    catalogue: { clusterId: 'c', nodeId: leader, nodeName: '', role: 'leader', term: 1, voters, members },
    lanes: nodes.length === 1 ? [] : [{ lane: 0, state: 'healthy', copies }],
  };
}

function next(state: ClusterState): string | null {
  const step = plan(state).find((task) => task.step)?.step;
  if (step === undefined) return null;
  if ('claim' in step) return `${step.action} ${step.claim.pod}`;
  return `${step.action} ${'pod' in step ? step.pod.name : 'pool' in step ? step.pool.name : step.member.name}`;
}

test('plan: a healthy cluster needs nothing, and a node that is down is not replaced', () => {
  assert.deepEqual(plan(cluster([{}, {}, {}])), []);
  assert.equal(next(cluster([{}, {}, DOWN])), null);
});

test('plan: an update takes the leader last, and also a single node', () => {
  assert.equal(next(cluster([OUTDATED, OUTDATED, OUTDATED], 3, 3)), 'RestartPod mq-1');
  assert.equal(next(cluster([{}, {}, OUTDATED], 3, 3)), 'RestartPod mq-2');
  assert.equal(next(cluster([OUTDATED])), 'RestartPod mq-0');
});

test('plan: an update waits for every copy and every member, and for the pod itself', () => {
  for (const other of [{ copy: 'behind' }, DOWN, { pod: null }, { member: { state: 'joining' } }, { member: { isReachable: false } }])
    assert.equal(next(cluster([{}, OUTDATED, other])), null, JSON.stringify(other));
  assert.equal(next(cluster([{}, {}, { pod: { isOutdated: true, risk: 'lane 0 has no leader' } }])), null);
  assert.equal(next({ ...cluster([{}, {}, OUTDATED]), lanes: null }), null);
});

test('plan: a broken pod is updated first, even without a leader', () => {
  const state = cluster([{ ...DOWN, pod: { ...DOWN.pod, isOutdated: true } }, OUTDATED, OUTDATED]);
  assert.equal(next(state), 'RestartPod mq-0');
  assert.equal(next({ ...state, catalogue: null }), 'RestartPod mq-0');
  assert.equal(next(cluster([{}, { pod: { isOutdated: true, isReady: false } }, DOWN])), null, 'a faulty update must not spread');
});

test('plan: a new pod that cannot start does not hold up an update', () => {
  assert.equal(next(cluster([{}, {}, OUTDATED, { ...DOWN, member: null }])), 'RestartPod mq-2');
});

test('plan: a node leaves before its pod goes, and its volume goes last', () => {
  const claim = { leavingId: 4 };
  const left = { claim, member: { state: 'removed' } };
  const phases: Node[] = [{}, { claim }, { claim, member: { state: 'leaving' } }, left, { ...left, pod: null }];
  assert.deepEqual(
    phases.map((last) => next(cluster([{}, {}, {}, last], 3))),
    ['MarkVolume mq-3', 'RemoveNode mq-3', null, 'ScaleDown mq', 'DeleteVolume mq-3'],
  );
  assert.equal(next(cluster([{}, {}, {}, { claim }])), null, 'the change was taken back in time');
  assert.equal(next(cluster([{}, {}, {}, { ...DOWN, ...left }])), 'DeleteVolume mq-3', 'it was taken back too late');
});

test('plan: shrinking waits for the leader and the nodes that stay, and begins with a dead node', () => {
  assert.equal(next({ ...cluster([{}, {}, {}, {}], 3), catalogue: null }), null);
  assert.equal(next(cluster([{}, DOWN, {}, {}], 3)), null);
  assert.equal(next(cluster([{}, {}, {}, DOWN, {}], 3)), 'MarkVolume mq-3');
  assert.equal(next(cluster([{}, {}, {}, DOWN, { member: { state: 'leaving' } }], 3)), 'MarkVolume mq-3');
});

test('plan: a volume is erased only if the others have a majority without it', () => {
  assert.equal(next(cluster([{}, {}, REPLACE])), 'DeleteVolume mq-2');
  assert.equal(next(cluster([{}, {}, { ...DOWN, ...REPLACE }])), 'DeleteVolume mq-2');
  assert.equal(next(cluster([{}, REPLACE, { claim: { isTerminating: true } }])), 'RestartPod mq-2');
  for (const others of [[], [{}], [{}, DOWN], [{}, { copy: 'filling' }]])
    for (const node of [REPLACE, { ...DOWN, ...REPLACE }, { claim: { isTerminating: true } }])
      assert.equal(next(cluster([...others, node])), null, JSON.stringify([others, node]));
  assert.equal(next({ ...cluster([{}, {}, REPLACE]), catalogue: null }), null);
});

test('plan: no update restarts a pod whose claim was deleted while it has the only copy', () => {
  for (const isReady of [true, false])
    assert.equal(next(cluster([{ pod: { isOutdated: true, isReady }, claim: { isTerminating: true } }])), null);
});

test('plan: the former node of a pod is removed once the pod has a newer id', () => {
  assert.equal(next(cluster([{}, {}, { pod: { nodeId: 4 } }])), 'RemoveNode mq-2');
  assert.equal(next(cluster([{}, {}, { member: { id: 4 } }])), null);
});

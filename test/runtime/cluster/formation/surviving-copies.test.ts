import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeOfFront } from '../../../../src/base/shard-numbers.js';
import { firstTermOf } from '../../../../src/journal/log/generation.js';
import type { CopyFacts } from '../../../../src/journal/replication/forced-recovery.js';
import type { ClusterPlan } from '../../../../src/runtime/cluster/formation/ports.js';
import {
  type CopySurvey,
  lanesKeptElsewhere,
  obstacleToRecovery,
  type SurveyedCluster,
  surveyCopies,
} from '../../../../src/runtime/cluster/formation/surviving-copies.js';

const PLAN: ClusterPlan = {
  clusterId: 'id',
  self: 1,
  groups: 2,
  firstLanes: 1,
  nodes: [1, 2, 3, 4].map((id) => ({ id, uuid: `${id}`, name: `n${id}`, roles: ['journal'], state: 'active', zone: '', linkAddress: '' })),
  lanes: [{ replicas: [2, 3, 4], leader: 2 }],
  replicas: 3,
};
const COPY: CopyFacts = { lastTerm: 2, lastIndex: 10, generation: 0, lanes: 0, voters: [2, 3, 4], isIntact: true };

/** @param copies of the linked nodes; null for a node that does not respond. */
function surveyOf(copies: Record<number, Partial<CopyFacts> | null>, plan = PLAN): Promise<CopySurvey> {
  const cluster: SurveyedCluster = {
    isLinked: (node) => node in copies,
    fronts: () => [],
    askShard: (front, _question, done) => {
      const copy = copies[nodeOfFront(front)];
      done(copy && { fault: null, body: [[0, { ...COPY, ...copy }]] });
    },
  };
  return surveyCopies(cluster, plan);
}

test('surviving copies: they are ordered by generation, damage, term and index', async () => {
  const bestOf = async (second: Partial<CopyFacts>): Promise<number> => (await surveyOf({ 1: {}, 2: second })).copies[0].node;
  assert.equal(await bestOf({ lastIndex: 11 }), 2);
  assert.equal(await bestOf({ lastIndex: 11, lastTerm: 1 }), 1);
  assert.equal(await bestOf({ lastTerm: 3, isIntact: false }), 1);
  assert.equal(await bestOf({ lastTerm: firstTermOf(1), isIntact: false }), 2);
});

test('surviving copies: a recovery needs a copy, a response from each reachable node, and a majority that is really gone', async () => {
  assert.equal(obstacleToRecovery(PLAN, await surveyOf({ 1: {}, 2: {} }), 0), null, 'node 1 is no voter');
  assert.match(obstacleToRecovery(PLAN, await surveyOf({ 2: { lastIndex: 0 } }), 0) ?? '', /no reachable node/);
  assert.match(obstacleToRecovery(PLAN, await surveyOf({ 2: {}, 3: null }), 0) ?? '', /n3 did not respond/);
  const majority = await surveyOf({ 2: {}, 3: {} });
  assert.match(obstacleToRecovery(PLAN, majority, 0) ?? '', /a majority/);
  assert.equal(obstacleToRecovery({ ...PLAN, recoveries: [{ lane: 0, generation: 1, node: 4 }] }, majority, 0), null, 'both are outdated');
});

test('surviving copies: begin-anew is told of each lane that only another running node has intact', async () => {
  const kept = [{ lane: 0, node: 2 }];
  assert.deepEqual(lanesKeptElsewhere(PLAN, await surveyOf({ 2: {} })), kept);
  assert.deepEqual(lanesKeptElsewhere(PLAN, await surveyOf({ 1: { isIntact: false }, 2: {} })), kept);
  assert.deepEqual(lanesKeptElsewhere(PLAN, await surveyOf({ 1: {}, 2: {} })), []);
  assert.deepEqual(lanesKeptElsewhere(PLAN, await surveyOf({})), []);
});

test('surviving copies: a copy that has missed a split must not replace a lane that came from it', async () => {
  const plan = { ...PLAN, lanes: [...PLAN.lanes, ...PLAN.lanes] };
  const survey = await surveyOf({ 2: {} });
  assert.equal(obstacleToRecovery(plan, survey, 0), null);
  const copies = [...survey.copies, { ...COPY, lane: 1, node: 1, lanes: 2 }];
  assert.match(obstacleToRecovery(plan, { ...survey, copies }, 0) ?? '', /would replace the newer lane 1/);
});

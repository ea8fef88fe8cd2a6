import { CLUSTER_LOST_LANES, CLUSTER_RECOVER_LANE, type LostLane } from '../../../../admin/questions/lane-recovery.js';
import { BrokerError } from '../../../../base/errors.js';
import { GENERATION_MAX } from '../../../../journal/log/generation.js';
import { groupsOfLane, hasLane, lanesOfPlan, shapeOfPlan } from '../../../../journal/placement.js';
import { putRecovery, recoveriesOf } from '../../../../metadata/lane-recoveries.js';
import type { ClusterPlan } from '../../../cluster/formation/ports.js';
import {
  type CopySurvey,
  nextGeneration,
  obstacleToRecovery,
  surveyCopies,
  unbornLanesOf,
} from '../../../cluster/formation/surviving-copies.js';
import { nameOfNode } from '../../../cluster/member/node-calls.js';
import { type Answerer, answerer } from './answerer.js';

export const RECOVERY_ANSWERS: readonly Answerer[] = [
  answerer(CLUSTER_LOST_LANES, async ({ cluster }) => {
    const plan = cluster?.plan ?? null;
    if (cluster === null || plan === null) return { lanes: [] };
    const survey = await surveyCopies(cluster, plan);
    const lost = lanesOfPlan(plan).flatMap((lane) => (cluster.isServing(lane) ? [] : [lostLane(plan, survey, lane)]));
    // A lane that a split has not made yet comes back with the lane that has its log groups.
    const unborn = new Set(survey.copies.flatMap((copy) => unbornLanesOf(plan, copy)));
    return { lanes: lost.filter(({ lane, copies }) => copies.length > 0 || !unborn.has(lane)) };
  }),

  answerer(CLUSTER_RECOVER_LANE, async (asked, { lane, node: wanted, acceptDataLoss }) => {
    const { cluster, catalogue } = asked;
    const refusal = (why: string): BrokerError =>
      new BrokerError('RMQ-1034', `(lane ${lane} was not recovered: ${why})`, { cure: 'Check the lanes with `robust-ctl cluster status`' });
    const plan = cluster?.plan ?? null;
    if (cluster === null || plan === null)
      throw refusal('this node has no lanes of a cluster; ask a member with the role broker or journal');
    if (lane >= plan.lanes.length) throw refusal(`the cluster has the lanes 0 to ${plan.lanes.length - 1}`);
    if (!hasLane(lane, shapeOfPlan(plan))) throw refusal('a split has not made it yet');
    if (!acceptDataLoss) throw refusal('acknowledged messages may be lost, and acceptDataLoss is not set');
    const survey = await surveyCopies(cluster, plan);
    const isWanted = (node: number): boolean => wanted === undefined || wanted === String(node) || wanted === nameOfNode(plan, node);
    const chosen = survey.copies.find((copy) => copy.lane === lane && isWanted(copy.node));
    const obstacle = cluster.isServing(lane) ? 'it has a leader' : obstacleToRecovery(plan, survey, lane, chosen);
    if (obstacle !== null) throw refusal(obstacle);
    if (chosen === undefined) throw refusal(`node ${wanted} is unreachable or has no readable copy`);
    const generation = nextGeneration([...survey.copies, ...recoveriesOf(catalogue, plan.lanes.length)]);
    if (generation > GENERATION_MAX) throw refusal(`a cluster can have at most ${GENERATION_MAX} recoveries`);
    const [outcome] = await asked.changeCatalogue([putRecovery(catalogue, { lane, generation, node: chosen.node })]);
    if (!outcome.isOk) throw refusal(outcome.detail);
    const fences = unbornLanesOf(plan, chosen).map((unborn) => putRecovery(catalogue, { lane: unborn, generation, node: 0 }));
    if (fences.length > 0) await asked.changeCatalogue(fences);
    return { text: `lane ${lane} continues from the copy on ${nameOfNode(plan, chosen.node)}` };
  }),
];

function lostLane(plan: ClusterPlan, survey: CopySurvey, lane: number): LostLane {
  const copies = survey.copies.filter((copy) => copy.lane === lane);
  const voters = copies.at(0)?.voters ?? plan.lanes[lane].replicas;
  return {
    lane,
    groups: groupsOfLane(lane, shapeOfPlan(plan)),
    copies: copies.map(({ node, lastTerm, lastIndex, isIntact }) => ({ node: nameOfNode(plan, node), lastTerm, lastIndex, isIntact })),
    missing: voters.filter((voter) => !copies.some(({ node }) => node === voter)).map((voter) => nameOfNode(plan, voter)),
    obstacle: obstacleToRecovery(plan, survey, lane),
  };
}

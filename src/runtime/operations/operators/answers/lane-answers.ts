import { CLUSTER_LANES, type ClusterLanes, type LaneCopyRow, type LaneRow } from '../../../../admin/questions/cluster-lanes.js';
import { groupsOfLane, shapeOfPlan } from '../../../../journal/placement.js';
import { type LaneHealth, laneHealth } from '../../../cluster/formation/lane-health.js';
import { splitStateOf } from '../../../cluster/formation/lane-splits.js';
import type { ClusterPlan } from '../../../cluster/formation/ports.js';
import { nameOfNode } from '../../../cluster/member/node-calls.js';
import type { ClusterView, LaneReport } from '../../../cluster/member/ports.js';
import { type Answerer, answerer } from './answerer.js';

/** Answers from the reports that the leaders of lanes send to every node, so it waits for no other node. */
export function describeLanes(cluster: ClusterView | null): ClusterLanes {
  const plan = cluster?.plan ?? null;
  if (cluster === null || plan === null) return { isReplicated: false, replicas: 1, nodes: [], lanes: [] };
  const split = splitStateOf(cluster);
  const lanes = laneHealth(plan, (lane) => cluster.reportOf(lane), split).map((health) =>
    laneRow(plan, health, cluster.reportOf(health.lane)),
  );
  const nodes = plan.nodes.map(({ id, name, roles, state, zone }) => ({
    id,
    name,
    roles,
    state,
    zone,
    isSelf: id === plan.self,
    isLinked: cluster.isLinked(id),
    ...(cluster.isPartlyCutOff(id) ? { isPartlyCutOff: true } : {}),
    isDrained: plan.drained?.includes(id) === true,
    fault: cluster.isLinked(id) ? cluster.health.faultOf(id) : null,
    leads: lanes.filter(({ leader }) => leader === name).length,
    copies: lanes.filter(({ copies }) => copies.some(({ node }) => node === name)).length,
  }));
  return {
    isReplicated: true,
    ...(split === 'due' ? { isSplitDue: true } : {}),
    ...(split === 'postponed' ? { isSplitPostponed: true } : {}),
    replicas: plan.replicas,
    isPlanning: plan.isPlanning === true,
    nodes,
    lanes,
  };
}

function laneRow(plan: ClusterPlan, health: LaneHealth, report: LaneReport | null): LaneRow {
  const { lane, verdict, copiesWanted, copiesInSync, sharedZones } = health;
  return {
    lane,
    groups: groupsOfLane(lane, shapeOfPlan(plan)),
    state: verdict,
    leader: report === null ? null : nameOfNode(plan, report.leader),
    term: report?.term ?? null,
    bytes: report?.bytes ?? null,
    preferredLeader: nameOfNode(plan, (plan.lanes[lane].next ?? plan.lanes[lane]).leader),
    isPinned: plan.pinned?.includes(lane) === true,
    copiesWanted,
    copiesInSync,
    sharedZones,
    copies: copyRows(plan, lane, report),
  };
}

/** Lists the copies that the leader reports and those that only the plan has, ordered by node. */
function copyRows(plan: ClusterPlan, lane: number, report: LaneReport | null): LaneCopyRow[] {
  const { replicas } = plan.lanes[lane].next ?? plan.lanes[lane];
  const reported = new Map(report?.copies.map((copy) => [copy.node, copy]));
  const nodes = [...new Set([...replicas, ...plan.lanes[lane].replicas, ...reported.keys()])].sort((left, right) => left - right);
  return nodes.map((node) => {
    const copy = reported.get(node);
    return {
      node: nameOfNode(plan, node),
      state: copy?.state ?? (report === null ? 'unknown' : 'planned'),
      isVoter: copy?.isVoter ?? false,
      isPlanned: replicas.includes(node),
      lagEntries: copy?.lagEntries ?? null,
      copiedBytes: copy?.copiedBytes ?? 0,
      totalBytes: copy?.totalBytes ?? 0,
    };
  });
}

export const LANE_ANSWERS: readonly Answerer[] = [answerer(CLUSTER_LANES, async ({ cluster }) => describeLanes(cluster))];

import { lanesOfPlan } from '../../../journal/placement.js';
import type { NodeId } from '../../../raft/messages.js';
import type { CopyReport, LaneReport } from '../member/ports.js';
import { isSplitDue, type SplitState } from './lane-splits.js';
import { takesCopies } from './placement.js';
import type { ClusterPlan } from './ports.js';

/**
 * The worst that is true of a lane.
 * `no-leader`: no leader serves it, as far as this node can see.
 * `under-replicated`: fewer copies are in sync than the journal nodes of the cluster allow.
 * `moving`: it has enough copies, but its copies or its lead are not yet where they should be, or it is about to split.
 */
export type LaneVerdict = 'healthy' | 'moving' | 'under-replicated' | 'no-leader';

export interface LaneHealth {
  readonly lane: number;
  readonly verdict: LaneVerdict;
  /** 0 if there is no report. */
  readonly leader: NodeId;
  /** The number of copies that the plan gives the lane. */
  readonly copiesWanted: number;
  readonly copiesInSync: number;
  readonly behind: readonly NodeId[];
  /** Nodes whose copy is being filled, or is planned and not yet begun. */
  readonly filling: readonly NodeId[];
  readonly unreachable: readonly NodeId[];
  /** Nodes that still have a copy which the plan does not want. */
  readonly surplus: readonly NodeId[];
  /** Zones that have more than one of the lane's planned copies. Empty if all journal nodes are in one zone. */
  readonly sharedZones: readonly string[];
}

/** Judges each lane that exists by the latest report of its leader. @param split without it, a split that is due has room. */
export function laneHealth(plan: ClusterPlan, reportOf: (lane: number) => LaneReport | null, split?: SplitState): LaneHealth[] {
  const zones = new Map(plan.nodes.filter(takesCopies).map(({ id, zone }) => [id, zone]));
  const hasZones = new Set(zones.values()).size > 1;
  const willChange = (split === undefined ? isSplitDue(plan) : split === 'due') || plan.isPlanning === true;
  return lanesOfPlan(plan).map((lane): LaneHealth => {
    const { replicas, leader, next } = plan.lanes[lane];
    const report = reportOf(lane);
    const copies = report?.copies ?? [];
    const nodesIn = (wanted: CopyReport['state']): NodeId[] => copies.filter(({ state }) => state === wanted).map(({ node }) => node);
    const missing = report === null ? [] : replicas.filter((id) => !copies.some(({ node }) => node === id));
    const surplus = copies.map(({ node }) => node).filter((id) => !replicas.includes(id));
    const inSync = nodesIn('in-sync');
    const used = replicas.map((id) => zones.get(id) ?? '').filter((zone) => zone !== '');
    let verdict: LaneVerdict = 'healthy';
    if (report === null || !report.isServing) verdict = 'no-leader';
    else if (inSync.length < replicas.length) verdict = 'under-replicated';
    else if (surplus.length > 0 || report.leader !== leader || next !== undefined || willChange) verdict = 'moving';
    else if (replicas.length === 2 && copies.every(({ isVoter }) => isVoter)) verdict = 'moving';
    return {
      lane,
      verdict,
      leader: report?.leader ?? 0,
      copiesWanted: replicas.length,
      copiesInSync: inSync.length,
      behind: nodesIn('behind'),
      filling: [...nodesIn('filling'), ...missing],
      unreachable: nodesIn('unreachable'),
      surplus,
      sharedZones: hasZones ? [...new Set(used.filter((zone, at) => used.indexOf(zone) < at))] : [],
    };
  });
}

import { BrokerError } from '../../../base/errors.js';
import { hasLane, shapeOfPlan } from '../../../journal/placement.js';
import type { ClusterView } from '../member/ports.js';
import { hostsOf, type StoredPlacement } from './placement-record.js';
import type { ClusterPlan, PlanNode } from './ports.js';

/* The changes that an operator can make to a placement. Each throws a BrokerError for a bad request, and has the planner run again. */

const CURE = 'Check the nodes with `robust-ctl cluster status`, and the lanes with `robust-ctl cluster groups`';

export interface LaneMove {
  readonly lane: number;
  /** Ids or names of nodes. */
  readonly to: string;
  /** The node whose copy moves. Without it, the lead moves. */
  readonly from?: string | undefined;
}

/** Moves a copy or the lead, and pins the lane. A lead that goes to a node without a copy takes the leader's copy along. */
export function moveLane(
  placement: StoredPlacement,
  plan: ClusterPlan,
  cluster: Pick<ClusterView, 'isLinked' | 'reportOf' | 'health'>,
  move: LaneMove,
): StoredPlacement {
  const { lane } = move;
  expectLane(placement, lane);
  if (!hasLane(lane, shapeOfPlan(plan))) refuse(`a split has not made lane ${lane} yet`);
  const { replicas, leader } = placement.lanes[lane];
  const to = hostNamed(plan, move.to);
  const from = move.from === undefined ? null : hostNamed(plan, move.from);
  const hasCopy = replicas.includes(to.id);
  const fault = cluster.health.faultOf(to.id);
  if (from !== null && !replicas.includes(from.id)) refuse(`node ${from.name} has no copy of lane ${lane}`);
  if (from !== null && hasCopy) refuse(`node ${to.name} already has a copy of lane ${lane}`);
  if (placement.drained.includes(to.id)) refuse(`node ${to.name} is drained`);
  if (!cluster.isLinked(to.id) || placement.conditions[to.id] === 'lost') refuse(`node ${to.name} is unreachable, or has just returned`);
  if (fault !== null) refuse(`node ${to.name} has the fault ${fault}`);
  if (!hasCopy && (cluster.health.roomOf(to.id) ?? Number.POSITIVE_INFINITY) <= (cluster.reportOf(lane)?.bytes ?? 0))
    refuse(`node ${to.name} has no room for lane ${lane}`);

  const replaced = from?.id ?? leader;
  const moved = {
    replicas: hasCopy ? replicas : including(without(replicas, replaced), to.id),
    leader: replaced === leader ? to.id : leader,
  };
  return { ...placement, basis: '', lanes: placement.lanes.with(lane, moved), pinned: including(placement.pinned, lane) };
}

export function unpinLane(placement: StoredPlacement, lane: number): StoredPlacement {
  expectLane(placement, lane);
  return { ...placement, basis: '', pinned: without(placement.pinned, lane) };
}

export function drainNode(placement: StoredPlacement, plan: ClusterPlan, node: string): StoredPlacement {
  const { id, name } = hostNamed(plan, node);
  const drained = including(placement.drained, id);
  if (hostsOf(plan.nodes).every((host) => drained.includes(host.id))) refuse(`node ${name} is the last journal node that is not drained`);
  return { ...placement, basis: '', drained };
}

export function undrainNode(placement: StoredPlacement, plan: ClusterPlan, node: string): StoredPlacement {
  return { ...placement, basis: '', drained: without(placement.drained, hostNamed(plan, node).id) };
}

function hostNamed({ nodes }: ClusterPlan, wanted: string): PlanNode {
  const node = nodes.find(({ id }) => String(id) === wanted) ?? nodes.find(({ name }) => name === wanted);
  if (node === undefined) throw new BrokerError('RMQ-1023', `(there is no journal node ${wanted})`, { cure: CURE });
  if (!hostsOf(nodes).some(({ id }) => id === node.id)) refuse(`node ${node.name} is leaving or lacks the role journal`);
  return node;
}

function expectLane({ lanes }: StoredPlacement, lane: number): void {
  if (lane >= lanes.length)
    throw new BrokerError('RMQ-1023', `(there is no lane ${lane}; the last is ${lanes.length - 1})`, { cure: CURE });
}

function refuse(why: string): never {
  throw new BrokerError('RMQ-1031', `(${why})`, { cure: CURE });
}

function without(numbers: readonly number[], unwanted: number): number[] {
  return numbers.filter((number) => number !== unwanted);
}

function including(numbers: readonly number[], wanted: number): number[] {
  return [...without(numbers, wanted), wanted].sort((left, right) => left - right);
}

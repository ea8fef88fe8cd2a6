import { createHash } from 'node:crypto';
import type { Command } from '../../../metadata/catalogue/commands.js';
import { PLACEMENT_KEY, unionOf } from '../../../metadata/cluster-records.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import type { NodeId } from '../../../raft/messages.js';
import { placeLanes, takesCopies } from './placement.js';
import type { ClusterPlan, LanePlacement, PlanNode } from './ports.js';

/*
  The placement of all lanes, stored in the catalogue. It is one setting, which only nodes can write, and each write
  expects the revision that it was made from.

    { "cluster": id, "basis": hash, "lanes": ["2.1.3", "1.2.3>4.1.2"], "pinned": [lane], "drained": [node],
      "conditions": { node: condition }, "loads": [load] }

  A lane lists its nodes in base 36, the leader first, so that 1,024 lanes fit. The part after ">" is a move that waits for its turn.
  The thread of a lane is its number modulo the threads of the node, so the choice of the node decides it.
*/

/**
 * A lasting problem of a journal node.
 * `away`: it is unreachable. It keeps what it has, and gets nothing new.
 * `lost`: it has been away for `cluster.rebuild_after`. Its copies are rebuilt elsewhere.
 * `sick`: its disk or its clock has a fault. It leads nothing, and gets nothing new.
 */
export type NodeCondition = 'away' | 'lost' | 'sick';

export interface StoredPlacement {
  /** The result of `basisOf` for which the planner last ran. Empty if it must run again. */
  readonly basis: string;
  readonly lanes: readonly LanePlacement[];
  /** The lanes that an operator has placed. They are not balanced. */
  readonly pinned: readonly number[];
  /** The nodes that an operator has drained. */
  readonly drained: readonly NodeId[];
  readonly conditions: Readonly<Partial<Record<NodeId, NodeCondition>>>;
  /** The write load of each lane, in the steps of lane-loads.ts. Missing entries are 0. */
  readonly loads: readonly number[];
}

interface StoredFields extends Omit<StoredPlacement, 'lanes'> {
  readonly cluster: string;
  readonly lanes: readonly string[];
}

const RADIX = 36;

/** The nodes that may have copies. If all journal nodes are leaving at once, the copies stay on them. */
export function hostsOf(nodes: readonly PlanNode[]): PlanNode[] {
  return (nodes.some(takesCopies) ? nodes : nodes.map((node): PlanNode => ({ ...node, state: 'active' }))).filter(takesCopies);
}

/** A hash of the facts in the catalogue that a placement depends on. With it, every node can tell whether the planner has caught up. */
export function basisOf(nodes: readonly PlanNode[], lanes: number, replicas: number): string {
  const facts = [lanes, replicas, hostsOf(nodes).map(({ id, zone, threads }) => [id, zone, threads])];
  return createHash('sha256').update(JSON.stringify(facts)).digest('base64url').slice(0, 16);
}

/** The placement in force: the stored one, or the computed one until there is a record. There must be a journal node. */
export function placementOf(reader: CatalogueReader, nodes: readonly PlanNode[], lanes: number, replicas: number): StoredPlacement {
  const record = reader.get('setting', PLACEMENT_KEY);
  if (record !== null) {
    const { cluster, lanes: texts, ...rest }: StoredFields = JSON.parse(record.value);
    if (cluster === reader.get('cluster', {})?.id) return withLaneCount({ ...rest, lanes: texts.map(decodeLane) }, lanes);
  }
  return firstPlacement(nodes, lanes, replicas);
}

export function firstPlacement(nodes: readonly PlanNode[], lanes: number, replicas: number): StoredPlacement {
  return { basis: '', lanes: placeLanes(hostsOf(nodes), lanes, replicas), pinned: [], drained: [], conditions: {}, loads: [] };
}

/** After a split, a new lane begins on the nodes of the lane that it came from. */
export function withLaneCount(placement: StoredPlacement, count: number): StoredPlacement {
  if (placement.lanes.length === count) return placement;
  const lanes = Array.from({ length: count }, (_, lane): LanePlacement => {
    const { replicas, leader } = placement.lanes[lane % placement.lanes.length];
    return placement.lanes[lane] ?? { replicas, leader };
  });
  return { ...placement, lanes, loads: [] };
}

/** The placement of a plan as the catalogue has it now, which may be newer than the plan. */
export function placementOfPlan(reader: CatalogueReader, { nodes, lanes, replicas }: ClusterPlan): StoredPlacement {
  return placementOf(reader, nodes, unionOf(reader)?.lanes ?? lanes.length, replicas);
}

/** The command is refused if another node has written the record meanwhile. */
export function putPlacement(reader: CatalogueReader, placement: StoredPlacement): Command {
  const fields: StoredFields = { ...placement, cluster: reader.get('cluster', {})?.id ?? '', lanes: placement.lanes.map(encodeLane) };
  const expected = reader.get('setting', PLACEMENT_KEY)?.revision ?? 0;
  return { kind: 'put-setting', value: { ...PLACEMENT_KEY, value: JSON.stringify(fields) }, expected };
}

function encodeLane({ leader, replicas, next }: LanePlacement): string {
  const text = [leader, ...replicas.filter((id) => id !== leader)].map((id) => id.toString(RADIX)).join('.');
  return next === undefined ? text : `${text}>${encodeLane(next)}`;
}

function decodeLane(text: string): LanePlacement {
  const [now, next] = text.split('>');
  const ids = now.split('.').map((id) => Number.parseInt(id, RADIX));
  const placement = { replicas: ids.toSorted((left, right) => left - right), leader: ids[0] };
  return next === undefined ? placement : { ...placement, next: decodeLane(next) };
}

import type { NodeRole, NodeState } from '../../metadata/catalogue/resources.js';
import type { NodeId } from '../../raft/messages.js';

/** One node of the cluster that has the role `broker` or `journal`, and has not been removed. */
export interface PlanNode {
  readonly id: NodeId;
  readonly uuid: string;
  readonly name: string;
  readonly roles: readonly NodeRole[];
  readonly state: NodeState;
  /** Empty if the node names no zone. */
  readonly zone: string;
  /** The host:port of its links. Empty until the node has published it. */
  readonly linkAddress: string;
}

/** Where the copies of one lane should be. The lane's leader moves them there, one step at a time. */
export interface LanePlacement {
  readonly replicas: readonly NodeId[];
  /** The one of `replicas` that should lead. */
  readonly leader: NodeId;
}

/** The nodes and replica placement of a cluster, derived from the catalogue. It is plain data, and the same on every node except for `self`. */
export interface ClusterPlan {
  readonly clusterId: string;
  readonly self: NodeId;
  /** The number of log groups. Group `g` is in lane `g % lanes.length`. */
  readonly groups: number;
  readonly nodes: readonly PlanNode[];
  readonly lanes: readonly LanePlacement[];
  /** The number of copies that each lane should have once there are enough journal nodes. */
  readonly replicas: number;
}

/**
 * `alone`: the node is a broker by itself, with the only copy of its messages.
 * `waiting`: it cannot serve until it is a member, because it lacks a role or its cluster is still forming.
 * `member`: it is a part of one broker on several nodes.
 */
export type NodeMode = { readonly kind: 'alone' } | { readonly kind: 'waiting' } | { readonly kind: 'member'; readonly plan: ClusterPlan };

/** Decides from the catalogue what the shards of this node are, and readies the data directory for that. On the main thread. */
export interface Formation {
  /** Valid once the metadata thread is ready. */
  readonly mode: NodeMode;
  /** Set once. The mode or its plan has changed. */
  onChange: () => void;
  /**
   * Called before shards open the journal in a mode, while no shard has it open. @throws BrokerError if the node must not serve.
   * @returns the shape that the shards use.
   */
  prepare(mode: NodeMode): Promise<{ readonly groups: number; readonly groupLanes: number; readonly lanes: number }>;
  /** The links of this node are reached at this host:port. The formation sees to it that the catalogue says so. */
  publishLinkAddress(address: string): void;
}

import type { SplitProgress } from '../../../journal/placement.js';
import type { Command, CommandOutcome } from '../../../metadata/catalogue/commands.js';
import type { NodeRole, NodeState } from '../../../metadata/catalogue/resources.js';
import type { LaneRecovery } from '../../../metadata/lane-recoveries.js';
import type { NodeIdentity } from '../../../metadata/store/identity.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';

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
  /** The number of its shard threads. */
  readonly threads?: number | undefined;
}

/** Where the copies of one lane should be. The lane's leader moves them there, one step at a time. */
export interface LanePlacement {
  readonly replicas: readonly NodeId[];
  /** The one of `replicas` that should lead. */
  readonly leader: NodeId;
  /** A move that waits for its turn. The lane's leader ignores it. */
  readonly next?: LanePlacement;
}

/** The nodes and replica placement of a cluster, derived from the catalogue. It is plain data, and the same on every node except for `self`. */
export interface ClusterPlan {
  readonly clusterId: string;
  readonly self: NodeId;
  /** The lanes that `cluster recover-lane` has recovered. */
  readonly recoveries?: readonly LaneRecovery[];
  /** The number of log groups. `shapeOfPlan` says which lane each one is in. */
  readonly groups: number;
  readonly nodes: readonly PlanNode[];
  readonly lanes: readonly LanePlacement[];
  /** The number of lanes when the cluster formed. The others came from splits. */
  readonly firstLanes: number;
  /** Set while the lanes split one after another. `lanes` then has the places of lanes that do not exist yet. */
  readonly split?: SplitProgress | undefined;
  /** `cluster.split_lanes` of this node. */
  readonly splitsLanes?: boolean;
  /** The number of copies that each lane should have once there are enough journal nodes. */
  readonly replicas: number;
  /** The planner has yet to answer the latest change, so any lane may be about to move. */
  readonly isPlanning?: boolean;
  /** The lanes that an operator has placed, and the nodes that an operator has drained. */
  readonly pinned?: readonly number[];
  readonly drained?: readonly NodeId[];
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

/** The journal of a former member. */
export interface ReleasedLanes {
  readonly lanes: number;
  /** The lanes of which the node had no whole copy. */
  readonly missing: readonly number[];
}

/** Takes commands to the catalogue. When it answers, this thread's copy has the change. */
export type Propose = (commands: readonly Command[]) => Promise<readonly CommandOutcome[]>;

export type ClusterQuestion =
  | { readonly verb: 'cluster-status' | 'cluster-members' | 'cluster-health' }
  /** `hasLostLanes` is true if the main thread has seen lanes without a leader for a long time. */
  | { readonly verb: 'cluster-begin-anew'; readonly hasLostLanes?: boolean; readonly discardsLanes?: boolean | undefined }
  /** `holdings`: what the journal of this node has, in words, as main found it. */
  | {
      readonly verb: 'cluster-join';
      readonly address: string;
      readonly token: string;
      readonly discardsMessages?: boolean | undefined;
      readonly holdings?: string;
    }
  /** `node` is a name or a number. */
  | { readonly verb: 'cluster-transfer'; readonly node: string }
  /** `discardsMessages`: what only that node has is given up. `cancels`: a node that is leaving stays. */
  | { readonly verb: 'cluster-leave'; readonly node: string; readonly discardsMessages: boolean; readonly cancels?: boolean | undefined };

/** The formation reaches the metadata thread through this interface, which `main/metadata-link.ts` implements. */
export interface MetadataPort {
  readonly catalogue: ThreadCatalogue;
  /** Null until the metadata thread has read the node's identity. */
  readonly identity: NodeIdentity | null;
  /** True while the node joins another cluster. */
  readonly isJoining: boolean;
  readonly propose: Propose;
  ask(question: ClusterQuestion): Promise<object>;
}

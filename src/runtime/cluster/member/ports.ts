import type { CopyObstacle } from '../../../journal/replication/ports.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ClusterPlan } from '../formation/ports.js';
import type { NodeHealth } from './node-health.js';

/** One copy of a lane, as its leader sees it. */
export interface CopyReport {
  readonly node: NodeId;
  /** A copy that is still being filled does not vote, and does not count for the majority. */
  readonly isVoter: boolean;
  /** `in-sync`: it is reachable and has caught up. `behind`: it is catching up from the log. `filling`: it is copying segments. */
  readonly state: 'in-sync' | 'behind' | 'filling' | 'unreachable';
  /** The number of committed entries of the lane's Raft log that it lacks. */
  readonly lagEntries: number;
  /** The progress of a copy that is being filled; both are 0 for any other. */
  readonly copiedBytes: number;
  readonly totalBytes: number;
  /** Why the copy does not catch up. */
  readonly obstacle?: CopyObstacle | undefined;
}

/** What the leader of a lane reports about once a second. */
export interface LaneReport {
  readonly lane: number;
  readonly leader: NodeId;
  /** The term of Raft. It rises with each election. */
  readonly term: number;
  /** False while the leader opens the lane or hands it over. */
  readonly isServing: boolean;
  /** The size of the lane's segments on the leader. */
  readonly bytes: number;
  /** The size of its open segments and its table, which a split copies. */
  readonly openBytes?: number | undefined;
  /** The bytes that the leader has written in this term. */
  readonly writtenBytes?: number | undefined;
  readonly copies: readonly CopyReport[];
}

/** The cluster as the main thread of one node sees it. Shard numbers are those of base/shard-numbers.ts. */
export interface ClusterView {
  /** Null unless this node is a member of a cluster that is one broker. The other members then return nothing. */
  readonly plan: ClusterPlan | null;
  /** Whether this node reaches enough of its cluster to serve clients (availability.ts). */
  readonly isAvailable: boolean;
  /** Whether all shards of this node have begun to take clients. It is true without the role `broker`. */
  readonly hasOpenFronts: boolean;
  /** The disks and clocks of the journal nodes, as they last announced them. */
  readonly health: Pick<NodeHealth, 'faultOf' | 'roomOf'>;
  /** Whether the link to a node is open. The link of this node to itself counts too. */
  isLinked(node: NodeId): boolean;
  /** Whether a node lacks a link that others have, so that it gives up its leads (partial-cuts.ts). */
  isPartlyCutOff(node: NodeId): boolean;
  /** The fronts of all linked nodes, in rising order. */
  fronts(): readonly number[];
  /** Whether a front, or the leader of a lane, can be reached and serves. */
  isServing(shard: number): boolean;
  /** Whether the shard is a lane whose lead is being handed over or elected. False once the lane counts as down. */
  awaitsLeader(shard: number): boolean;
  /** The latest report of a lane. Null while no leader can be reached. */
  reportOf(lane: number): LaneReport | null;
  /** Asks any shard of the cluster. `done` gets null if it is unreachable or goes away. The caller keeps the deadline. */
  askShard(shard: number, question: object, done: (answer: ShardReply | null) => void): void;
  /** Asks the main thread of any linked node, with plain data. `done` gets null as for `askShard`, or if `serveNodes` fails. */
  askNode(node: NodeId, question: unknown, done: (answer: unknown) => void): void;
  /** Says how this node answers `askNode`. Called once. */
  serveNodes(answer: (question: unknown) => Promise<unknown>): void;
}

/** A shard's response to `askShard`. This layer only carries the body; the caller knows its type from the question. */
export type ShardReply = { readonly fault: null; readonly body: unknown } | { readonly fault: string };

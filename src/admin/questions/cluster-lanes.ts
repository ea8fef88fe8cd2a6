import { z } from 'zod';
import type { Question } from './question.js';

/* Where the data of a cluster is: its nodes, and the leader and copies of each lane, as the node that is asked sees them. */

export interface LaneNodeRow {
  readonly id: number;
  readonly name: string;
  readonly roles: readonly string[];
  /** `joining`, `active` or `leaving`. */
  readonly state: string;
  /** Empty if the node names no zone. */
  readonly zone: string;
  readonly isSelf: boolean;
  /** Whether the node that was asked has an open link to it. */
  readonly isLinked: boolean;
  /** The number of lanes that it leads. */
  readonly leads: number;
  /** The number of lanes of which it has a copy or should have one. */
  readonly copies: number;
}

export interface LaneCopyRow {
  readonly node: string;
  /**
   * `in-sync`, `behind`, `filling` or `unreachable`, as the leader reports it. `planned`: the copy has not been begun.
   * `unknown`: no leader reports on the lane.
   */
  readonly state: string;
  readonly isVoter: boolean;
  /** False for a copy that is removed once the planned ones are in sync. */
  readonly isPlanned: boolean;
  /** The number of committed Raft entries that it lacks; null if no leader reports on the copy. */
  readonly lagEntries: number | null;
  /** The progress of a copy that is being filled; both are 0 for any other. */
  readonly copiedBytes: number;
  readonly totalBytes: number;
}

export interface LaneRow {
  readonly lane: number;
  /** The log groups in the lane. */
  readonly groups: readonly number[];
  /** `healthy`, `moving` (its copies or its lead are on their way to other nodes), `under-replicated` or `no-leader`. */
  readonly state: string;
  /** The leader, term and size are null while no leader can be reached. */
  readonly leader: string | null;
  readonly term: number | null;
  readonly bytes: number | null;
  /** The node that should lead the lane. */
  readonly preferredLeader: string;
  readonly copiesWanted: number;
  readonly copiesInSync: number;
  /** Zones that have more than one of its planned copies. */
  readonly sharedZones: readonly string[];
  readonly copies: readonly LaneCopyRow[];
}

export interface ClusterLanes {
  /** False if the node is a broker by itself. Both lists are then empty. */
  readonly isReplicated: boolean;
  /** The number of copies that each lane gets once there are enough journal nodes. */
  readonly replicas: number;
  readonly nodes: readonly LaneNodeRow[];
  readonly lanes: readonly LaneRow[];
}

const node = z.looseObject({
  id: z.int(),
  name: z.string(),
  roles: z.array(z.string()),
  state: z.string(),
  zone: z.string(),
  isSelf: z.boolean(),
  isLinked: z.boolean(),
  leads: z.int(),
  copies: z.int(),
});

const copy = z.looseObject({
  node: z.string(),
  state: z.string(),
  isVoter: z.boolean(),
  isPlanned: z.boolean(),
  lagEntries: z.number().nullable(),
  copiedBytes: z.number(),
  totalBytes: z.number(),
});

const lane = z.looseObject({
  lane: z.int(),
  groups: z.array(z.int()),
  state: z.string(),
  leader: z.string().nullable(),
  term: z.int().nullable(),
  bytes: z.number().nullable(),
  preferredLeader: z.string(),
  copiesWanted: z.int(),
  copiesInSync: z.int(),
  sharedZones: z.array(z.string()),
  copies: z.array(copy),
});

export const CLUSTER_LANES: Question<object, ClusterLanes> = {
  name: 'cluster-lanes',
  summary: 'Shows the nodes of the cluster, and each lane with its log groups, its leader and the state of its copies',
  asks: z.strictObject({}),
  answers: z.looseObject({ isReplicated: z.boolean(), replicas: z.int(), nodes: z.array(node), lanes: z.array(lane) }),
  http: { method: 'GET', path: '/cluster/lanes' },
};

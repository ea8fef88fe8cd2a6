import { z } from 'zod';
import { DONE, type Done, type Question } from './question.js';

/* The cluster, as the node that is asked sees it. */

export interface ClusterStatus {
  readonly clusterId: string;
  readonly nodeId: number;
  readonly nodeName: string;
  readonly role: string;
  /** 0: none is known, and nothing can be changed. */
  readonly leader: number;
  readonly leaderName: string;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly snapshotIndex: number;
  readonly revision: number;
  readonly voters: readonly number[];
  readonly learners: readonly number[];
}

const status = {
  ...{ clusterId: z.string(), nodeId: z.int(), nodeName: z.string(), role: z.string(), leader: z.int(), leaderName: z.string() },
  ...{ term: z.int(), commitIndex: z.int(), appliedIndex: z.int(), snapshotIndex: z.int(), revision: z.int() },
  ...{ voters: z.array(z.int()), learners: z.array(z.int()) },
};

export const CLUSTER_STATUS: z.ZodType<ClusterStatus> = z.looseObject(status);

export interface ClusterMember {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  readonly roles: readonly string[];
  readonly version: string;
  readonly state: string;
  readonly membership: string;
  readonly isLeader: boolean;
  /** Entries that it is behind the leader. Null: only the leader knows. */
  readonly lag: number | null;
  /** Null: only the leader knows. */
  readonly isReachable: boolean | null;
}

const members: z.ZodType<readonly ClusterMember[]> = z.array(
  z.looseObject({
    ...{ id: z.int(), name: z.string(), address: z.string(), roles: z.array(z.string()), version: z.string(), state: z.string() },
    ...{ membership: z.string(), isLeader: z.boolean(), lag: z.number().nullable(), isReachable: z.boolean().nullable() },
  }),
);

export const CLUSTER_MEMBERS: z.ZodType<{ readonly members: readonly ClusterMember[] }> = z.looseObject({ members });

export interface ClusterPage extends ClusterStatus {
  readonly members: readonly ClusterMember[];
}

export const CLUSTER_SHOW: Question<object, ClusterPage> = {
  name: 'cluster-show',
  summary: 'Shows the cluster: its members, the leader, and the lag of each member',
  asks: z.strictObject({}),
  answers: z.looseObject({ ...status, members }),
  http: { method: 'GET', path: '/cluster' },
};

export const CLUSTER_LEAVE: Question<{ readonly node: string }, Done> = {
  name: 'cluster-leave',
  summary: 'Begins to remove a node permanently; it is removed when its copies are on other nodes',
  asks: z.strictObject({ node: z.string().min(1).max(255).describe('Id or name of the node') }),
  answers: DONE,
  http: { method: 'DELETE', path: '/cluster/members/{node}' },
};

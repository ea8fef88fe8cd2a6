import * as z from 'zod';
import { type AnswerOf, DONE, defineQuestion, openObject } from './question.js';
import { secret } from './secret-fields.js';

/* The cluster, as the node that is asked sees it. */

const status = {
  clusterId: z.string(),
  nodeId: z.int(),
  nodeName: z.string(),
  role: z.string(),
  leader: z.int().describe('Id of the metadata leader; 0 if none is known, in which case metadata cannot be changed'),
  leaderName: z.string(),
  term: z.int(),
  commitIndex: z.int(),
  appliedIndex: z.int(),
  snapshotIndex: z.int(),
  revision: z.int(),
  voters: z.array(z.int()),
  learners: z.array(z.int()),
};

export const CLUSTER_STATUS = openObject(status);

const clusterMember = openObject({
  id: z.int(),
  name: z.string(),
  address: z.string(),
  roles: z.array(z.string()),
  version: z.string(),
  state: z.string(),
  membership: z.string(),
  isLeader: z.boolean(),
  lag: z
    .number()
    .nullable()
    .describe('Entries by which the member is behind. Another node reports false if it has no link to it, or else null'),
  isReachable: z.boolean().nullable().describe('Whether the leader can reach the member; null unless the leader responds'),
});

const members = z.array(clusterMember);

export const CLUSTER_MEMBERS = openObject({ members });

export const CLUSTER_SHOW = defineQuestion({
  name: 'cluster-show',
  summary: 'Shows the cluster: its members, the leader, and the lag of each member',
  asks: z.strictObject({}),
  answers: openObject({ ...status, members }),
  http: { method: 'GET', path: '/cluster' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
export type ClusterPage = AnswerOf<typeof CLUSTER_SHOW>;

export const CLUSTER_HEALTH = defineQuestion({
  name: 'cluster-health',
  summary: 'Shows whether this node is a member of its cluster, and why not',
  asks: z.strictObject({}),
  answers: openObject({
    nodeId: z.int(),
    mode: z.enum(['alone', 'waiting', 'member', 'metadata']).describe('`metadata` is the mode of a node that has only the role meta'),
    reason: z.string().describe('Why the node is not a member; empty if it is one, or is the only broker'),
    isForming: z.boolean(),
    level: z.int(),
    levelMax: z.int().describe('The highest feature level of the build that the node runs'),
    isOneBroker: z.boolean(),
    replicas: z.int(),
    nodes: z
      .array(z.object({ id: z.int(), name: z.string(), roles: z.array(z.string()), state: z.string() }))
      .describe('The nodes that have not been removed'),
  }),
  http: { method: 'GET', path: '/cluster/health' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
export type Membership = AnswerOf<typeof CLUSTER_HEALTH>;

/** A change of the members. It also works on a node that has only the role meta, which may be the last one that runs. */
const CHANGE = {
  answers: DONE,
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
  isAllowedWithoutAuditLog: true,
} as const;

const node = z.string().min(1).max(255).describe('Id or name of the node');

export const CLUSTER_JOIN = defineQuestion({
  ...CHANGE,
  name: 'cluster-join',
  summary: 'Makes this node join the cluster of another node, and give up its own metadata',
  asks: z.strictObject({
    address: z.string().describe('host:port of the gRPC port of a member'),
    token: secret(z.string().describe('Token of the cluster')),
    discardsMessages: z.boolean().default(false).describe('Join although this node has messages or persistent sessions'),
  }),
  http: { method: 'POST', path: '/cluster/join' },
});

export const CLUSTER_LEAVE = defineQuestion({
  ...CHANGE,
  name: 'cluster-leave',
  summary: 'Begins to remove a node permanently; it is removed when its copies are on other nodes',
  asks: z.strictObject({
    node,
    discardsMessages: z.boolean().default(false).describe('Give up the messages and sessions that only this node has'),
    cancels: z.boolean().default(false).describe('Keep a node that is still leaving'),
  }),
  http: { method: 'DELETE', path: '/cluster/members/{node}' },
});

export const CLUSTER_TRANSFER = defineQuestion({
  ...CHANGE,
  name: 'cluster-transfer',
  summary: 'Makes another node the metadata leader',
  asks: z.strictObject({ node }),
  http: { method: 'POST', path: '/cluster/transfer' },
});

export const CLUSTER_BEGIN_ANEW = defineQuestion({
  ...CHANGE,
  name: 'cluster-begin-anew',
  summary: 'Continues as a single-node cluster after a majority of the nodes is permanently lost',
  asks: z.strictObject({
    discardsLanes: z.boolean().default(false).describe('Go on although other running nodes have lanes that this node lacks'),
  }),
  http: { method: 'POST', path: '/cluster/begin-anew' },
});

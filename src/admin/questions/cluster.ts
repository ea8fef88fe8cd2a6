import * as z from 'zod';
import { type AnswerOf, DONE, defineQuestion, openObject } from './question.js';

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

export const CLUSTER_LEAVE = defineQuestion({
  name: 'cluster-leave',
  summary: 'Begins to remove a node permanently; it is removed when its copies are on other nodes',
  asks: z.strictObject({ node: z.string().min(1).max(255).describe('Id or name of the node') }),
  answers: DONE,
  http: { method: 'DELETE', path: '/cluster/members/{node}' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { type AnswerOf, defineQuestion, openObject } from './question.js';

/* Where the data of a cluster is: its nodes, and the leader and copies of each lane, as the node that is asked sees them. */

const node = openObject({
  id: z.int(),
  name: z.string(),
  roles: z.array(z.string()),
  state: z.string().describe('`joining`, `active` or `leaving`'),
  zone: z.string().describe('Zone of the node; empty if it has none'),
  isSelf: z.boolean(),
  isLinked: z.boolean().describe('Whether the responding node has an open link to this node'),
  isPartlyCutOff: z.boolean().optional().describe('True if the node lacks a link that other nodes have, so that they take its leads'),
  isDrained: z.boolean().optional().describe('Whether an operator has asked to move all leads and copies off the node'),
  fault: z.string().nullable().optional().describe('`disk-full`, `disk-slow`, `clock-wrong` or `clock-disputed`; null if it has none'),
  leads: z.int().describe('Number of lanes that the node leads'),
  copies: z.int().describe('Number of lanes of which the node has or should have a copy'),
});
export type LaneNodeRow = Infer<typeof node>;

const copy = openObject({
  node: z.string(),
  state: z.string().describe('`in-sync`, `behind`, `filling`, `unreachable`, `planned` (not begun) or `unknown` (no leader reports)'),
  isVoter: z.boolean(),
  isPlanned: z.boolean().describe('False for a copy that is removed once the planned ones are in sync'),
  lagEntries: z.number().nullable().describe('Committed Raft entries that the copy lacks; null if no leader reports on it'),
  copiedBytes: z.number().describe('Bytes received by a copy that is being filled; otherwise 0'),
  totalBytes: z.number().describe('Bytes needed by a copy that is being filled; otherwise 0'),
});
export type LaneCopyRow = Infer<typeof copy>;

const lane = openObject({
  lane: z.int(),
  groups: z.array(z.int()).describe('The log groups in the lane'),
  state: z.string().describe('`healthy`, `moving` (copies or leadership go to other nodes), `under-replicated` or `no-leader`'),
  leader: z.string().nullable().describe('Name of the leader; null, as are `term` and `bytes`, while none can be reached'),
  term: z.int().nullable(),
  bytes: z.number().nullable(),
  preferredLeader: z.string().describe('The node that should lead the lane'),
  isPinned: z.boolean().optional().describe('Whether an operator has placed the lane, so that it is not balanced'),
  copiesWanted: z.int(),
  copiesInSync: z.int(),
  sharedZones: z.array(z.string()).describe('Zones that have more than one of its planned copies'),
  copies: z.array(copy),
});
export type LaneRow = Infer<typeof lane>;

export const CLUSTER_LANES = defineQuestion({
  name: 'cluster-lanes',
  summary: 'Shows the nodes of the cluster, and each lane with its log groups, its leader and the state of its copies',
  asks: z.strictObject({}),
  answers: openObject({
    isReplicated: z.boolean().describe('False for a standalone broker, for which both lists are empty'),
    replicas: z.int().describe('The number of copies that each lane gets once there are enough journal nodes'),
    isSplitDue: z.boolean().optional().describe('True if the lanes will split as soon as all copies are in sync'),
    isSplitPostponed: z.boolean().optional().describe('True if the lanes should split, and a node has no room for that'),
    isPlanning: z.boolean().optional().describe('Whether the placement has yet to follow the latest change of the cluster'),
    nodes: z.array(node),
    lanes: z.array(lane),
  }),
  http: { method: 'GET', path: '/cluster/lanes' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
export type ClusterLanes = AnswerOf<typeof CLUSTER_LANES>;

import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { type AnswerOf, type AskOf, DONE, defineQuestion, openObject, pageAsk, pageOf, tenantAsk, tenantPatternAsk } from './question.js';
import { TRANSACTION_ROW } from './transactions.js';

/* Kafka consumer groups: their members, their lag, and resets of their offsets. */

const ROW = openObject({
  group: z.string(),
  tenant: z.string(),
  type: z
    .enum(['classic', 'consumer', 'share'])
    .describe('`consumer`: the broker assigns partitions (KIP-848); `classic`: a member does; `share`: members share them (KIP-932)'),
  state: z.string().describe('Empty, PreparingRebalance, CompletingRebalance, Reconciling or Stable'),
  protocolType: z.string(),
  protocol: z.string(),
  members: z.int(),
  partitions: z.int().describe('Number of partitions with a committed offset'),
  lag: z.int().describe('Records that the consumer group has not read, or that a share group has not settled'),
  acquired: z.int().optional().describe('Only for a share group: the records of the lag that members hold'),
  lagMs: z.number().nullable().describe('Age of the oldest unread record; null if there is none or it is unknown'),
  hasMore: z.boolean().describe('Not all partitions were counted, so `partitions` and `lag` are lower bounds'),
});
export type GroupRow = Infer<typeof ROW>;

const text = z.string().max(65_535).default('');
const group = z.string().min(1).max(400).describe('Name of the consumer group');

export const GROUP_LIST = defineQuestion({
  name: 'group-list',
  summary: 'Lists consumer groups with their state and lag',
  asks: z.strictObject({
    ...pageAsk,
    match: text.describe('Filter by name; * and ? are wildcards'),
    tenant: tenantPatternAsk,
    state: text.describe('Only groups in this state, such as Stable or Empty'),
    sort: z.enum(['name', 'lag']).default('name').describe('name: by tenant and name; lag: highest lag first'),
  }),
  answers: pageOf(ROW),
  http: { method: 'GET', path: '/groups' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type GroupListAsk = AskOf<typeof GROUP_LIST>;

const memberRow = openObject({
  memberId: z.string(),
  instanceId: z.string().describe('Instance id of a static member; otherwise empty'),
  clientId: z.string(),
  address: z.string(),
  partitions: z.int().describe('Number of partitions assigned to the member'),
});
export type MemberRow = Infer<typeof memberRow>;

export const GROUP_MEMBERS = defineQuestion({
  name: 'group-member-list',
  summary: 'Lists the members of a consumer group',
  asks: z.strictObject({ ...pageAsk, group, tenant: tenantAsk }),
  answers: pageOf(memberRow),
  http: { method: 'GET', path: '/groups/{group}/members' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

const groupPartitionRow = openObject({
  topic: z.string(),
  partition: z.int(),
  offset: z.int().nullable().describe('The committed offset, or the start offset of a share group; null if there is none'),
  start: z.int().nullable().describe('First offset of the partition; null if its shard did not answer'),
  end: z.int().nullable().describe('Offset after the last record; null if the shard did not answer'),
  lag: z.int().nullable(),
  acquired: z.int().nullable().optional().describe('Only for a share group: the records that members hold; null if that is unknown'),
  members: z.int().optional().describe('Only for a share group: the number of members to which the partition is assigned'),
  lagMs: z.number().nullable().describe('The age of the first unread record; null if there is none or it is unknown'),
  isBlocked: z.boolean().describe('An open transaction holds back records that the group has not read'),
  memberId: z.string().describe('A member to which the partition is assigned; empty if there is none'),
  clientId: z.string(),
  address: z.string(),
});
export type GroupPartitionRow = Infer<typeof groupPartitionRow>;

export const GROUP_PARTITIONS = defineQuestion({
  name: 'group-partition-list',
  summary: 'Lists the committed offset, lag and assigned member for each partition of a consumer group',
  asks: z.strictObject({ ...pageAsk, group, tenant: tenantAsk, topic: text.describe('Filter by topic; * and ? are wildcards') }),
  answers: pageOf(groupPartitionRow),
  http: { method: 'GET', path: '/groups/{group}/partitions' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const GROUP_SHOW = defineQuestion({
  name: 'group-show',
  summary: 'Shows a consumer group, and the open transactions that block it',
  asks: z.strictObject({ group, tenant: tenantAsk }),
  answers: openObject({
    group: ROW,
    transactions: z.array(TRANSACTION_ROW).describe('The ten oldest open transactions that block the group'),
  }),
  http: { method: 'GET', path: '/groups/{group}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type GroupAsk = AskOf<typeof GROUP_SHOW>;
export type GroupPage = AnswerOf<typeof GROUP_SHOW>;

const resetAsk = {
  ...pageAsk,
  group,
  tenant: tenantAsk,
  topic: text.describe(
    'Topics to reset; * and ? are wildcards. By default, all for which the group has offsets, each with all its partitions',
  ),
  partition: z.int().min(0).nullable().default(null).describe('Only this partition'),
  to: z.enum(['earliest', 'latest', 'offset', 'time', 'shift']).describe('Where to move the offsets; offset, time and shift need `value`'),
  value: z.int().default(0).describe('An offset, a time in milliseconds since the epoch, or the number of records to shift by'),
};
const groupResetRow = openObject({
  topic: z.string(),
  partition: z.int(),
  before: z.int().nullable().describe('Committed offset before the reset; null if there was none'),
  start: z.int().describe('First offset of the partition'),
  offset: z.int(),
  lag: z.int().describe('The lag at the new offset'),
});
export type GroupResetRow = Infer<typeof groupResetRow>;

const RESET_ROWS = pageOf(groupResetRow);

export const GROUP_RESET_TEST = defineQuestion({
  name: 'group-reset-test',
  summary: 'Previews a reset of the offsets of a consumer group, without changing them',
  asks: z.strictObject({
    ...resetAsk,
    whileActive: z.boolean().default(false).describe('Preview even if the group has members, which prevent the reset itself'),
  }),
  answers: RESET_ROWS,
  http: { method: 'GET', path: '/groups/{group}/offsets' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const GROUP_RESET = defineQuestion({
  name: 'group-reset',
  summary: 'Resets the offsets of a consumer group that has no members, one page of partitions at a time',
  asks: z.strictObject(resetAsk),
  answers: RESET_ROWS,
  http: { method: 'PUT', path: '/groups/{group}/offsets' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});
/** Where a group is to go on. */
export type ResetPlace = GroupResetAsk['to'];
export type GroupResetAsk = AskOf<typeof GROUP_RESET>;

export const GROUP_DELETE = defineQuestion({
  name: 'group-delete',
  summary: 'Deletes a consumer group that has no members, with its offsets',
  asks: z.strictObject({ group, tenant: tenantAsk }),
  answers: DONE,
  http: { method: 'DELETE', path: '/groups/{group}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

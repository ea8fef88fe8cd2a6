import { z } from 'zod';
import { DONE, type Done, type Page, type PageAsk, pageAsk, pageOf, type Question, tenantAsk, tenantPatternAsk } from './question.js';
import { TRANSACTION_ROW, type TransactionRow } from './transactions.js';

/* Kafka consumer groups: their members, their lag, and resets of their offsets. */

export interface GroupRow {
  readonly group: string;
  readonly tenant: string;
  /** `consumer`: the broker divides partitions (KIP-848); `classic`: a member does. */
  readonly type: 'classic' | 'consumer';
  /** Empty, PreparingRebalance, CompletingRebalance, Reconciling, Stable. */
  readonly state: string;
  readonly protocolType: string;
  readonly protocol: string;
  readonly members: number;
  /** Partitions with an offset. */
  readonly partitions: number;
  /** Records that they have not read. */
  readonly lag: number;
  /** The age of the oldest of them; null if there are none or it is unknown. */
  readonly lagMs: number | null;
  /** Not all partitions were counted, so `partitions` and `lag` are lower bounds. */
  readonly hasMore: boolean;
}

const ROW: z.ZodType<GroupRow> = z.looseObject({
  group: z.string(),
  tenant: z.string(),
  type: z.enum(['classic', 'consumer']),
  state: z.string(),
  protocolType: z.string(),
  protocol: z.string(),
  members: z.int(),
  partitions: z.int(),
  lag: z.int(),
  lagMs: z.number().nullable(),
  hasMore: z.boolean(),
});

/** Empty: anything. */
export interface GroupListAsk extends PageAsk {
  readonly match: string;
  readonly tenant: string;
  readonly state: string;
  readonly sort?: 'name' | 'lag';
}

const text = z.string().max(65_535).default('');
const group = z.string().min(1).max(400).describe('Name of the consumer group');

export const GROUP_LIST: Question<GroupListAsk, Page<GroupRow>> = {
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
};

export interface GroupAsk {
  readonly group: string;
  readonly tenant: string;
}

export interface MemberRow {
  readonly memberId: string;
  /** Empty unless the member is static. */
  readonly instanceId: string;
  readonly clientId: string;
  readonly address: string;
  /** The number of partitions that are assigned to it. */
  readonly partitions: number;
}

export const GROUP_MEMBERS: Question<GroupAsk & PageAsk, Page<MemberRow>> = {
  name: 'group-member-list',
  summary: 'Lists the members of a consumer group',
  asks: z.strictObject({ ...pageAsk, group, tenant: tenantAsk }),
  answers: pageOf(
    z.looseObject({
      ...{ memberId: z.string(), instanceId: z.string(), clientId: z.string(), address: z.string(), partitions: z.int() },
    }),
  ),
  http: { method: 'GET', path: '/groups/{group}/members' },
};

export interface GroupPartitionRow {
  readonly topic: string;
  readonly partition: number;
  /** The committed offset; null if there is none. */
  readonly offset: number | null;
  /** What the partition has: from `start` to before `end`. Null: its shard did not answer. */
  readonly start: number | null;
  readonly end: number | null;
  readonly lag: number | null;
  /** The age of the first unread record; null if there is none or it is unknown. */
  readonly lagMs: number | null;
  /** An open transaction holds back records that the group has not read. */
  readonly isBlocked: boolean;
  /** The member to which the partition is assigned; empty if there is none. */
  readonly memberId: string;
  readonly clientId: string;
  readonly address: string;
}

export const GROUP_PARTITIONS: Question<GroupAsk & PageAsk & { readonly topic: string }, Page<GroupPartitionRow>> = {
  name: 'group-partition-list',
  summary: 'Lists the committed offset, lag and assigned member for each partition of a consumer group',
  asks: z.strictObject({ ...pageAsk, group, tenant: tenantAsk, topic: text.describe('Filter by topic; * and ? are wildcards') }),
  answers: pageOf(
    z.looseObject({
      topic: z.string(),
      partition: z.int(),
      offset: z.int().nullable(),
      start: z.int().nullable(),
      end: z.int().nullable(),
      lag: z.int().nullable(),
      lagMs: z.number().nullable(),
      isBlocked: z.boolean(),
      memberId: z.string(),
      clientId: z.string(),
      address: z.string(),
    }),
  ),
  http: { method: 'GET', path: '/groups/{group}/partitions' },
};

export interface GroupPage {
  readonly group: GroupRow;
  /** The ten oldest open transactions that block the group. */
  readonly transactions: readonly TransactionRow[];
}

export const GROUP_SHOW: Question<GroupAsk, GroupPage> = {
  name: 'group-show',
  summary: 'Shows a consumer group, and the open transactions that block it',
  asks: z.strictObject({ group, tenant: tenantAsk }),
  answers: z.looseObject({ group: ROW, transactions: z.array(TRANSACTION_ROW) }),
  http: { method: 'GET', path: '/groups/{group}' },
};

/** Where a group is to go on. */
export type ResetPlace = 'earliest' | 'latest' | 'offset' | 'time' | 'shift';

export interface GroupResetAsk extends GroupAsk, PageAsk {
  readonly topic: string;
  readonly partition: number | null;
  readonly to: ResetPlace;
  readonly value: number;
}

export interface GroupResetRow {
  readonly topic: string;
  readonly partition: number;
  /** Null: there was none. */
  readonly before: number | null;
  readonly offset: number;
  /** The lag at the new offset. */
  readonly lag: number;
}

const resetAsk = {
  ...pageAsk,
  group,
  tenant: tenantAsk,
  topic: text.describe('Topics to reset; * and ? are wildcards. By default, all for which the group has offsets'),
  partition: z.int().min(0).nullable().default(null).describe('Only this partition'),
  to: z.enum(['earliest', 'latest', 'offset', 'time', 'shift']).describe('Where to move the offsets; offset, time and shift need `value`'),
  value: z.int().default(0).describe('An offset, a time in milliseconds since the epoch, or the number of records to shift by'),
};
const RESET_ROWS = pageOf<GroupResetRow>(
  z.looseObject({ topic: z.string(), partition: z.int(), before: z.int().nullable(), offset: z.int(), lag: z.int() }),
);

export const GROUP_RESET_TEST: Question<GroupResetAsk & { readonly whileActive?: boolean }, Page<GroupResetRow>> = {
  name: 'group-reset-test',
  summary: 'Previews a reset of the offsets of a consumer group, without changing them',
  asks: z.strictObject({
    ...resetAsk,
    whileActive: z.boolean().default(false).describe('Preview even if the group has members, which prevent the reset itself'),
  }),
  answers: RESET_ROWS,
  http: { method: 'GET', path: '/groups/{group}/offsets' },
};

export const GROUP_RESET: Question<GroupResetAsk, Page<GroupResetRow>> = {
  name: 'group-reset',
  summary: 'Resets the offsets of a consumer group that has no members, one page of partitions at a time',
  asks: z.strictObject(resetAsk),
  answers: RESET_ROWS,
  http: { method: 'PUT', path: '/groups/{group}/offsets' },
};

export const GROUP_DELETE: Question<GroupAsk, Done> = {
  name: 'group-delete',
  summary: 'Deletes a consumer group that has no members, with its offsets',
  asks: z.strictObject({ group, tenant: tenantAsk }),
  answers: DONE,
  http: { method: 'DELETE', path: '/groups/{group}' },
};

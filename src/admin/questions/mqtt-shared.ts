import * as z from 'zod';
import type { SharedGroupFacts } from '../../broker/operator/ports.js';
import { type AskOf, defineQuestion, openObject, pageAsk, pageOf, tenantPatternAsk } from './question.js';

/* Shared subscriptions: who is in them, and what waits for them. */

export type SharedGroupRow = Omit<SharedGroupFacts, 'key'>;

const ROW = openObject({
  group: z.string(),
  filter: z.string(),
  tenant: z.string(),
  strategy: z.string(),
  isKept: z.boolean().describe('Whether messages are kept while no member can receive them'),
  members: z.int().describe('Number of members'),
  durableMembers: z.int().describe('Members whose session outlives its connection'),
  onlineMembers: z.int().describe('Members that are connected'),
  waiting: z.int().describe('Messages that are not yet assigned to a member'),
  inHand: z.int().describe('Messages that members have not yet acknowledged'),
  oldestAtMs: z.number().describe('When the oldest pending message arrived, in milliseconds since the epoch; 0 if none or unknown'),
});

const text = z.string().max(65_535).default('');

export const SHARED_GROUPS = defineQuestion({
  name: 'mqtt-shared-list',
  summary: 'Lists shared subscriptions, with their members and backlog',
  asks: z.strictObject({
    ...pageAsk,
    group: text.describe('Only this share name; * and ? are wildcards'),
    filter: text.describe('Only topic filters with this text; * and ? are wildcards'),
    tenant: tenantPatternAsk,
  }),
  answers: pageOf(ROW),
  http: { method: 'GET', path: '/mqtt/shared' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type SharedGroupsAsk = AskOf<typeof SHARED_GROUPS>;

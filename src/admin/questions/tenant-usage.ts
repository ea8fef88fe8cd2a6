import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { defineQuestion, openObject, pageAsk, pageOf } from './question.js';

const amounts = openObject({
  connections: z.int(),
  messagesPerSecond: z.number(),
  bytesPerSecond: z.number(),
  sessions: z.int(),
  subscriptions: z.int(),
  retained: z.int(),
  storageBytes: z.int(),
  streams: z.int(),
});

const tenantUsageRow = openObject({
  name: z.string(),
  quotas: amounts,
  usage: amounts.describe(
    'Current use of each quota; rates count what clients send. In a cluster it is the sum over all nodes, or the use ' +
      'on the busiest node for a quota that holds per node',
  ),
  comment: z.string(),
  revision: z.int(),
});
export type TenantUsageRow = Infer<typeof tenantUsageRow>;

export const TENANT_USAGE_LIST = defineQuestion({
  name: 'tenant-usage-list',
  summary: 'Lists tenants with their quotas and how much of each they use',
  asks: z.strictObject({
    ...pageAsk,
    tenant: z.string().max(255).default('').describe('Only this tenant; all tenants by default'),
    prefix: z.string().max(255).default('').describe('Only names with this prefix'),
  }),
  answers: pageOf(tenantUsageRow),
  http: { method: 'GET', path: '/tenant-usage' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

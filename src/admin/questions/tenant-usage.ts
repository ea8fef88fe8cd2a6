import { z } from 'zod';
import type { Tenant } from './mqtt-rules.js';
import { type Page, pageAsk, pageOf, type Question } from './question.js';
import type { Kept, ResourceListAsk } from './resources.js';

export interface TenantUsageRow extends Kept<Tenant> {
  /**
   * The current use of each quota. The rates are those at which the tenant's clients send. In a cluster it is the sum over all nodes,
   * or the use on the busiest node if the tenant has a quota that holds for each node.
   */
  readonly usage: Tenant['quotas'];
}

const amounts: z.ZodType<Tenant['quotas']> = z.looseObject({
  connections: z.int(),
  messagesPerSecond: z.number(),
  bytesPerSecond: z.number(),
  sessions: z.int(),
  subscriptions: z.int(),
  retained: z.int(),
  storageBytes: z.int(),
  streams: z.int(),
});

export const TENANT_USAGE_LIST: Question<ResourceListAsk, Page<TenantUsageRow>> = {
  name: 'tenant-usage-list',
  summary: 'Lists tenants with their quotas and how much of each they use',
  asks: z.strictObject({
    ...pageAsk,
    tenant: z.string().max(255).default('').describe('Only this tenant; all tenants by default'),
    prefix: z.string().max(255).default('').describe('Only names with this prefix'),
  }),
  answers: pageOf(z.looseObject({ name: z.string(), quotas: amounts, usage: amounts, comment: z.string(), revision: z.int() })),
  http: { method: 'GET', path: '/tenant-usage' },
};

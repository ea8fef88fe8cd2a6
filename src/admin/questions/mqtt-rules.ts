import * as z from 'zod';
import { type AskOf, defineQuestion, openObject, resumeAsk, resumeField, tenantAsk } from './question.js';
import { resourceQuestions } from './resources.js';

/* Rules that change what clients publish and subscribe to, and tenants, to which everything belongs. */

const name = z.string().min(1).max(255).describe('Name');

export const TOPIC_REWRITES = resourceQuestions({
  noun: 'topic-rewrite',
  changedBy: { role: 'admin', tenantScope: 'own' },
  plural: 'topic rewrite rules',
  path: '/mqtt/topic-rewrites',
  keyPath: '/{name}',
  value: {
    tenant: tenantAsk,
    name,
    order: z.int().min(0).default(100).describe('Rules are evaluated by ascending order, then by name'),
    action: z.enum(['publish', 'subscribe', 'all']).default('all'),
    filter: z.string().min(1).max(65_535).describe('Topic filter that selects the topics and subscriptions to rewrite'),
    pattern: z.string().max(4096).describe('Regular expression'),
    target: z.string().min(1).max(4096).describe('New topic; $1 is the first capture group of the expression'),
  },
  key: { tenant: tenantAsk, name },
});

export const AUTO_SUBSCRIPTIONS = resourceQuestions({
  noun: 'auto-subscription',
  changedBy: { role: 'admin', tenantScope: 'own' },
  plural: 'auto-subscriptions',
  path: '/mqtt/auto-subscriptions',
  keyPath: '/{name}',
  value: {
    tenant: tenantAsk,
    name,
    filter: z.string().min(1).max(65_535).describe('Topic filter; ${clientid} and ${username} are replaced for each client'),
    qos: z.int().min(0).max(2).default(1),
    noLocal: z.boolean().default(false),
    retainAsPublished: z.boolean().default(false),
    retainHandling: z.int().min(0).max(2).default(0),
  },
  key: { tenant: tenantAsk, name },
});

const quota = z.int().min(0).default(0).describe('0: no limit');

export const TENANTS = resourceQuestions({
  noun: 'tenant',
  changedBy: { role: 'admin', tenantScope: 'none' },
  plural: 'tenants',
  path: '/tenants',
  keyPath: '/{name}',
  order: 'by name',
  value: {
    name,
    quotas: z
      .strictObject({
        connections: quota,
        messagesPerSecond: quota,
        bytesPerSecond: quota,
        sessions: quota,
        subscriptions: quota,
        retained: quota,
        storageBytes: quota,
        streams: quota,
      })
      .prefault({}),
    comment: z.string().max(1024).default('').describe('Free-text comment'),
  },
  key: { name },
});
export type Tenant = Omit<AskOf<typeof TENANTS.put>, 'expected'>;

export const TENANT_CLEAR = defineQuestion({
  name: 'mqtt-tenant-clear',
  summary: 'Deletes a tenant and all its data: streams, consumer groups, users, rules, sessions and retained messages',
  asks: z.strictObject({
    name,
    expected: z.int().min(0).nullable().default(null).describe('Fail unless the tenant has this revision'),
    resume: resumeAsk,
  }),
  answers: openObject({
    text: z.string().describe('A sentence that says what was changed'),
    resume: resumeField,
  }),
  http: { method: 'DELETE', path: '/tenants/{name}/everything' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

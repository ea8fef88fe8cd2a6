import * as z from 'zod';
import { type AnswerOf, defineQuestion, nodeField, openObject, PAGE_MAX, silentField } from './question.js';

/* Subscriptions whose clients take long for their messages. */

const limit = z.coerce.number<number>().int().min(1).max(PAGE_MAX).default(10).describe('Maximum number of rows');

const slowRow = openObject({
  clientId: z.string(),
  tenant: z.string(),
  topic: z.string(),
  longestMs: z.number(),
  lastMs: z.number(),
  lastAtMs: z.number(),
  count: z.int(),
  shard: z.int(),
  node: nodeField,
});

export const SLOW_LIST = defineQuestion({
  name: 'mqtt-slow-list',
  summary: 'Lists the clients and topics with the slowest deliveries',
  asks: z.strictObject({ limit }),
  answers: openObject({
    isMeasured: z.boolean().describe('False if mqtt.slow_subscriptions.enabled is off, so that nothing is measured'),
    items: z.array(slowRow),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/mqtt/slow-subscriptions' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
export type SlowAnswer = AnswerOf<typeof SLOW_LIST>;

export const SLOW_SUBSCRIBERS = defineQuestion({
  name: 'slow-subscriber-list',
  summary: 'Lists the MQTT subscribers with the slowest deliveries, for one tenant or all',
  asks: z.strictObject({ tenant: z.string().max(255).default('').describe('Only this tenant; all tenants by default'), limit }),
  answers: SLOW_LIST.answers,
  http: { method: 'GET', path: '/slow-subscribers' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { type AskOf, DONE, defineQuestion, nodeField, openObject, pageAsk, pageOf, tenantAsk, tenantPatternAsk } from './question.js';

/* Subscriptions of sessions, also of clients that are away. */

const SUBSCRIPTION_ROW = openObject({
  clientId: z.string(),
  tenant: z.string(),
  filter: z.string().describe('Topic filter, including any `$share/NAME/` prefix'),
  qos: z.int(),
  noLocal: z.boolean(),
  retainAsPublished: z.boolean(),
  retainHandling: z.int(),
  identifier: z.int().describe('Subscription identifier; 0 if there is none'),
  shard: z.int(),
  node: nodeField,
});
export type SubscriptionRow = Infer<typeof SUBSCRIPTION_ROW>;

const text = z.string().max(65_535).default('');

export const SUBSCRIPTION_LIST = defineQuestion({
  name: 'mqtt-subscription-list',
  summary: 'Lists subscriptions, by client and filter',
  asks: z.strictObject({
    ...pageAsk,
    match: text.describe('Only this client id; * and ? are wildcards'),
    filter: text.describe('Only topic filters with this text; * and ? are wildcards'),
    topic: text.describe('Only filters that match this topic'),
    tenant: tenantPatternAsk,
  }),
  answers: pageOf(SUBSCRIPTION_ROW),
  http: { method: 'GET', path: '/mqtt/subscriptions' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type SubscriptionListAsk = AskOf<typeof SUBSCRIPTION_LIST>;

const clientId = z.string().max(65_535).describe('Client id of the session');
const filter = z.string().min(1).max(65_535).describe('Topic filter');

export const SUBSCRIPTION_ADD = defineQuestion({
  name: 'mqtt-subscription-add',
  summary: 'Adds a subscription to the session of a client',
  asks: z.strictObject({
    clientId,
    tenant: tenantAsk,
    filter,
    qos: z.literal([0, 1, 2]).default(1).describe('Maximum QoS of delivered messages'),
    noLocal: z.boolean().default(false).describe('Does not deliver messages that the client publishes itself'),
    retainAsPublished: z.boolean().default(false).describe('Keeps the retain flag of the publisher'),
    retainHandling: z.literal([0, 1, 2]).default(0).describe('Sends retained messages: 0 always, 1 if the subscription is new, 2 never'),
  }),
  answers: DONE,
  http: { method: 'POST', path: '/mqtt/subscriptions' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});
export type SubscriptionAddAsk = AskOf<typeof SUBSCRIPTION_ADD>;

export const SUBSCRIPTION_REMOVE = defineQuestion({
  name: 'mqtt-subscription-remove',
  summary: 'Removes a subscription from the session of a client',
  asks: z.strictObject({ clientId, tenant: tenantAsk, filter }),
  answers: DONE,
  http: { method: 'DELETE', path: '/mqtt/subscriptions' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});
export type SubscriptionRemoveAsk = AskOf<typeof SUBSCRIPTION_REMOVE>;

import { z } from 'zod';
import {
  DONE,
  type Done,
  nodeField,
  type OnNode,
  type Page,
  type PageAsk,
  pageAsk,
  pageOf,
  type Question,
  tenantAsk,
  tenantPatternAsk,
} from './question.js';

/* Subscriptions of sessions, also of clients that are away. */

export interface SubscriptionRow extends OnNode {
  readonly clientId: string;
  readonly tenant: string;
  /** `$share/...` included. */
  readonly filter: string;
  readonly qos: number;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  readonly retainHandling: number;
  /** 0: none. */
  readonly identifier: number;
  readonly shard: number;
}

const SUBSCRIPTION_ROW: z.ZodType<SubscriptionRow> = z.looseObject({
  clientId: z.string(),
  tenant: z.string(),
  filter: z.string(),
  qos: z.int(),
  noLocal: z.boolean(),
  retainAsPublished: z.boolean(),
  retainHandling: z.int(),
  identifier: z.int(),
  shard: z.int(),
  node: nodeField,
});

/** Empty: anything. */
export interface SubscriptionListAsk extends PageAsk {
  readonly match: string;
  readonly filter: string;
  /** Only filters that match this topic. */
  readonly topic: string;
  readonly tenant: string;
}

const text = z.string().max(65_535).default('');

export const SUBSCRIPTION_LIST: Question<SubscriptionListAsk, Page<SubscriptionRow>> = {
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
};

export interface SubscriptionAddAsk {
  readonly clientId: string;
  readonly tenant: string;
  readonly filter: string;
  readonly qos: 0 | 1 | 2;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  readonly retainHandling: 0 | 1 | 2;
}

const clientId = z.string().max(65_535).describe('Client id of the session');
const filter = z.string().min(1).max(65_535).describe('Topic filter');

export const SUBSCRIPTION_ADD: Question<SubscriptionAddAsk, Done> = {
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
};

export interface SubscriptionRemoveAsk {
  readonly clientId: string;
  readonly tenant: string;
  readonly filter: string;
}

export const SUBSCRIPTION_REMOVE: Question<SubscriptionRemoveAsk, Done> = {
  name: 'mqtt-subscription-remove',
  summary: 'Removes a subscription from the session of a client',
  asks: z.strictObject({ clientId, tenant: tenantAsk, filter }),
  answers: DONE,
  http: { method: 'DELETE', path: '/mqtt/subscriptions' },
};

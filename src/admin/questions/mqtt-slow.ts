import { z } from 'zod';
import { nodeField, type OnNode, PAGE_MAX, type Question } from './question.js';

/* Subscriptions whose clients take long for their messages. */

export interface SlowRow extends OnNode {
  readonly clientId: string;
  readonly tenant: string;
  readonly topic: string;
  readonly longestMs: number;
  readonly lastMs: number;
  readonly lastAtMs: number;
  readonly count: number;
  readonly shard: number;
}

export interface SlowAnswer {
  /** False: mqtt.slow_subscriptions.enabled is not set, and nothing is measured. */
  readonly isMeasured: boolean;
  readonly items: readonly SlowRow[];
  readonly silent: readonly number[];
}

const limit = z.coerce.number().int().min(1).max(PAGE_MAX).default(10).describe('Maximum number of rows');

export const SLOW_LIST: Question<{ readonly limit: number }, SlowAnswer> = {
  name: 'mqtt-slow-list',
  summary: 'Lists the clients and topics with the slowest deliveries',
  asks: z.strictObject({ limit }),
  answers: z.looseObject({
    isMeasured: z.boolean(),
    items: z.array(
      z.looseObject({
        ...{ clientId: z.string(), tenant: z.string(), topic: z.string(), longestMs: z.number(), lastMs: z.number() },
        ...{ lastAtMs: z.number(), count: z.int(), shard: z.int(), node: nodeField },
      }),
    ),
    silent: z.array(z.int()),
  }),
  http: { method: 'GET', path: '/mqtt/slow-subscriptions' },
};

export const SLOW_SUBSCRIBERS: Question<{ readonly tenant: string; readonly limit: number }, SlowAnswer> = {
  name: 'slow-subscriber-list',
  summary: 'Lists the MQTT subscribers with the slowest deliveries, for one tenant or all',
  asks: z.strictObject({ tenant: z.string().max(255).default('').describe('Only this tenant; all tenants by default'), limit }),
  answers: SLOW_LIST.answers,
  http: { method: 'GET', path: '/slow-subscribers' },
};

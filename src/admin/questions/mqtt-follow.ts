import { z } from 'zod';
import { PAYLOAD, type Payload } from './mqtt-retained.js';
import { type Question, tenantAsk } from './question.js';

/* One message, followed from its publish to each of its receivers. */

export interface FollowAsk {
  readonly tenant: string;
  readonly topic: string;
  readonly payload: Payload;
  readonly qos: 0 | 1 | 2;
  readonly retain: boolean;
  /** Empty: an operator publishes, whom no rule concerns. */
  readonly clientId: string;
}

const OUTCOMES = ['delivered', 'acknowledged', 'queued', 'away', 'dropped', 'refused', 'other-member'] as const;

export interface FollowedReceiverRow {
  readonly clientId: string;
  readonly tenant: string;
  /**
   * `delivered`: sent, and with QoS 1 and 2 not acknowledged yet. `queued`: it waits for the client. `away`: the client is, and nothing is kept for it.
   * `refused`: by the rules. `other-member`: another member of its shared subscription got it.
   */
  readonly outcome: (typeof OUTCOMES)[number];
  /** From the publish until it was acknowledged, else until it was sent; null: it was not. */
  readonly ms: number | null;
  /** Until it was sent. */
  readonly deliveredMs: number | null;
  /** Why it went no further; empty: it arrived. */
  readonly why: string;
}

export interface FollowedGroupRow {
  readonly group: string;
  readonly state: string;
  readonly members: number;
  /** Its lag in the whole stream, in records. */
  readonly lag: number;
}

export interface FollowAnswer {
  /** False: the rules forbid it to the client, and nothing was published. */
  readonly isPublished: boolean;
  /** Which rule decided about the publish, in words. */
  readonly rule: string;
  /** As topic rewrite made it. */
  readonly topic: string;
  /** Null: no stream stores it. */
  readonly stream: { readonly name: string; readonly partition: number; readonly offset: number } | null;
  /** From the publish until it was durable; null: it was not stored. */
  readonly storedMs: number | null;
  /** Those that did not get it first, then the slowest. */
  readonly receivers: readonly FollowedReceiverRow[];
  /** Receivers that are not shown. */
  readonly more: number;
  /** The first consumer groups that read its stream, those with the most lag first. Each gets the message when it reaches its offset. */
  readonly groups: readonly FollowedGroupRow[];
  readonly moreGroups: number;
  readonly silent: readonly number[];
  readonly silentNames?: readonly string[] | undefined;
}

export const FOLLOW: Question<FollowAsk, FollowAnswer> = {
  name: 'mqtt-follow',
  summary: 'Publishes a test message and traces it: to its stream, to each subscriber, and to the consumer groups that read the stream',
  asks: z.strictObject({
    tenant: tenantAsk,
    topic: z.string().min(1).max(65_535).describe('Topic name'),
    payload: PAYLOAD.default('').describe('Text, or bytes as base64'),
    qos: z.literal([0, 1, 2]).default(1).describe('QoS of the message'),
    retain: z.boolean().default(false).describe('Keeps it as the retained message of the topic'),
    clientId: z.string().max(65_535).default('').describe('Applies the access rules of this client; by default no rule applies'),
  }),
  answers: z.looseObject({
    isPublished: z.boolean(),
    rule: z.string(),
    topic: z.string(),
    stream: z.looseObject({ name: z.string(), partition: z.int(), offset: z.int() }).nullable(),
    storedMs: z.number().nullable(),
    receivers: z.array(
      z.looseObject({
        ...{ clientId: z.string(), tenant: z.string(), outcome: z.enum(OUTCOMES), why: z.string() },
        ...{ ms: z.number().nullable(), deliveredMs: z.number().nullable() },
      }),
    ),
    more: z.int(),
    groups: z.array(z.looseObject({ group: z.string(), state: z.string(), members: z.int(), lag: z.number() })),
    moreGroups: z.int(),
    silent: z.array(z.int()),
  }),
  http: { method: 'POST', path: '/mqtt/follow' },
};

/** The same request under a name for all protocols. */
export const MESSAGE_FOLLOW: Question<FollowAsk, FollowAnswer> = { ...FOLLOW, name: 'follow', http: { method: 'POST', path: '/follow' } };

import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { PAYLOAD } from './mqtt-retained.js';
import { type AnswerOf, type AskOf, defineQuestion, openObject, type Silence, silentField, tenantAsk } from './question.js';
import { secret } from './secret-fields.js';

/* One message, followed from its publish to each of its receivers. */

const OUTCOMES = ['delivered', 'acknowledged', 'queued', 'away', 'dropped', 'refused', 'other-member'] as const;

const followedReceiverRow = openObject({
  clientId: z.string(),
  tenant: z.string(),
  outcome: z
    .enum(OUTCOMES)
    .describe(
      'delivered: sent, but not acknowledged; queued: waiting for the client; away: not kept for the offline client; ' +
        'refused: denied by access rules; other-member: sent to another member of the shared subscription',
    ),
  why: z.string().describe('Why the message went no further; empty if it arrived'),
  ms: z.number().nullable().describe('Time until the acknowledgement or, without one, until the message was sent; null if unsent'),
  deliveredMs: z.number().nullable().describe('Time from the publish until the message was sent'),
});
export type FollowedReceiverRow = Infer<typeof followedReceiverRow>;

export const FOLLOW = defineQuestion({
  name: 'mqtt-follow',
  summary: 'Publishes a test message and traces it: to its stream, to each subscriber, and to the consumer groups that read the stream',
  asks: z.strictObject({
    tenant: tenantAsk,
    topic: z.string().min(1).max(65_535).describe('Topic name'),
    payload: secret(PAYLOAD.default('').describe('Text, or bytes as base64')),
    qos: z.literal([0, 1, 2]).default(1).describe('QoS of the message'),
    retain: z.boolean().default(false).describe('Keeps it as the retained message of the topic'),
    clientId: z.string().max(65_535).default('').describe('Applies the access rules of this client; by default no rule applies'),
  }),
  answers: openObject({
    isPublished: z.boolean().describe('False if the access rules deny the publish, in which case nothing was published'),
    rule: z.string().describe('A sentence that names the access rule that decided on the publish'),
    topic: z.string().describe('The topic after topic rewrite'),
    stream: openObject({ name: z.string(), partition: z.int(), offset: z.int() })
      .nullable()
      .describe('Where the message was stored; null if no stream stores it'),
    storedMs: z.number().nullable().describe('Time from the publish until the message was durable; null if it was not stored'),
    receivers: z.array(followedReceiverRow).describe('Receivers that did not get the message come first, then the slowest'),
    more: z.int().describe('Number of receivers that are not listed'),
    groups: z
      .array(
        openObject({
          group: z.string(),
          state: z.string(),
          members: z.int(),
          lag: z.number().describe('Lag of the consumer group in the whole stream, in records'),
        }),
      )
      .describe('Consumer groups that will read the message from its stream, highest lag first'),
    moreGroups: z.int(),
    silent: silentField,
  }),
  http: { method: 'POST', path: '/mqtt/follow' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});
export type FollowAsk = AskOf<typeof FOLLOW>;
export type FollowAnswer = AnswerOf<typeof FOLLOW> & Silence;

/** The same request under a name for all protocols. */
export const MESSAGE_FOLLOW = defineQuestion({ ...FOLLOW, name: 'follow', http: { method: 'POST', path: '/follow' } });

import * as z from 'zod';
import type { InferFields } from '../../settings/infer.js';
import { hasDisallowedCodePoint } from '../../wire/utf8.js';
import { PAYLOAD } from './mqtt-retained.js';
import { type AnswerOf, type AskOf, defineQuestion, openObject, tenantAsk } from './question.js';
import { secret } from './secret-fields.js';

/* Messages that operators publish. */

/** MQTT 5.0 §1.5.4: a string has a length of two bytes. */
const shortText = z
  .string()
  .refine((text) => new TextEncoder().encode(text).length <= 65_535, 'is longer than 65,535 bytes')
  .refine(
    (text) => !hasDisallowedCodePoint(text),
    'contains a control character or a non-character, which makes some subscribers disconnect',
  );

export const BATCH_MESSAGES_MAX = 1000;

const messageFields = {
  topic: z.string().min(1).max(65_535).describe('Topic name'),
  payload: secret(
    PAYLOAD.default('').describe('Text, or bytes as base64; an empty retained message deletes the retained message of the topic'),
  ),
  qos: z.literal([0, 1, 2]).default(1),
  retain: z.boolean().default(false).describe('Retain the message'),
  expirySeconds: z.int().min(0).max(0xffff_ffff).default(0).describe('Message expiry interval in seconds; 0: no expiry'),
  contentType: shortText.default(''),
  responseTopic: shortText.optional().describe('Topic for the response'),
  correlationData: secret(PAYLOAD.optional().describe('Text, or bytes as base64, that the receiver returns with its response')),
  isUtf8: z.boolean().optional().describe('Sets the Payload Format Indicator'),
  userProperties: z
    .array(z.tuple([shortText, shortText]))
    .max(1000)
    .default([]),
};
export type MessageAsk = InferFields<typeof messageFields>;

const publishedFields = {
  place: openObject({ stream: z.string(), partition: z.int(), offset: z.int() })
    .nullable()
    .describe('Where the message is stored; null if no stream has stored it, and while its stream is being changed'),
  hasSubscribers: z.boolean().describe('False if no client has subscribed to the topic, whether online or offline'),
};
export type Published = InferFields<typeof publishedFields>;

export const PUBLISH = defineQuestion({
  name: 'mqtt-publish',
  summary: 'Publishes a message; if a stream stores it, responds once it is on disk',
  asks: z.strictObject({ tenant: tenantAsk, ...messageFields }),
  answers: openObject({ text: z.string().describe('A sentence that says what was changed'), ...publishedFields }),
  http: { method: 'POST', path: '/mqtt/messages' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});
export type PublishAsk = AskOf<typeof PUBLISH>;
export type PublishAnswer = AnswerOf<typeof PUBLISH>;

const DESTINATIONS = z.array(z.object({ topic: z.string(), retain: z.boolean().optional() })).max(BATCH_MESSAGES_MAX);

/** The audit log shows where the messages of a batch went. */
function auditedPartOf(messages: unknown): unknown {
  return DESTINATIONS.safeParse(messages).data ?? null;
}

export const PUBLISH_BATCH = defineQuestion({
  name: 'mqtt-publish-batch',
  summary: 'Publishes several messages, those of each topic in order; each is stored or refused by itself',
  asks: z.strictObject({
    tenant: tenantAsk,
    messages: secret(
      z.array(z.strictObject(messageFields)).min(1).max(BATCH_MESSAGES_MAX).describe('The messages, as JSON'),
      auditedPartOf,
    ),
  }),
  answers: openObject({
    results: z
      .array(
        openObject({
          topic: z.string(),
          ...publishedFields,
          error: openObject({ code: z.string(), message: z.string() })
            .nullable()
            .describe('Why the message was refused. With RMQ-1024 it may have been published all the same'),
        }),
      )
      .describe('One for each message, in their order'),
    failed: z.int().describe('The number of results with an error'),
  }),
  http: { method: 'POST', path: '/mqtt/message-batches' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});
export type PublishBatchAsk = AskOf<typeof PUBLISH_BATCH>;
export type PublishBatchAnswer = AnswerOf<typeof PUBLISH_BATCH>;

import * as z from 'zod';
import { oneClientAsk } from './clients.js';
import { type AnswerOf, type AskOf, defineQuestion, openObject, silentField, tenantAsk } from './question.js';

/* Why a client does or does not get messages of a topic, and whether what it publishes there gets anywhere. */

const verdict = z.enum(['yes', 'partly', 'later', 'no']);

export const EXPLAIN = defineQuestion({
  name: 'mqtt-explain',
  summary: 'Explains why a client does or does not receive the messages of a topic',
  asks: z.strictObject({
    tenant: tenantAsk,
    clientId: z.string().max(65_535).describe('Client id'),
    topic: z.string().min(1).max(65_535).describe('Topic, without wildcards'),
  }),
  answers: openObject({
    verdict: verdict.describe('Whether the client receives the messages; `partly`: only some; `later`: they are waiting'),
    sentences: z.array(z.string()),
    publishing: openObject({ verdict, sentences: z.array(z.string()) })
      .nullable()
      .describe("What happens to the client's own publishes to the topic; `later`: they are throttled; null for an unknown client"),
    shard: z.int().nullable().describe('Shard that holds the session; null if there is no session'),
    session: z.record(z.string(), z.unknown()).nullable(),
    isRetained: z.boolean(),
    events: z
      .array(openObject({ atMs: z.number(), kind: z.string(), detail: z.string() }))
      .describe('Recent actions of the client, oldest first'),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/mqtt/explain' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type ExplainAsk = AskOf<typeof EXPLAIN>;
export type ExplainAnswer = AnswerOf<typeof EXPLAIN>;

export const CLIENT_EXPLAIN = defineQuestion({
  name: 'explain',
  summary: 'Explains why a client of any protocol does or does not receive the messages of a topic, and whether it may write there',
  asks: z.strictObject({
    ...oneClientAsk,
    topic: z.string().min(1).max(65_535).describe('MQTT or Kafka topic without wildcards, or AMQP queue or exchange'),
  }),
  answers: EXPLAIN.answers,
  http: { method: 'GET', path: '/explain' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

import { z } from 'zod';
import { type OneClientAsk, oneClientAsk } from './clients.js';
import { type Question, tenantAsk } from './question.js';

/* Why a client does or does not get messages of a topic, and whether what it publishes there gets anywhere. */

export interface ExplainAsk {
  readonly tenant: string;
  readonly clientId: string;
  readonly topic: string;
}

export interface ExplainAnswer {
  /** `partly`: some of them. `later`: they wait. */
  readonly verdict: 'yes' | 'partly' | 'later' | 'no';
  readonly sentences: readonly string[];
  /** What becomes of messages that the client publishes to the topic; null if the client is unknown. `later`: the broker reads them with pauses. */
  readonly publishing: { readonly verdict: ExplainAnswer['verdict']; readonly sentences: readonly string[] } | null;
  /** Of the shard that has the session; null: none has. */
  readonly shard: number | null;
  readonly session: Readonly<Record<string, unknown>> | null;
  readonly isRetained: boolean;
  /** What the client did last, the newest last. */
  readonly events: readonly { readonly atMs: number; readonly kind: string; readonly detail: string }[];
  readonly silent: readonly number[];
}

const verdict = z.enum(['yes', 'partly', 'later', 'no']);

export const EXPLAIN: Question<ExplainAsk, ExplainAnswer> = {
  name: 'mqtt-explain',
  summary: 'Explains why a client does or does not receive the messages of a topic',
  asks: z.strictObject({
    tenant: tenantAsk,
    clientId: z.string().min(1).max(65_535).describe('Client id'),
    topic: z.string().min(1).max(65_535).describe('Topic, without wildcards'),
  }),
  answers: z.looseObject({
    verdict,
    sentences: z.array(z.string()),
    publishing: z.looseObject({ verdict, sentences: z.array(z.string()) }).nullable(),
    shard: z.int().nullable(),
    session: z.record(z.string(), z.unknown()).nullable(),
    isRetained: z.boolean(),
    events: z.array(z.looseObject({ atMs: z.number(), kind: z.string(), detail: z.string() })),
    silent: z.array(z.int()),
  }),
  http: { method: 'GET', path: '/mqtt/explain' },
};

export const CLIENT_EXPLAIN: Question<OneClientAsk & ExplainAsk, ExplainAnswer> = {
  name: 'explain',
  summary: 'Explains why a client of any protocol does or does not receive the messages of a topic, and whether it may write there',
  asks: z.strictObject({
    ...oneClientAsk,
    topic: z.string().min(1).max(65_535).describe('MQTT or Kafka topic without wildcards, or AMQP queue or exchange'),
  }),
  answers: EXPLAIN.answers,
  http: { method: 'GET', path: '/explain' },
};

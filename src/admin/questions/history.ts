import * as z from 'zod';
import { type AnswerOf, type AskOf, defineQuestion, openObject, tenantAsk } from './question.js';

/* Recent history of one client, stream, consumer group, topic, queue, exchange or connector, for charts. */

export const HISTORY_KINDS = ['client', 'stream', 'group', 'topic', 'queue', 'exchange', 'sink', 'source'] as const;
export type HistoryKind = (typeof HISTORY_KINDS)[number];

export const HISTORY_SECONDS_MAX = 86_400;

export const secondsAsk = z.coerce
  .number<number>()
  .int()
  .min(1)
  .max(HISTORY_SECONDS_MAX)
  .default(3600)
  .describe('Length of the period, in seconds');

export const SERIES = z.array(z.number().nullable());

export const HISTORY_READ = defineQuestion({
  name: 'history-read',
  summary:
    'Reads the history of a client, stream, consumer group, topic, queue, exchange or connector. Sampling starts with the first request and lasts for 24 hours',
  asks: z.strictObject({
    kind: z.enum(HISTORY_KINDS),
    tenant: tenantAsk,
    name: z
      .string()
      .max(65_535)
      .default('')
      .describe('Client ID, or name of the stream, consumer group, topic, queue, exchange or connector'),
    seconds: secondsAsk,
  }),
  answers: openObject({
    stepSeconds: z.int(),
    endsAtMs: z.number(),
    series: z.record(z.string(), SERIES).describe('Each series has one mean per step, oldest first; null where nothing was measured'),
  }),
  http: { method: 'GET', path: '/history/{kind}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
/** Each series has one mean for each step, the oldest first, and null where nothing was measured. */
export type SeriesAnswer = AnswerOf<typeof HISTORY_READ>;
export type HistoryAsk = AskOf<typeof HISTORY_READ>;

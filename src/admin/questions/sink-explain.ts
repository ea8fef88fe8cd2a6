import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { type AnswerOf, type AskOf, defineQuestion, openObject, silenceFields, tenantAsk } from './question.js';

/* What the sinks of a tenant have done with one stored record. */

const VERDICTS = ['written', 'waiting', 'dead-letter', 'not-selected', 'not-read', 'before-start', 'after-end', 'unknown'] as const;

const explainedRecord = openObject({
  stream: z.string(),
  partition: z.int(),
  offset: z.int(),
  topic: z.string().nullable(),
  timestampMs: z.number(),
});
export type ExplainedRecord = Infer<typeof explainedRecord>;

export const SINK_EXPLAIN = defineQuestion({
  name: 'sink-explain',
  summary: 'Explains what each sink has done with a stored message',
  asks: z
    .strictObject({
      tenant: tenantAsk,
      topic: z.string().min(1).max(65_535).optional().describe('Follow the newest stored message of this MQTT topic'),
      stream: z.string().min(1).max(249).optional().describe('Follow a record of this stream into the sinks'),
      partition: z.int().min(0).optional().describe('Partition of that record'),
      offset: z.int().min(0).optional().describe('Offset of that record'),
      sink: z.string().min(1).max(255).optional().describe('Only this sink'),
    })
    .refine(({ topic, stream }) => topic !== undefined || stream !== undefined, 'give a topic or a stream'),
  answers: openObject({
    record: explainedRecord,
    sinks: z.array(openObject({ name: z.string(), verdict: z.enum(VERDICTS), sentences: z.array(z.string()) })),
    moreSinks: z.int().describe('Sinks that were left out because there are too many'),
    ...silenceFields,
  }),
  http: { method: 'GET', path: '/sink-explain' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
/** It names either a topic, or the place of a record. */
export type SinkExplainAsk = AskOf<typeof SINK_EXPLAIN>;
export type SinkVerdict = Omit<SinkExplanation['sinks'][number], 'name'>;
export type SinkExplanation = AnswerOf<typeof SINK_EXPLAIN>;

import { z } from 'zod';
import type { RecordPlace } from '../../connectors/control/ports.js';
import { type Question, type Silence, silenceFields, tenantAsk } from './question.js';

/* What the sinks of a tenant have done with one stored record. */

const VERDICTS = ['written', 'waiting', 'dead-letter', 'not-selected', 'not-read', 'before-start', 'after-end', 'unknown'] as const;

/** It names either a topic, or the place of a record. */
export interface SinkExplainAsk {
  readonly tenant: string;
  readonly topic?: string | undefined;
  readonly stream?: string | undefined;
  readonly partition?: number | undefined;
  readonly offset?: number | undefined;
  readonly sink?: string | undefined;
}

export interface SinkVerdict {
  readonly verdict: (typeof VERDICTS)[number];
  readonly sentences: readonly string[];
}

export interface ExplainedRecord extends RecordPlace {
  readonly topic: string | null;
  readonly timestampMs: number;
}

export interface SinkExplanation extends Silence {
  readonly record: ExplainedRecord;
  readonly sinks: readonly (SinkVerdict & { readonly name: string })[];
  /** Sinks that were left out because there are too many. */
  readonly moreSinks: number;
}

export const SINK_EXPLAIN: Question<SinkExplainAsk, SinkExplanation> = {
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
  answers: z.looseObject({
    record: z.looseObject({
      stream: z.string(),
      partition: z.int(),
      offset: z.int(),
      topic: z.string().nullable(),
      timestampMs: z.number(),
    }),
    sinks: z.array(z.looseObject({ name: z.string(), verdict: z.enum(VERDICTS), sentences: z.array(z.string()) })),
    moreSinks: z.int(),
    ...silenceFields,
  }),
  http: { method: 'GET', path: '/sink-explain' },
};

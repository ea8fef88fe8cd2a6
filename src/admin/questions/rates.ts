import * as z from 'zod';
import { SERIES, secondsAsk } from './history.js';
import type { NodeRates } from './overview.js';
import { type AnswerOf, defineQuestion, openObject } from './question.js';

/* The node's history of the last 24 hours. */

/** `cpu` is the number of cores in use. */
export type RateSeries = keyof NodeRates | 'connections' | 'memoryBytes' | 'cpu';

export const RATE_SERIES: readonly RateSeries[] = [
  'messagesIn',
  'messagesOut',
  'bytesIn',
  'bytesOut',
  'drops',
  'connections',
  'memoryBytes',
  'cpu',
];

export const RATES = defineQuestion({
  name: 'rates',
  summary: 'Reads the history of the broker, up to 24 hours: rates in total and by protocol, connections, memory and CPU',
  asks: z.strictObject({
    seconds: secondsAsk,
    step: z.int().min(1).max(60).default(1).describe('Average each point over at least this many seconds'),
  }),
  answers: openObject({
    stepSeconds: z.int(),
    endsAtMs: z.number(),
    series: z.object(Object.fromEntries(RATE_SERIES.map((name) => [name, SERIES]))).catchall(SERIES),
    silent: z
      .array(z.int())
      .optional()
      .describe('Only in a cluster, where the series are sums: the shards of the nodes whose history is missing'),
  }),
  http: { method: 'GET', path: '/rates' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
/** Besides `RATE_SERIES` it has the traffic of each protocol, such as `kafka.messagesIn`. */
export type RatesAnswer = AnswerOf<typeof RATES>;

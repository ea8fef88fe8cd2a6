import * as z from 'zod';
import { count, DAY, duration, SECOND } from './forms.js';

/* Settings of the statistics of slow subscriptions. */

export const SLOW_SCHEMA = z.strictObject({
  enabled: z.boolean().default(false).describe('Measure how long QoS 1 and 2 deliveries take'),
  threshold: duration(500, 1, DAY, 'Duration from which a delivery counts as slow'),
  span: z
    .enum(['whole', 'internal', 'response'])
    .default('whole')
    .describe('What is measured; whole: publish to acknowledgement, internal: publish to sending, response: sending to acknowledgement'),
  entries_max: count(1000, 1, 100_000, 'Slow subscriptions (pairs of session and topic) that each shard lists'),
  stays: duration(300 * SECOND, SECOND, 30 * DAY, 'Time after which an entry is removed, unless it was slow again'),
});

import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { type AskOf, defineQuestion, openObject, pageAsk, pageOf, tenantAsk } from './question.js';

/* Topics that are in use. */

const topicRow = openObject({
  tenant: z.string(),
  topic: z.string(),
  lastAtMs: z.number().describe('Time of the latest message, in milliseconds since the epoch, accurate to 100 ms'),
});
export type TopicRow = Infer<typeof topicRow>;

export const TOPIC_LIST = defineQuestion({
  name: 'mqtt-topic-list',
  summary: 'Lists by name the MQTT topics that had a message in the last hour, up to mqtt.topics_max',
  asks: z.strictObject({
    ...pageAsk,
    tenant: tenantAsk,
    filter: z.string().min(1).max(65_535).default('#').describe('Topic filter'),
  }),
  answers: pageOf(topicRow),
  http: { method: 'GET', path: '/mqtt/topics' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type TopicListAsk = AskOf<typeof TOPIC_LIST>;

import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { type AnswerOf, type AskOf, defineQuestion, nextField, openObject, pageAsk, silentField, tenantAsk } from './question.js';

/* The topics of all protocols, as one tree. The levels of MQTT topics are its branches, and each Kafka topic is a leaf at the top. */

const rates = {
  messagesRate: z.number(),
  bytesRate: z.number(),
  lastAtMs: z.number().describe('Time of the latest message; 0 if there was none recently'),
};

const topicTreeRow = openObject({
  topic: z.string().describe('The name up to this level, such as `site/3`'),
  ...rates,
  isTopic: z.boolean().describe('Messages are published to exactly this name, not only to topics below it'),
  hasChildren: z.boolean(),
  isStream: z.boolean().describe('A stream, which is a Kafka topic, has this name'),
});
/** A topic, with all topics below it. */
export type TopicTreeRow = Infer<typeof topicTreeRow>;

export const TOPIC_TREE = defineQuestion({
  name: 'topic-list',
  summary: 'Lists one level of the topic tree by rate: Kafka topics, and MQTT topics that had a message in the last hour',
  asks: z.strictObject({
    ...pageAsk,
    tenant: tenantAsk,
    prefix: z.string().max(65_535).default('').describe('Lists the level below this prefix, such as site/3/'),
    match: z.string().max(65_535).default('').describe('Lists whole topics with this name instead of a level; * and ? are wildcards'),
    sort: z.enum(['messagesRate', 'bytesRate', 'lastAtMs', 'name']).default('messagesRate').describe('Sorts by this value, largest first'),
  }),
  answers: openObject({
    items: z.array(topicTreeRow),
    next: nextField,
    total: z.int(),
    isCut: z.boolean().describe('A shard has more than 10,000 rows on this level, and left out those with the lowest rates'),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/topics' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type TopicTreeAsk = AskOf<typeof TOPIC_TREE>;
export type TopicTreePage = AnswerOf<typeof TOPIC_TREE>;

const clients = z.array(
  openObject({
    clientId: z.string(),
    protocol: z.string(),
    messagesRate: z.number().nullable().describe('Messages per second; null if the rate for this topic alone is unknown'),
  }),
);

export const TOPIC_DETAILS = defineQuestion({
  name: 'topic-show',
  summary: 'Shows an MQTT or Kafka topic: its rate, the stream that stores it, and the clients that write and read it',
  asks: z.strictObject({ topic: z.string().min(1).max(65_535).describe('Topic name, without wildcards'), tenant: tenantAsk }),
  answers: openObject({
    topic: z.string(),
    tenant: z.string(),
    ...rates,
    stream: z.string().nullable().describe('Stream that stores the messages of the topic; null if the tenant has none'),
    isStream: z.boolean().describe('The stream is named after the topic, so all its records belong to the topic'),
    storesQos0: z.boolean().describe('MQTT messages of QoS 0 are stored too, not only those of QoS 1 and 2'),
    keyIsTopic: z.boolean().describe('The records of its MQTT messages have the topic as their key'),
    writers: clients.describe('Up to 50 connected clients that write to the topic'),
    readers: clients.describe('Up to 50 connected clients that read the stream of the topic by offset, as Kafka consumers do'),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/topics/{topic}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type TopicAsk = AskOf<typeof TOPIC_DETAILS>;
export type TopicDetails = AnswerOf<typeof TOPIC_DETAILS>;

export const DELAYED_TOPICS = defineQuestion({
  name: 'topic-delayed-list',
  summary: 'Counts the delayed messages of all protocols, by the topic or exchange that they wait for',
  asks: z.strictObject({ ...pageAsk, tenant: tenantAsk }),
  answers: openObject({
    items: z.array(
      openObject({
        destination: z.string().describe('The MQTT topic, the AMQP exchange, or the stream of the RocketMQ topic'),
        protocol: z.string(),
        messages: z.int(),
        isLowerBound: z.boolean().describe('Counting stopped at a limit, so more messages may wait'),
        dueAtMs: z.number().describe('When the first of the counted messages is due'),
      }),
    ),
    next: nextField,
    total: z.int(),
    isCut: z.boolean().describe('Counting stopped at a limit, so destinations may be missing'),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/delayed' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

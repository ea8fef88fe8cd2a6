import { z } from 'zod';
import type { TopicClient, TopicRates } from '../../broker/operator/ports.js';
import { type CountedPage, type PageAsk, pageAsk, type Question, tenantAsk } from './question.js';

/* The topics of all protocols, as one tree. The levels of MQTT topics are its branches, and each Kafka topic is a leaf at the top. */

/** A topic, with all topics below it. */
export interface TopicTreeRow extends TopicRates {
  /** The name up to this level, such as `site/3`. */
  readonly topic: string;
  /** Messages go to this very name, not only to topics below it. */
  readonly isTopic: boolean;
  readonly hasChildren: boolean;
  /** A stream, which is a Kafka topic, has this name. */
  readonly isStream: boolean;
}

export interface TopicTreeAsk extends PageAsk {
  readonly tenant: string;
  readonly prefix: string;
  readonly match: string;
  readonly sort: 'messagesRate' | 'bytesRate' | 'lastAtMs' | 'name';
}

export interface TopicTreePage extends CountedPage<TopicTreeRow> {
  /** A shard has more than 10,000 rows on this level, and left out those with the lowest rates. */
  readonly isCut: boolean;
}

const rates = { messagesRate: z.number(), bytesRate: z.number(), lastAtMs: z.number() };

export const TOPIC_TREE: Question<TopicTreeAsk, TopicTreePage> = {
  name: 'topic-list',
  summary: 'Lists one level of the topic tree by rate: Kafka topics, and MQTT topics that had a message in the last hour',
  asks: z.strictObject({
    ...pageAsk,
    tenant: tenantAsk,
    prefix: z.string().max(65_535).default('').describe('Lists the level below this prefix, such as site/3/'),
    match: z.string().max(65_535).default('').describe('Lists whole topics with this name instead of a level; * and ? are wildcards'),
    sort: z.enum(['messagesRate', 'bytesRate', 'lastAtMs', 'name']).default('messagesRate').describe('Sorts by this value, largest first'),
  }),
  answers: z.looseObject({
    items: z.array(z.looseObject({ topic: z.string(), ...rates, isTopic: z.boolean(), hasChildren: z.boolean(), isStream: z.boolean() })),
    next: z.string().nullable(),
    total: z.int(),
    isCut: z.boolean(),
    silent: z.array(z.int()),
  }),
  http: { method: 'GET', path: '/topics' },
};

export interface TopicAsk {
  readonly topic: string;
  readonly tenant: string;
}

export interface TopicDetails extends TopicAsk, TopicRates {
  /** The stream that stores its messages; null if the tenant has none. */
  readonly stream: string | null;
  /** The stream is named after the topic, so all its records belong to the topic. */
  readonly isStream: boolean;
  /** MQTT messages of QoS 0 are stored too, not only those of QoS 1 and 2. */
  readonly storesQos0: boolean;
  /** The records of its MQTT messages have the topic as their key. */
  readonly keyIsTopic: boolean;
  /** Connected clients that write to it; at most 50. */
  readonly writers: readonly TopicClient[];
  /** Connected clients that read its own stream by offset, as Kafka consumers do; at most 50. */
  readonly readers: readonly TopicClient[];
  readonly silent: readonly number[];
}

const clients = z.array(z.looseObject({ clientId: z.string(), protocol: z.string(), messagesRate: z.number().nullable() }));

export const TOPIC_DETAILS: Question<TopicAsk, TopicDetails> = {
  name: 'topic-show',
  summary: 'Shows an MQTT or Kafka topic: its rate, the stream that stores it, and the clients that write and read it',
  asks: z.strictObject({ topic: z.string().min(1).max(65_535).describe('Topic name, without wildcards'), tenant: tenantAsk }),
  answers: z.looseObject({
    topic: z.string(),
    tenant: z.string(),
    ...rates,
    stream: z.string().nullable(),
    isStream: z.boolean(),
    storesQos0: z.boolean(),
    keyIsTopic: z.boolean(),
    writers: clients,
    readers: clients,
    silent: z.array(z.int()),
  }),
  http: { method: 'GET', path: '/topics/{topic}' },
};

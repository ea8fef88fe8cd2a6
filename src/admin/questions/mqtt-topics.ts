import { z } from 'zod';
import { type Page, type PageAsk, pageAsk, pageOf, type Question, tenantAsk } from './question.js';

/* Topics that are in use. */

export interface TopicRow {
  readonly tenant: string;
  readonly topic: string;
  /** Milliseconds since the epoch when a message of it came or went last, to a tenth of a second. */
  readonly lastAtMs: number;
}

export interface TopicListAsk extends PageAsk {
  readonly tenant: string;
  readonly filter: string;
}

export const TOPIC_LIST: Question<TopicListAsk, Page<TopicRow>> = {
  name: 'mqtt-topic-list',
  summary: 'Lists by name the MQTT topics that had a message in the last hour, up to mqtt.topics_max',
  asks: z.strictObject({
    ...pageAsk,
    tenant: tenantAsk,
    filter: z.string().min(1).max(65_535).default('#').describe('Topic filter'),
  }),
  answers: pageOf(z.looseObject({ tenant: z.string(), topic: z.string(), lastAtMs: z.number() })),
  http: { method: 'GET', path: '/mqtt/topics' },
};

import * as z from 'zod';
import { type AnswerOf, type AskOf, defineQuestion, openObject } from './question.js';

/*
  What happens on the node, as it happens: `GET /api/v1/events` streams it (admin/http/events.ts), and the question here reads it piece by piece, which is
  what `robust-ctl events` does.

    numbers   each second: totals and rates
    alarms    raised and ended
    clients   connected, disconnected, subscribed, unsubscribed, refused
    audit     what the audit log gets
    filter    messages that a subscriber with this filter would get
*/

export const EVENT_TOPICS = ['numbers', 'alarms', 'clients', 'audit'] as const;
export type EventTopic = (typeof EVENT_TOPICS)[number];
/** Of which there are events. */
export type EventSource = EventTopic | 'messages';

/** An event as listeners get it. */
export interface NodeEvent {
  /** Who gives it back as `after` hears what came later. */
  readonly id: string;
  readonly name: 'numbers' | 'alarm' | 'client' | 'audit' | 'message' | 'skipped';
  /** Whose it is; null: the node's. */
  readonly tenant: string | null;
  /** JSON, on one line. */
  readonly data: string;
}

/** Of an id. */
export const AFTER_LENGTH_MAX = 64;

const FILTER_LENGTH_MAX = 65_535;
const TOPIC_LIST = z
  .string()
  .default('')
  .describe(`Comma-separated list of ${EVENT_TOPICS.join(', ')}. Default: all, or none if a filter is given`)
  .transform((text) => (text === '' ? null : text.split(',')))
  .pipe(z.array(z.enum(EVENT_TOPICS)).nullable());

export const EVENTS_READ = defineQuestion({
  name: 'events-read',
  summary: 'Reads the events since the previous call; the first call returns only the starting position',
  asks: z
    .strictObject({
      topics: TOPIC_LIST,
      filter: z.string().max(FILTER_LENGTH_MAX).default('').describe('Also return messages that match this topic filter'),
      tenant: z.string().max(255).default('').describe('Only this tenant'),
      after: z.string().max(AFTER_LENGTH_MAX).default('').describe('The `after` value of the previous response'),
    })
    .transform((ask) => ({ ...ask, topics: ask.topics ?? (ask.filter === '' ? EVENT_TOPICS : []) })),
  answers: openObject({ items: z.array(openObject({ event: z.string(), data: z.unknown() })), after: z.string() }),
  http: null,
  role: 'admin',
  tenantScope: 'own',
  isAudited: false,
});
export type EventsAsk = AskOf<typeof EVENTS_READ>;
export type EventPage = AnswerOf<typeof EVENTS_READ>;

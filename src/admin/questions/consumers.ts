import { z } from 'zod';
import type { ConsumerKind, ConsumerSort } from '../../broker/operator/consumers/ports.js';
import { type CountedPage, type PageAsk, pageAsk, type Question } from './question.js';

/* Consumers of all protocols in one list, with their lag. */

export interface ConsumerRow {
  readonly kind: ConsumerKind;
  readonly protocol: string;
  readonly tenant: string;
  /** The group id, the client id of a session, the share name of a shared subscription, or the name of a sink. */
  readonly name: string;
  /** The topic filter of a shared subscription; empty for other kinds. */
  readonly filter: string;
  /** The first streams that a consumer group or a sink reads, by name; empty for other kinds. */
  readonly streams: readonly string[];
  /** Kafka's state of a consumer group, or the state of a sink; Online or Offline for other kinds. */
  readonly state: string;
  /** Clients that are connected and take messages. */
  readonly members: number;
  /** Records that are not committed, or messages that are not acknowledged. */
  readonly lag: number;
  /** The age of the oldest of them; null if there are none or it is unknown. */
  readonly lagMs: number | null;
  /** The true lag may be higher. */
  readonly isLowerBound: boolean;
  /** The age of the oldest record that an open transaction holds back from this consumer; null if there is none. */
  readonly blockedMs: number | null;
}

export interface ConsumerListAsk extends PageAsk {
  readonly match: string;
  readonly tenant: string;
  readonly kind: ConsumerKind | '';
  readonly stream: string;
  readonly sort: ConsumerSort;
}

export interface ConsumerPage extends CountedPage<ConsumerRow> {
  /** The lag of the consumers on all pages. */
  readonly totalLag: number;
  /** The true total may be higher. */
  readonly isTotalLowerBound: boolean;
  /** There are too many consumer groups or shared subscriptions to rank them all; a filter finds the others. */
  readonly isPartial: boolean;
}

const KINDS: readonly ConsumerKind[] = ['consumer-group', 'session', 'shared-subscription', 'sink'];
const SORTS: readonly ConsumerSort[] = ['lag', 'lagMs', 'name'];

const ROW: z.ZodType<ConsumerRow> = z.looseObject({
  kind: z.enum(KINDS),
  protocol: z.string(),
  tenant: z.string(),
  name: z.string(),
  filter: z.string(),
  streams: z.array(z.string()),
  state: z.string(),
  members: z.int(),
  lag: z.number(),
  lagMs: z.number().nullable(),
  isLowerBound: z.boolean(),
  blockedMs: z.number().nullable(),
});

export const CONSUMER_LIST: Question<ConsumerListAsk, ConsumerPage> = {
  name: 'consumer-list',
  summary: 'Lists consumer groups, persistent sessions, shared subscriptions and sinks with their lag',
  asks: z.strictObject({
    ...pageAsk,
    match: z.string().max(65_535).default('').describe('Filter by name; * and ? are wildcards'),
    tenant: z.string().max(255).default('').describe('Only this tenant; all tenants by default'),
    kind: z
      .enum(['', ...KINDS])
      .default('')
      .describe('Only this kind of consumer'),
    stream: z
      .string()
      .max(249)
      .default('')
      .describe('Only consumer groups that read this stream, with their lag in it; or sinks, if that is the kind'),
    sort: z.enum(SORTS).default('lag').describe('lag: most records first; lagMs: oldest unread record first; name: by tenant and name'),
  }),
  answers: z.looseObject({
    items: z.array(ROW),
    next: z.string().nullable(),
    total: z.int(),
    totalLag: z.number(),
    isTotalLowerBound: z.boolean(),
    isPartial: z.boolean(),
    silent: z.array(z.int()),
  }),
  http: { method: 'GET', path: '/consumers' },
};

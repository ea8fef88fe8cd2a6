import * as z from 'zod';
import type { ConsumerKind, ConsumerSort } from '../../broker/operator/consumers/ports.js';
import type { Infer } from '../../settings/infer.js';
import { type AnswerOf, type AskOf, defineQuestion, nextField, openObject, pageAsk, silentField } from './question.js';

/* Consumers of all protocols in one list, with their lag. */

const KINDS: readonly ConsumerKind[] = ['consumer-group', 'session', 'shared-subscription', 'sink', 'queue', 'reader'];
const SORTS: readonly ConsumerSort[] = ['lag', 'lagMs', 'name'];

const ROW = openObject({
  kind: z.enum(KINDS).describe('A `reader` is a client that reads a stream outside a consumer group'),
  protocol: z.string(),
  tenant: z.string(),
  name: z.string().describe('The client id of a session or reader, or the name of a consumer group, shared subscription, queue or sink'),
  filter: z.string().describe('The topic filter of a shared subscription; empty for other kinds'),
  streams: z.array(z.string()).describe('The first streams that a consumer group, sink or reader reads, by name'),
  state: z.string().describe("Kafka's state of a consumer group, or the state of a sink; Online or Offline for other kinds"),
  members: z.int().describe('Clients that are connected and take messages'),
  lag: z.number().describe('Records that are not committed, or messages that are not acknowledged'),
  lagMs: z.number().nullable().describe('Age of the oldest message in the lag; null if there is none or it is unknown'),
  isLowerBound: z.boolean().describe('The true lag may be higher'),
  blockedMs: z.number().nullable().describe('Age of the oldest record that an open transaction holds back; null if there is none'),
});
export type ConsumerRow = Infer<typeof ROW>;

export const CONSUMER_LIST = defineQuestion({
  name: 'consumer-list',
  summary: 'Lists consumer groups, persistent sessions, shared subscriptions, queues, stream readers and sinks with their lag',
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
      .describe('Only the readers of this stream, with their lag in it; subscribers and queues have their whole backlog'),
    sort: z.enum(SORTS).default('lag').describe('lag: most records first; lagMs: oldest unread record first; name: by tenant and name'),
  }),
  answers: openObject({
    items: z.array(ROW),
    next: nextField,
    total: z.int(),
    totalLag: z.number().describe('The lag of the consumers on all pages'),
    isTotalLowerBound: z.boolean().describe('The true total may be higher'),
    sessionsAgeMs: z
      .number()
      .nullable()
      .optional()
      .describe('The age of the figures of offline MQTT sessions, which a large fleet counts seldom; null until they are counted'),
    isPartial: z.boolean().describe('There are too many consumer groups or shared subscriptions to rank; a filter finds the others'),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/consumers' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type ConsumerListAsk = AskOf<typeof CONSUMER_LIST>;
export type ConsumerPage = AnswerOf<typeof CONSUMER_LIST>;

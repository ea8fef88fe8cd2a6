import * as z from 'zod';
import type { SessionSort, SessionStateFilter } from '../../broker/operator/ports.js';
import type { Infer, InferFields } from '../../settings/infer.js';
import {
  type AskOf,
  countedPageOf,
  defineQuestion,
  nodeField,
  openObject,
  pageAsk,
  silentField,
  tenantAsk,
  tenantPatternAsk,
} from './question.js';

/* Sessions of MQTT clients, whether the client is there or away. */

const sessionRow = {
  key: z.string().describe('Position of the session in the list, used for paging'),
  clientId: z.string(),
  tenant: z.string(),
  shard: z.int(),
  node: nodeField,
  state: z.string(),
  sinceMs: z.number().nullable().describe('When the client connected; for an offline one, when it was last connected'),
  expirySeconds: z.number().nullable(),
  endsAtMs: z.number().nullable(),
  version: z.int(),
  isDurable: z.boolean(),
  subscriptions: z.int(),
  inFlight: z.int(),
  waiting: z.int(),
  waitsMore: z.boolean(),
  drops: z.number(),
  behindMs: z.number().nullable().describe('Age of the oldest waiting message, accurate to 5%; null if none is waiting'),
};
/** `rank` orders the rows of several shards while they are merged into a page. */
export type SessionRow = InferFields<typeof sessionRow> & { readonly rank?: number };

/** A response that was gathered from all shards. */
export interface Answer {
  readonly silent: readonly number[];
}

const rankedRow: z.ZodType<SessionRow> = openObject(sessionRow);

export const SESSION_LIST = openObject({ sessions: z.array(rankedRow), total: z.int(), silent: silentField });

export const excessField = openObject({ messages: z.int(), sentence: z.string() })
  .optional()
  .describe('The waiting messages that the limits of its queue will drop when the client returns');

const sessionPage = openObject({
  ...sessionRow,
  queued: z.int().describe('Messages that wait in memory; `waiting` includes them'),
  queuedBytes: z.number(),
  excess: excessField,
  filters: z.array(openObject({ filter: z.string(), options: openObject({ qos: z.int() }) })),
  cursors: z.array(
    openObject({ group: z.int(), owner: z.int(), floor: z.number(), next: z.number(), taken: z.int(), isLive: z.boolean() }),
  ),
  will: openObject({ topic: z.string(), qos: z.int(), retain: z.boolean(), delaySeconds: z.number(), bytes: z.number() }).nullable(),
  counters: z.record(z.string(), z.number()),
  sharedDrops: z
    .array(openObject({ filter: z.string(), reason: z.string(), count: z.number(), lastAtMs: z.number() }))
    .optional()
    .describe("Messages that the session's shared subscriptions have given to no member; `drops` does not include them"),
});
export type SessionPage = Infer<typeof sessionPage>;

export const SESSION_PAGE = openObject({
  session: sessionPage,
  silent: silentField,
});

export const SESSION_END = openObject({ clientId: z.string() });

export const SESSION_SORTS: readonly SessionSort[] = ['name', 'queued', 'drops', 'behindMs', 'lastSeen'];
export const SESSION_STATES: readonly SessionStateFilter[] = ['connected', 'offline'];

const sessionAsk = z.strictObject({
  clientId: z.string().max(65_535).describe('Client id'),
  tenant: tenantAsk,
});

export const SESSIONS = defineQuestion({
  name: 'mqtt-session-list',
  summary: 'Lists the MQTT sessions of online and offline clients',
  asks: z.strictObject({
    ...pageAsk,
    match: z.string().max(65_535).default('').describe('Only this client id; * and ? are wildcards'),
    tenant: tenantPatternAsk,
    state: z
      .enum(['', ...SESSION_STATES])
      .default('')
      .describe('Only sessions in this state; all by default'),
    sort: z
      .enum(SESSION_SORTS)
      .default('name')
      .describe('Sorts by this value, largest first; name sorts by tenant and client id, and lastSeen has the longest offline first'),
  }),
  answers: countedPageOf(openObject(sessionRow)),
  http: { method: 'GET', path: '/mqtt/sessions' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type SessionsAsk = AskOf<typeof SESSIONS>;

export const SESSION_SHOW = defineQuestion({
  name: 'mqtt-session-show',
  summary: 'Shows a session with its subscriptions and backlog',
  asks: sessionAsk,
  answers: SESSION_PAGE,
  http: { method: 'GET', path: '/mqtt/sessions/{clientId}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const SESSION_DELETE = defineQuestion({
  name: 'mqtt-session-delete',
  summary: 'Deletes a session with its queued messages, and closes its connection',
  asks: sessionAsk,
  answers: SESSION_END,
  http: { method: 'DELETE', path: '/mqtt/sessions/{clientId}' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});

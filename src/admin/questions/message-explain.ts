import * as z from 'zod';
import { MESSAGE_STATES } from '../../base/message-states.js';
import { type AnswerOf, type AskOf, defineQuestion, openObject, pageAsk, silenceFields, tenantAsk } from './question.js';

/* Which MQTT sessions have acknowledged a stored message. */

const state = z.enum(MESSAGE_STATES);

export const MESSAGE_EXPLAIN = defineQuestion({
  name: 'message-explain',
  summary: 'Lists the MQTT sessions that have acknowledged a stored message, and those that still wait for it',
  asks: z.strictObject({
    ...pageAsk,
    tenant: tenantAsk,
    stream: z.string().min(1).max(249).describe('Stream of the message'),
    partition: z.int().min(0).describe('Partition of the message'),
    offset: z.int().min(0).describe('Offset of the message'),
    clientId: z.string().max(65_535).optional().describe('Only this client'),
    state: state.optional().describe('List only the sessions in this state'),
  }),
  answers: openObject({
    message: openObject({ topic: z.string(), qos: z.int(), timestampMs: z.number() }),
    note: z.string().describe('Why no session is listed for this record; empty otherwise'),
    counts: z.record(state, z.int()).describe('The sessions in each state, on all pages'),
    items: z
      .array(
        openObject({
          clientId: z.string(),
          isConnected: z.boolean(),
          state: state.describe('`sent`: not yet acknowledged; `withheld`: by an access rule; `unknown`: see `why`'),
          why: z.string(),
        }),
      )
      .describe('The sessions that had subscribed when the message was published and still have, worst first'),
    next: z.string().nullable().describe('Pass it as `after` for the next page; null on the last page'),
    total: z.int().describe('The sessions that are listed, on all pages'),
    ...silenceFields,
  }),
  http: { method: 'GET', path: '/message-explain' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type MessageExplainAsk = AskOf<typeof MESSAGE_EXPLAIN>;
export type MessageExplanation = AnswerOf<typeof MESSAGE_EXPLAIN>;

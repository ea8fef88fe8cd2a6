import * as z from 'zod';
import type { InferFields } from '../../settings/infer.js';
import { PAYLOAD } from './mqtt-retained.js';
import { type AskOf, DONE, defineQuestion, openObject, pageAsk, pageOf, silentField, tenantAsk } from './question.js';

/* Messages that wait to be published. */

const delayedRow = {
  id: z.string(),
  tenant: z.string(),
  topic: z.string().describe('Topic to which the message will be published'),
  publisher: z.string().describe('Client id of the publisher'),
  qos: z.int(),
  isRetained: z.boolean(),
  bytes: z.int(),
  receivedAtMs: z.number().describe('When the message arrived, in milliseconds since the epoch'),
  dueAtMs: z.number(),
  payload: PAYLOAD.optional().describe('The first KiB of the payload, as text or base64'),
};
export type DelayedRow = InferFields<typeof delayedRow>;

export const DELAYED_LIST = defineQuestion({
  name: 'mqtt-delayed-list',
  summary: 'Lists delayed messages that are not yet due',
  asks: z.strictObject({
    ...pageAsk,
    tenant: tenantAsk,
    filter: z.string().min(1).max(65_535).default('#').describe('Topic filter'),
  }),
  answers: pageOf(openObject(delayedRow)),
  http: { method: 'GET', path: '/mqtt/delayed' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type DelayedListAsk = AskOf<typeof DELAYED_LIST>;

export const DELAYED_CANCEL = defineQuestion({
  name: 'mqtt-delayed-cancel',
  summary: 'Cancels a delayed message',
  asks: z.strictObject({
    id: z.string().min(1).max(64).describe('Id of the message, from `mqtt delayed list`'),
    tenant: z.string().min(1).max(255).optional().describe('Only a message of this tenant'),
  }),
  answers: DONE,
  http: { method: 'DELETE', path: '/mqtt/delayed/{id}' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});

export const DELAYED_CLEAR = defineQuestion({
  name: 'mqtt-delayed-clear',
  summary: 'Cancels all delayed messages whose topics match a filter',
  asks: z.strictObject({ tenant: tenantAsk, filter: z.string().min(1).max(65_535).describe('Topic filter') }),
  answers: openObject({ cancelled: z.int(), silent: silentField }),
  http: { method: 'DELETE', path: '/mqtt/delayed' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});

import * as z from 'zod';
import type { Infer, InferFields } from '../../settings/infer.js';
import {
  type AskOf,
  DONE,
  defineQuestion,
  openObject,
  pageAsk,
  pageOf,
  resumeAsk,
  resumeField,
  silentField,
  tenantAsk,
} from './question.js';

/* Retained messages. */

export const PAYLOAD = z.union([z.string(), z.strictObject({ base64: z.base64() })]);
/** Text where the bytes are UTF-8. */
export type Payload = Infer<typeof PAYLOAD>;

const retainedRow = {
  tenant: z.string(),
  topic: z.string(),
  qos: z.int(),
  bytes: z.int(),
  receivedAtMs: z.number().describe('When the message arrived, in milliseconds since the epoch'),
  expiresAtMs: z.number().nullable().describe('When the message expires; null if it never does'),
};
export type RetainedRow = InferFields<typeof retainedRow>;

export const RETAINED_LIST = defineQuestion({
  name: 'mqtt-retained-list',
  summary: 'Lists retained messages, by topic',
  asks: z.strictObject({
    ...pageAsk,
    tenant: tenantAsk,
    filter: z.string().min(1).max(65_535).default('#').describe('Topic filter'),
  }),
  answers: pageOf(openObject(retainedRow)),
  http: { method: 'GET', path: '/mqtt/retained' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type RetainedListAsk = AskOf<typeof RETAINED_LIST>;

const retainedAsk = z.strictObject({ tenant: tenantAsk, topic: z.string().min(1).max(65_535).describe('Topic') });
export type RetainedAsk = Infer<typeof retainedAsk>;

const retainedMessage = openObject({ ...retainedRow, payload: PAYLOAD });
export type RetainedMessage = Infer<typeof retainedMessage>;

export const RETAINED_SHOW = defineQuestion({
  name: 'mqtt-retained-show',
  summary: 'Shows the retained message of a topic',
  asks: retainedAsk,
  answers: openObject({ message: retainedMessage }),
  http: { method: 'GET', path: '/mqtt/retained/{topic}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const RETAINED_DELETE = defineQuestion({
  name: 'mqtt-retained-delete',
  summary: 'Deletes the retained message of a topic',
  asks: retainedAsk.extend({
    receivedAtMs: z.number().optional().describe('Fail unless the message is the one that arrived at this time'),
  }),
  answers: DONE,
  http: { method: 'DELETE', path: '/mqtt/retained/{topic}' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});

export const RETAINED_CLEAR = defineQuestion({
  name: 'mqtt-retained-clear',
  summary: 'Deletes all retained messages whose topics match a filter',
  asks: z.strictObject({ tenant: tenantAsk, filter: z.string().min(1).max(65_535).describe('Topic filter'), resume: resumeAsk }),
  answers: openObject({ deleted: z.int(), silent: silentField, resume: resumeField }),
  http: { method: 'DELETE', path: '/mqtt/retained' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: true,
});

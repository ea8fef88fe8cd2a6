import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { type AnswerOf, type AskOf, defineQuestion, nextField, openObject, pageAsk, silentField } from './question.js';

/* The audit log: refused clients, and what operators changed. */

const entry = openObject({
  who: z.string(),
  what: z.string(),
  about: z.string(),
  outcome: z.string(),
  isRepeat: z.boolean().describe('True for the second record of a change whose request is on the same page'),
});

const auditRow = openObject({
  seq: z.int(),
  atMs: z.number(),
  event: z.string().describe('Kind of event, such as `operator.changed`, `ban.written` or `authentication.refused`'),
  fields: z.record(z.string(), z.unknown()).describe('Further fields of the record, which depend on the event'),
  entry: entry.describe('The record as `audit tail` shows it'),
  action: z.string().describe('The action in words, such as `save access rule`'),
  result: z.string().describe('The outcome in words: `done`, or a refusal with its reason'),
});
export type AuditRow = Infer<typeof auditRow>;

export const AUDIT_LIST = defineQuestion({
  name: 'audit-list',
  summary: 'Lists records of the audit log of this node, newest first',
  asks: z.strictObject({
    ...pageAsk,
    match: z.string().max(1000).default('').describe('Only records that contain this text, such as a user or an address; case-insensitive'),
    event: z.string().max(255).default('').describe('Only events that match; * and ? are wildcards'),
  }),
  answers: openObject({
    items: z.array(auditRow),
    next: nextField,
    scanned: z.int().describe('Number of records that were examined'),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/audit' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
export type AuditListAsk = AskOf<typeof AUDIT_LIST>;
export type AuditPage = AnswerOf<typeof AUDIT_LIST>;

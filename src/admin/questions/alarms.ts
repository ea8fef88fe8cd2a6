import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { type AskOf, defineQuestion, nodeField, openObject, pageAsk, pageOf } from './question.js';

/* Alarms of the node: states that somebody should do something about. */

const alarmRow = openObject({
  name: z.string(),
  node: nodeField,
  subject: z.string().describe('What the alarm is about; empty if it is about the whole node'),
  message: z.string(),
  summary: z.string().describe('What this kind of alarm means'),
  advice: z.string().describe('How to resolve the alarm; commands and settings are in backticks'),
  activatedAtMs: z.number(),
  deactivatedAtMs: z.number().nullable().describe('When the alarm was resolved; null while it is active'),
});
export type AlarmRow = Infer<typeof alarmRow>;

export const ALARM_LIST = defineQuestion({
  name: 'alarm-list',
  summary: 'Lists active alarms, or resolved ones with the newest first',
  asks: z.strictObject({
    ...pageAsk,
    isPast: z.stringbool().or(z.boolean()).default(false).describe('List resolved alarms instead of active ones'),
  }),
  answers: pageOf(alarmRow),
  http: { method: 'GET', path: '/alarms' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
export type AlarmListAsk = AskOf<typeof ALARM_LIST>;

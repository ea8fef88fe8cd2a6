import { z } from 'zod';
import { nodeField, type OnNode, type Page, type PageAsk, pageAsk, pageOf, type Question } from './question.js';

/* Alarms of the node: states that somebody should do something about. */

export interface AlarmRow extends OnNode {
  readonly name: string;
  /** Empty: the node. */
  readonly subject: string;
  readonly message: string;
  /** What this kind of alarm means. */
  readonly summary: string;
  /** What to do about it; commands and settings are in backticks. */
  readonly advice: string;
  readonly activatedAtMs: number;
  /** Null: it is active. */
  readonly deactivatedAtMs: number | null;
}

export interface AlarmListAsk extends PageAsk {
  readonly isPast: boolean;
}

export const ALARM_LIST: Question<AlarmListAsk, Page<AlarmRow>> = {
  name: 'alarm-list',
  summary: 'Lists active alarms, or resolved ones with the newest first',
  asks: z.strictObject({
    ...pageAsk,
    isPast: z.stringbool().or(z.boolean()).default(false).describe('List resolved alarms instead of active ones'),
  }),
  answers: pageOf(
    z.looseObject({
      name: z.string(),
      node: nodeField,
      subject: z.string(),
      message: z.string(),
      summary: z.string(),
      advice: z.string(),
      activatedAtMs: z.number(),
      deactivatedAtMs: z.number().nullable(),
    }),
  ),
  http: { method: 'GET', path: '/alarms' },
};

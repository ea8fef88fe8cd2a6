import { z } from 'zod';
import { type PageAsk, pageAsk, type Question } from './question.js';

/* The audit log: refused clients, and what operators changed. */

export interface AuditRow {
  readonly seq: number;
  readonly atMs: number;
  /** `operator.changed`, `ban.written`, `authentication.refused`, ... */
  readonly event: string;
  /** What else the record has; it depends on the event. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** The record as `audit tail` shows it. */
  readonly entry: {
    readonly who: string;
    readonly what: string;
    readonly about: string;
    readonly outcome: string;
    /** True for the second record of a change whose request is on the same page. */
    readonly isRepeat: boolean;
  };
}

export interface AuditListAsk extends PageAsk {
  readonly match: string;
  readonly event: string;
}

export interface AuditPage {
  readonly items: readonly AuditRow[];
  readonly next: string | null;
  /** Records that were looked at. */
  readonly scanned: number;
  readonly silent: readonly number[];
}

const entry = z.looseObject({ who: z.string(), what: z.string(), about: z.string(), outcome: z.string(), isRepeat: z.boolean() });

export const AUDIT_LIST: Question<AuditListAsk, AuditPage> = {
  name: 'audit-list',
  summary: 'Lists records of the audit log of this node, newest first',
  asks: z.strictObject({
    ...pageAsk,
    match: z.string().max(1000).default('').describe('Only records that contain this text, such as a user or an address; case-insensitive'),
    event: z.string().max(255).default('').describe('Only events that match; * and ? are wildcards'),
  }),
  answers: z.looseObject({
    items: z.array(z.looseObject({ seq: z.int(), atMs: z.number(), event: z.string(), fields: z.record(z.string(), z.unknown()), entry })),
    ...{ next: z.string().nullable(), scanned: z.int(), silent: z.array(z.int()) },
  }),
  http: { method: 'GET', path: '/audit' },
};

import { z } from 'zod';
import type { DelayedFacts } from '../../broker/operator/ports.js';
import { DONE, type Done, type Page, type PageAsk, pageAsk, pageOf, type Question, tenantAsk } from './question.js';

/* Messages that wait to be published. */

export type DelayedRow = DelayedFacts;

const delayedRow = {
  id: z.string(),
  tenant: z.string(),
  topic: z.string(),
  publisher: z.string(),
  qos: z.int(),
  isRetained: z.boolean(),
  bytes: z.int(),
  receivedAtMs: z.number(),
  dueAtMs: z.number(),
};

export interface DelayedListAsk extends PageAsk {
  readonly tenant: string;
  readonly filter: string;
}

export const DELAYED_LIST: Question<DelayedListAsk, Page<DelayedRow>> = {
  name: 'mqtt-delayed-list',
  summary: 'Lists delayed messages that are not yet due',
  asks: z.strictObject({
    ...pageAsk,
    tenant: tenantAsk,
    filter: z.string().min(1).max(65_535).default('#').describe('Topic filter'),
  }),
  answers: pageOf(z.looseObject(delayedRow)),
  http: { method: 'GET', path: '/mqtt/delayed' },
};

export interface DelayedCancelAsk {
  readonly id: string;
}

export const DELAYED_CANCEL: Question<DelayedCancelAsk, Done> = {
  name: 'mqtt-delayed-cancel',
  summary: 'Cancels a delayed message',
  asks: z.strictObject({ id: z.string().min(1).max(64).describe('Id of the message, from `mqtt delayed list`') }),
  answers: DONE,
  http: { method: 'DELETE', path: '/mqtt/delayed/{id}' },
};

export interface DelayedClearAsk {
  readonly tenant: string;
  readonly filter: string;
}

export const DELAYED_CLEAR: Question<DelayedClearAsk, { readonly cancelled: number; readonly silent: readonly number[] }> = {
  name: 'mqtt-delayed-clear',
  summary: 'Cancels all delayed messages whose topics match a filter',
  asks: z.strictObject({ tenant: tenantAsk, filter: z.string().min(1).max(65_535).describe('Topic filter') }),
  answers: z.looseObject({ cancelled: z.int(), silent: z.array(z.int()) }),
  http: { method: 'DELETE', path: '/mqtt/delayed' },
};

import { z } from 'zod';
import type { ConnectorDefinition, ConnectorName, InputFindings } from '../../connectors/control/ports.js';
import { CONNECTOR_NAME } from '../../settings/connector-names.js';
import {
  type Advice,
  EXCERPT,
  FINDINGS,
  NAME_ASK,
  ORIGIN,
  type RecordExcerpt,
  TENANT_LIST_ASK,
  type TenantListAsk,
} from './connector-forms.js';
import { DONE, type Done, type Page, pageOf, type Question, tenantAsk } from './question.js';

/* Named rules in SQL, which sinks use, and their dry run. */

export interface RuleAsk extends ConnectorName {
  readonly sql: string;
}

export interface RuleRow extends RuleAsk, Pick<ConnectorDefinition, 'origin'> {
  /** The names of the sinks that use it. */
  readonly usedBy: readonly string[];
}

export interface RuleFindings extends InputFindings {
  readonly advice: readonly Advice[];
}

/** It has one of `sql`, `name` and `sink`. With a `topic` it runs on a sample message, and otherwise on stored records. */
export interface DryRunAsk extends RuleAsk {
  readonly sink: string;
  readonly last: number;
  readonly topic: string;
  readonly payload: string;
  readonly encoding: 'text' | 'base64';
  readonly clientId: string;
  readonly user: string;
}

export interface DryRunAnswer extends RuleFindings {
  /** Each row is the text of a JSON object, so that 64-bit integers stay exact. */
  readonly results: readonly (RecordExcerpt & { readonly rows: readonly string[]; readonly fault: string | null })[];
}

const SQL = z.string().max(49_152);
const ROW = z.looseObject({ tenant: z.string(), name: z.string(), sql: z.string(), origin: ORIGIN, usedBy: z.array(z.string()) });
const SAVING = {
  asks: z.strictObject({ tenant: tenantAsk, name: CONNECTOR_NAME.describe('Name'), sql: SQL.min(1).describe('The rule in SQL') }),
  answers: z.looseObject({ ...FINDINGS, text: z.string() }),
};

export const RULE_LIST: Question<TenantListAsk, Page<RuleRow>> = {
  name: 'rule-list',
  summary: 'Lists SQL rules with the sinks that use them',
  asks: TENANT_LIST_ASK,
  answers: pageOf(ROW),
  http: { method: 'GET', path: '/rules' },
};

export const RULE_SHOW: Question<ConnectorName, RuleRow> = {
  name: 'rule-show',
  summary: 'Shows an SQL rule',
  asks: z.strictObject(NAME_ASK),
  answers: ROW,
  http: { method: 'GET', path: '/rules/{name}' },
};

export const RULE_CREATE: Question<RuleAsk, RuleFindings & Done> = {
  name: 'rule-create',
  summary: 'Creates an SQL rule that sinks can use',
  ...SAVING,
  http: { method: 'POST', path: '/rules' },
};

export const RULE_UPDATE: Question<RuleAsk, RuleFindings & Done> = {
  name: 'rule-update',
  summary: 'Changes an SQL rule for all sinks that use it',
  ...SAVING,
  http: { method: 'PUT', path: '/rules/{name}' },
};

export const RULE_DELETE: Question<ConnectorName, Done> = {
  name: 'rule-delete',
  summary: 'Deletes an SQL rule that no sink uses',
  asks: z.strictObject(NAME_ASK),
  answers: DONE,
  http: { method: 'DELETE', path: '/rules/{name}' },
};

export const RULE_TEST: Question<DryRunAsk, DryRunAnswer> = {
  name: 'rule-test',
  summary: 'Shows the rows that a rule would write for stored records or a sample message',
  asks: z.strictObject({
    tenant: tenantAsk,
    sql: SQL.default('').describe('The rule in SQL'),
    name: z.string().max(255).default('').describe('Name of a rule, instead of SQL'),
    sink: z.string().max(255).default('').describe('Name of a sink, instead of SQL'),
    last: z.int().min(0).max(1000).default(10).describe('Number of the newest matching records to run it on'),
    topic: z.string().max(65_535).default('').describe('Run it on a sample message with this topic instead'),
    payload: z.string().max(262_144).default('').describe('Payload of the sample'),
    encoding: z.enum(['text', 'base64']).default('text').describe('Encoding of that payload'),
    clientId: z.string().max(1024).default('').describe('Client identifier of the sample'),
    user: z.string().max(1024).default('').describe('User name of the sample'),
  }),
  answers: z.looseObject({
    ...FINDINGS,
    results: z.array(z.looseObject({ ...EXCERPT, rows: z.array(z.string()), fault: z.string().nullable() })),
  }),
  http: { method: 'POST', path: '/rule-test' },
};

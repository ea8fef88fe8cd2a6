import * as z from 'zod';
import { CONNECTOR_NAME } from '../../settings/connector-names.js';
import type { Infer, InferFields } from '../../settings/infer.js';
import { EXCERPT, FINDINGS, NAME_ASK, ORIGIN, TENANT_LIST_ASK } from './connector-forms.js';
import { type AnswerOf, type AskOf, DONE, defineQuestion, expectedAsk, openObject, pageOf, revisionField, tenantAsk } from './question.js';

/* Named rules in SQL, which sinks use, and their dry run. */

const SQL = z.string().max(49_152);
const ROW = openObject({
  tenant: z.string(),
  name: z.string(),
  sql: z.string(),
  origin: ORIGIN,
  usedBy: z.array(z.string()).describe('Names of the sinks that use the rule'),
});
export type RuleRow = Infer<typeof ROW>;
const SAVING = {
  asks: z.strictObject({ tenant: tenantAsk, name: CONNECTOR_NAME.describe('Name'), sql: SQL.min(1).describe('The rule in SQL') }),
  answers: openObject({ ...FINDINGS, text: z.string() }),
};

export const RULE_LIST = defineQuestion({
  name: 'rule-list',
  summary: 'Lists SQL rules with the sinks that use them',
  asks: TENANT_LIST_ASK,
  answers: pageOf(ROW),
  http: { method: 'GET', path: '/rules' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const RULE_SHOW = defineQuestion({
  name: 'rule-show',
  summary: 'Shows an SQL rule',
  asks: z.strictObject(NAME_ASK),
  answers: ROW.extend({ revision: revisionField }),
  http: { method: 'GET', path: '/rules/{name}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const RULE_CREATE = defineQuestion({
  name: 'rule-create',
  summary: 'Creates an SQL rule that sinks can use',
  ...SAVING,
  http: { method: 'POST', path: '/rules' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});
export type RuleAsk = AskOf<typeof RULE_CREATE>;
export type RuleFindings = InferFields<typeof FINDINGS>;

export const RULE_UPDATE = defineQuestion({
  name: 'rule-update',
  summary: 'Changes an SQL rule for all sinks that use it',
  ...SAVING,
  asks: SAVING.asks.extend({ expected: expectedAsk }),
  http: { method: 'PUT', path: '/rules/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const RULE_DELETE = defineQuestion({
  name: 'rule-delete',
  summary: 'Deletes an SQL rule that no sink uses',
  asks: z.strictObject(NAME_ASK),
  answers: DONE,
  http: { method: 'DELETE', path: '/rules/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const RULE_TEST = defineQuestion({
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
  answers: openObject({
    ...FINDINGS,
    results: z
      .array(openObject({ ...EXCERPT, rows: z.array(z.string()), fault: z.string().nullable() }))
      .describe('The result for each record; rows are JSON texts, so that 64-bit integers stay exact'),
  }),
  http: { method: 'POST', path: '/rule-test' },
  role: 'operator',
  tenantScope: 'own',
  isAudited: false,
});
/** It has one of `sql`, `name` and `sink`. With a `topic` it runs on a sample message, and otherwise on stored records. */
export type DryRunAsk = AskOf<typeof RULE_TEST>;
export type DryRunAnswer = AnswerOf<typeof RULE_TEST>;

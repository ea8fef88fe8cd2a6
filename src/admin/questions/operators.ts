import * as z from 'zod';
import type { OperatorRole } from '../../metadata/ports.js';
import type { Infer, InferFields } from '../../settings/infer.js';
import { type AskOf, DONE, defineQuestion, expectedAsk, openObject, pageAsk, pageOf } from './question.js';
import { secret } from './secret-fields.js';

/* Who may sign in to the HTTP API, and the tokens of programs. */

export type Role = OperatorRole;

/** As many as common guidelines ask for. */
const PASSWORD_LENGTH_MIN = 8;

const role = z
  .enum(['viewer', 'operator', 'admin'])
  .describe('viewer: read only; operator: also manages clients and messages; admin: everything');
const name = z
  .string()
  .regex(/^[^\s\p{Cc}]{1,255}$/u, 'must have 1 to 255 characters without spaces')
  .describe('Name');
export const NEW_PASSWORD = z.string().min(PASSWORD_LENGTH_MIN, `must have at least ${PASSWORD_LENGTH_MIN} characters`).max(4096);
const tenant = z.string().min(1).max(255).nullable().describe('Restricts access to this tenant; null: all tenants');
const comment = z.string().max(1024).default('').describe('Free-text comment');

const rowFields = { name: z.string(), role, tenant: z.string().nullable(), comment: z.string(), revision: z.int() };
export type OperatorRow = InferFields<typeof rowFields>;

export const OPERATOR_LIST = defineQuestion({
  name: 'operator-list',
  summary: 'Lists the operator accounts for the dashboard and the HTTP API',
  asks: z.strictObject(pageAsk),
  answers: pageOf(openObject(rowFields)),
  http: { method: 'GET', path: '/operators' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: false,
});

export const OPERATOR_ADD = defineQuestion({
  name: 'operator-add',
  summary: 'Creates an operator; only a hash of the password is stored',
  asks: z.strictObject({ name, password: secret(NEW_PASSWORD), role: role.default('viewer'), tenant: tenant.default(null), comment }),
  answers: DONE,
  http: { method: 'POST', path: '/operators' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
export type OperatorAddAsk = AskOf<typeof OPERATOR_ADD>;

export const OPERATOR_CHANGE = defineQuestion({
  name: 'operator-change',
  summary: 'Changes an operator; a new password ends the sessions of the operator',
  asks: z.strictObject({
    name,
    password: secret(NEW_PASSWORD.optional().describe('Omit it to keep the current password')),
    role: role.optional(),
    tenant: tenant.optional(),
    comment: z.string().max(1024).optional().describe('Free-text comment'),
    expected: expectedAsk,
  }),
  answers: DONE,
  http: { method: 'PUT', path: '/operators/{name}' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
/** An omitted field keeps its value. */
export type OperatorChangeAsk = AskOf<typeof OPERATOR_CHANGE>;

export const OPERATOR_DELETE = defineQuestion({
  name: 'operator-delete',
  summary: 'Deletes an operator and ends their sessions',
  asks: z.strictObject({ name: z.string().min(1).max(255).describe('Name') }),
  answers: DONE,
  http: { method: 'DELETE', path: '/operators/{name}' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

const tokenRow = openObject({
  ...rowFields,
  endsAtMs: z.number().describe('Expiry, in milliseconds since the epoch; 0: never'),
});
export type TokenRow = Infer<typeof tokenRow>;

export const TOKEN_LIST = defineQuestion({
  name: 'token-list',
  summary: 'Lists API tokens with their role and expiry, but not their secrets',
  asks: z.strictObject(pageAsk),
  answers: pageOf(tokenRow),
  http: { method: 'GET', path: '/tokens' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: false,
});

export const TOKEN_ADD = defineQuestion({
  name: 'token-add',
  summary: 'Creates an API token; its secret is shown only once',
  asks: z.strictObject({
    name,
    role: role.default('viewer'),
    tenant: tenant.default(null),
    endsAtMs: z.int().min(0).default(0).describe('Expiry, in milliseconds since the epoch; 0: never'),
    comment,
  }),
  answers: openObject({ text: z.string(), token: z.string() }),
  http: { method: 'POST', path: '/tokens' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
export type TokenAddAsk = AskOf<typeof TOKEN_ADD>;

export const TOKEN_DELETE = defineQuestion({
  name: 'token-delete',
  summary: 'Deletes an API token; it stops working immediately',
  asks: z.strictObject({ name: z.string().min(1).max(255).describe('Name') }),
  answers: DONE,
  http: { method: 'DELETE', path: '/tokens/{name}' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { DONE, defineQuestion, openObject, pageAsk, pageOf, tenantAsk } from './question.js';

/* Roles of messaging clients. A role has no record of its own: it exists while a user has it or an access rule names it. */

const role = z.string().min(1).max(255).describe('Name of the role');

const roleRow = openObject({
  tenant: z.string(),
  name: z.string(),
  userCount: z.int().describe('Users of the catalogue that have the role; those of tokens and directories are not counted'),
  ruleCount: z.int().describe('Access rules that name the role'),
  users: z.array(z.string()).describe('Names of the first users'),
  rules: z.array(z.string()).describe('Names of the first access rules'),
});
export type RoleRow = Infer<typeof roleRow>;

export const ROLE_LIST = defineQuestion({
  name: 'role-list',
  summary: 'Lists the roles that users have or access rules name',
  asks: z.strictObject({ ...pageAsk, tenant: z.string().max(255).default('').describe('Only this tenant') }),
  answers: pageOf(roleRow),
  http: { method: 'GET', path: '/roles' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const ROLE_SHOW = defineQuestion({
  name: 'role-show',
  summary: 'Shows the users and access rules of a role, up to 1,000 of each',
  asks: z.strictObject({ tenant: tenantAsk, name: role }),
  answers: roleRow,
  http: { method: 'GET', path: '/roles/{name}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

const membership = z.strictObject({ tenant: tenantAsk, name: role, user: z.string().min(1).max(255).describe('Name of the user') });
export type Membership = Infer<typeof membership>;

export const ROLE_GRANT = defineQuestion({
  name: 'role-grant',
  summary: 'Adds a role to a user, including its connected clients',
  asks: membership,
  answers: DONE,
  http: { method: 'PUT', path: '/roles/{name}/users/{user}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const ROLE_REVOKE = defineQuestion({
  name: 'role-revoke',
  summary: 'Removes a role from a user, including its connected clients',
  asks: membership,
  answers: DONE,
  http: { method: 'DELETE', path: '/roles/{name}/users/{user}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

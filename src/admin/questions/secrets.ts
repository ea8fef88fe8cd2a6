import * as z from 'zod';
import { shownPartOfUrl } from '../../base/connector-url.js';
import { SECRET_NAME } from '../../settings/connector-names.js';
import type { Infer } from '../../settings/infer.js';
import { CONFINED_ASK, NAME_ASK, ORIGIN, TENANT_LIST_ASK } from './connector-forms.js';
import { type AskOf, DONE, defineQuestion, openObject, pageOf, tenantAsk } from './question.js';
import { secret } from './secret-fields.js';

/* The secrets of connectors. They can be written, but never read. */

const secretRow = openObject({
  tenant: z.string(),
  name: z.string(),
  endpoint: z.string().describe('The only server that may receive the secret; empty until the secret is first used'),
  owner: z.string().describe('Connector whose deletion also deletes the secret; empty if there is none'),
  origin: ORIGIN,
  usedBy: z.array(z.string()),
});
export type SecretRow = Infer<typeof secretRow>;

export const SECRET_LIST = defineQuestion({
  name: 'secret-list',
  summary: 'Lists the names of secrets with the connectors that use them',
  asks: TENANT_LIST_ASK,
  answers: pageOf(secretRow),
  http: { method: 'GET', path: '/secrets' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: false,
});

export const SECRET_STATUS = defineQuestion({
  name: 'secret-status',
  summary: 'Shows with which keys the stored secrets are encrypted, and which nodes lack a key',
  asks: z.strictObject({}),
  answers: openObject({
    keyId: z.string().nullable().describe('Key with which this node encrypts; null if it does not encrypt'),
    plainSecrets: z.number(),
    keys: z
      .array(openObject({ id: z.string(), secrets: z.number(), missingOn: z.array(z.string()) }))
      .describe('Keys that a node has or a secret needs; `missingOn` names the nodes that lack the key'),
    fault: z.string().nullable().describe('Why this node cannot decrypt all secrets, or does not use the key of its settings'),
  }),
  http: { method: 'GET', path: '/encryption' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});

export const SECRET_SET = defineQuestion({
  name: 'secret-set',
  summary: 'Creates or replaces a secret',
  asks: z.strictObject({
    tenant: tenantAsk,
    name: SECRET_NAME.describe('Name'),
    value: secret(z.string().min(1).max(65_536).describe('The secret; it is never shown again')),
    url: secret(
      z
        .string()
        .max(8192)
        .default('')
        .describe('URL of the only server that may get it; by default the one it has, or that of its first connector'),
      shownPartOfUrl,
    ),
    createOnly: z.boolean().optional().describe('Fail if the secret exists'),
    isConfined: CONFINED_ASK,
  }),
  answers: DONE,
  http: { method: 'PUT', path: '/secrets/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});
export type SecretAsk = AskOf<typeof SECRET_SET>;

export const SECRET_DELETE = defineQuestion({
  name: 'secret-delete',
  summary: 'Deletes a secret that no connector uses',
  asks: z.strictObject(NAME_ASK),
  answers: DONE,
  http: { method: 'DELETE', path: '/secrets/{name}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

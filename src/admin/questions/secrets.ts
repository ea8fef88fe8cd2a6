import { z } from 'zod';
import type { ConnectorDefinition, ConnectorName } from '../../connectors/control/ports.js';
import type { EncryptionStatus } from '../../metadata/ports.js';
import { SECRET_NAME } from '../../settings/connector-names.js';
import { CONFINED_ASK, NAME_ASK, ORIGIN, TENANT_LIST_ASK, type TenantListAsk } from './connector-forms.js';
import { DONE, type Done, type Page, pageOf, type Question, tenantAsk } from './question.js';

/* The secrets of connectors. They can be written, but never read. */

export interface SecretRow extends ConnectorName, Pick<ConnectorDefinition, 'origin'> {
  /** The only server that may get it. It is empty until the secret is first used. */
  readonly endpoint: string;
  /** The connector with which it is deleted. It is empty if there is none. */
  readonly owner: string;
  readonly usedBy: readonly string[];
}

export interface SecretAsk extends ConnectorName {
  readonly value: string;
  readonly url: string;
  readonly isConfined: boolean;
}

export const SECRET_LIST: Question<TenantListAsk, Page<SecretRow>> = {
  name: 'secret-list',
  summary: 'Lists the names of secrets with the connectors that use them',
  asks: TENANT_LIST_ASK,
  answers: pageOf(
    z.looseObject({
      tenant: z.string(),
      name: z.string(),
      endpoint: z.string(),
      owner: z.string(),
      origin: ORIGIN,
      usedBy: z.array(z.string()),
    }),
  ),
  http: { method: 'GET', path: '/secrets' },
};

export const SECRET_STATUS: Question<object, EncryptionStatus> = {
  name: 'secret-status',
  summary: 'Shows with which keys the stored secrets are encrypted, and which nodes lack a key',
  asks: z.strictObject({}),
  answers: z.looseObject({
    keyId: z.string().nullable(),
    plainSecrets: z.number(),
    keys: z.array(z.looseObject({ id: z.string(), secrets: z.number(), missingOn: z.array(z.string()) })),
    fault: z.string().nullable(),
  }),
  http: { method: 'GET', path: '/encryption' },
};

export const SECRET_SET: Question<SecretAsk, Done> = {
  name: 'secret-set',
  summary: 'Creates or replaces a secret',
  asks: z.strictObject({
    tenant: tenantAsk,
    name: SECRET_NAME.describe('Name'),
    value: z.string().min(1).max(65_536).describe('The secret; it is never shown again'),
    url: z.string().max(8192).default('').describe('URL of the only server that may get it; by default that of its first connector'),
    isConfined: CONFINED_ASK,
  }),
  answers: DONE,
  http: { method: 'PUT', path: '/secrets/{name}' },
};

export const SECRET_DELETE: Question<ConnectorName, Done> = {
  name: 'secret-delete',
  summary: 'Deletes a secret that no connector uses',
  asks: z.strictObject(NAME_ASK),
  answers: DONE,
  http: { method: 'DELETE', path: '/secrets/{name}' },
};

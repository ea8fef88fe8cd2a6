import * as z from 'zod';
import { COMPATIBILITY_LEVELS, REGISTRY_MODES, SCHEMA_TYPES } from '../../schemas/ports.js';
import type { Infer, InferFields } from '../../settings/infer.js';
import { type AnswerOf, DONE, defineQuestion, openObject, pageAsk, pageOf, tenantAsk } from './question.js';
import { secret } from './secret-fields.js';

/* The schema registry for operators. Serializers use Confluent's API below /registry instead. */

const subject = z.string().min(1).max(255).describe('Name of the subject');
const key = { tenant: tenantAsk, subject };
export type SubjectKey = InferFields<typeof key>;
const version = z.int().min(1).optional();
const references = z
  .array(
    z.object({
      name: z.string().min(1).describe('Name used in the schema: a Protobuf import, an Avro type or a `$ref`'),
      subject,
      version: z.int().min(-1),
    }),
  )
  .max(500);
const schemaAsk = z.strictObject({
  ...key,
  type: z.enum(SCHEMA_TYPES).describe('Format of the schema'),
  schema: secret(z.string().min(1).describe('Text of the schema; for Protobuf also a file descriptor in base64')),
  references: references.default([]).describe('Registered schemas that it uses; version -1 is the latest one'),
});
export type SchemaAsk = Infer<typeof schemaAsk>;
const row = openObject({
  tenant: z.string(),
  subject: z.string(),
  type: z.enum(SCHEMA_TYPES),
  version: z.int(),
  id: z.int(),
  versions: z.array(z.int()),
  compatibility: z.enum(COMPATIBILITY_LEVELS),
  mode: z.enum(REGISTRY_MODES),
  streams: z.array(z.string()).describe('The streams that are bound to the subject'),
});
/** A subject with one of its versions, which is the latest one in a list. */
export type SchemaRow = Infer<typeof row>;

export const SCHEMA_LIST = defineQuestion({
  name: 'schema-list',
  summary: 'Lists the subjects of the schema registry with their latest versions',
  asks: z.strictObject({
    ...pageAsk,
    tenant: z.string().max(255).default('').describe('Only this tenant'),
    prefix: z.string().max(255).default('').describe('Only subjects that begin with this text'),
  }),
  answers: pageOf(row),
  http: { method: 'GET', path: '/schemas' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});

export const SCHEMA_SHOW = defineQuestion({
  name: 'schema-show',
  summary: 'Shows one version of a subject',
  asks: z.strictObject({ ...key, version: version.describe('Version to show instead of the latest one') }),
  answers: row.extend({ schema: z.string(), references }),
  http: { method: 'GET', path: '/schemas/{subject}' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type SchemaDetails = AnswerOf<typeof SCHEMA_SHOW>;

export const SCHEMA_REGISTER = defineQuestion({
  name: 'schema-register',
  summary: 'Registers a schema as the next version of a subject',
  asks: schemaAsk.extend({
    version: version.describe('Number of the new version, instead of the next one'),
    isHistory: z.boolean().optional().describe('Skip the compatibility check, because the version is copied from another registry'),
  }),
  answers: openObject({ text: z.string(), id: z.int(), version: z.int() }),
  http: { method: 'POST', path: '/schemas/{subject}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const SCHEMA_TEST = defineQuestion({
  name: 'schema-test',
  summary: 'Tests whether a schema is compatible with a subject, without registering it',
  asks: schemaAsk,
  answers: openObject({ isCompatible: z.boolean(), reasons: z.array(z.string()) }),
  http: { method: 'POST', path: '/schemas/{subject}/test' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: false,
});

export const SCHEMA_CONFIGURE = defineQuestion({
  name: 'schema-configure',
  summary: 'Sets the compatibility level or the mode of a subject or a tenant',
  asks: z.strictObject({
    tenant: tenantAsk,
    subject: z.string().max(255).default('').describe("Name of the subject; without it, the tenant's defaults are set"),
    compatibility: z
      .enum([...COMPATIBILITY_LEVELS, 'inherit'])
      .optional()
      .describe('What a new version must be compatible with'),
    mode: z
      .enum([...REGISTRY_MODES, 'inherit'])
      .optional()
      .describe('Whether versions can be registered or imported'),
  }),
  answers: DONE,
  http: { method: 'PUT', path: '/schema-config' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const SCHEMA_DELETE = defineQuestion({
  name: 'schema-delete',
  summary: 'Deletes a subject or one of its versions',
  asks: z.strictObject({
    ...key,
    version: version.describe('Delete only this version'),
    permanent: z.boolean().default(false).describe('Remove what was deleted before, so that its records can no longer be decoded'),
  }),
  answers: DONE,
  http: { method: 'DELETE', path: '/schemas/{subject}' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

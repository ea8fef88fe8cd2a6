import { z } from 'zod';
import {
  COMPATIBILITY_LEVELS,
  type CompatibilityLevel,
  REGISTRY_MODES,
  type RegistryMode,
  SCHEMA_TYPES,
  type SchemaReference,
  type SchemaType,
} from '../../schemas/ports.js';
import { DONE, type Done, type Page, type PageAsk, pageAsk, pageOf, type Question, tenantAsk } from './question.js';

/* The schema registry for operators. Serializers use Confluent's API below /registry instead. */

export interface SubjectKey {
  readonly tenant: string;
  readonly subject: string;
}

/** A subject with one of its versions, which is the latest one in a list. */
export interface SchemaRow extends SubjectKey {
  readonly type: SchemaType;
  readonly version: number;
  readonly id: number;
  readonly versions: readonly number[];
  readonly compatibility: CompatibilityLevel;
  readonly mode: RegistryMode;
  /** The streams that are bound to the subject. */
  readonly streams: readonly string[];
}

export interface SchemaDetails extends SchemaRow {
  readonly schema: string;
  readonly references: readonly SchemaReference[];
}

export interface SchemaAsk extends SubjectKey {
  readonly type: SchemaType;
  readonly schema: string;
  readonly references: readonly SchemaReference[];
}

export interface SchemaVersionAsk extends SubjectKey {
  readonly version?: number | undefined;
}

export interface SchemaConfigureAsk extends SubjectKey {
  readonly compatibility?: CompatibilityLevel | 'inherit' | undefined;
  readonly mode?: RegistryMode | 'inherit' | undefined;
}

const subject = z.string().min(1).max(255).describe('Name of the subject');
const key = { tenant: tenantAsk, subject };
const version = z.int().min(1).optional();
const references = z.array(z.object({ name: z.string().min(1), subject, version: z.int().min(-1) })).max(100);
const schemaAsk = z.strictObject({
  ...key,
  type: z.enum(SCHEMA_TYPES).describe('Format of the schema'),
  schema: z.string().min(1).describe('Text of the schema; for Protobuf also a file descriptor in base64'),
  references: references.default([]).describe('Registered schemas that it uses; version -1 is the latest one'),
});
const row = z.looseObject({
  tenant: z.string(),
  subject: z.string(),
  type: z.enum(SCHEMA_TYPES),
  version: z.int(),
  id: z.int(),
  versions: z.array(z.int()),
  compatibility: z.enum(COMPATIBILITY_LEVELS),
  mode: z.enum(REGISTRY_MODES),
  streams: z.array(z.string()),
});

export const SCHEMA_LIST: Question<PageAsk & { readonly tenant: string; readonly prefix: string }, Page<SchemaRow>> = {
  name: 'schema-list',
  summary: 'Lists the subjects of the schema registry with their latest versions',
  asks: z.strictObject({
    ...pageAsk,
    tenant: z.string().max(255).default('').describe('Only this tenant'),
    prefix: z.string().max(255).default('').describe('Only subjects that begin with this text'),
  }),
  answers: pageOf(row),
  http: { method: 'GET', path: '/schemas' },
};

export const SCHEMA_SHOW: Question<SchemaVersionAsk, SchemaDetails> = {
  name: 'schema-show',
  summary: 'Shows one version of a subject',
  asks: z.strictObject({ ...key, version: version.describe('Version to show instead of the latest one') }),
  answers: row.extend({ schema: z.string(), references }),
  http: { method: 'GET', path: '/schemas/{subject}' },
};

export const SCHEMA_REGISTER: Question<SchemaAsk, Done & { readonly id: number; readonly version: number }> = {
  name: 'schema-register',
  summary: 'Registers a schema as the next version of a subject',
  asks: schemaAsk,
  answers: z.looseObject({ text: z.string(), id: z.int(), version: z.int() }),
  http: { method: 'POST', path: '/schemas/{subject}' },
};

export const SCHEMA_TEST: Question<SchemaAsk, { readonly isCompatible: boolean; readonly reasons: readonly string[] }> = {
  name: 'schema-test',
  summary: 'Tests whether a schema is compatible with a subject, without registering it',
  asks: schemaAsk,
  answers: z.looseObject({ isCompatible: z.boolean(), reasons: z.array(z.string()) }),
  http: { method: 'POST', path: '/schemas/{subject}/test' },
};

export const SCHEMA_CONFIGURE: Question<SchemaConfigureAsk, Done> = {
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
};

export const SCHEMA_DELETE: Question<SchemaVersionAsk & { readonly permanent: boolean }, Done> = {
  name: 'schema-delete',
  summary: 'Deletes a subject or one of its versions',
  asks: z.strictObject({
    ...key,
    version: version.describe('Delete only this version'),
    permanent: z.boolean().default(false).describe('Remove what was deleted before, so that its records can no longer be decoded'),
  }),
  answers: DONE,
  http: { method: 'DELETE', path: '/schemas/{subject}' },
};

import type { Question } from '../../../../admin/questions/question.js';
import {
  SCHEMA_CONFIGURE,
  SCHEMA_DELETE,
  SCHEMA_LIST,
  SCHEMA_REGISTER,
  SCHEMA_SHOW,
  SCHEMA_TEST,
  type SchemaRow,
  type SubjectKey,
} from '../../../../admin/questions/schemas.js';
import { BrokerError, type ErrorCode } from '../../../../base/errors.js';
import { LATEST, type Registry } from '../../../../schemas/registry/registry.js';
import { REGISTRY_CODES, RegistryError } from '../../../../schemas/registry/registry-error.js';
import type { SchemaBinding, SchemaVersion, TenantSchemas } from '../../../../schemas/tenant-schemas.js';
import { registryOf } from '../../schemas/node-registries.js';
import { type Answerer, answerer } from './answerer.js';
import { listOf } from './resource-answers.js';

const ERRORS: Readonly<Record<number, readonly [code: ErrorCode, cure: string]>> = {
  [REGISTRY_CODES.notFound]: ['RMQ-1023', '`robust-ctl schema list` shows the subjects'],
  [REGISTRY_CODES.subjectNotSoftDeleted]: ['RMQ-1031', 'Delete it without --permanent first'],
  [REGISTRY_CODES.versionNotSoftDeleted]: ['RMQ-1031', 'Delete it without --permanent first'],
  [REGISTRY_CODES.incompatible]: ['RMQ-1031', 'Change the schema, or choose another level with `robust-ctl schema configure`'],
  [REGISTRY_CODES.invalidSchema]: ['RMQ-1036', 'Correct the schema, its type or its references'],
  [REGISTRY_CODES.busy]: ['RMQ-1033', 'Try again in a few seconds'],
};

function registryAnswerer<A extends SubjectKey, R extends object>(
  question: Question<A, R>,
  answer: (registry: Registry, ask: A) => Promise<R>,
): Answerer {
  return answerer(question, async (node, ask) => {
    try {
      return await answer(registryOf(node, ask.tenant), ask);
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      const [code, cure] = ERRORS[error.errorCode] ?? ERRORS[error.status] ?? ['RMQ-1031', 'See docs/schemas.md'];
      throw new BrokerError(code, `(${error.message.replace(/\.$/, '')})`, { cure });
    }
  });
}

function rowOf(schemas: TenantSchemas, { subject, type, version, id }: SchemaVersion, bindings: readonly SchemaBinding[]): SchemaRow {
  return {
    tenant: schemas.tenant,
    subject,
    type,
    version,
    id,
    versions: schemas.versionsOf(subject).map((one) => one.version),
    compatibility: schemas.compatibility(subject),
    mode: schemas.mode(subject),
    streams: bindings.filter((binding) => binding.subject === subject).map(({ stream }) => stream),
  };
}

export const SCHEMA_ANSWERS: readonly Answerer[] = [
  answerer(SCHEMA_LIST, async (node, ask) => {
    const page = listOf(node, 'schema-subject', ask);
    const items = [...new Set(page.items.map(({ tenant }) => tenant))].flatMap((tenant) => {
      const { schemas } = registryOf(node, tenant);
      const bindings = schemas.bindings();
      const latest = page.items.filter((one) => one.tenant === tenant).flatMap(({ name }) => schemas.versionsOf(name).slice(-1));
      return latest.map((version) => rowOf(schemas, version, bindings));
    });
    return { ...page, items };
  }),
  registryAnswerer(SCHEMA_SHOW, async (registry, { subject, version = LATEST }) => {
    const found = registry.version(subject, version);
    const row = rowOf(registry.schemas, found, registry.schemas.bindings());
    return { ...row, references: found.references, schema: await registry.textOf(found) };
  }),
  registryAnswerer(SCHEMA_REGISTER, async (registry, { subject, type, schema: text, references, ...choices }) => {
    const candidate = { type, text, references, version: choices.version, maySkipVersions: true, isHistory: choices.isHistory };
    const registered = await registry.register(subject, candidate);
    const { id, version } = registered;
    const warning = await registry.layoutWarning(registered);
    const done = `the schema is version ${version} of subject "${subject}", with id ${id}`;
    return { id, version, text: warning === null ? done : `${done}. Warning: ${warning}` };
  }),
  registryAnswerer(SCHEMA_TEST, async (registry, { subject, type, schema: text, references }) => {
    const reasons = await registry.test(subject, { type, text, references }, null);
    return { isCompatible: reasons.length === 0, reasons };
  }),
  registryAnswerer(SCHEMA_CONFIGURE, async (registry, ask) => {
    const { subject, tenant } = ask;
    const { schemas } = registry;
    // The level cannot change while the mode is read-only.
    const order = schemas.mode(subject) === 'readonly' ? (['mode', 'compatibility'] as const) : (['compatibility', 'mode'] as const);
    for (const setting of order) {
      const word = ask[setting];
      if (word !== undefined) await registry.configure(subject, setting, word === 'inherit' ? '' : word);
    }
    const what = subject === '' ? `tenant "${tenant}"` : `subject "${subject}"`;
    return { text: `${what} has the compatibility ${schemas.compatibility(subject)} and the mode ${schemas.mode(subject)}` };
  }),
  registryAnswerer(SCHEMA_DELETE, async (registry, { subject, version = 0, permanent }) => {
    const versions = await registry.delete(subject, version, permanent);
    const what = `version${versions.length === 1 ? '' : 's'} ${versions.join(', ')} of subject "${subject}"`;
    return { text: permanent ? `permanently deleted ${what}` : `deleted ${what}; stored records can still be decoded` };
  }),
];

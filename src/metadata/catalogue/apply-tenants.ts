import { AMQP_KINDS } from './amqp-resources.js';
import { forgetVhost } from './apply-amqp.js';
import type { Command, CommandOutcome } from './commands.js';
import { type Edit, faultOfExpected, refuse } from './edit.js';
import { keyRange, TENANT_KINDS } from './keys.js';
import { COMMENT_LENGTH_MAX } from './limits.js';
import { type ResourceRecord, TENANT_DEFAULT } from './resources.js';
import { faultOfLength, faultOfName } from './syntax.js';

/** They name a tenant, and are not in it. */
const OPERATOR_KINDS = ['operator', 'api-token'] as const;

/** Kinds whose names users do not know. */
const NOUNS: Readonly<Record<string, string>> = {
  'acl-rule': 'access rule',
  'api-token': 'API token',
  'auto-subscription': 'auto-subscription',
  group: 'consumer group',
  'retained-settings': 'retained-message setting',
};

export function putTenant(edit: Edit, { value, expected }: Command<'put-tenant'>): CommandOutcome {
  const current = edit.tables.get('tenant', value);
  const fault =
    faultOfName('name', value.name) ??
    faultOfLength('comment', value.comment, COMMENT_LENGTH_MAX) ??
    faultOfExpected(current, expected) ??
    (current === null ? edit.faultOfCount('tenant', 1) : null);
  if (fault !== null) return fault;
  edit.put('tenant', value);
  return edit.accept();
}

export function deleteTenant(edit: Edit, { key, expected }: Command<'delete-tenant'>): CommandOutcome {
  const { tables } = edit;
  const current = tables.get('tenant', key);
  if (current === null) return refuse('not-found', `tenant "${key.name}" does not exist`);
  const fault = faultOfExpected(current, expected) ?? edit.faultOfCount('deleted-stream', systemStreamsOf(edit, key.name).length);
  if (fault !== null) return fault;
  if (key.name === TENANT_DEFAULT) return refuse('in-use', `the tenant "${TENANT_DEFAULT}" cannot be deleted`, current.revision);
  const content = contentOf(edit, key.name);
  if (content !== '') return refuse('in-use', `the tenant still has ${content}`, current.revision);
  return deleteWhole(edit, key.name);
}

export function clearTenant(edit: Edit, { key, expected }: Command<'clear-tenant'>): CommandOutcome {
  const { tables } = edit;
  const current = tables.get('tenant', key);
  if (current === null) return refuse('not-found', `tenant "${key.name}" does not exist`);
  const fault = faultOfExpected(current, expected) ?? edit.faultOfCount('deleted-stream', tables.countIn('stream', key.name));
  if (fault !== null) return fault;
  if (key.name === TENANT_DEFAULT) return refuse('in-use', `the tenant "${TENANT_DEFAULT}" cannot be deleted`, current.revision);
  return deleteWhole(edit, key.name);
}

/** The tenant, and whatever has its name. Numbers of its streams stay given out. */
function deleteWhole(edit: Edit, name: string): CommandOutcome {
  for (const { id } of edit.tables.between('stream', keyRange(name))) edit.put('deleted-stream', { id, deletedAtMs: edit.atMs });
  for (const kind of TENANT_KINDS) for (const record of edit.tables.between(kind, keyRange(name))) edit.delete(kind, record);
  for (const kind of OPERATOR_KINDS) for (const record of operatorsOf(edit, kind, name)) edit.delete(kind, record);
  forgetVhost(edit, name);
  edit.delete('tenant', { name });
  return edit.accept();
}

/** Operators and tokens of this tenant alone: one that came by its name later must not be theirs. */
function operatorsOf<K extends (typeof OPERATOR_KINDS)[number]>({ tables }: Edit, kind: K, tenant: string): readonly ResourceRecord<K>[] {
  return tables.capture(kind).filter((record) => record.tenant === tenant);
}

/** Streams that nobody asked for: every tenant has them, and they go with it. */
function systemStreamsOf({ tables }: Edit, tenant: string): readonly ResourceRecord<'stream'>[] {
  return [...tables.between('stream', keyRange(tenant))].filter(({ origin }) => origin === 'system');
}

/** Subjects without schemas only remember a number, and go with the tenant. So do its secrets and its settings as a vhost. */
function contentOf(edit: Edit, tenant: string): string {
  const without = { 'schema-subject': edit.tables.countIn('schema-subject', tenant), stream: systemStreamsOf(edit, tenant).length };
  const goWithIt: ReadonlyMap<string, number> = new Map([
    ...Object.entries(without),
    ...([...AMQP_KINDS, 'secret', 'schema-registration', 'schema-config'] as const).map(
      (kind) => [kind, edit.tables.countIn(kind, tenant)] as const,
    ),
  ]);
  const ofKinds = TENANT_KINDS.map((kind) => ({ kind, count: edit.tables.countIn(kind, tenant) - (goWithIt.get(kind) ?? 0) }));
  const parts = [...ofKinds, ...OPERATOR_KINDS.map((kind) => ({ kind, count: operatorsOf(edit, kind, tenant).length }))]
    .filter(({ count }) => count > 0)
    .map(({ kind, count }) => `${count} ${NOUNS[kind] ?? kind.replaceAll('-', ' ')}${count === 1 ? '' : 's'}`);
  return parts.join(', ').replace(/, (?=[^,]*$)/, ' and ');
}

import { createHash } from 'node:crypto';
import type { SecretReference, StateEntry, StateValues } from '../../../../admin/questions/state-forms.js';
import { includesSecretKey } from '../../../../base/secret-keys.js';
import { DEFAULT_TENANT } from '../../../../base/tenant-names.js';
import { NO_LIMIT } from '../../../../metadata/catalogue/amqp-resources.js';
import type { ConnectorValue, ResourceRecord } from '../../../../metadata/catalogue/resources.js';
import type { CatalogueReader } from '../../../../metadata/ports.js';
import { COMPATIBILITY_LEVELS, REGISTRY_MODES } from '../../../../schemas/ports.js';
import { isFromSettings } from '../../../serving/connectors/settings-origin.js';
import { registryOf } from '../../schemas/node-registries.js';
import type { AskedNode } from '../answers/answerer.js';
import { recordsOf, storedDefinition } from '../connectors/ground.js';

/* Turns the records of the catalogue into entries of a state file. The parameter `only` is a tenant, or empty for all tenants. */

/** Names the variable that stands for a secret. A hash keeps names apart that differ only in case or punctuation. */
function variableFor(noun: string, tenant: string, ...names: readonly string[]): { readonly env: string } {
  const parts = tenant === DEFAULT_TENANT ? names : [tenant, ...names];
  const isPlain = parts.every((part) => /^[a-z\d]+(?:-[a-z\d]+)*$/.test(part));
  const hash = isPlain ? '' : `_${createHash('sha256').update(parts.join('\0')).digest('hex').slice(0, 12)}`;
  return { env: `RMQ_${noun}_${parts.join('__').replace(/\W/g, '_')}${hash}`.toUpperCase() };
}

function schemaConfigOf(reader: CatalogueReader, tenant: string, name: string): StateValues['schemas'] {
  const config = reader.get('schema-config', { tenant, name });
  return {
    compatibility: COMPATIBILITY_LEVELS.find((level) => level === config?.compatibility) ?? 'inherit',
    mode: REGISTRY_MODES.find((mode) => mode === config?.mode) ?? 'inherit',
  };
}

export function tenantEntry(reader: CatalogueReader, { name: tenant, comment, quotas }: ResourceRecord<'tenant'>): StateEntry {
  const vhost = reader.get('vhost', { tenant });
  const schemas = schemaConfigOf(reader, tenant, '');
  const value = {
    comment,
    connections_max: quotas.connections,
    messages_per_second: quotas.messagesPerSecond,
    bytes_per_second: quotas.bytesPerSecond,
    sessions_max: quotas.sessions,
    subscriptions_max: quotas.subscriptions,
    retained_max: quotas.retained,
    storage_bytes_max: quotas.storageBytes,
    streams_max: quotas.streams,
    amqp_tags: vhost?.tags ?? [],
    amqp_connections_max: vhost?.connectionsMax ?? NO_LIMIT,
    queues_max: vhost?.queuesMax ?? NO_LIMIT,
    default_queue_type: vhost?.defaultQueueType ?? 'classic',
    guest_tags: reader.get('amqp-user', { tenant, name: '' })?.tags,
    schema_compatibility: schemas.compatibility,
    schema_mode: schemas.mode,
  };
  return { kind: 'tenants', tenant, name: tenant, value };
}

export function userEntry(reader: CatalogueReader, { tenant, name, ...user }: ResourceRecord<'user'>): StateEntry {
  const amqp = reader.get('amqp-user', { tenant, name });
  const value = {
    comment: user.comment,
    password: user.passwordHash === '' && user.scram.length === 0 ? undefined : variableFor('password', tenant, name),
    secret_key: includesSecretKey(user.scram),
    superuser: user.isSuperuser,
    roles: user.roles ?? [],
    amqp_tags: amqp?.tags ?? [],
    amqp_connections_max: amqp?.connectionsMax ?? NO_LIMIT,
    amqp_channels_max: amqp?.channelsMax ?? NO_LIMIT,
  };
  return { kind: 'users', tenant, name, value };
}

export function accessRuleEntry(rule: ResourceRecord<'acl-rule'>): StateEntry {
  const { tenant, name, order, permission, principal, actions, filter, qos, retain } = rule;
  const clients = principal.kind === 'any' ? {} : { [principal.kind]: principal.value };
  return { kind: 'access_rules', tenant, name, value: { order, permission, ...clients, actions, filter, qos, retain } };
}

export function* permissionEntries(permissions: readonly ResourceRecord<'permission'>[], only: string): Iterable<StateEntry> {
  for (const { tenant, user, vhostTenant, isGranted, configure, write, read, topics } of permissions) {
    if (only !== '' && vhostTenant !== only) continue;
    const value = {
      user,
      user_tenant: tenant === vhostTenant ? '' : tenant,
      anonymous: user === '',
      granted: isGranted,
      configure,
      write,
      read,
      topics: Object.fromEntries(topics.map(({ exchange, ...patterns }) => [exchange, patterns])),
    };
    yield { kind: 'permissions', tenant: vhostTenant, name: '', value };
  }
}

export function* connectorEntries(reader: CatalogueReader, only: string): Iterable<StateEntry> {
  for (const secret of recordsOf(reader, 'secret', only)) {
    const { tenant, name } = secret;
    const value = { value: variableFor('secret', tenant, name) };
    if (secret.owner === '') yield { kind: 'secrets', tenant, name, value, isFromSettings: secret.isFromSettings };
  }
  for (const rule of recordsOf(reader, 'rule', only))
    yield { kind: 'sql_rules', tenant: rule.tenant, name: rule.name, value: { sql: rule.sql }, isFromSettings: isFromSettings(rule) };
  for (const record of recordsOf(reader, 'connector', only))
    if (record.type === 'sink' || record.type === 'source') yield connectorEntry(reader, record);
}

function connectorEntry(reader: CatalogueReader, record: ConnectorValue): StateEntry {
  const { tenant, name, type } = record;
  const { url, options, secrets, isRestricted, filters, streams, sql, rule, fromMs, untilMs } = storedDefinition(record);
  const referenceTo = (key: string, secret: string): SecretReference =>
    reader.get('secret', { tenant, name: secret })?.owner === name ? variableFor(type, tenant, name, key) : { secret };
  const value = {
    url: 'url' in secrets ? '' : url,
    options,
    secrets: Object.fromEntries(Object.entries(secrets).map(([key, secret]) => [key, referenceTo(key, secret)])),
    paused: record.isEnabled ? undefined : true,
    restricted: isRestricted && tenant === DEFAULT_TENANT,
  };
  const entry = { tenant, name, isFromSettings: isFromSettings(record) };
  if (type === 'source') return { ...entry, kind: 'sources', value };
  // The start of a sink without an end is usually just the time of its creation.
  const from = fromMs === 0 ? 'earliest' : untilMs === null ? 'now' : new Date(fromMs).toISOString();
  const until = untilMs === null ? undefined : new Date(untilMs).toISOString();
  return { ...entry, kind: 'sinks', value: { ...value, filters, streams, sql, rule, from, until } };
}

export async function schemaEntries(node: AskedNode, tenant: string): Promise<StateEntry[]> {
  const records = [...recordsOf(node.catalogue, 'schema-subject', tenant), ...recordsOf(node.catalogue, 'schema-config', tenant)];
  const used = recordsOf(node.catalogue, 'schema-registration', tenant).flatMap(({ references }) => references);
  const referenced = new Set(used.flatMap(({ subject, version }) => [subject, `${subject}\0${version}`]));
  const entries: StateEntry[] = [];
  for (const name of new Set(records.map((record) => record.name))) {
    const registry = registryOf(node, tenant);
    const versions = registry.schemas.versionsOf(name);
    const config = schemaConfigOf(node.catalogue, tenant, name);
    if (name === '' || (versions.length === 0 && config.compatibility === 'inherit' && config.mode === 'inherit')) continue;
    entries.push({ kind: 'schemas', tenant, name, value: config, isReferenced: referenced.has(name) });
    for (const found of versions) {
      const { version, type, references } = found;
      const value = { type, references, schema: await registry.textOf(found) };
      entries.push({ kind: 'versions', tenant, name, version, value, isReferenced: referenced.has(`${name}\0${version}`) });
    }
  }
  return entries;
}

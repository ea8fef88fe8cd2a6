import { VHOST_PUT } from '../../../admin/questions/amqp-access.js';
import { AMQP_QUEUE_DECLARE, AMQP_QUEUE_DELETE } from '../../../admin/questions/amqp-queues.js';
import {
  AMQP_BINDING_ADD,
  AMQP_BINDING_REMOVE,
  AMQP_EXCHANGE_DECLARE,
  AMQP_EXCHANGE_DELETE,
  AMQP_POLICY_DELETE,
  AMQP_POLICY_PUT,
} from '../../../admin/questions/amqp-routing.js';
import { SINKS, SOURCES } from '../../../admin/questions/connectors.js';
import { ACL_RULES, USER_DELETE, USER_PUT } from '../../../admin/questions/mqtt-access.js';
import { TENANT_CLEAR, TENANTS } from '../../../admin/questions/mqtt-rules.js';
import type { Question } from '../../../admin/questions/question.js';
import { SCHEMA_CONFIGURE, SCHEMA_DELETE, SCHEMA_REGISTER } from '../../../admin/questions/schemas.js';
import { SECRET_DELETE, SECRET_SET } from '../../../admin/questions/secrets.js';
import { RULE_CREATE, RULE_DELETE, RULE_UPDATE } from '../../../admin/questions/sql-rules.js';
import { STATE_PERMISSION, STATE_TOPIC_CONFIGS, STATE_USER_TAGS } from '../../../admin/questions/state.js';
import { type EntryOf, isStreamSetting, type StateEntry, type StateValues } from '../../../admin/questions/state-forms.js';
import { STREAM_CHANGE, STREAM_CREATE, STREAM_DELETE } from '../../../admin/questions/streams.js';
import { vhostOfTenant } from '../../../base/vhost-names.js';
import type { Change } from './changes.js';
import { builtInSettingsOf, CATCH_ALL, type Fields, PRINCIPAL_FIELDS } from './entries.js';
import { shownField } from './file-text.js';

/* Translates one change into admin operations. */

/**
 * The order of an apply. What is used comes before its users, and deletions come late, so that an apply that stops halfway has lost as little
 * as possible. A new user gets its password only after its rules and permissions.
 */
export const PHASES = [
  'tenants',
  'users',
  'permissions',
  'access-rules',
  'passwords',
  'schema-settings',
  'schemas',
  'built-in-streams',
  'streams',
  'policies',
  'queues',
  'bindings',
  'connector-inputs',
  'connectors',
  'deletions',
  'schema-locks',
] as const;
type Phase = (typeof PHASES)[number];

export interface Request {
  readonly phase: Phase;
  readonly question: Question<object, object>;
  readonly fields: Fields;
}

/** The context that is needed to turn a change into requests. */
export interface Surroundings {
  isClosedTenant(tenant: string): boolean;
  isNewSubject(entry: StateEntry): boolean;
}

function request<Input>(phase: Phase, question: Question<object, object, string, Input>, fields: NoInfer<Input>): Request {
  return { phase, question, fields: fields as Fields };
}

export function writeRequests(change: Change, surroundings: Surroundings): Request[] {
  const { entry, action } = change;
  const { kind, tenant, name, value } = entry;
  switch (kind) {
    case 'tenants':
      return [...tenantRequests(change, value, surroundings.isClosedTenant(tenant))];
    case 'users':
      return [...userRequests(change, value)];
    case 'access_rules': {
      const { order, permission, actions, filter, qos, retain } = value;
      const field = PRINCIPAL_FIELDS.find((one) => value[one] !== undefined);
      const principal = field && { kind: field, value: value[field] };
      return [request('access-rules', ACL_RULES.put, { tenant, name, order, permission, principal, actions, filter, qos, retain })];
    }
    case 'permissions': {
      const topics = Object.entries(value.topics).map(([exchange, patterns]) => ({ exchange, ...patterns }));
      const permission = { isGranted: value.granted, configure: value.configure, write: value.write, read: value.read, topics };
      return [request('permissions', STATE_PERMISSION, { ...permissionKey(tenant, value), permission })];
    }
    case 'schemas':
      return schemaSettingRequests(tenant, name, value);
    case 'versions': {
      const isHistory = surroundings.isNewSubject(entry);
      return [request('schemas', SCHEMA_REGISTER, { tenant, subject: name, version: entry.version, isHistory, ...value })];
    }
    case 'streams':
      return [...streamRequests(change, value)];
    case 'exchanges': {
      const flags = { isDurable: value.durable, isAutoDelete: value.auto_delete, isInternal: value.internal };
      return [request('queues', AMQP_EXCHANGE_DECLARE, { tenant, name, type: value.type, ...flags, arguments: value.arguments })];
    }
    case 'queues': {
      const flags = { isDurable: value.durable, isAutoDelete: value.auto_delete };
      const table = { ...value.arguments, 'x-queue-type': value.type };
      return [request('queues', AMQP_QUEUE_DECLARE, { tenant, name, ...flags, arguments: table })];
    }
    case 'bindings':
      return [
        request('bindings', AMQP_BINDING_ADD, { tenant, ...endsOf(value), routingKey: value.routing_key, arguments: value.arguments }),
      ];
    case 'policies':
    case 'operator_policies': {
      const { apply_to: applyTo, ...policy } = value;
      return [request('policies', AMQP_POLICY_PUT, { tenant, name, isOperator: kind === 'operator_policies', applyTo, ...policy })];
    }
    case 'secrets':
      return [request('connector-inputs', SECRET_SET, { tenant, name, value: change.secrets.values.get('value') ?? '' })];
    case 'sql_rules':
      return [request('connector-inputs', action === 'create' ? RULE_CREATE : RULE_UPDATE, { tenant, name, sql: value.sql })];
    case 'sinks':
    case 'sources':
      return [...connectorRequests(change, entry)];
  }
}

export function deleteRequest({ kind, tenant, name, value, version, propertiesKey }: StateEntry): Request {
  switch (kind) {
    case 'tenants':
      return request('deletions', TENANT_CLEAR, { name });
    case 'users':
      return request('deletions', USER_DELETE, { tenant, name });
    case 'access_rules':
      return request('access-rules', ACL_RULES.delete, { tenant, name });
    case 'permissions':
      return request('deletions', STATE_PERMISSION, { ...permissionKey(tenant, value), permission: null });
    case 'schemas':
      return request('schema-settings', SCHEMA_CONFIGURE, { tenant, subject: name, compatibility: 'inherit', mode: 'inherit' });
    case 'versions':
      return request('deletions', SCHEMA_DELETE, { tenant, subject: name, version });
    case 'streams':
      return request('deletions', STREAM_DELETE, { tenant, name });
    case 'exchanges':
      return request('deletions', AMQP_EXCHANGE_DELETE, { tenant, name });
    case 'queues':
      return request('deletions', AMQP_QUEUE_DELETE, { tenant, name });
    case 'bindings':
      return request('deletions', AMQP_BINDING_REMOVE, { tenant, ...endsOf(value), propertiesKey });
    case 'policies':
    case 'operator_policies':
      return request('deletions', AMQP_POLICY_DELETE, { tenant, name, isOperator: kind === 'operator_policies' });
    case 'secrets':
      return request('deletions', SECRET_DELETE, { tenant, name });
    case 'sql_rules':
      return request('deletions', RULE_DELETE, { tenant, name });
    case 'sinks':
      return request('deletions', SINKS.delete, { tenant, name });
    case 'sources':
      return request('deletions', SOURCES.delete, { tenant, name });
  }
}

function permissionKey(vhostTenant: string, value: StateValues['permissions']): Record<'tenant' | 'user' | 'vhostTenant', string> {
  return { tenant: value.user_tenant || vhostTenant, user: value.user, vhostTenant };
}

function endsOf({ source, queue, exchange = '' }: StateValues['bindings']): {
  source: string;
  destination: string;
  destinationKind: 'queue' | 'exchange';
} {
  return { source, destination: queue ?? exchange, destinationKind: queue === undefined ? 'exchange' : 'queue' };
}

function* tenantRequests({ entry: { tenant }, fields }: Change, value: StateValues['tenants'], isClosed: boolean): Iterable<Request> {
  // This operation creates the tenant, and waits until it has its catch-all stream.
  yield request('tenants', VHOST_PUT, {
    name: vhostOfTenant(tenant),
    tags: value.amqp_tags,
    defaultQueueType: value.default_queue_type,
    connectionsMax: value.amqp_connections_max,
    queuesMax: value.queues_max,
    anonymous: isClosed ? 'deny-if-new' : null,
  });
  const quotas = {
    connections: value.connections_max,
    messagesPerSecond: value.messages_per_second,
    bytesPerSecond: value.bytes_per_second,
    sessions: value.sessions_max,
    subscriptions: value.subscriptions_max,
    retained: value.retained_max,
    storageBytes: value.storage_bytes_max,
    streams: value.streams_max,
  };
  yield request('tenants', TENANTS.put, { name: tenant, comment: value.comment, quotas });
  if (fields.includes('guest_tags')) yield request('users', STATE_USER_TAGS, { tenant, name: '', tags: value.guest_tags ?? [] });
  if (fields.some((field) => field.startsWith('schema_')))
    yield* schemaSettingRequests(tenant, '', { compatibility: value.schema_compatibility, mode: value.schema_mode });
}

function* userRequests({ entry: { tenant, name }, action, fields, secrets }: Change, value: StateValues['users']): Iterable<Request> {
  const when = action === 'create' ? 'create' : 'change';
  if (action === 'create' || fields.length > 0)
    yield request('users', USER_PUT, { tenant, name, when, comment: value.comment, isSuperuser: value.superuser, roles: value.roles });
  if (fields.some((field) => field.startsWith('amqp_'))) {
    const limits = { connectionsMax: value.amqp_connections_max, channelsMax: value.amqp_channels_max };
    yield request('users', STATE_USER_TAGS, { tenant, name, tags: value.amqp_tags, ...limits });
  }
  if (secrets.changed.size === 0 && !fields.includes('secret_key')) return;
  const password = value.password === undefined ? '' : (secrets.values.get('password') ?? null);
  yield request('passwords', USER_PUT, { tenant, name, when: 'change', password, hasSecretKey: value.secret_key });
}

/** A mode that forbids registrations is set after them. */
function schemaSettingRequests(tenant: string, subject: string, { compatibility, mode }: StateValues['schemas']): Request[] {
  const isLocked = mode === 'readonly' || mode === 'import';
  const opening = request('schema-settings', SCHEMA_CONFIGURE, { tenant, subject, compatibility, mode: isLocked ? 'readwrite' : mode });
  return isLocked ? [opening, request('schema-locks', SCHEMA_CONFIGURE, { tenant, subject, mode })] : [opening];
}

function* streamRequests({ entry, action, fields }: Change, value: StateValues['streams']): Iterable<Request> {
  const { tenant, name } = entry;
  // Binding a schema creates the stream for invalid messages unless it exists.
  const phase = builtInSettingsOf(name) === null ? 'streams' : 'built-in-streams';
  const sent = (action === 'create' ? Object.keys(value) : fields).filter((field) => field !== 'topic_configs');
  // Without a size, either of these would end the default size limit of `mqtt`, although the file wants that limit.
  if (name === CATCH_ALL && (sent.includes('retention_time') || sent.includes('tier'))) sent.push('retention_bytes');
  const settings = Object.fromEntries(sent.map((field) => [field, shownField(entry, field)]));
  if (action === 'create') yield request(phase, STREAM_CREATE, { tenant, name, ...settings });
  else if (sent.length > 0) yield request(phase, STREAM_CHANGE, { tenant, name, ...settings });
  // Unchanged configs that refine the stream's settings are sent too, so that the broker checks them against the new settings.
  if (fields.includes('topic_configs') || Object.keys(value.topic_configs).some(isStreamSetting))
    yield request(phase, STATE_TOPIC_CONFIGS, { tenant, stream: name, configs: value.topic_configs });
}

function* connectorRequests({ before, fields, secrets }: Change, entry: EntryOf<'sinks'> | EntryOf<'sources'>): Iterable<Request> {
  const { kind, tenant, name, value } = entry;
  const questions = kind === 'sinks' ? SINKS : SOURCES;
  const old = before?.kind === 'sinks' || before?.kind === 'sources' ? before.value : null;
  const { url: secretUrl, ...secretOptions } = Object.fromEntries(secrets.values);
  const named = [...secrets.references].flatMap(([key, reference]) => ('secret' in reference ? [[key, reference.secret]] : []));
  const removed = [...secrets.changed].filter((key) => !secrets.references.has(key));
  const nulls = (keys: readonly string[]): Record<string, null> => Object.fromEntries(keys.map((key) => [key, null]));
  const definition = {
    tenant,
    name,
    url: secretUrl ?? value.url,
    isUrlSecret: secretUrl !== undefined,
    isConfined: value.restricted,
    options: { ...nulls(Object.keys(old?.options ?? {})), ...value.options, ...secretOptions },
    secrets: { ...nulls(removed), ...Object.fromEntries(named) },
    shouldTest: false,
    ...(kind === 'sinks' && {
      filters: value.filters,
      streams: value.streams,
      sql: value.sql,
      rule: value.rule,
      until: value.until ?? 'never',
    }),
  };
  if (old === null) {
    yield request('connectors', questions.create, { ...definition, isPaused: value.paused, ...(kind === 'sinks' && { from: value.from }) });
    return;
  }
  if (value.paused && !old.paused) yield request('connectors', questions.pause, { tenant, name });
  if (secrets.changed.size > 0 || fields.some((field) => field !== 'paused')) yield request('connectors', questions.update, definition);
  if (old.paused && !value.paused) yield request('connectors', questions.resume, { tenant, name });
}

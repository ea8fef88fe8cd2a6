import { QUEUE_TYPES } from '../../../admin/questions/amqp-access.js';
import type { StateEntry, StateValues } from '../../../admin/questions/state-forms.js';
import { formatConnectorUrl, isOwnUrl, parseConnectorUrl } from '../../../base/connector-url.js';
import { defaultSizeLimitOf, SIZE_LIMIT_DEFAULT } from '../../../base/size-limit.js';
import { SCHEMA_ACTION_DEFAULT } from '../../../base/stream-intake.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { areEqual, isList, PRINCIPAL_FIELDS, usualQueueType } from './entries.js';

/* An entry of a file must equal what the broker reports after it was applied. Otherwise every apply would change it again. */

function withFields<Entry extends StateEntry>(entry: Entry, fields: Partial<Entry['value']>): Entry {
  return { ...entry, value: { ...entry.value, ...fields } };
}

/** Spells an entry as the broker stores it. */
export function normalized(entry: StateEntry, tenant: StateValues['tenants']): StateEntry {
  switch (entry.kind) {
    case 'users':
      return withFields(entry, { roles: [...new Set(entry.value.roles)].sort() });
    case 'permissions':
      return entry.value.user_tenant === entry.tenant ? withFields(entry, { user_tenant: '' }) : entry;
    case 'streams': {
      const { retention_bytes: bytes, storage } = entry.value;
      return withFields(withUsualSchemaAction(entry), {
        retention_bytes: bytes ?? (entry.hasDefaultSize ? SIZE_LIMIT_DEFAULT : defaultSizeLimitOf(storage)),
      });
    }
    case 'queues': {
      const { 'x-queue-type': argument, ...others } = entry.value.arguments;
      const type = entry.value.type ?? QUEUE_TYPES.find((known) => known === argument) ?? usualQueueType(entry.value, tenant);
      return withFields(entry, argument === type ? { type, arguments: others } : { type });
    }
    case 'sinks':
      return withFields(entry, { url: normalUrl(entry.value.url), until: entry.value.until && new Date(entry.value.until).toISOString() });
    case 'sources':
      return withFields(entry, { url: normalUrl(entry.value.url) });
    default:
      return entry;
  }
}

/** Before 0.12, servers and files say `divert` of a stream that has no schema, because that was the default. */
export function withUsualSchemaAction<Entry extends StateEntry>(entry: Entry): Entry {
  const isUnused = entry.kind === 'streams' && entry.value.schema_subject === '' && entry.value.schema_action === 'divert';
  return isUnused ? { ...entry, value: { ...entry.value, schema_action: SCHEMA_ACTION_DEFAULT } } : entry;
}

function normalUrl(given: string): string {
  const text = given.trim();
  const url = isOwnUrl(text) ? null : parseConnectorUrl(text);
  return url === null ? text : formatConnectorUrl(url);
}

/** Takes over from the broker's entry what the file leaves open, or only spells differently. */
export function completed(entry: StateEntry, current: StateEntry | undefined): StateEntry {
  if (entry.kind === 'tenants' && current?.kind === 'tenants')
    return withFields(entry, { guest_tags: entry.value.guest_tags ?? current.value.guest_tags });
  // A built-in stream is sized for its machine, so a file can only ask for more partitions than that.
  if (entry.kind === 'streams' && current?.fitted !== undefined)
    return withFields(entry, {
      partitions: Math.max(entry.value.partitions, current.fitted.partitions),
      retention_bytes: entry.hasDefaultSize ? current.fitted.retention_bytes : entry.value.retention_bytes,
    });
  if (entry.kind === 'versions' && current?.kind === 'versions' && isSameSchema(entry.value.schema, current.value.schema))
    return withFields(entry, { schema: current.value.schema });
  if ((entry.kind !== 'sinks' && entry.kind !== 'sources') || (current?.kind !== 'sinks' && current?.kind !== 'sources')) return entry;
  return withFields(entry, {
    paused: (entry.value.paused ?? current.value.paused) || undefined,
    restricted: current.value.restricted || (entry.value.restricted && entry.tenant === DEFAULT_TENANT),
    ...(current.kind === 'sinks' && { from: current.value.from }),
  });
}

/** Editors and formatters change white space, and Protobuf texts are not JSON. */
function isSameSchema(left: string, right: string): boolean {
  try {
    return areEqual(JSON.parse(left), JSON.parse(right));
  } catch {
    const linesOf = (text: string): string[] => text.split('\n').flatMap((line) => line.trim() || []);
    return areEqual(linesOf(left), linesOf(right));
  }
}

interface Fault {
  readonly field: string;
  readonly text: string;
}

/** Finds fields that contradict each other. */
export function faultOfEntry({ kind, name, value }: StateEntry): Fault | null {
  const unless = (isValid: boolean, field: string, text: string): Fault | null => (isValid ? null : { field, text });
  if (name === '' && !isList(kind)) return { field: '', text: 'the name is empty' };
  switch (kind) {
    case 'users':
      return unless(!value.secret_key || value.password !== undefined, 'secret_key', 'a secret key needs a password');
    case 'access_rules': {
      const given = PRINCIPAL_FIELDS.filter((field) => value[field] !== undefined);
      return unless(given.length < 2, given[1], 'give only one of user, role, client and address');
    }
    case 'permissions':
      return unless(value.anonymous === (value.user === ''), 'user', 'give either a user or "anonymous: true"');
    case 'streams': {
      const isUnused = value.schema_subject === '' && (value.schema_message !== '' || value.schema_action !== SCHEMA_ACTION_DEFAULT);
      return unless(!isUnused, 'schema_action', 'schema_action and schema_message need a schema_subject');
    }
    case 'queues':
      return unless(!('x-queue-type' in value.arguments), 'arguments', 'x-queue-type must be classic, quorum or stream, and equal type');
    case 'bindings':
      return unless((value.queue === undefined) !== (value.exchange === undefined), 'queue', 'give either a queue or an exchange');
    case 'sinks':
    case 'sources':
      return (
        unless((value.url === '') === 'url' in value.secrets, 'url', 'give either url or secrets.url') ??
        unless(!parseConnectorUrl(value.url)?.password, 'url', 'the URL contains a password; put a reference in secrets.password instead')
      );
    default:
      return null;
  }
}

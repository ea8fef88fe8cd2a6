import type { CatalogueCommand, StoredClientQuota } from '../../../metadata/ports.js';
import type { Client } from '../client.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { ALTER_CLIENT_QUOTAS, DESCRIBE_CLIENT_QUOTAS } from '../messages/quotas.js';
import { isSuperuser, nameOf } from '../rights.js';
import { type KafkaContext, type Route, route } from '../route.js';
import type { RequestOf } from '../wire/api.js';

/*
  Quotas of users and client identifiers, as admin clients see and change them (KIP-546). They hold for clients of all protocols. Limits of the settings
  hold beside them, and are not shown here.
*/

/** Kafka's names of what quotas are about, and of the quotas, with ours. */
const ENTITIES: ReadonlyMap<string, 'user' | 'client'> = new Map([
  ['user', 'user'],
  ['client-id', 'client'],
]);
const RATES: ReadonlyMap<string, 'bytesPerSecond' | 'bytesOutPerSecond'> = new Map([
  ['producer_byte_rate', 'bytesPerSecond'],
  ['consumer_byte_rate', 'bytesOutPerSecond'],
]);
/** As Kafka's match types. */
const EXACT = 0;
const BY_DEFAULT = 1;
const QUOTAS_MAX = 1_000_000;
const EACH = '*';

const NOT_ALLOWED = 'only superusers can describe and change quotas';

type Component = RequestOf<typeof DESCRIBE_CLIENT_QUOTAS>['components'][number];
type Entry = RequestOf<typeof ALTER_CLIENT_QUOTAS>['entries'][number];
type Key = Pick<StoredClientQuota, 'tenant' | 'user' | 'client'>;

export const describeQuotasRoute: Route = route(DESCRIBE_CLIENT_QUOTAS, ({ components, strict }, { kafka, client, answer }) => {
  const refuse = (errorCode: ErrorCode, errorMessage: string): void =>
    answer({ throttleTimeMs: 0, errorCode, errorMessage, entries: null });
  if (!isSuperuser(client)) return refuse(ERROR.clusterAuthorizationFailed, NOT_ALLOWED);
  if (new Set(components.map(({ entityType }) => entityType)).size < components.length)
    return refuse(ERROR.invalidRequest, 'duplicate entity type');
  const all = kafka.catalogue.reader.list('client-quota', { tenant: client.tenantName, limit: QUOTAS_MAX });
  const named = components.map(({ entityType }) => ENTITIES.get(entityType));
  const isWanted = (quota: StoredClientQuota): boolean =>
    components.every((component) => matches(quota, component)) &&
    (!strict || (['user', 'client'] as const).every((part) => quota[part] === '' || named.includes(part)));
  answer({ throttleTimeMs: 0, errorCode: ERROR.none, errorMessage: null, entries: all.filter(isWanted).map(entryOf) });
});

/** Of other kinds, such as `ip`, there are no quotas. */
function matches(quota: StoredClientQuota, { entityType, matchType, match }: Component): boolean {
  const part = ENTITIES.get(entityType);
  if (part === undefined || quota[part] === '') return false;
  if (matchType === EXACT) return quota[part] === `=${match}`;
  return matchType !== BY_DEFAULT || quota[part] === EACH;
}

function entryOf(quota: StoredClientQuota) {
  const entity = [...ENTITIES].flatMap(([entityType, part]) =>
    quota[part] === '' ? [] : [{ entityType, entityName: quota[part] === EACH ? null : quota[part].slice(1) }],
  );
  const values = [...RATES].flatMap(([key, field]) => (quota[field] === 0 ? [] : [{ key, value: quota[field] }]));
  return { entity, values };
}

export const alterQuotasRoute: Route = route(ALTER_CLIENT_QUOTAS, ({ entries, validateOnly }, { kafka, client, answer }) => {
  const planned = entries.map((entry) => (isSuperuser(client) ? commandFor(kafka, client, entry) : NOT_ALLOWED));
  const commands = planned.filter((each) => typeof each === 'object' && each !== null);
  const reply = (faults: readonly (string | null)[]): void => {
    const left = [...faults];
    const answers = planned.map((each, at) => {
      const errorMessage = typeof each === 'string' ? each : each === null ? null : (left.shift() ?? null);
      const errorCode = errorMessage === null ? ERROR.none : each === NOT_ALLOWED ? ERROR.clusterAuthorizationFailed : ERROR.invalidRequest;
      return { errorCode, errorMessage, entity: entries[at].entity };
    });
    answer({ throttleTimeMs: 0, entries: answers });
  };
  if (validateOnly || commands.length === 0) reply([]);
  else kafka.catalogue.change(commands, nameOf(client), reply);
});

/** Null: it is so already. A sentence: why it cannot be. */
function commandFor({ catalogue }: KafkaContext, { tenantName: tenant }: Client, { entity, ops }: Entry): CatalogueCommand | string | null {
  const key = keyOf(tenant, entity);
  if (typeof key === 'string') return key;
  const known = catalogue.reader.get('client-quota', key);
  const rates = { bytesPerSecond: known?.bytesPerSecond ?? 0, bytesOutPerSecond: known?.bytesOutPerSecond ?? 0 };
  for (const { key: name, value, remove } of ops) {
    const field = RATES.get(name);
    if (field === undefined) return `${name} is not supported; the supported quotas are ${[...RATES.keys()].join(' and ')}`;
    if (!remove && !(Number.isSafeInteger(value) && value > 0)) return `${name} cannot be ${value}`;
    rates[field] = remove ? 0 : value;
  }
  const expected = known?.revision ?? 0;
  if (rates.bytesPerSecond > 0 || rates.bytesOutPerSecond > 0) return { kind: 'put-client-quota', value: { ...key, ...rates }, expected };
  return known === null ? null : { kind: 'delete-client-quota', key, expected };
}

function keyOf(tenant: string, entity: Entry['entity']): Key | string {
  const parts = { user: '', client: '' };
  for (const { entityType, entityName } of entity) {
    const part = ENTITIES.get(entityType);
    if (part === undefined) return `quotas for ${entityType} are not supported; limits per address are set in mqtt.limits.address`;
    if (parts[part] !== '') return `duplicate entity type ${entityType}`;
    parts[part] = entityName === null ? EACH : `=${entityName}`;
  }
  return parts.user === '' && parts.client === '' ? 'the entity must have a user or a client-id' : { tenant, ...parts };
}

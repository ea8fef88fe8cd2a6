import type { EntryKey, StateEntry, StateKind, StateValues } from '../../../admin/questions/state-forms.js';
import { INVALID_PREFIX } from '../../../base/stream-intake.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';

/* The identity, names and equality of entries. */

export const FILE_VERSION = 1;
export const CATCH_ALL = 'mqtt';

/** In the order of the file's sections. */
const NOUNS: Readonly<Record<StateKind, string>> = {
  tenants: 'tenant',
  users: 'user',
  access_rules: 'access rule',
  permissions: 'permission',
  schemas: 'schema subject',
  versions: 'schema',
  streams: 'stream',
  exchanges: 'exchange',
  queues: 'queue',
  bindings: 'binding',
  policies: 'policy',
  operator_policies: 'operator policy',
  secrets: 'secret',
  sql_rules: 'SQL rule',
  sinks: 'sink',
  sources: 'source',
};
export const KINDS = Object.keys(NOUNS) as readonly StateKind[];
export const PRINCIPAL_FIELDS = ['user', 'role', 'client', 'address'] as const;

export type Fields = Readonly<Record<string, unknown>>;

export function isMapping(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

/** Whether the section is a list, because its entries have no names. */
export function isList(kind: StateKind): boolean {
  return kind === 'bindings' || kind === 'permissions';
}

/** Compares by code units, so that the order does not depend on the locale. */
export function compareText(left: string, right: string): number {
  return left < right ? -1 : Number(left > right);
}

export function withSortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedKeys);
  if (!isMapping(value)) return value;
  const keys = Object.keys(value).sort();
  return Object.fromEntries(keys.map((key) => [key, withSortedKeys(value[key])]));
}

export function areEqual(left: unknown, right: unknown): boolean {
  return left === right || JSON.stringify(withSortedKeys(left)) === JSON.stringify(withSortedKeys(right));
}

/** Keys sort in the order of the file. */
export function keyOfName({ kind, tenant, name, version = 0 }: EntryKey): string {
  return [tenant, KINDS.indexOf(kind).toString(36), name, String(version).padStart(10, '0')].join('\0');
}

export function keyOf(entry: StateEntry): string {
  if (entry.kind === 'permissions') return keyOfName({ ...entry, name: `${entry.value.user_tenant}\0${entry.value.user}` });
  if (entry.kind !== 'bindings') return keyOfName(entry);
  const { source, queue, exchange, routing_key, arguments: table } = entry.value;
  return keyOfName({ ...entry, name: JSON.stringify([source, queue, exchange, routing_key, withSortedKeys(table)]) });
}

export function byKey(entries: readonly StateEntry[]): Map<string, StateEntry> {
  return new Map(entries.map((entry) => [keyOf(entry), entry] as const).sort(([left], [right]) => compareText(left, right)));
}

export function titleOf(entry: StateEntry): string {
  const place = entry.kind === 'tenants' || entry.tenant === DEFAULT_TENANT ? '' : ` in tenant "${entry.tenant}"`;
  if (entry.kind === 'bindings') {
    const { source, queue, exchange, routing_key } = entry.value;
    return `binding from "${source}" to "${queue ?? exchange}" with key "${routing_key}"${place}`;
  }
  if (entry.kind === 'permissions') {
    const { anonymous, user, user_tenant } = entry.value;
    return `permission of ${anonymous ? 'anonymous clients' : `user "${user_tenant && `${user_tenant}@`}${user}"`}${place}`;
  }
  return `${NOUNS[entry.kind]} "${entry.name}"${entry.version === undefined ? '' : ` version ${entry.version}`}${place}`;
}

/** The settings with which the broker creates a stream of this name by itself, or null. They are that stream's defaults. */
export function builtInSettingsOf(name: string): Fields | null {
  if (name === CATCH_ALL) return { qos0: false, tombstone_time: '0s' };
  if (name === 'mqtt.retained') return { qos0: false, compact: true, retention_time: '0s' };
  return name.startsWith(INVALID_PREFIX) ? { partitions: 1 } : null;
}

/** Streams that appear when a delivery fails. */
export function isRunTimeStream(name: string): boolean {
  return /^(?:dead-letters|rocketmq\.retry|rocketmq\.dlq)\./.test(name);
}

export function usualQueueType(queue: StateValues['queues'], tenant: StateValues['tenants']): StateValues['queues']['type'] {
  return queue.durable && !queue.auto_delete ? tenant.default_queue_type : 'classic';
}

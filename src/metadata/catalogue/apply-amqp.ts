import type { AmqpUserValue, PermissionValue, VhostValue } from './amqp-resources.js';
import type { Refused } from './commands.js';
import { type Edit, refuse } from './edit.js';
import { keyRange } from './keys.js';
import { NAME_LENGTH_MAX, PATTERN_LENGTH_MAX, TAGS_MAX, TOPIC_PERMISSIONS_MAX } from './limits.js';
import type { KeyByKind } from './resources.js';
import { faultOfLength, faultOfName } from './syntax.js';

/* Vhost settings, tags and permissions. They exist only while their user and tenant do, so that a later namesake inherits nothing. */

export function faultOfVhost(edit: Edit, { tenant, tags }: VhostValue): Refused | null {
  return edit.faultOfTenant(tenant) ?? faultOfTags(tags);
}

export function faultOfAmqpUser(edit: Edit, { tenant, name, tags }: AmqpUserValue): Refused | null {
  return (name === '' ? edit.faultOfTenant(tenant) : faultOfUser(edit, tenant, name)) ?? faultOfTags(tags);
}

export function faultOfPermission(edit: Edit, value: PermissionValue): Refused | null {
  const { tenant, user, vhostTenant, topics } = value;
  if (user === '' && tenant !== vhostTenant) return refuse('invalid', 'anonymous clients have permissions only in their own tenant');
  if (topics.length > TOPIC_PERMISSIONS_MAX) return refuse('limit', `topics: has ${topics.length}; the limit is ${TOPIC_PERMISSIONS_MAX}`);
  if (new Set(topics.map(({ exchange }) => exchange)).size < topics.length) return refuse('invalid', 'topics: names an exchange twice');
  return firstFault([
    edit.faultOfTenant(vhostTenant),
    user === '' ? null : faultOfUser(edit, tenant, user),
    ...topics.map(({ exchange }) => faultOfLength('exchange', exchange, NAME_LENGTH_MAX)),
    ...patternsOf(value).map((pattern) => faultOfLength('pattern', pattern, PATTERN_LENGTH_MAX)),
  ]);
}

export function patternsOf({ configure, write, read, topics }: PermissionValue): readonly string[] {
  return [configure, write, read, ...topics.flatMap((topic) => [topic.write, topic.read])];
}

/** Deletes the tags, limits and permissions of a user who is being deleted. */
export function forgetUser(edit: Edit, { tenant, name }: KeyByKind['user']): void {
  if (edit.tables.get('amqp-user', { tenant, name }) !== null) edit.delete('amqp-user', { tenant, name });
  for (const permission of edit.tables.between('permission', keyRange(tenant, name))) edit.delete('permission', permission);
}

/** Deletes the permissions that users of other tenants have in a tenant that is being deleted. */
export function forgetVhost(edit: Edit, tenant: string): void {
  for (const permission of edit.tables.capture('permission')) if (permission.vhostTenant === tenant) edit.delete('permission', permission);
}

function faultOfUser(edit: Edit, tenant: string, name: string): Refused | null {
  return edit.tables.get('user', { tenant, name }) === null ? refuse('not-found', `user "${name}" does not exist`) : null;
}

function faultOfTags(tags: readonly string[]): Refused | null {
  if (tags.length > TAGS_MAX) return refuse('limit', `tags: has ${tags.length}; the limit is ${TAGS_MAX}`);
  return firstFault(tags.map((tag) => faultOfName('tag', tag)));
}

function firstFault(faults: readonly (Refused | null)[]): Refused | null {
  return faults.find((fault) => fault !== null) ?? null;
}

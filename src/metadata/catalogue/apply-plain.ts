import { ACCESS_ACTIONS, thingOf } from '../../base/access-actions.js';
import { USER_ROLES_MAX } from '../../base/client-roles.js';
import { storedLengthMax } from '../../base/encrypted-text.js';
import { storedSecretKeyOf } from '../../base/secret-keys.js';
import { faultOfAmqpUser, faultOfPermission, faultOfVhost } from './apply-amqp.js';
import type { Command, CommandOutcome, Expected, PlainKind, Refused } from './commands.js';
import { type Edit, faultOfExpected, refuse } from './edit.js';
import { keyText } from './keys.js';
import {
  COMMENT_LENGTH_MAX,
  FILTER_LENGTH_MAX,
  NAME_LENGTH_MAX,
  PASSWORD_HASH_LENGTH_MAX,
  PATTERN_LENGTH_MAX,
  SCRAM_KEYS_MAX,
  SECRET_LENGTH_MAX,
  SQL_LENGTH_MAX,
} from './limits.js';
import type { AclRuleValue, KeyByKind, Principal, ValueByKind } from './resources.js';
import { faultOfControls, faultOfFilter, faultOfJson, faultOfLength, faultOfName, faultOfNetwork, faultOfRange } from './syntax.js';

/* Resources that stand alone: they are put and deleted as they are, if their fields are well and their tenant is there. */

const QOS_MAX = 2;
const TOKEN_HASH = /^[0-9a-f]{64}$/;

type Check<K extends PlainKind> = (edit: Edit, value: ValueByKind[K]) => Refused | null;

const CHECKS: { readonly [K in PlainKind]: Check<K> } = {
  user: (edit, value) =>
    edit.faultOfTenant(value.tenant) ??
    faultOfName('name', value.name) ??
    faultOfLength('passwordHash', value.passwordHash, PASSWORD_HASH_LENGTH_MAX) ??
    faultOfLength('comment', value.comment, COMMENT_LENGTH_MAX) ??
    faultOfScram(value.scram) ??
    faultOfLength('oldPassword', value.oldPassword?.passwordHash ?? '', PASSWORD_HASH_LENGTH_MAX) ??
    faultOfScram(value.oldPassword?.scram ?? []) ??
    faultOfRoles(value.roles ?? []),
  'acl-rule': (edit, value) => edit.faultOfTenant(value.tenant) ?? faultOfAclRule(value),
  ban: (edit, value) =>
    edit.faultOfTenant(value.tenant) ??
    faultOfName('value', value.value) ??
    (value.kind === 'address' ? faultOfNetwork('value', value.value) : null) ??
    faultOfLength('reason', value.reason, COMMENT_LENGTH_MAX) ??
    faultOfLength('by', value.by, NAME_LENGTH_MAX),
  'retained-settings': (edit, value) => edit.faultOfTenant(value.tenant),
  'auto-subscription': (edit, value) =>
    edit.faultOfTenant(value.tenant) ??
    faultOfName('name', value.name) ??
    faultOfFilter('filter', value.filter) ??
    faultOfRange('qos', value.qos, 0, QOS_MAX) ??
    faultOfRange('retainHandling', value.retainHandling, 0, 2),
  'topic-rewrite': (edit, value) =>
    edit.faultOfTenant(value.tenant) ??
    faultOfName('name', value.name) ??
    faultOfFilter('filter', value.filter) ??
    faultOfLength('pattern', value.pattern, PATTERN_LENGTH_MAX) ??
    (value.target.length === 0 ? refuse('invalid', 'target is empty') : faultOfLength('target', value.target, PATTERN_LENGTH_MAX)) ??
    faultOfControls('target', value.target),
  connector: (edit, value) =>
    edit.faultOfTenant(value.tenant) ??
    faultOfName('name', value.name) ??
    faultOfName('type', value.type) ??
    faultOfJson('settings', value.settings),
  rule: (edit, value) =>
    edit.faultOfTenant(value.tenant) ??
    faultOfName('name', value.name) ??
    faultOfLength('sql', value.sql, SQL_LENGTH_MAX) ??
    faultOfJson('actions', value.actions),
  secret: (edit, value) =>
    edit.faultOfTenant(value.tenant) ??
    faultOfName('name', value.name) ??
    (value.value === ''
      ? refuse('invalid', 'value is empty')
      : faultOfLength('value', value.value, storedLengthMax(value.value, SECRET_LENGTH_MAX))) ??
    faultOfLength('endpoint', value.endpoint, PATTERN_LENGTH_MAX) ??
    faultOfLength('owner', value.owner, NAME_LENGTH_MAX),
  'client-quota': (edit, value) =>
    edit.faultOfTenant(value.tenant) ??
    faultOfQuotaPart('user', value.user) ??
    faultOfQuotaPart('client', value.client) ??
    (value.user === '' && value.client === '' ? refuse('invalid', 'user, client: both are empty') : null),
  operator: (edit, value) =>
    (value.tenant === '' ? null : edit.faultOfTenant(value.tenant)) ??
    faultOfName('name', value.name) ??
    faultOfLength('passwordHash', value.passwordHash, PASSWORD_HASH_LENGTH_MAX) ??
    faultOfLength('comment', value.comment, COMMENT_LENGTH_MAX),
  'api-token': (edit, value) =>
    (value.tenant === '' ? null : edit.faultOfTenant(value.tenant)) ??
    faultOfName('name', value.name) ??
    (TOKEN_HASH.test(value.hash) ? null : refuse('invalid', 'hash is not a hexadecimal SHA-256')) ??
    faultOfLength('comment', value.comment, COMMENT_LENGTH_MAX),
  vhost: faultOfVhost,
  'amqp-user': faultOfAmqpUser,
  permission: faultOfPermission,
  setting: (edit, value) => faultOfScope(edit, value.scope) ?? faultOfName('key', value.key) ?? faultOfJson('value', value.value),
};

export function putPlain<K extends PlainKind>(edit: Edit, kind: K, value: ValueByKind[K], expected: Expected): CommandOutcome {
  const fault = faultOfPut(edit, kind, value, expected);
  if (fault !== null) return fault;
  edit.put(kind, value);
  return edit.accept();
}

function faultOfPut<K extends PlainKind>(edit: Edit, kind: K, value: ValueByKind[K], expected: Expected): Refused | null {
  const current = edit.tables.get(kind, value);
  return CHECKS[kind](edit, value) ?? faultOfExpected(current, expected) ?? (current === null ? edit.faultOfCount(kind, 1) : null);
}

export function putAccess(edit: Edit, { rules, user, expected }: Command<'put-access'>): CommandOutcome {
  const keys = rules.map((rule) => keyText('acl-rule', rule));
  const fault =
    (user === undefined ? null : faultOfPut(edit, 'user', user, expected)) ??
    (rules.length === 0 ? refuse('invalid', 'rules: must not be empty') : null) ??
    faultOfSet('rules', keys) ??
    edit.faultOfCount('acl-rule', rules.length);
  if (fault !== null) return fault;
  for (const rule of rules) {
    const refused = faultOfPut(edit, 'acl-rule', rule, 0);
    if (refused !== null) return { ...refused, detail: `rule "${rule.name}": ${refused.detail}` };
  }
  if (user !== undefined) edit.put('user', user);
  for (const rule of rules) edit.put('acl-rule', rule);
  return edit.accept();
}

export function putClosingRule(edit: Edit, { value }: Command<'put-closing-rule'>): CommandOutcome {
  const { tables } = edit;
  if (tables.access.hasRuleAbout(value.tenant, thingOf(value.actions), '')) return edit.acceptUnchanged();
  let { name } = value;
  for (let number = 2; tables.get('acl-rule', { tenant: value.tenant, name }) !== null; number += 1) name = `${value.name}-${number}`;
  return putPlain(edit, 'acl-rule', { ...value, name }, 0);
}

/** @param deleteDependents deletes the records that must not outlive this one. */
export function deletePlain<K extends PlainKind>(
  edit: Edit,
  kind: K,
  key: KeyByKind[K],
  expected: Expected,
  deleteDependents?: (edit: Edit, key: KeyByKind[K]) => void,
): CommandOutcome {
  const current = edit.tables.get(kind, key);
  if (current === null) return refuse('not-found', 'does not exist');
  const fault = faultOfExpected(current, expected);
  if (fault !== null) return fault;
  deleteDependents?.(edit, key);
  edit.delete(kind, key);
  return edit.accept();
}

/** Checks the fields of an access rule, apart from its tenant. */
export function faultOfAclRule(value: AclRuleValue): Refused | null {
  return (
    faultOfName('name', value.name) ??
    faultOfPrincipal(value.principal) ??
    faultOfActions(value) ??
    faultOfSet('qos', value.qos) ??
    faultOfQos(value.qos)
  );
}

function faultOfScope(edit: Edit, scope: number): Refused | null {
  if (scope === 0) return null;
  const node = edit.tables.get('node', { id: scope });
  return node === null || node.state === 'removed' ? refuse('not-found', `node ${scope} does not exist`) : null;
}

/** Whom a quota is about: `=name`, `*` or nothing. */
function faultOfQuotaPart(field: string, text: string): Refused | null {
  if (text === '' || text === '*') return null;
  return text.startsWith('=')
    ? faultOfName(field, text.slice(1))
    : refuse('invalid', `${field} must be "=" followed by a name, "*" or empty`);
}

function faultOfPrincipal({ kind, value }: Principal): Refused | null {
  if (kind === 'any') return value === '' ? null : refuse('invalid', 'principal: "any" takes no value');
  return faultOfName('principal', value) ?? (kind === 'address' ? faultOfNetwork('principal', value) : null);
}

/** What is allowed, and of what. */
function faultOfActions({ actions, filter, qos, retain }: AclRuleValue): Refused | null {
  if (actions.length === 0) return faultOfFilter('filter', filter) ?? refuse('invalid', 'actions: must not be empty');
  const thing = thingOf(actions);
  const other = actions.find((action) => ACCESS_ACTIONS[action] !== thing);
  if (other !== undefined) return refuse('invalid', `actions: ${actions[0]} and ${other} need separate rules`);
  if (thing === 'topic') return faultOfFilter('filter', filter) ?? faultOfSet('actions', actions);
  if (qos.length > 0 || retain !== 'any') return refuse('invalid', `qos, retain: not applicable to ${actions[0]}`);
  if (filter === '') return refuse('invalid', 'filter is empty');
  return faultOfLength('filter', filter, FILTER_LENGTH_MAX) ?? faultOfControls('filter', filter) ?? faultOfSet('actions', actions);
}

function faultOfSet(field: string, values: readonly (string | number)[]): Refused | null {
  return new Set(values).size === values.length ? null : refuse('invalid', `${field}: contains a duplicate`);
}

function faultOfRoles(roles: readonly string[]): Refused | null {
  if (roles.length > USER_ROLES_MAX) return refuse('limit', `roles: has ${roles.length} roles; the limit is ${USER_ROLES_MAX}`);
  for (const role of roles) {
    const fault = faultOfName('role', role);
    if (fault !== null) return fault;
    if (role.includes(',') || role !== role.trim()) return refuse('invalid', `role "${role}" has a comma, or a space at its start or end`);
  }
  return faultOfSet('roles', roles);
}

function faultOfScram(keys: readonly string[]): Refused | null {
  if (keys.length > SCRAM_KEYS_MAX) return refuse('limit', `scram: has ${keys.length} keys; the limit is ${SCRAM_KEYS_MAX}`);
  for (const key of keys) {
    const fault = faultOfLength('scram', key, storedLengthMax(storedSecretKeyOf(key) ?? '', PASSWORD_HASH_LENGTH_MAX));
    if (fault !== null) return fault;
  }
  return null;
}

function faultOfQos(values: readonly number[]): Refused | null {
  for (const qos of values) if (qos > QOS_MAX) return faultOfRange('qos', qos, 0, QOS_MAX);
  return null;
}

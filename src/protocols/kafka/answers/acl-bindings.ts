import { createHash } from 'node:crypto';
import { type AccessAction, type AccessThing, actionsOn, isClosingRule, thingOf } from '../../../base/access-actions.js';
import type { StoredAclRule } from '../../../metadata/ports.js';

/*
  Rules of access as Kafka's ACLs, and back. Rules about names say what ACLs do, so each binding is one rule:

    User:alice may READ topic orders                    allow orders      read-stream     --user alice
    User:* may not DELETE groups that begin with a-     deny  a-*         delete-group
    User:* may WRITE transactional id t from 10.0.0.7   allow t           use-transaction --address 10.0.0.7

  The first rule decides, and of ACLs one that denies: so those get the lowest order, and others a high one. Operators who give orders of their own may have
  it otherwise. A rule with several actions is several bindings, and one with all of them is one for ALL.

  Not shown are rules that Kafka has no words for: about MQTT topics, queues, exchanges, client identifiers and networks, those with
  placeholders, and closing rules.

  Settings are shown to clients that may describe the resource, so DESCRIBE_CONFIGS is stored as a rule for describing. The name of that rule
  records the operation, so that the binding reads back as it was written.
*/

/** As Kafka's ResourceType, AclOperation, AclPermissionType and PatternType. */
export const ANY = 1;
export const LITERAL = 3;
export const PREFIXED = 4;
const DENY = 2;
const ALLOW = 3;
const ALL = 2;
const DESCRIBE = 8;
const DESCRIBE_CONFIGS = 10;
const CONFIGS_SUFFIX = '-configs';

type KafkaThing = Extract<AccessThing, 'stream' | 'group' | 'transaction'>;

const THINGS: ReadonlyMap<number, KafkaThing> = new Map([
  [2, 'stream'],
  [3, 'group'],
  [5, 'transaction'],
]);
const OPERATIONS: Readonly<Record<KafkaThing, ReadonlyMap<number, AccessAction>>> = {
  stream: new Map<number, AccessAction>([
    ...([[3, 'read-stream'] as const, [4, 'write-stream'] as const, [5, 'create-stream'] as const, [6, 'delete-stream'] as const] as const),
    ...([[7, 'alter-stream'] as const, [8, 'describe-stream'] as const, [11, 'configure-stream'] as const] as const),
  ]),
  group: new Map<number, AccessAction>([
    [3, 'use-group'],
    [6, 'delete-group'],
    [8, 'describe-group'],
  ]),
  transaction: new Map<number, AccessAction>([
    [4, 'use-transaction'],
    [8, 'describe-transaction'],
  ]),
};

const CLUSTER_IS_REFUSED =
  'ACLs apply only to topics, groups and transactional ids: cluster operations need a superuser, and idempotent producers need no ACL';
const ORDER_DENY = 0;
const ORDER_ALLOW = 1_000_000;
const ROLE = 'Role:';
const USER = 'User:';
const EVERY = '*';
const PLACEHOLDER = '${';
const NAME_DIGITS = 16;

export interface Binding {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
  readonly principal: string;
  readonly host: string;
  readonly operation: number;
  readonly permissionType: number;
}

/** What a binding is as a rule; a sentence: why it is none. */
export function ruleOf(tenant: string, binding: Binding): StoredAclRule | string {
  const thing = THINGS.get(binding.resourceType);
  if (thing === undefined) return CLUSTER_IS_REFUSED;
  const filter = filterOf(binding);
  if (filter === null) return 'the resource name is invalid, or the pattern type is neither literal nor prefixed';
  const principal = principalOf(binding);
  if (typeof principal === 'string') return principal;
  const isOfConfigs = binding.operation === DESCRIBE_CONFIGS && thing !== 'transaction';
  const action = OPERATIONS[thing].get(isOfConfigs ? DESCRIBE : binding.operation);
  if (action === undefined && binding.operation !== ALL) return `the operation does not apply to a ${thing}`;
  if (isOfConfigs && binding.permissionType === DENY) return 'DescribeConfigs cannot be denied by itself, because Describe includes it';
  if (binding.permissionType !== ALLOW && binding.permissionType !== DENY) return 'the permission type must be allow or deny';
  const permission = binding.permissionType === ALLOW ? 'allow' : 'deny';
  const rule: Omit<StoredAclRule, 'name'> = {
    ...{ tenant, order: permission === 'allow' ? ORDER_ALLOW : ORDER_DENY, permission, principal },
    ...{ actions: action === undefined ? actionsOn(thing) : [action], filter, qos: [], retain: 'any' },
  };
  const digest = createHash('sha256')
    .update(JSON.stringify([rule.permission, principal, rule.actions, filter]))
    .digest('hex');
  return { ...rule, name: `kafka-${digest.slice(0, NAME_DIGITS)}${isOfConfigs ? CONFIGS_SUFFIX : ''}` }; // The same binding again is the same rule.
}

/** The bindings of a rule, and of which actions each is. */
export function bindingsOf(rule: StoredAclRule): readonly { readonly binding: Binding; readonly actions: readonly AccessAction[] }[] {
  const thing = thingOf(rule.actions);
  const { kind, value } = rule.principal;
  const isShown = kind !== 'client' && !(kind === 'address' && value.includes('/')) && !rule.filter.includes(PLACEHOLDER);
  if (thing === 'topic' || thing === 'queue' || thing === 'exchange' || !isShown || isClosingRule(rule)) return [];
  const [resourceType] = [...THINGS].find(([, each]) => each === thing) ?? [0];
  const isPrefix = rule.filter.endsWith(EVERY) && rule.filter !== EVERY;
  const place = {
    ...{ resourceType, resourceName: isPrefix ? rule.filter.slice(0, -EVERY.length) : rule.filter },
    ...{ patternType: isPrefix ? PREFIXED : LITERAL, permissionType: rule.permission === 'allow' ? ALLOW : DENY },
    principal: kind === 'role' ? ROLE + value : USER + (kind === 'user' ? value : EVERY),
    host: kind === 'address' ? value : EVERY,
  };
  if (rule.actions.length === actionsOn(thing).length) return [{ binding: { ...place, operation: ALL }, actions: rule.actions }];
  const isOfConfigs = rule.name.startsWith('kafka-') && rule.name.endsWith(CONFIGS_SUFFIX);
  return [...OPERATIONS[thing]]
    .filter(([, action]) => rule.actions.includes(action))
    .map(([operation, action]) => ({
      binding: { ...place, operation: isOfConfigs && operation === DESCRIBE ? DESCRIBE_CONFIGS : operation },
      actions: [action],
    }));
}

function filterOf({ resourceName: name, patternType }: Binding): string | null {
  if (name === '' || name.includes(PLACEHOLDER)) return null;
  if (patternType === PREFIXED) return name + EVERY;
  // `a*` would be all that begin so.
  return patternType === LITERAL && (name === EVERY || !name.endsWith(EVERY)) ? name : null;
}

function principalOf({ principal, host }: Binding): StoredAclRule['principal'] | string {
  if (principal.startsWith(ROLE)) {
    const value = principal.slice(ROLE.length);
    if (value === '' || value === EVERY) return 'the principal must name one role, as in Role:billing';
    return host === EVERY ? { kind: 'role', value } : 'an ACL can name a role or a host, but not both';
  }
  if (!principal.startsWith(USER) || principal === USER) return 'the principal must be User:<name>, User:* or Role:<name>';
  const name = principal.slice(USER.length);
  if (host === EVERY) return name === EVERY ? { kind: 'any', value: '' } : { kind: 'user', value: name };
  return name === EVERY ? { kind: 'address', value: host } : 'an ACL can name a user or a host, but not both';
}

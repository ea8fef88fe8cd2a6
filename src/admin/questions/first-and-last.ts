import { type AccessThing, actionsOn, REST_RULE, thingOf } from '../../base/access-actions.js';
import type { AclRule } from './mqtt-access.js';
import type { RestRule } from './rule-tests.js';

/*
  Messages for changes that affect all clients of a tenant: its first rule denies everything that no rule allows, and its first user makes
  clients log in. The operator gets one before the change and one after it.
*/

/** A new rule that allows everybody everything locks nobody out. */
function allowsAll({ permission, principal, actions, filter, qos, retain }: AclRule): boolean {
  const thing = thingOf(actions);
  const isForAll = permission === 'allow' && principal.kind === 'any' && filter === (thing === 'topic' ? '#' : '*');
  return isForAll && new Set(actions).size === actionsOn(thing).length && new Set(qos).size % 3 === 0 && retain === 'any';
}

const ORDER_OF_REST = 1_000_000;

/** The rule that keeps all other topics open behind a tenant's first rule. */
export function ruleForTheRest(tenant: string): RestRule {
  return {
    tenant,
    name: REST_RULE,
    order: ORDER_OF_REST,
    permission: 'allow',
    principal: { kind: 'any', value: '' },
    actions: ['publish', 'subscribe'],
    filter: '#',
    qos: [],
    retain: 'any',
  };
}

const NAMED = {
  stream: 'streams',
  group: 'consumer groups',
  transaction: 'transactional ids',
  queue: 'queues',
  exchange: 'exchanges',
} as const satisfies Record<Exclude<AccessThing, 'topic'>, string>;

const AMQP_CLOSED =
  'AMQP clients without a vhost permission are denied all queues and exchanges that no rule allows. ' +
  'To keep them open, add this rule with robust-ctl acl add --allow-rest';

/** @param rule the first about its kind of thing. Empty: it changes nothing for others. */
export function firstRuleText(rule: AclRule, closesAmqp: boolean): string {
  return [allowsAll(rule) ? '' : closedKindText(rule), closesAmqp ? AMQP_CLOSED : ''].filter((text) => text !== '').join('. ');
}

function closedKindText(rule: AclRule): string {
  const thing = thingOf(rule.actions);
  if (thing !== 'topic') {
    const first = `This is the first rule of tenant "${rule.tenant}" for ${NAMED[thing]}: from now on, access to them is denied unless a rule allows it`;
    return thing === 'stream' ? `${first}. MQTT clients need a rule too, for the topics of the streams that it names` : first;
  }
  const tenant = rule.tenant === 'default' ? '' : ` --tenant ${rule.tenant}`;
  return (
    `This is the first rule of tenant "${rule.tenant}": from now on, topics that no rule allows are denied. ` +
    `To allow the rest: robust-ctl acl add the-rest allow '#' --order ${ORDER_OF_REST}${tenant} ` +
    `(and '$SYS/#' for clients that monitor the broker)`
  );
}

/** @param closingRule the name of the rule that takes its place; null if a closing rule was deleted, or an older node prevents one. */
export function lastRuleText(tenant: string, thing: AccessThing, closingRule: string | null): string {
  const last = `That was the last rule of tenant "${tenant}" for ${thing === 'topic' ? 'topics' : NAMED[thing]}`;
  if (closingRule !== null) return `${last}. They stay closed: to open them, add a rule that allows, or delete the rule "${closingRule}"`;
  if (thing === 'queue' || thing === 'exchange') return `${last}: they are open only while it has no rule for topics or streams`;
  return `${last}: all clients can use them again`;
}

const FIRST_USER_EFFECTS = {
  none: 'clients can now log in with its password. Clients without credentials are refused, as before',
  stays: 'from now on, user names and passwords are checked. Clients without a user name can still connect',
  ends: 'clients must log in from now on, and anonymous ones are disconnected. To admit them too, set auth.anonymous = true',
} as const;

/** @param anonymousAccess what becomes of it with this user. */
export function firstUserText(tenant: string, anonymousAccess: keyof typeof FIRST_USER_EFFECTS): string {
  return `This is the first user of tenant "${tenant}": ${FIRST_USER_EFFECTS[anonymousAccess]}`;
}

/** @param takesAnonymous some listener accepts clients without a user name. */
export function lastUserText(tenant: string, takesAnonymous: boolean): string {
  const last = `That was the last user of tenant "${tenant}"`;
  if (!takesAnonymous) return `${last}: only clients that another authentication source accepts can connect there now`;
  return `${last}: user names are no longer checked there, unless the settings have other authentication sources`;
}

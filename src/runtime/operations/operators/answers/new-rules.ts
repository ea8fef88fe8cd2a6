import { ACL_RULE_CREATE, type AclRule, type UserPutAsk } from '../../../../admin/questions/mqtt-access.js';
import { thingOf } from '../../../../base/access-actions.js';
import { BrokerError } from '../../../../base/errors.js';
import { isRoutingName } from '../../../../base/tenant-names.js';
import { parseShared } from '../../../../broker/topics/names/topic-syntax.js';
import { faultOfAclRule } from '../../../../metadata/catalogue/apply-plain.js';
import type { Command } from '../../../../metadata/catalogue/commands.js';
import { NAME_LENGTH_MAX } from '../../../../metadata/catalogue/limits.js';
import { hasFeature } from '../../../../metadata/feature-level.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { change, doneText, hasRuleAbout, noteOfRule } from './resource-answers.js';
import { restRulesOf } from './rest-rules.js';

/* Creates several access rules as one change. None of them replaces a rule. */

/** The rules that allow a user these filters. Each takes the first free name of the form `ann publish 1`. */
export function grantedRules(node: AskedNode, { tenant, name: user, grant }: UserPutAsk): readonly AclRule[] {
  if (grant === undefined) return [];
  const rules: AclRule[] = [];
  for (const action of ['publish', 'subscribe'] as const) {
    let number = 0;
    for (const filter of new Set(grant[action])) {
      let name: string;
      do {
        number += 1;
        const suffix = ` ${action} ${number}`;
        name = user.slice(0, NAME_LENGTH_MAX - suffix.length).toWellFormed() + suffix;
      } while (node.catalogue.get('acl-rule', { tenant, name }) !== null);
      const principal = { kind: 'user', value: user } as const;
      rules.push({ tenant, name, order: 100, permission: 'allow', principal, actions: [action], filter, qos: [], retain: 'any' });
    }
  }
  return grant.allowRest && rules.length > 0 ? [...restBefore(node, rules[0]), ...rules] : rules;
}

/** Once a kind of resource has a rule, the rest is closed on purpose, and a request that was made before that must not open it. */
function restBefore(node: AskedNode, rule: AclRule): readonly AclRule[] {
  if (hasRuleAbout(node, rule.tenant, thingOf(rule.actions))) return [];
  const rest = restRulesOf(node, rule);
  return [...rest.amqpRules, rest.rule];
}

/** Creates the rules, and writes the user with them. @param what names the change in errors. @throws as `change`. */
export async function createRules(node: AskedNode, rules: readonly AclRule[], what: string, putUser?: Command<'put-user'>): Promise<void> {
  for (const rule of rules) {
    const isReserved = isRoutingName(parseShared(rule.filter)?.filter ?? rule.filter);
    const fault = isReserved ? '$tenant is reserved' : faultOfAclRule(rule)?.detail;
    if (fault !== undefined) throw new BrokerError('RMQ-1031', `(the rule for ${JSON.stringify(rule.filter)}: ${fault})`);
  }
  if (rules.length > 0 && hasFeature(node.catalogue, 'put-access'))
    return await change(node, { kind: 'put-access', rules, user: putUser?.value, expected: putUser?.expected ?? null }, what);
  // Nodes of 0.11 judge each command alone. The rules were checked above, so only a concurrent change can refuse one of them.
  if (putUser !== undefined) await change(node, putUser, what);
  const [first, ...others] = rules.map((value): Command => ({ kind: 'put-acl-rule', value, expected: 0 }));
  if (first !== undefined) await change(node, first, what, others);
}

export const RULE_CREATE_ANSWER: Answerer = answerer(ACL_RULE_CREATE, async (node, { allowRest, ...rule }) => {
  const what = `rule "${rule.name}"`;
  if (node.catalogue.get('acl-rule', rule) !== null)
    throw new BrokerError('RMQ-1031', `(${what} already exists)`, { cure: 'Choose another name' });
  const rest = allowRest ? restBefore(node, rule) : [];
  const note = rest.length === 0 ? noteOfRule(node, rule) : `The rest stays open by ${rest.map(({ name }) => `"${name}"`).join(', ')}`;
  await createRules(node, [...rest, rule], what);
  return doneText(`created ${what}`, note);
});

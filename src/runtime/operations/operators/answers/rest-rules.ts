import { ruleForTheRest } from '../../../../admin/questions/first-and-last.js';
import type { AclRule } from '../../../../admin/questions/mqtt-access.js';
import type { RestRule } from '../../../../admin/questions/rule-tests.js';
import { type AccessAction, type AccessThing, actionsOn, thingOf } from '../../../../base/access-actions.js';
import type { AskedNode } from './answerer.js';
import { amqpKindsClosedBy, hasRuleAbout } from './resource-answers.js';

/* The rules that `--allow-rest` and the dashboard save before a rule, so that it locks out no other client. */

/** Without rules of their kind, these actions are open only while the tenant has no topic rules either (broker/topics/streams/rights.ts). */
const MANAGING: ReadonlySet<AccessAction> = new Set(['alter-stream', 'configure-stream', 'delete-stream', 'delete-group']);

export interface RestRules {
  readonly rule: RestRule;
  readonly amqpRules: readonly RestRule[];
  readonly widensAccess: boolean;
}

export function restRulesOf(node: AskedNode, rule: AclRule): RestRules {
  const thing = thingOf(rule.actions);
  const has = (other: AccessThing): boolean => hasRuleAbout(node, rule.tenant, other);
  const rest = restRuleOf(node, rule, thing);
  const isClosedByOthers = thing === 'queue' || thing === 'exchange' ? has('topic') || has('stream') : thing === 'stream' && has('topic');
  return {
    rule: rest,
    // The rule's own earlier version does not count, so that repeating the command with --allow-rest ends a lock-out.
    amqpRules: amqpKindsClosedBy(node, rule, rule.name).map((kind) => restRuleOf(node, rule, kind)),
    widensAccess: isClosedByOthers && node.catalogue.get('acl-rule', rest) === null,
  };
}

/** Allows all resources of one kind. Its name replaces no rule, except an earlier rule for the rest. */
function restRuleOf(node: AskedNode, { tenant, name: taken }: AclRule, thing: AccessThing): RestRule {
  const ofTopics = ruleForTheRest(tenant);
  const filter = thing === 'topic' ? ofTopics.filter : '*';
  const isFree = (name: string): boolean => {
    const known = node.catalogue.get('acl-rule', { tenant, name });
    if (known === null) return true;
    return known.permission === 'allow' && known.principal.kind === 'any' && known.filter === filter && thingOf(known.actions) === thing;
  };
  const stem = thing === 'topic' ? ofTopics.name : `${ofTopics.name}-of-${thing}s`;
  let name = stem;
  for (let number = 2; name === taken || !isFree(name); number += 1) name = `${stem}-${number}`;
  const hasTopicRules = hasRuleAbout(node, tenant, 'topic');
  return { ...ofTopics, name, filter, actions: actionsOn(thing).filter((action) => !hasTopicRules || !MANAGING.has(action)) };
}

import type { Decision, Identity, Rights, Ruling } from '../../auth/ports.js';
import { ACCESS_ACTIONS, isRestRule, type NamedAction } from '../../base/access-actions.js';
import type { ShardContext } from '../topics/context.js';
import { RETAINED } from '../topics/streams/definition.js';
import type { HeldTopics } from '../topics/streams/held-topics.js';
import { isManaging, may } from '../topics/streams/rights.js';

/** Whether somebody may do something with a stream, group or transactional id, and why, in words. */
export function decideOnName(
  context: ShardContext,
  identity: Identity,
  action: NamedAction,
  held: HeldTopics,
): Decision & { readonly sentence: string } {
  const rights = context.access.rights.compile(identity);
  const ruling = rights.rulingOn(action, held.name);
  const isAllowed = may(context, { identity, rightsBy: () => rights }, action, held);
  const sentence = sentenceOfRule(ruling, isAllowed, held.name) ?? sentenceWithout(ruling, isAllowed, action, held.name, rights);
  return { verdict: isAllowed ? 'allow' : 'deny', rules: ruling.rule === '' ? [] : [ruling.rule], sentence };
}

/** Null: no rule decides. */
function sentenceOfRule({ verdict, rule }: Ruling, isAllowed: boolean, name: string): string | null {
  if (verdict === 'deny') return `rule "${rule}" forbids ${name}`;
  if (verdict !== 'allow') return null;
  if (!isAllowed && isRestRule(rule) && name !== RETAINED)
    return `rule "${rule}" leaves ${name} to its creator, and only while there are no rules about MQTT topics`;
  if (!isAllowed) return `${name} belongs to the broker: clients cannot write it, and read it only if they may read all messages in it`;
  return rule === '' ? 'a superuser may do everything' : `rule "${rule}" allows ${name}`;
}

/** What follows where no rule is about the name: see streams/rights.ts. */
function sentenceWithout({ verdict }: Ruling, isAllowed: boolean, action: NamedAction, name: string, { hasTopicRules }: Rights): string {
  const isOfStream = ACCESS_ACTIONS[action] === 'stream';
  if (isAllowed) {
    if (verdict === 'open' && (!hasTopicRules || !isOfStream)) return 'there are no rules for this kind of resource';
    if (action.startsWith('describe-')) return `no rule is about seeing ${name}, but other rules let the client use it`;
    return `no rule is about ${name}, but rules allow all MQTT topics whose messages are in it`;
  }
  if (verdict === 'open' && isManaging(action) && !hasTopicRules) return `no rule allows ${name}, and the user did not create it`;
  if (verdict === 'open') return `no rule allows ${name}, and there are rules about MQTT topics`;
  const others = `no rule is about ${name}, though there are rules about others`;
  return isOfStream && hasTopicRules ? `${others}, and no topic rules name and allow all MQTT topics whose messages are in it` : others;
}

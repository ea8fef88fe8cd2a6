import {
  ACCESS_TEST,
  type AccessTestAnswer,
  type AccessTestAsk,
  FIRST_RULE_TEST,
  type FirstRuleAnswer,
  type FirstRuleAsk,
} from '../../../../admin/questions/mqtt-access-test.js';
import type { Identity } from '../../../../auth/ports.js';
import { ACCESS_ACTIONS } from '../../../../base/access-actions.js';
import { rolesField, splitRoles } from '../../../../base/client-roles.js';
import { BrokerError } from '../../../../base/errors.js';
import { checkFilter, isTopicName } from '../../../../broker/topics/names/topic-syntax.js';
import { heldTopics } from '../../../../broker/topics/streams/held-topics.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { hasRuleAbout } from './resource-answers.js';

export async function testAccess(
  node: AskedNode,
  { tenant, user, clientId, address, action, topic, qos, retain, roles = '' }: AccessTestAsk,
): Promise<AccessTestAnswer> {
  if (action === 'publish' && !isTopicName(topic)) throw new BrokerError('RMQ-1036', '(topic: a published topic has no wildcards)');
  if (action === 'subscribe' && checkFilter(topic, Number.MAX_SAFE_INTEGER) === 'malformed')
    throw new BrokerError('RMQ-1036', '(topic: not a valid topic filter)');
  const identity: Identity = {
    ...{ tenant, user, clientId, address, source: '', expiresAtMs: 0, rules: null },
    isSuperuser: user !== '' && node.catalogue.get('user', { tenant, name: user })?.isSuperuser === true,
    ...rolesField(splitRoles(roles)),
  };
  const prefersSession = clientId !== '' && user === '' && address === '' && roles === '';
  // Shards know streams by their numbers; one that is not there yet would have the topics of its name.
  const stream = ACCESS_ACTIONS[action] === 'stream' ? node.catalogue.get('stream', { tenant, name: topic }) : null;
  const held = heldTopics(topic, stream?.filters ?? []);
  const ask = { identity, prefersSession, action, topic, held, qos, isRetained: retain } as const;
  // All shards have the same rules; only one may have the client.
  if (!prefersSession) return await node.askAny('access', ask);
  const { bodies, silent } = await node.askAll('access', ask);
  const known = bodies.find(([, { isOfSession }]) => isOfSession) ?? (silent.length === 0 ? bodies.at(0) : undefined);
  if (known === undefined)
    throw new BrokerError('RMQ-1024', `(${node.shards.silenceText(silent)}; no other shard has the client "${clientId}")`);
  return known[1];
}

async function testFirstRule(node: AskedNode, { tenant, action }: FirstRuleAsk): Promise<FirstRuleAnswer> {
  if (hasRuleAbout(node, tenant, ACCESS_ACTIONS[action])) return { isFirst: false, clients: 0 };
  const { bodies } = await node.askAll('ruled-clients', { tenant });
  return { isFirst: true, clients: bodies.reduce((sum, [, count]) => sum + count, 0) };
}

export const ACCESS_ANSWERS: readonly Answerer[] = [answerer(ACCESS_TEST, testAccess), answerer(FIRST_RULE_TEST, testFirstRule)];

import type { AclRule } from '../../../../admin/questions/mqtt-access.js';
import {
  type Impact,
  RULE_DELETE_TEST,
  RULE_PUT_TEST,
  type RuleDeleteTestAsk,
  type RulePutTestAsk,
  type RuleTestAnswer,
} from '../../../../admin/questions/rule-tests.js';
import { ACCESS_ACTION_WORDS, isAccessAction, thingOf } from '../../../../base/access-actions.js';
import { BrokerError } from '../../../../base/errors.js';
import type { AffectedClient } from '../../../../broker/operator/ports.js';
import type { ClientCount } from '../../../../broker/operator/rule-impact.js';
import { faultOfAclRule } from '../../../../metadata/catalogue/apply-plain.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { closingRulesAfter, hasRuleAbout } from './resource-answers.js';
import { restRulesOf } from './rest-rules.js';

type Prediction = Pick<RuleTestAnswer, keyof Impact | 'connected' | 'idle' | 'silent'>;

async function testPut(node: AskedNode, ask: RulePutTestAsk): Promise<RuleTestAnswer> {
  const { tenant, name, limit } = ask;
  const rule = ruleOf(ask);
  if (node.catalogue.get('tenant', { name: tenant }) === null) throw new BrokerError('RMQ-1023', `(tenant "${tenant}")`);
  const thing = thingOf(rule.actions);
  const replaced = node.catalogue.get('acl-rule', { tenant, name });
  const isFirst = !hasRuleAbout(node, tenant, thing);
  const isLast = replaced !== null && thingOf(replaced.actions) !== thing && !hasRuleAbout(node, tenant, thingOf(replaced.actions), name);
  const written = isLast ? [rule, ...closingRulesAfter(node, replaced)] : [rule];
  const rest = isFirst || ask.allowRest === true ? restRulesOf(node, rule) : null;
  const [alone, together] = await Promise.all([
    predict(node, tenant, [], written, limit),
    rest === null ? null : predict(node, tenant, [], [...written, rest.rule, ...rest.amqpRules], limit),
  ]);
  if (rest === null || together === null) return { ...alone, isFirst, isLast, rest: null };
  const { affected, byProtocol, items, queues } = together;
  return { ...alone, isFirst, isLast, rest: { affected, byProtocol, items, queues, ...rest } };
}

async function testDelete(node: AskedNode, { tenant, name, limit }: RuleDeleteTestAsk): Promise<RuleTestAnswer> {
  const rule = node.catalogue.get('acl-rule', { tenant, name });
  if (rule === null) throw new BrokerError('RMQ-1023', `(access rule "${name}")`, { cure: 'List the rules with `robust-ctl acl list`' });
  const isLast = !hasRuleAbout(node, tenant, thingOf(rule.actions), name);
  return { ...(await predict(node, tenant, [name], closingRulesAfter(node, rule), limit)), isFirst: false, isLast, rest: null };
}

/** @throws BrokerError RMQ-1036 if the catalogue would refuse the rule. */
function ruleOf({ tenant, name, order, permission, principalKind, principal, actions, filter, qos, retain }: RulePutTestAsk): AclRule {
  const words = actions.split(',').map((word) => word.trim());
  if (!words.every(isAccessAction)) throw new BrokerError('RMQ-1036', `(actions: each must be one of ${ACCESS_ACTION_WORDS.join(', ')})`);
  const rule: AclRule = {
    tenant,
    name,
    order,
    permission,
    principal: { kind: principalKind, value: principal },
    actions: words,
    filter,
    qos: qos === '' ? [] : qos.split(',').map(Number),
    retain,
  };
  const fault = faultOfAclRule(rule);
  if (fault !== null) throw new BrokerError('RMQ-1036', `(${fault.detail})`);
  return rule;
}

async function predict(
  node: AskedNode,
  tenant: string,
  deleted: readonly string[],
  rules: readonly AclRule[],
  limit: number,
): Promise<Prediction> {
  const written = rules.map((rule) => [rule.name, rule] as const);
  const { bodies, silent } = await node.askAll('rule-impact', { tenant, deleted, written, limit });
  const impacts = bodies.map(([, impact]) => impact);
  const active = new Set(impacts.flatMap((impact) => [...impact.active]));
  const byProtocol = countByProtocol(impacts.map(({ affected }) => affected));
  const idle = impacts.map(({ idle: { withSession, keys } }) => ({
    withSession,
    keys: new Set([...keys].filter((key) => !active.has(key))),
  }));
  return {
    affected: sumOf(byProtocol),
    byProtocol: Object.fromEntries(byProtocol),
    items: examplesOf(
      impacts.flatMap(({ examples }) => examples),
      limit,
    ),
    queues: impacts.find(({ queues }) => queues.affected > 0)?.queues ?? { affected: 0, items: [] },
    connected: sumOf(countByProtocol(impacts.map(({ connected }) => connected))),
    idle: sumOf(countByProtocol(idle)),
    silent,
  };
}

function countByProtocol(parts: readonly ClientCount[]): Map<string, number> {
  const counts = new Map<string, number>();
  const add = (protocol: string, count: number): void => void counts.set(protocol, (counts.get(protocol) ?? 0) + count);
  for (const { withSession } of parts) for (const [protocol, count] of Object.entries(withSession)) add(protocol, count);
  for (const key of new Set(parts.flatMap(({ keys }) => [...keys]))) add(key.slice(key.lastIndexOf('\0') + 1), 1);
  return counts;
}

function sumOf(counts: ReadonlyMap<string, number>): number {
  return [...counts.values()].reduce((sum, count) => sum + count, 0);
}

/** Joins the connections of each client, and takes clients from the protocols in turn, so that one protocol does not hide the others. */
function examplesOf(parts: readonly (readonly [string, AffectedClient])[], limit: number): AffectedClient[] {
  const clients = new Map<string, AffectedClient>();
  for (const [key, part] of parts.toSorted(([left], [right]) => (left < right ? -1 : 1))) {
    const known = clients.get(key)?.losses ?? [];
    const added = part.losses.filter((loss) => !known.some(({ action, name }) => action === loss.action && name === loss.name));
    clients.set(key, { ...part, losses: [...known, ...added] });
  }
  const seen = new Map<string, number>();
  const ranked = [...clients.values()].map((client) => {
    const rank = seen.get(client.protocol) ?? 0;
    seen.set(client.protocol, rank + 1);
    return { client, rank };
  });
  const chosen = ranked.sort((left, right) => left.rank - right.rank).slice(0, limit);
  return chosen.map(({ client }) => client).sort((left, right) => left.protocol.localeCompare(right.protocol));
}

export const RULE_TEST_ANSWERS: readonly Answerer[] = [answerer(RULE_PUT_TEST, testPut), answerer(RULE_DELETE_TEST, testDelete)];

import { ACL_RULES } from '../../../../admin/questions/mqtt-access.js';
import type { AskOf, Done, Question } from '../../../../admin/questions/question.js';
import { STATE_PERMISSION, STATE_RULES, STATE_TOPIC_CONFIGS, STATE_USER_TAGS } from '../../../../admin/questions/state.js';
import { BrokerError } from '../../../../base/errors.js';
import { isRoutingName } from '../../../../base/tenant-names.js';
import { parseShared } from '../../../../broker/topics/names/topic-syntax.js';
import { NO_LIMIT } from '../../../../metadata/catalogue/amqp-resources.js';
import type { Command } from '../../../../metadata/catalogue/commands.js';
import { type Answerer, type AskedNode, answerer } from '../answers/answerer.js';
import { change } from '../answers/resource-answers.js';
import { notFound, ownedBySettings } from '../connectors/ground.js';
import { configsAfterImport } from './topic-configs.js';

/* The changes of a state file that no other operation can express. */

/** Validates a request that came inside another one. @throws BrokerError RMQ-1036. */
export function checkedAsk<Ask extends object>(question: Pick<Question<Ask, object>, 'asks'>, fields: unknown): Ask {
  const checked = question.asks.safeParse(fields);
  if (checked.success) return checked.data;
  const [{ path, message }] = checked.error.issues;
  throw new BrokerError('RMQ-1036', `(${path.join('.')}: ${message})`);
}

/** The commands share one entry of the log, so no client is judged by half of the new rules. */
async function putRules(node: AskedNode, ask: AskOf<typeof STATE_RULES>): Promise<Done> {
  const puts = ask.put.map((fields): Command => {
    const { expected, ...value } = checkedAsk(ACL_RULES.put, fields);
    if (isRoutingName(parseShared(value.filter)?.filter ?? value.filter))
      throw new BrokerError('RMQ-1031', `(rule "${value.name}": $tenant is reserved)`);
    return { kind: 'put-acl-rule', value, expected };
  });
  const deletions = ask.delete
    .map((fields) => checkedAsk(ACL_RULES.delete, fields))
    .filter((key) => node.catalogue.get('acl-rule', key) !== null)
    .map(({ expected, ...key }): Command => ({ kind: 'delete-acl-rule', key, expected }));
  const [first, ...others] = [...puts, ...deletions];
  if (first !== undefined) await change(node, first, 'one of the access rules', others);
  return { text: `saved ${puts.length} and deleted ${deletions.length} access rules` };
}

async function putTopicConfigs(node: AskedNode, { tenant, stream: name, configs }: AskOf<typeof STATE_TOPIC_CONFIGS>): Promise<Done> {
  const record = node.catalogue.get('stream', { tenant, name });
  if (record === null) throw notFound('stream', name);
  if (record.origin === 'settings') throw ownedBySettings('stream', name);
  const { id: _id, revision: expected, ...stream } = record;
  const topicConfigs = configsAfterImport(record, configs);
  await change(node, { kind: 'change-stream', stream: { ...stream, topicConfigs }, expected }, `stream "${name}"`);
  return { text: `changed stream "${name}"` };
}

export const STATE_RECORD_ANSWERS: readonly Answerer[] = [
  answerer(STATE_RULES, putRules),
  answerer(STATE_TOPIC_CONFIGS, putTopicConfigs),
  answerer(STATE_PERMISSION, async (node, { permission, ...key }) => {
    const command: Command =
      permission === null
        ? { kind: 'delete-permission', key, expected: null }
        : { kind: 'put-permission', value: { ...key, ...permission }, expected: null };
    await change(node, command, 'permission');
    return { text: `${permission === null ? 'deleted' : 'saved'} the permission` };
  }),
  answerer(STATE_USER_TAGS, async (node, ask) => {
    const before = node.catalogue.get('amqp-user', ask);
    const { connectionsMax = before?.connectionsMax ?? NO_LIMIT, channelsMax = before?.channelsMax ?? NO_LIMIT } = ask;
    await change(node, { kind: 'put-amqp-user', value: { ...ask, connectionsMax, channelsMax }, expected: null }, 'tags');
    return { text: 'saved the tags and limits' };
  }),
];

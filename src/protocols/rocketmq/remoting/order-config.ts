import { findStreamName } from '../model/names.js';
import { quoted, Refusal } from '../model/refusal.js';
import type { Task } from '../model/task.js';
import { missingTopic, TOPIC_CONFIG } from '../model/topics.js';
import { REQUEST } from './codes.js';
import type { Content } from './command.js';
import type { RemotingRequest } from './request.js';

/*
  The name server's key-value settings have one namespace, in which `mqadmin updateTopic -o true` lists the brokers and queues of an
  ordered topic. The cluster is one broker, so that list follows from the topic, and only a flag is stored.
*/

const NAMESPACE = 'ORDER_TOPIC_CONFIG';

export function* onGetKeyValue(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const key = fields.text('key', '');
  if (fields.text('namespace', '') === NAMESPACE && findStreamName(key) !== null) {
    const topic = model.topics.find(yield* request.logIn(key), key, 'describe-stream');
    if (topic?.isOrdered === true) return { fields: { value: `${model.parts.settings().brokerName}:${topic.writeQueues}` } };
  }
  throw new Refusal('not-found', `No config item, Key: ${quoted(key)}`);
}

export function* onChangeKeyValue(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const key = fields.text('key');
  const session = yield* request.logIn(key);
  if (fields.text('namespace') !== NAMESPACE) throw new Refusal('unsupported', `the name server has only the namespace ${NAMESPACE}`);
  const isOrdered = request.command.code === REQUEST.putKeyValue;
  const topic = model.topics.find(session, key, 'describe-stream');
  if (topic === null && isOrdered) throw missingTopic(key);
  if (topic === null || topic.isOrdered === isOrdered) return {};
  const { name, topicId } = topic.stream;
  session.require('configure-stream', name);
  const change = { name: TOPIC_CONFIG.isOrdered, operation: isOrdered ? 'set' : 'delete', value: 'true' } as const;
  yield* model.topics.change(session, { kind: 'configure', name, topicId, configs: [change], replacesAll: false });
  return {};
}

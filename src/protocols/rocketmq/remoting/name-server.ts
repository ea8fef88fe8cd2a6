import type { Task } from '../../../base/task.js';
import { findStreamName, namespaceIn, RETRY_PREFIX, TEMPLATE_TOPIC, withoutNamespace } from '../model/names.js';
import type { RocketMqModel } from '../model/shard-model.js';
import { missingTopic, PERMISSION, type Topic } from '../model/topics.js';
import type { RocketMqSettings } from '../ports.js';
import type { Content } from './command.js';
import { jsonContent, type RemotingRequest } from './request.js';

/*
  The whole cluster is one broker, and every node serves all of its queues. A route therefore names the node that was asked. A client that
  knows the name servers of several nodes moves to another one when it next asks for its routes.
*/

const REPLY_TOPIC_SUFFIX = '_REPLY_TOPIC';
const TRACE_TOPIC = 'RMQ_SYS_TRACE_TOPIC';

type Queues = Pick<Topic, 'permission' | 'readQueues' | 'writeQueues'>;

const ONE_QUEUE: Queues = { permission: PERMISSION.both, readQueues: 1, writeQueues: 1 };

export function* onRoute(request: RemotingRequest): Task<Content> {
  const { model } = request;
  const name = request.fields.text('topic');
  // These tell nothing about a tenant, and clients ask for them without their namespace.
  const system = systemQueuesOf(model.parts.settings(), name);
  if (system !== null) return routeOf(model, system);
  const session = yield* request.logIn(name);
  if (name === TEMPLATE_TOPIC || findStreamName(session.plainName(name)) === null) throw missingTopic(name);
  const topic = model.topics.find(session, name, 'describe-stream');
  // A consumer asks before its first heartbeat has created the retry topic, and would not ask again for 20 s.
  if (topic === null && !name.startsWith(RETRY_PREFIX)) throw missingTopic(name);
  return routeOf(model, topic ?? ONE_QUEUE);
}

export function* onCluster(request: RemotingRequest): Task<Content> {
  yield* request.logIn();
  const { clusterName, brokerName } = request.model.parts.settings();
  return jsonContent({ brokerAddrTable: { [brokerName]: brokerOf(request.model) }, clusterAddrTable: { [clusterName]: [brokerName] } });
}

export function* onAllTopics(request: RemotingRequest): Task<Content> {
  const topics = yield* request.model.topics.visibleTo(yield* request.logIn());
  return jsonContent({ topicList: topics.map(({ name }) => name) });
}

export function* onSystemTopics(request: RemotingRequest): Task<Content> {
  yield* request.logIn();
  const { clusterName, brokerName } = request.model.parts.settings();
  return jsonContent({ topicList: [clusterName, brokerName, TEMPLATE_TOPIC, TRACE_TOPIC, clusterName + REPLY_TOPIC_SUFFIX] });
}

export function replyTopicOf({ clusterName }: RocketMqSettings): string {
  return clusterName + REPLY_TOPIC_SUFFIX;
}

/** The queues of a topic that has a route and no stream. Null for any other topic. */
export function systemQueuesOf(settings: RocketMqSettings, name: string): Queues | null {
  const { clusterName, brokerName, autoCreatesTopics, defaultQueues } = settings;
  if (name === clusterName || name === brokerName || (name === TEMPLATE_TOPIC && autoCreatesTopics))
    return { permission: PERMISSION.both | PERMISSION.inherit, readQueues: defaultQueues, writeQueues: defaultQueues };
  return withoutNamespace(namespaceIn(name), name) === replyTopicOf(settings) ? ONE_QUEUE : null;
}

function routeOf(model: RocketMqModel, { permission, readQueues, writeQueues }: Queues): Content {
  const { brokerName } = model.parts.settings();
  return jsonContent({
    brokerDatas: [brokerOf(model)],
    filterServerTable: {},
    queueDatas: [{ brokerName, perm: permission, readQueueNums: readQueues, topicSysFlag: 0, writeQueueNums: writeQueues }],
  });
}

function brokerOf({ parts }: RocketMqModel): unknown {
  const { clusterName, brokerName } = parts.settings();
  return { brokerAddrs: { 0: parts.brokerAddress().authority }, brokerName, cluster: clusterName, enableActingMaster: false };
}

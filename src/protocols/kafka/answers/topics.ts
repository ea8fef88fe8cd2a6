import { assert } from '../../../base/assert.js';
import type { Task } from '../../../base/task.js';
import type { ConfigChange, TopicAllowance } from '../../../broker/topics/streams/ports.js';
import { admitToManage, mayCreate, mayDescribe } from '../../../broker/topics/streams/rights.js';
import { isStreamName } from '../../../broker/topics/streams/topic-name.js';
import { ERROR } from '../error-codes.js';
import { CREATE_PARTITIONS, CREATE_TOPICS, DELETE_TOPICS } from '../messages/topics.js';
import { type KafkaCluster, NO_TOPIC_ID } from '../ports.js';
import { type Exchange, type Route, route } from '../route.js';
import { answerInSlices, encodedList } from '../slices.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { CONFIG_SOURCE, SETTINGS_BYTES_MAX } from './configs.js';
import { mayByName } from './named-topics.js';
import {
  changeTopics,
  type Distinct,
  DONE,
  distinct,
  INVALID_NAME,
  type Plan,
  refusal,
  refusalOfNewName,
  visibleTopic,
} from './topic-changes.js';
import { TOPIC_SETTINGS } from './topic-setting-table.js';
import { applyConfigChanges, faultOfInSyncMin, showConfiguration, withInSyncMin } from './topic-settings.js';

/* CreateTopics, CreatePartitions and DeleteTopics. The checks are in Kafka's order, so an entry with several faults gets the same error. */

const DEFAULT = -1;
/** The first version of CreateTopics whose response has the settings (KIP-525). */
const SETTINGS_VERSION = 5;
const REPEATED = refusal(ERROR.invalidRequest, 'the request names the topic more than once');

type Request = RequestOf<typeof CREATE_TOPICS>;
type Response = ResponseOf<typeof CREATE_TOPICS>;
type NewTopic = Request['topics'][number];

export const createTopicsRoute: Route = route(CREATE_TOPICS, (request, exchange) =>
  answerInSlices(exchange, createTopics(request, exchange)),
);

function* createTopics({ topics: wanted, validateOnly }: Request, exchange: Exchange<Response>): Task<Response> {
  const { kafka, client, version } = exchange;
  const entries = yield* distinct(wanted, ({ name }) => name);
  const allowance = kafka.topics.allowanceOf(client.tenantName);
  const cluster = kafka.node.clusterFor(client.listener);
  const planOf = ({ entry, isRepeated }: Distinct<NewTopic>): Plan => {
    const plan = isRepeated ? REPEATED : planTopic(exchange, cluster, entry, allowance);
    return 'kind' in plan ? { ...plan, isDryRun: validateOnly } : plan;
  };
  const outcomes = yield* changeTopics(kafka, client, entries, planOf, ERROR.invalidConfig);
  const topics = encodedList(CREATE_TOPICS, CREATE_TOPICS.definition.response.topics, version);
  for (const [at, { entry }] of entries.entries()) {
    const hasDetails = outcomes[at] === DONE && version >= SETTINGS_VERSION;
    const details = hasDetails ? detailsOf(exchange, cluster, entry, topics.writer.position < SETTINGS_BYTES_MAX) : {};
    topics.add({ name: entry.name, topicId: NO_TOPIC_ID, configs: [], ...outcomes[at], ...details });
    yield;
  }
  return { throttleTimeMs: 0, topics };
}

function planTopic(exchange: Exchange<Response>, cluster: KafkaCluster, topic: NewTopic, allowance: TopicAllowance): Plan {
  const { kafka, client } = exchange;
  const { name, numPartitions, replicationFactor, assignments } = topic;
  if (!isStreamName(name)) return INVALID_NAME;
  if (!mayCreate(kafka.broker, client, name, kafka.topics.filtersOf(name)))
    return refusal(ERROR.topicAuthorizationFailed, `not authorized to create ${name}`);
  if (kafka.topics.find(client.tenantName, name) !== null) return refusal(ERROR.topicAlreadyExists, `topic ${name} already exists`);
  const refusedName = refusalOfNewName(kafka, client, name);
  if (refusedName !== null) return refusedName;
  if (topic.configs.some(({ value }) => value === null)) return refusal(ERROR.invalidConfig, 'a topic setting cannot be null');
  const configs = configsOf(topic);
  const configuration = applyConfigChanges(null, configs);
  if (typeof configuration === 'string') return refusal(ERROR.invalidConfig, configuration);
  const copiesFault = faultOfInSyncMin(configs, cluster);
  if (copiesFault !== null) return refusal(ERROR.invalidConfig, copiesFault);
  if (assignments.length > 0) {
    if (numPartitions !== DEFAULT || replicationFactor !== DEFAULT)
      return refusal(ERROR.invalidRequest, 'with a replica assignment, the number of partitions and the replication factor must be -1');
    const indexes = Int32Array.from(assignments, ({ partitionIndex }) => partitionIndex).sort();
    if (indexes.some((index, at) => index !== at))
      return refusal(ERROR.invalidReplicaAssignment, 'the assigned partitions must be numbered from 0 without gaps');
    if (!assignments.every((assignment) => isPossible(cluster, assignment))) return invalidReplicas(cluster);
  }
  if (replicationFactor === 0 || replicationFactor < DEFAULT)
    return refusal(ERROR.invalidReplicationFactor, 'the replication factor must be positive, or -1 for the default');
  if (numPartitions === 0 || numPartitions < DEFAULT) return refusal(ERROR.invalidPartitions, 'a topic must have at least one partition');
  if (replicationFactor > cluster.replicationFactor) {
    const limit =
      cluster.inSyncMin === null ? '1: there is one broker' : `at most ${cluster.replicationFactor}: the cluster keeps no more copies`;
    return refusal(ERROR.invalidReplicationFactor, `the replication factor must be ${limit}`);
  }
  const partitionCount = partitionCountOf(exchange, topic);
  const exceeded = allowance.take(0, partitionCount);
  const { prefersBlocks } = exchange.kafka.node.settings;
  return exceeded === null ? { kind: 'create', name, partitionCount, configs, prefersBlocks } : refusal(ERROR.policyViolation, exceeded);
}

/** The last value of a repeated name counts. The list ends at the first unknown name, which makes it invalid. */
function configsOf({ configs }: NewTopic): readonly ConfigChange[] {
  const byName = new Map<string, ConfigChange>();
  for (const { name, value } of configs) {
    byName.set(name, { name, operation: 'set', value: value ?? '' });
    if (!TOPIC_SETTINGS.has(name)) break;
  }
  return [...byName.values()];
}

function partitionCountOf({ kafka }: Exchange<Response>, { numPartitions, assignments }: NewTopic): number {
  return assignments.length || (numPartitions === DEFAULT ? kafka.node.settings.defaultPartitions : numPartitions);
}

/** An assignment is checked as Kafka checks it, but the cluster places the copies itself. */
function isPossible({ nodes, replicationFactor }: KafkaCluster, { brokerIds }: { readonly brokerIds: readonly number[] }): boolean {
  if (brokerIds.length === 0 || brokerIds.length > replicationFactor) return false;
  return brokerIds.every((id, at) => nodes.includes(id) && brokerIds.indexOf(id) === at);
}

function invalidReplicas({ nodes, replicationFactor }: KafkaCluster): Plan {
  const replicas = replicationFactor === 1 ? 'exactly one replica' : `1 to ${replicationFactor} different replicas`;
  return refusal(ERROR.invalidReplicaAssignment, `each new partition needs ${replicas}, on broker ${nodes.join(' or ')}`);
}

/** Describes a topic that was created, or that passed validation. */
function detailsOf(
  exchange: Exchange<Response>,
  cluster: KafkaCluster,
  entry: NewTopic,
  hasRoom: boolean,
): Partial<Response['topics'][number]> {
  const { kafka, client } = exchange;
  const topicId = kafka.topics.find(client.tenantName, entry.name)?.topicId ?? NO_TOPIC_ID;
  if (!mayByName(kafka, client, entry.name, mayDescribe)) return { topicId, topicConfigErrorCode: ERROR.topicAuthorizationFailed };
  if (!hasRoom) return { topicId, topicConfigErrorCode: ERROR.policyViolation };
  const configuration = applyConfigChanges(null, configsOf(entry));
  assert(typeof configuration !== 'string', 'the settings of an accepted topic are valid');
  const configs = withInSyncMin(showConfiguration(configuration), cluster).map(({ name, value, isDefault }) => ({
    name,
    value,
    readOnly: false,
    configSource: isDefault ? CONFIG_SOURCE.default : CONFIG_SOURCE.topic,
    isSensitive: false,
  }));
  return { topicId, numPartitions: partitionCountOf(exchange, entry), replicationFactor: cluster.replicationFactor, configs };
}

type GrowRequest = RequestOf<typeof CREATE_PARTITIONS>;
type GrowResponse = ResponseOf<typeof CREATE_PARTITIONS>;

export const createPartitionsRoute: Route = route(CREATE_PARTITIONS, (request, exchange) =>
  answerInSlices(exchange, createPartitions(request, exchange)),
);

function* createPartitions({ topics, validateOnly }: GrowRequest, exchange: Exchange<GrowResponse>): Task<GrowResponse> {
  const { kafka, client, version } = exchange;
  const entries = yield* distinct(topics, ({ name }) => name);
  const allowance = kafka.topics.allowanceOf(client.tenantName);
  const cluster = kafka.node.clusterFor(client.listener);
  const planOf = ({ entry: { name, count, assignments }, isRepeated }: (typeof entries)[number]): Plan => {
    if (isRepeated) return REPEATED;
    const topic = visibleTopic(kafka, client, name);
    if ('errorCode' in topic) return topic;
    if (!admitToManage(kafka.broker, client, 'alter-stream', name))
      return refusal(ERROR.topicAuthorizationFailed, `not authorized to change ${name}; it needs a rule for alter-stream`);
    const added = count - topic.partitionCount;
    if (added <= 0) return refusal(ERROR.invalidPartitions, `the topic has ${topic.partitionCount} partitions; the number can only grow`);
    if (assignments !== null && (assignments.length !== added || !assignments.every((assignment) => isPossible(cluster, assignment))))
      return invalidReplicas(cluster);
    const exceeded = allowance.take(topic.partitionCount, count);
    if (exceeded !== null) return refusal(ERROR.policyViolation, exceeded);
    return { kind: 'grow', name, topicId: topic.topicId, partitionCount: count, isDryRun: validateOnly };
  };
  const outcomes = yield* changeTopics(kafka, client, entries, planOf, ERROR.invalidPartitions);
  const results = encodedList(CREATE_PARTITIONS, CREATE_PARTITIONS.definition.response.results, version);
  for (const [at, { entry }] of entries.entries()) {
    results.add({ name: entry.name, ...outcomes[at] });
    yield;
  }
  return { throttleTimeMs: 0, results };
}

type DeleteRequest = RequestOf<typeof DELETE_TOPICS>;
type DeleteResponse = ResponseOf<typeof DELETE_TOPICS>;
type Named = DeleteRequest['topics'][number];

/** The name and id are those that the response may show to the client. */
interface Deletion extends Named {
  readonly plan: Plan;
}

const FORBIDDEN = refusal(ERROR.topicAuthorizationFailed, 'not authorized to delete this topic; it needs a rule for delete-stream');

export const deleteTopicsRoute: Route = route(DELETE_TOPICS, (request, exchange) =>
  answerInSlices(exchange, deleteTopics(request, exchange)),
);

function* deleteTopics({ topics, topicNames }: DeleteRequest, exchange: Exchange<DeleteResponse>): Task<DeleteResponse> {
  const { kafka, client, version } = exchange;
  const wanted = topicNames.length > 0 ? topicNames.map((name) => ({ name, topicId: NO_TOPIC_ID })) : topics;
  const deletions: Deletion[] = [];
  for (const entry of yield* distinct(wanted, ({ name, topicId }) => (topicId === NO_TOPIC_ID ? name : `/${topicId}${name ?? ''}`))) {
    deletions.push(deletionOf(exchange, entry));
    yield;
  }
  const outcomes = yield* changeTopics(kafka, client, deletions, ({ plan }) => plan, ERROR.invalidTopic);
  const responses = encodedList(DELETE_TOPICS, DELETE_TOPICS.definition.response.responses, version);
  for (const [at, { name, topicId }] of deletions.entries()) {
    responses.add({ name, topicId, ...outcomes[at] });
    yield;
  }
  return { throttleTimeMs: 0, responses };
}

function deletionOf({ kafka, client }: Exchange<DeleteResponse>, { entry, isRepeated }: Distinct<Named>): Deletion {
  const refused = (plan: Plan): Deletion => ({ ...entry, plan });
  if ((entry.name === null) === (entry.topicId === NO_TOPIC_ID))
    return refused(refusal(ERROR.invalidRequest, 'a topic must be given either by name or by id'));
  if (isRepeated) return refused(REPEATED);
  const topic = entry.name === null ? kafka.topics.findById(client.tenantName, entry.topicId) : visibleTopic(kafka, client, entry.name);
  if (topic === null) return refused(refusal(ERROR.unknownTopicId, 'no topic has this id'));
  if ('errorCode' in topic) return refused(topic);
  if (!mayDescribe(kafka.broker, client, topic)) return refused(FORBIDDEN);
  const { name, topicId } = topic;
  if (!admitToManage(kafka.broker, client, 'delete-stream', name)) return { name, topicId: entry.topicId, plan: FORBIDDEN };
  return { name, topicId, plan: { kind: 'delete', name, topicId } };
}

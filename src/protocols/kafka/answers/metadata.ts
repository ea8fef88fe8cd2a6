import type { Task } from '../../../base/task.js';
import type { StreamTopic } from '../../../broker/topics/streams/ports.js';
import { LEADER_EPOCH } from '../../../broker/topics/streams/ports.js';
import { mayCreate, mayDescribe, mayManage, mayRead, mayWrite } from '../../../broker/topics/streams/rights.js';
import { isStreamName } from '../../../broker/topics/streams/topic-name.js';
import type { Client } from '../client.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { METADATA } from '../messages/topics.js';
import { type KafkaCluster, NO_TOPIC_ID } from '../ports.js';
import { type Exchange, type KafkaContext, type Route, route } from '../route.js';
import { answerInSlices, encodedList } from '../slices.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { changeTopics, DONE, distinct, type Outcome, type Plan, refusal, refusalOfNewName, visibleTopic } from './topic-changes.js';

/** A topic with more partitions is encoded over several slices. */
const PARTITIONS_PER_STEP = 1000;
/** A response lists no more partitions once it is this long. Only a node far above `journal.partitions_max` gets there. */
const PARTITION_BYTES_MAX = 56 * 2 ** 20;
/** The bits of Kafka's AclOperation. */
const OPERATION = { read: 3, write: 4, create: 5, delete: 6, alter: 7, describe: 8, describeConfigs: 10, alterConfigs: 11 } as const;
const OPERATIONS_OMITTED = -2_147_483_648;
/** Earlier versions do not allow a topic without a name in the response. */
const NULL_NAME_VERSION = 12;

type Request = RequestOf<typeof METADATA>;
type Response = ResponseOf<typeof METADATA>;
type Wanted = NonNullable<Request['topics']>[number];
type Partition = Response['topics'][number]['partitions'][number];

export const metadataRoute: Route = route(METADATA, (request, exchange) => answerInSlices(exchange, metadata(request, exchange)));

function* metadata(request: Request, exchange: Exchange<Response>): Task<Response> {
  const { kafka, client, version } = exchange;
  const { topics: wanted, allowAutoTopicCreation, includeTopicAuthorizedOperations } = request;
  const topics = encodedList(METADATA, METADATA.definition.response.topics, version);
  const cluster = kafka.node.clusterFor(client.listener);
  function* add(topic: StreamTopic): Task<void> {
    const { name, topicId, isInternal } = topic;
    const hasRoom = topics.writer.position < PARTITION_BYTES_MAX;
    topics.add({
      errorCode: hasRoom ? ERROR.none : ERROR.policyViolation,
      name,
      topicId,
      isInternal,
      partitions: hasRoom ? yield* describePartitions(topic, partitionsOf(kafka, client, cluster, topic), version) : [],
      topicAuthorizedOperations: includeTopicAuthorizedOperations ? authorizedOperations(kafka, client, topic) : OPERATIONS_OMITTED,
    });
  }
  if (wanted === null || (version === 0 && wanted.length === 0)) {
    for (const topic of kafka.topics.all(client.tenantName)) {
      if (mayDescribe(kafka.broker, client, topic)) yield* add(topic);
      yield;
    }
  } else {
    const entries = yield* distinct(wanted, ({ name, topicId }) => (topicId === NO_TOPIC_ID ? (name ?? '') : `/${topicId}`));
    // Clients expect a new topic, with its leader, in this very response.
    const creations = allowAutoTopicCreation && kafka.node.settings.autoCreatesTopics ? yield* createMissing(exchange, entries) : [];
    for (const [at, { entry }] of entries.entries()) {
      const topic = lookUp(kafka, client, entry);
      if (typeof topic === 'number') {
        const name = entry.topicId === NO_TOPIC_ID || version < NULL_NAME_VERSION ? (entry.name ?? '') : null;
        const errorCode = topic === ERROR.unknownTopicOrPartition ? errorOfCreation(creations[at] ?? DONE) : topic;
        topics.add({ errorCode, name, topicId: entry.topicId, partitions: [] });
      } else yield* add(topic);
      yield;
    }
  }
  return {
    throttleTimeMs: 0,
    errorCode: ERROR.none,
    brokers: [...cluster.brokers, ...cluster.departed],
    clusterId: kafka.node.clusterId,
    controllerId: cluster.brokers[0].nodeId,
    topics,
  };
}

function createMissing({ kafka, client }: Exchange<Response>, entries: readonly { readonly entry: Wanted }[]): Task<readonly Outcome[]> {
  const { topics, broker, node } = kafka;
  const allowance = topics.allowanceOf(client.tenantName);
  const { defaultPartitions: partitionCount, prefersBlocks } = node.settings;
  const planOf = ({ entry }: (typeof entries)[number]): Plan => {
    const { name } = entry;
    if (name === null || lookUp(kafka, client, entry) !== ERROR.unknownTopicOrPartition) return DONE;
    if (!mayCreate(broker, client, name, topics.filtersOf(name))) return refusal(ERROR.topicAuthorizationFailed, 'not authorized');
    const refusedName = refusalOfNewName(kafka, client, name);
    if (refusedName !== null) return refusedName;
    const exceeded = allowance.take(0, partitionCount);
    return exceeded === null
      ? { kind: 'create', name, partitionCount, configs: [], prefersBlocks }
      : refusal(ERROR.policyViolation, exceeded);
  };
  return changeTopics(kafka, client, entries, planOf, ERROR.invalidTopic);
}

/** The error for a topic that is still missing. Kafka reports only a missing right; a limit is reported too, so that producers log it. */
function errorOfCreation({ errorCode }: Outcome): ErrorCode {
  return errorCode === ERROR.topicAuthorizationFailed || errorCode === ERROR.policyViolation ? errorCode : ERROR.unknownTopicOrPartition;
}

/** Finds a topic by its id, or else by its name. */
export function lookUp(kafka: KafkaContext, client: Client, { name, topicId }: Wanted): StreamTopic | ErrorCode {
  if (topicId !== NO_TOPIC_ID) {
    const topic = kafka.topics.findById(client.tenantName, topicId);
    if (topic === null) return ERROR.unknownTopicId;
    return mayDescribe(kafka.broker, client, topic) ? topic : ERROR.topicAuthorizationFailed;
  }
  if (name === null || !isStreamName(name)) return ERROR.invalidTopic;
  const topic = visibleTopic(kafka, client, name);
  return 'errorCode' in topic ? topic.errorCode : topic;
}

/** The client's authorized operations on a topic that it may describe, as a set of bits (KIP-430). */
export function authorizedOperations({ broker }: KafkaContext, client: Client, topic: StreamTopic): number {
  const { name, filters } = topic;
  let bits = (1 << OPERATION.describe) | (1 << OPERATION.describeConfigs);
  if (mayRead(broker, client, topic)) bits |= 1 << OPERATION.read;
  if (mayWrite(broker, client, topic)) bits |= 1 << OPERATION.write;
  if (mayCreate(broker, client, name, filters)) bits |= 1 << OPERATION.create;
  if (mayManage(broker, client, 'delete-stream', name)) bits |= 1 << OPERATION.delete;
  if (mayManage(broker, client, 'alter-stream', name)) bits |= 1 << OPERATION.alter;
  if (mayManage(broker, client, 'configure-stream', name)) bits |= 1 << OPERATION.alterConfigs;
  return bits;
}

function* describePartitions(
  { partitionCount }: StreamTopic,
  describePartition: (index: number) => Partition,
  version: number,
): Task<readonly Partition[]> {
  if (partitionCount <= PARTITIONS_PER_STEP) return Array.from({ length: partitionCount }, (_, index) => describePartition(index));
  const partitions = encodedList(METADATA, METADATA.definition.response.topics.list.partitions, version);
  for (let index = 0; index < partitionCount; index += 1) {
    partitions.add(describePartition(index));
    if (index % PARTITIONS_PER_STEP === 0) yield;
  }
  return partitions;
}

/** @returns a function that describes a partition of the topic. */
export function partitionsOf(
  { topics, broker }: KafkaContext,
  client: Client,
  cluster: KafkaCluster,
  topic: StreamTopic,
): (index: number) => Partition {
  return (partitionIndex) => {
    // A topic that is deleted while it is being described has no group any more.
    const group = cluster.placementOfAll === null ? (topics.logOf(client.tenantName, topic, partitionIndex)?.group ?? 0) : 0;
    const { leader, replicas, inSync, offline } = cluster.placementOfAll ?? cluster.placementOf(group);
    const isDown = broker.peers.isDown(group);
    return {
      errorCode: isDown ? ERROR.leaderNotAvailable : ERROR.none,
      partitionIndex,
      leaderId: isDown ? -1 : leader,
      leaderEpoch: LEADER_EPOCH,
      replicaNodes: replicas,
      isrNodes: inSync,
      offlineReplicas: offline,
    };
  };
}

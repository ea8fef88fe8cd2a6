import { mayRead } from '../../../broker/topics/streams/rights.js';
import type { Client } from '../client.js';
import { ERROR } from '../error-codes.js';
import { DESCRIBE_PRODUCERS } from '../messages/transactions.js';
import { type KafkaContext, type Route, route, type Spread } from '../route.js';
import { joinTopics, mapValues, topicsByLeader } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { localPartition } from './local-log.js';
import { distinctPartitions, mayByName } from './named-topics.js';

/** The coordinator is this node, which has one epoch. */
const COORDINATOR_EPOCH = 0;

type Request = RequestOf<typeof DESCRIBE_PRODUCERS>;
type Response = ResponseOf<typeof DESCRIBE_PRODUCERS>;

const SPREAD: Spread<Request, Response> = {
  split: ({ topics }, { ofPartition }) => {
    const named = topics.map(({ name, partitionIndexes }) => ({ name, partitions: partitionIndexes }));
    const parts = topicsByLeader(named, ({ name }, partition) => ofPartition({ name, topicId: '' }, partition));
    return mapValues(parts, (some) => ({ topics: some.map(({ name, partitions }) => ({ name, partitionIndexes: partitions })) }));
  },
  join: (answers) => {
    const topics = joinTopics(
      answers.flatMap((answer) => answer.topics),
      ({ name }) => name,
    );
    const inOrder = topics.map((topic) => {
      return { ...topic, partitions: [...topic.partitions].sort((a, b) => a.partitionIndex - b.partitionIndex) };
    });
    return { ...answers[0], topics: inOrder };
  },
};

function describeTopic(kafka: KafkaContext, client: Client, name: string, indexes: readonly number[]): Response['topics'][number] {
  const topic = kafka.topics.find(client.tenantName, name);
  const isAllowed = mayByName(kafka, client, name, mayRead);
  const partitions = indexes.map((partitionIndex) => {
    const found = isAllowed ? localPartition(kafka, client, topic, partitionIndex, () => true) : ERROR.topicAuthorizationFailed;
    if (typeof found === 'number') return { partitionIndex, errorCode: found, errorMessage: null, activeProducers: [] };
    const log = found.partitions.open(found.target);
    const activeProducers = found.partitions.producersOf(found.target).map(({ producerId, epoch, lastSequence, usedMs }) => ({
      producerId,
      producerEpoch: epoch,
      lastSequence,
      lastTimestamp: usedMs,
      coordinatorEpoch: COORDINATOR_EPOCH,
      currentTxnStartOffset: log.transactions.open.get(producerId)?.first ?? -1,
    }));
    return { partitionIndex, errorCode: ERROR.none, errorMessage: null, activeProducers };
  });
  return { name, partitions };
}

/** Producers that number their records, as partitions remember them: whose transaction keeps readers waiting. */
export const describeProducersRoute: Route = route(
  DESCRIBE_PRODUCERS,
  ({ topics }, { kafka, client, answer }) =>
    answer({
      throttleTimeMs: 0,
      topics: distinctPartitions(topics.map(({ name, partitionIndexes }) => [name, partitionIndexes])).map(([name, partitions]) =>
        describeTopic(kafka, client, name, partitions),
      ),
    }),
  SPREAD,
);

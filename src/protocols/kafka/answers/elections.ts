import { mayDescribe } from '../../../broker/topics/streams/rights.js';
import { ERROR } from '../error-codes.js';
import { ELECT_LEADERS } from '../messages/cluster.js';
import { type Route, route } from '../route.js';

/** A cluster balances its leads by itself, so there is nothing to elect. Who asks for all of them hears of those that have a new leader: none. */
export const electLeadersRoute: Route = route(ELECT_LEADERS, ({ topicPartitions }, { kafka, client, answer }) => {
  const replicaElectionResults = (topicPartitions ?? []).map(({ topic: name, partitions }) => {
    const topic = kafka.topics.find(client.tenantName, name);
    const isVisible = topic === null || mayDescribe(kafka.broker, client, topic);
    const partitionResult = partitions.map((partitionId) => {
      if (!isVisible) return { partitionId, errorCode: ERROR.topicAuthorizationFailed, errorMessage: null };
      const isThere = topic !== null && partitionId >= 0 && partitionId < topic.partitionCount;
      if (!isThere) return { partitionId, errorCode: ERROR.unknownTopicOrPartition, errorMessage: 'the partition does not exist' };
      return { partitionId, errorCode: ERROR.electionNotNeeded, errorMessage: 'the partition already has its preferred leader' };
    });
    return { topic: name, partitionResult };
  });
  answer({ throttleTimeMs: 0, errorCode: ERROR.none, replicaElectionResults });
});

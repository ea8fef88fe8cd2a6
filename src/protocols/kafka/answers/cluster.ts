import { LEADER_EPOCH } from '../../../broker/topics/streams/ports.js';
import { mayDescribe } from '../../../broker/topics/streams/rights.js';
import { ERROR } from '../error-codes.js';
import { DESCRIBE_CLUSTER, LIST_PARTITION_REASSIGNMENTS } from '../messages/cluster.js';
import { OFFSET_FOR_LEADER_EPOCH } from '../messages/records.js';
import { type Route, route, type Spread } from '../route.js';
import { toPartitions } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { localLog } from './local-log.js';

export const describeClusterRoute: Route = route(DESCRIBE_CLUSTER, ({ endpointType }, { kafka, client, answer }) => {
  const { brokers } = kafka.node.clusterFor(client.listener);
  answer({
    ...{ throttleTimeMs: 0, errorCode: ERROR.none, errorMessage: null, endpointType },
    ...{ clusterId: kafka.node.clusterId, controllerId: brokers[0].nodeId },
    brokers: brokers.map(({ nodeId, host, port, rack }) => ({ brokerId: nodeId, host, port, rack, isFenced: false })),
  });
});

/** Clients cannot reassign partitions. A cluster moves whole lanes by itself. */
export const reassignmentsRoute: Route = route(LIST_PARTITION_REASSIGNMENTS, (_, { answer }) =>
  answer({ throttleTimeMs: 0, errorCode: ERROR.none, errorMessage: null, topics: [] }),
);

const SPREAD: Spread<RequestOf<typeof OFFSET_FOR_LEADER_EPOCH>, ResponseOf<typeof OFFSET_FOR_LEADER_EPOCH>> = toPartitions(
  ({ topic }) => topic,
  ({ partition }) => partition,
);

/** Where an epoch of a partition ended: there is one, and it goes on. */
export const leaderEpochRoute: Route = route(
  OFFSET_FOR_LEADER_EPOCH,
  ({ topics }, { kafka, client, answer }) =>
    answer({
      throttleTimeMs: 0,
      topics: topics.map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(({ partition, leaderEpoch, currentLeaderEpoch }) => {
          const log = localLog(kafka, client, kafka.topics.find(client.tenantName, topic), partition, mayDescribe);
          if (typeof log === 'number') return { errorCode: log, partition };
          if (currentLeaderEpoch > LEADER_EPOCH) return { errorCode: ERROR.unknownLeaderEpoch, partition };
          const isOurs = leaderEpoch === LEADER_EPOCH;
          return { errorCode: ERROR.none, partition, ...(isOurs ? { leaderEpoch, endOffset: log.highWatermark } : {}) };
        }),
      })),
    }),
  SPREAD,
);

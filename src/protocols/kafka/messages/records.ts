import { Api } from '../wire/api.js';

const produce = {
  key: 0,
  name: 'Produce',
  versions: [3, 12],
  flexible: 9,
  request: {
    transactionalId: 'maybeText',
    acks: 'int16',
    timeoutMs: 'int32',
    topicData: {
      list: {
        name: { type: 'text', until: 12 },
        topicId: { type: 'uuid', since: 13 },
        partitionData: { list: { index: 'int32', records: 'maybeBytes' } },
      },
    },
  },
  response: {
    responses: {
      list: {
        name: { type: 'text', until: 12 },
        topicId: { type: 'uuid', since: 13 },
        partitionResponses: {
          list: {
            index: 'int32',
            errorCode: 'int16',
            baseOffset: 'int64',
            logAppendTimeMs: { type: 'int64', default: -1 },
            logStartOffset: { type: 'int64', since: 5, default: -1 },
            recordErrors: { list: { batchIndex: 'int32', batchIndexErrorMessage: 'maybeText' }, since: 8 },
            errorMessage: { type: 'maybeText', since: 8 },
            currentLeader: {
              one: { leaderId: { type: 'int32', default: -1 }, leaderEpoch: { type: 'int32', default: -1 } },
              since: 10,
              tag: 0,
            },
          },
        },
      },
    },
    throttleTimeMs: { type: 'int32', default: 0 },
    nodeEndpoints: { list: { nodeId: 'int32', host: 'text', port: 'int32', rack: 'maybeText' }, since: 10, tag: 0 },
  },
} as const;
export const PRODUCE: Api<typeof produce> = new Api(produce);

const fetch = {
  key: 1,
  name: 'Fetch',
  versions: [4, 17],
  flexible: 12,
  request: {
    clusterId: { type: 'maybeText', since: 12, tag: 0 },
    replicaId: { type: 'int32', until: 14, default: -1 },
    replicaState: { one: { replicaId: { type: 'int32', default: -1 }, replicaEpoch: { type: 'int64', default: -1 } }, since: 15, tag: 1 },
    maxWaitMs: 'int32',
    minBytes: 'int32',
    maxBytes: { type: 'int32', default: 2147483647 },
    isolationLevel: { type: 'int8', default: 0 },
    sessionId: { type: 'int32', since: 7, default: 0 },
    sessionEpoch: { type: 'int32', since: 7, default: -1 },
    topics: {
      list: {
        topic: { type: 'text', until: 12 },
        topicId: { type: 'uuid', since: 13 },
        partitions: {
          list: {
            partition: 'int32',
            currentLeaderEpoch: { type: 'int32', since: 9, default: -1 },
            fetchOffset: 'int64',
            lastFetchedEpoch: { type: 'int32', since: 12, default: -1 },
            logStartOffset: { type: 'int64', since: 5, default: -1 },
            partitionMaxBytes: 'int32',
            replicaDirectoryId: { type: 'uuid', since: 17, tag: 0 },
            highWatermark: { type: 'int64', since: 18, tag: 1, default: 9007199254740991 },
          },
        },
      },
    },
    forgottenTopicsData: {
      list: { topic: { type: 'text', until: 12 }, topicId: { type: 'uuid', since: 13 }, partitions: { list: 'int32' } },
      since: 7,
    },
    rackId: { type: 'text', since: 11, default: '' },
  },
  response: {
    throttleTimeMs: 'int32',
    errorCode: { type: 'int16', since: 7 },
    sessionId: { type: 'int32', since: 7, default: 0 },
    responses: {
      list: {
        topic: { type: 'text', until: 12 },
        topicId: { type: 'uuid', since: 13 },
        partitions: {
          list: {
            partitionIndex: 'int32',
            errorCode: 'int16',
            highWatermark: 'int64',
            lastStableOffset: { type: 'int64', default: -1 },
            logStartOffset: { type: 'int64', since: 5, default: -1 },
            divergingEpoch: {
              one: { epoch: { type: 'int32', default: -1 }, endOffset: { type: 'int64', default: -1 } },
              since: 12,
              tag: 0,
            },
            currentLeader: {
              one: { leaderId: { type: 'int32', default: -1 }, leaderEpoch: { type: 'int32', default: -1 } },
              since: 12,
              tag: 1,
            },
            snapshotId: { one: { endOffset: { type: 'int64', default: -1 }, epoch: { type: 'int32', default: -1 } }, since: 12, tag: 2 },
            abortedTransactions: { maybeList: { producerId: 'int64', firstOffset: 'int64' } },
            preferredReadReplica: { type: 'int32', since: 11, default: -1 },
            records: 'maybeBytes',
          },
        },
      },
    },
    nodeEndpoints: { list: { nodeId: 'int32', host: 'text', port: 'int32', rack: 'maybeText' }, since: 16, tag: 0 },
  },
} as const;
export const FETCH: Api<typeof fetch> = new Api(fetch);

const listOffsets = {
  key: 2,
  name: 'ListOffsets',
  versions: [1, 10],
  flexible: 6,
  request: {
    replicaId: 'int32',
    isolationLevel: { type: 'int8', since: 2 },
    topics: {
      list: {
        name: 'text',
        partitions: { list: { partitionIndex: 'int32', currentLeaderEpoch: { type: 'int32', since: 4, default: -1 }, timestamp: 'int64' } },
      },
    },
    timeoutMs: { type: 'int32', since: 10 },
  },
  response: {
    throttleTimeMs: { type: 'int32', since: 2 },
    topics: {
      list: {
        name: 'text',
        partitions: {
          list: {
            partitionIndex: 'int32',
            errorCode: 'int16',
            timestamp: { type: 'int64', default: -1 },
            offset: { type: 'int64', default: -1 },
            leaderEpoch: { type: 'int32', since: 4, default: -1 },
          },
        },
      },
    },
  },
} as const;
export const LIST_OFFSETS: Api<typeof listOffsets> = new Api(listOffsets);

const deleteRecords = {
  key: 21,
  name: 'DeleteRecords',
  versions: [0, 2],
  flexible: 2,
  request: { topics: { list: { name: 'text', partitions: { list: { partitionIndex: 'int32', offset: 'int64' } } } }, timeoutMs: 'int32' },
  response: {
    throttleTimeMs: 'int32',
    topics: { list: { name: 'text', partitions: { list: { partitionIndex: 'int32', lowWatermark: 'int64', errorCode: 'int16' } } } },
  },
} as const;
export const DELETE_RECORDS: Api<typeof deleteRecords> = new Api(deleteRecords);

const offsetForLeaderEpoch = {
  key: 23,
  name: 'OffsetForLeaderEpoch',
  versions: [2, 4],
  flexible: 4,
  request: {
    replicaId: { type: 'int32', since: 3, default: -2 },
    topics: {
      list: {
        topic: 'text',
        partitions: { list: { partition: 'int32', currentLeaderEpoch: { type: 'int32', default: -1 }, leaderEpoch: 'int32' } },
      },
    },
  },
  response: {
    throttleTimeMs: 'int32',
    topics: {
      list: {
        topic: 'text',
        partitions: {
          list: {
            errorCode: 'int16',
            partition: 'int32',
            leaderEpoch: { type: 'int32', default: -1 },
            endOffset: { type: 'int64', default: -1 },
          },
        },
      },
    },
  },
} as const;
export const OFFSET_FOR_LEADER_EPOCH: Api<typeof offsetForLeaderEpoch> = new Api(offsetForLeaderEpoch);

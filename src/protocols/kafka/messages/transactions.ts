import { Api } from '../wire/api.js';

const initProducerId = {
  key: 22,
  name: 'InitProducerId',
  versions: [0, 5],
  flexible: 2,
  request: {
    transactionalId: 'maybeText',
    transactionTimeoutMs: 'int32',
    producerId: { type: 'int64', since: 3, default: -1 },
    producerEpoch: { type: 'int16', since: 3, default: -1 },
    enable2Pc: { type: 'flag', since: 6, default: false },
    keepPreparedTxn: { type: 'flag', since: 6, default: false },
  },
  response: {
    throttleTimeMs: 'int32',
    errorCode: 'int16',
    producerId: { type: 'int64', default: -1 },
    producerEpoch: 'int16',
    ongoingTxnProducerId: { type: 'int64', since: 6, default: -1 },
    ongoingTxnProducerEpoch: { type: 'int16', since: 6, default: -1 },
  },
} as const;
export const INIT_PRODUCER_ID: Api<typeof initProducerId> = new Api(initProducerId);

const addPartitionsToTxn = {
  key: 24,
  name: 'AddPartitionsToTxn',
  versions: [0, 3],
  flexible: 3,
  request: {
    transactions: {
      list: {
        transactionalId: 'text',
        producerId: 'int64',
        producerEpoch: 'int16',
        verifyOnly: { type: 'flag', default: false },
        topics: { list: { name: 'text', partitions: { list: 'int32' } } },
      },
      since: 4,
    },
    v3AndBelowTransactionalId: { type: 'text', until: 3 },
    v3AndBelowProducerId: { type: 'int64', until: 3 },
    v3AndBelowProducerEpoch: { type: 'int16', until: 3 },
    v3AndBelowTopics: { list: { name: 'text', partitions: { list: 'int32' } }, until: 3 },
  },
  response: {
    throttleTimeMs: 'int32',
    errorCode: { type: 'int16', since: 4 },
    resultsByTransaction: {
      list: {
        transactionalId: 'text',
        topicResults: { list: { name: 'text', resultsByPartition: { list: { partitionIndex: 'int32', partitionErrorCode: 'int16' } } } },
      },
      since: 4,
    },
    resultsByTopicV3AndBelow: {
      list: { name: 'text', resultsByPartition: { list: { partitionIndex: 'int32', partitionErrorCode: 'int16' } } },
      until: 3,
    },
  },
} as const;
export const ADD_PARTITIONS_TO_TXN: Api<typeof addPartitionsToTxn> = new Api(addPartitionsToTxn);

const addOffsetsToTxn = {
  key: 25,
  name: 'AddOffsetsToTxn',
  versions: [0, 4],
  flexible: 3,
  request: { transactionalId: 'text', producerId: 'int64', producerEpoch: 'int16', groupId: 'text' },
  response: { throttleTimeMs: 'int32', errorCode: 'int16' },
} as const;
export const ADD_OFFSETS_TO_TXN: Api<typeof addOffsetsToTxn> = new Api(addOffsetsToTxn);

const txnOffsetCommit = {
  key: 28,
  name: 'TxnOffsetCommit',
  versions: [0, 5],
  flexible: 3,
  request: {
    transactionalId: 'text',
    groupId: 'text',
    producerId: 'int64',
    producerEpoch: 'int16',
    generationIdOrMemberEpoch: { type: 'int32', since: 3, default: -1 },
    memberId: { type: 'text', since: 3, default: '' },
    groupInstanceId: { type: 'maybeText', since: 3 },
    topics: {
      list: {
        name: { type: 'text', until: 5 },
        topicId: { type: 'uuid', since: 6 },
        partitions: {
          list: {
            partitionIndex: 'int32',
            committedOffset: 'int64',
            committedLeaderEpoch: { type: 'int32', since: 2, default: -1 },
            committedMetadata: 'maybeText',
          },
        },
      },
    },
  },
  response: {
    throttleTimeMs: 'int32',
    topics: {
      list: {
        name: { type: 'text', until: 5 },
        topicId: { type: 'uuid', since: 6 },
        partitions: { list: { partitionIndex: 'int32', errorCode: 'int16' } },
      },
    },
  },
} as const;
export const TXN_OFFSET_COMMIT: Api<typeof txnOffsetCommit> = new Api(txnOffsetCommit);

const endTxn = {
  key: 26,
  name: 'EndTxn',
  versions: [0, 5],
  flexible: 3,
  request: { transactionalId: 'text', producerId: 'int64', producerEpoch: 'int16', committed: 'flag' },
  response: {
    throttleTimeMs: 'int32',
    errorCode: 'int16',
    producerId: { type: 'int64', since: 5, default: -1 },
    producerEpoch: { type: 'int16', since: 5, default: -1 },
  },
} as const;
export const END_TXN: Api<typeof endTxn> = new Api(endTxn);

const describeProducers = {
  key: 61,
  name: 'DescribeProducers',
  versions: [0, 0],
  flexible: 0,
  request: { topics: { list: { name: 'text', partitionIndexes: { list: 'int32' } } } },
  response: {
    throttleTimeMs: 'int32',
    topics: {
      list: {
        name: 'text',
        partitions: {
          list: {
            partitionIndex: 'int32',
            errorCode: 'int16',
            errorMessage: 'maybeText',
            activeProducers: {
              list: {
                producerId: 'int64',
                producerEpoch: 'int32',
                lastSequence: { type: 'int32', default: -1 },
                lastTimestamp: { type: 'int64', default: -1 },
                coordinatorEpoch: 'int32',
                currentTxnStartOffset: { type: 'int64', default: -1 },
              },
            },
          },
        },
      },
    },
  },
} as const;
export const DESCRIBE_PRODUCERS: Api<typeof describeProducers> = new Api(describeProducers);

const describeTransactions = {
  key: 65,
  name: 'DescribeTransactions',
  versions: [0, 0],
  flexible: 0,
  request: { transactionalIds: { list: 'text' } },
  response: {
    throttleTimeMs: 'int32',
    transactionStates: {
      list: {
        errorCode: 'int16',
        transactionalId: 'text',
        transactionState: 'text',
        transactionTimeoutMs: 'int32',
        transactionStartTimeMs: 'int64',
        producerId: 'int64',
        producerEpoch: 'int16',
        topics: { list: { topic: 'text', partitions: { list: 'int32' } } },
      },
    },
  },
} as const;
export const DESCRIBE_TRANSACTIONS: Api<typeof describeTransactions> = new Api(describeTransactions);

const listTransactions = {
  key: 66,
  name: 'ListTransactions',
  versions: [0, 2],
  flexible: 0,
  request: {
    stateFilters: { list: 'text' },
    producerIdFilters: { list: 'int64' },
    durationFilter: { type: 'int64', since: 1, default: -1 },
    transactionalIdPattern: { type: 'maybeText', since: 2 },
  },
  response: {
    throttleTimeMs: 'int32',
    errorCode: 'int16',
    unknownStateFilters: { list: 'text' },
    transactionStates: { list: { transactionalId: 'text', producerId: 'int64', transactionState: 'text' } },
  },
} as const;
export const LIST_TRANSACTIONS: Api<typeof listTransactions> = new Api(listTransactions);

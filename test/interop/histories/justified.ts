import { ATTRIBUTE } from '../../../src/journal/batch/layout.js';
import { NOW } from './aliases.js';
import { RECORDS_MAX } from './batches.js';
import { compare, type Difference, isStructure, type Structure } from './compare.js';

/* The differences from Apache Kafka that are intended; docs/conformance.md lists them for users. Any other difference fails a history. */

/** What the steps of a history note, so that a justification applies only in its situation. */
export interface Facts {
  /** The producer of the last InitProducerId had a transaction open. */
  isInTransaction: boolean;
  /** The last JoinGroup was of a static member that came back with another subscription. */
  restartsWithOtherTopic: boolean;
  /** The offset that was sent last, by group and partition. */
  readonly latestOffsets: Map<string, number>;
  /** The offsets of all DeleteRecords requests. */
  readonly deletedBefore: Set<number>;
}

export interface Justified {
  readonly reason: string;
  readonly covers: (difference: Difference, facts: Facts) => boolean;
  /** The brokers are in different states afterwards, so the history ends here. */
  readonly endsHistory?: true;
}

const MARKER = ATTRIBUTE.control | ATTRIBUTE.transactional;
const PRODUCED = 'responses.partitionResponses';
const PRODUCERS = 'topics.partitions.activeProducers';
/** INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, INVALID_PRODUCER_ID_MAPPING and TRANSACTION_ABORTABLE. */
const NOT_IN_TRANSACTION = [47, 48, 49, 120];
/** MESSAGE_TOO_LARGE, INVALID_TIMESTAMP, OUT_OF_ORDER_SEQUENCE_NUMBER and INVALID_RECORD. */
const INVALID_BATCH = [10, 32, 45, 87];

function codes({ api, path, ours, theirs }: Difference, of: string, oursAmong: readonly number[], theirsAmong: readonly number[]): boolean {
  return api === of && path.endsWith('errorCode') && oursAmong.includes(Number(ours)) && theirsAmong.includes(Number(theirs));
}

function structuresIn(list: unknown): Structure[] {
  return Array.isArray(list) ? list.filter(isStructure) : [];
}

function says({ request }: Difference, text: string): boolean {
  return JSON.stringify(request).includes(text);
}

export const JUSTIFIED: readonly Justified[] = [
  {
    reason: 'A batch that cannot be decompressed gets an error that says so. Kafka answers UNKNOWN_SERVER_ERROR.',
    covers: (it) => codes(it, 'Produce', [2, 76, 87], [-1]),
  },
  {
    reason: 'We refuse two kinds of batches that Kafka stores: with gaps in their offsets, and without the flag of an open transaction.',
    covers: (it) =>
      (codes(it, 'Produce', [87], [0]) && says(it, 'gap in the offsets')) ||
      (codes(it, 'Produce', [48], [0]) && says(it, '"isTransactional":false')),
    endsHistory: true,
  },
  {
    reason: 'Of two faults in one batch, we may report the other.',
    covers: (it) =>
      codes(it, 'Produce', [2, 76, ...INVALID_BATCH], [-1, 2, ...INVALID_BATCH]) &&
      (says(it, '"fault":"') || (it.ours === 87 && says(it, '"key":null'))) &&
      [it.ours, it.theirs].some((code) => code === 10 || code === 32),
  },
  {
    reason: 'CreateTopics shows a setting as DescribeConfigs will, without spaces and with `true` in lower case. Kafka echoes the request.',
    covers: ({ api, path, ours, theirs }) =>
      api === 'CreateTopics' && path === 'configs.value' && ours === String(theirs).replaceAll(' ', '').toLowerCase(),
  },
  {
    reason: 'Both refuse a batch outside its transaction. We check the batch first and do not ask the coordinator, so the code may differ.',
    covers: (it) => codes(it, 'Produce', [...NOT_IN_TRANSACTION, ...INVALID_BATCH], NOT_IN_TRANSACTION),
  },
  {
    reason: "For a repeated batch, Kafka gives the records' timestamp as the time of appending, although the topic has no such times.",
    covers: ({ path, ours, theirs }) => path === `${PRODUCED}.logAppendTimeMs` && ours === -1 && theirs !== NOW,
  },
  {
    reason: 'A deleted topic in a fetch session gets UNKNOWN_TOPIC_ID. Kafka, which remembers the name, has two other retriable errors.',
    covers: (it) => codes(it, 'Fetch', [100], [3, 103]) && says(it, '"sessionId"'),
  },
  {
    reason:
      'We open no fetch session without partitions, and keep one that has lost its last. Kafka does the opposite; clients allow both.',
    covers: (it) => it.path === 'sessionId' && (it.ours === 0 || it.theirs === 0) && says(it, '"topics":[]'),
    endsHistory: true,
  },
  {
    reason:
      'A producer that asks for a new epoch with its transaction open gets one. Kafka aborts the transaction too, but then fences it.',
    covers: (it, facts) => codes(it, 'InitProducerId', [0], [47, 90]) && facts.isInTransaction,
    endsHistory: true,
  },
  {
    reason:
      'An offset that was committed after a transaction staged one is stable, since it wins however the transaction ends. Kafka waits.',
    covers: (it, { latestOffsets }) =>
      codes(it, 'OffsetFetch', [0], [88]) && [...latestOffsets.values()].includes(Number(it.within[0].committedOffset)),
  },
  {
    reason: 'The last stable offset is never below the log start. Kafka rounds it down to the start of a batch that was deleted in part.',
    covers: (it, { deletedBefore }) => {
      const isLatestStable =
        it.api === 'ListOffsets' && it.path.endsWith('.offset') && it.within[0].timestamp === -1 && says(it, '"isolationLevel":1');
      const gap = Number(it.ours) - Number(it.theirs);
      return (isLatestStable || it.path.endsWith('lastStableOffset')) && deletedBefore.has(Number(it.ours)) && gap > 0 && gap < RECORDS_MAX;
    },
  },
  {
    reason: "Transaction markers lack the LogAppendTime flag in topics that use it. Their time is the broker's anyway.",
    covers: ({ path, ours, theirs }) =>
      path.endsWith('records.attributes') && ours === MARKER && theirs === (MARKER | ATTRIBUTE.logAppendTime),
  },
  {
    reason: 'There is no topic __consumer_offsets, so transactions do not list it.',
    covers: ({ path, ours, theirs }) =>
      path === 'transactionStates.topics' &&
      compare(
        ours,
        structuresIn(theirs).filter(({ topic }) => topic !== '__consumer_offsets'),
      ).length === 0,
  },
  {
    reason:
      "DescribeProducers has the broker's time of the last write and coordinator epoch 0, and shows a producer once it adds the partition.",
    covers: ({ path, ours, theirs, within: [producer] }) => {
      if (path === `${PRODUCERS}.lastTimestamp`) return ours === NOW;
      if (path === `${PRODUCERS}.coordinatorEpoch`) return ours === 0;
      if (path !== PRODUCERS) return path.startsWith(PRODUCERS) && producer.lastSequence === -1;
      const isKnown = ({ producerId }: Structure): boolean => structuresIn(theirs).some((each) => each.producerId === producerId);
      const more = structuresIn(ours).filter((each) => !isKnown(each));
      return (
        more.length === structuresIn(ours).length - structuresIn(theirs).length && more.every(({ lastSequence }) => lastSequence === -1)
      );
    },
  },
  {
    reason: 'A static member that restarts with other topics starts a rebalance. Kafka leaves it with the partitions of its former topics.',
    covers: (it, facts) => it.api === 'Rebalance' && it.ours === true && facts.restartsWithOtherTopic,
    endsHistory: true,
  },
];

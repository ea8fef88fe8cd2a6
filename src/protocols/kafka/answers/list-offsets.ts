import { mayDescribe } from '../../../broker/streams/rights.js';
import type { PartitionLog } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import { ERROR } from '../error-codes.js';
import { LIST_OFFSETS } from '../messages/records.js';
import { type Route, route, type Spread } from '../route.js';
import { toPartitions } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { COMMITTED } from './fetch.js';
import { localLog } from './local-log.js';
import { LEADER_EPOCH } from './metadata.js';

const LATEST = -1;
const EARLIEST = -2;
/** Where what this node has itself begins: all of it. */
const EARLIEST_LOCAL = -4;
/** The newest record by its timestamp, which need not be the last. */
const NEWEST = -3;
const NONE = -1;

type Answer = ResponseOf<typeof LIST_OFFSETS>['topics'][number]['partitions'][number];

const SPREAD: Spread<RequestOf<typeof LIST_OFFSETS>, ResponseOf<typeof LIST_OFFSETS>> = toPartitions(
  ({ name }) => name,
  ({ partitionIndex }) => partitionIndex,
);

/** Offsets by time: the first record that is not older. */
export const listOffsetsRoute: Route = route(
  LIST_OFFSETS,
  ({ topics, isolationLevel }, { kafka, client, answer }) => {
    answer({
      throttleTimeMs: 0,
      topics: topics.map(({ name, partitions }) => {
        const answerOf = ({ partitionIndex, timestamp }: (typeof partitions)[number]): Answer => {
          const log = localLog(kafka, client, kafka.topics.find(client.tenantName, name), partitionIndex, mayDescribe);
          if (typeof log === 'number') return { partitionIndex, errorCode: log };
          const found = unlessBusy(() => find(log, timestamp, isolationLevel === COMMITTED), null);
          return { partitionIndex, errorCode: found === null ? ERROR.kafkaStorageError : ERROR.none, ...found };
        };
        return { name, partitions: partitions.map(answerOf) };
      }),
    });
  },
  SPREAD,
);

function find(log: PartitionLog, timestampMs: number, isCommitted: boolean): Pick<Answer, 'offset' | 'timestamp' | 'leaderEpoch'> {
  const end = isCommitted ? log.stableEnd : log.highWatermark;
  if (timestampMs === LATEST) return { offset: end, timestamp: NONE, leaderEpoch: LEADER_EPOCH };
  if (timestampMs === EARLIEST || timestampMs === EARLIEST_LOCAL)
    return { offset: log.logStart, timestamp: NONE, leaderEpoch: LEADER_EPOCH };
  const found = timestampMs === NEWEST ? newestOf(log) : timestampMs < 0 ? null : log.offsetForTimestamp(timestampMs);
  return found === null || found.offset >= end
    ? { offset: NONE, timestamp: NONE, leaderEpoch: NONE }
    : { offset: found.offset, timestamp: found.timestampMs, leaderEpoch: LEADER_EPOCH };
}

/** The first of those with the highest timestamp. Each step halves what is left of the time in question. */
function newestOf(log: PartitionLog): ReturnType<PartitionLog['offsetForTimestamp']> {
  let newest = log.offsetForTimestamp(0);
  let above = Number.MAX_SAFE_INTEGER;
  while (newest !== null && newest.timestampMs + 1 < above) {
    const middle = newest.timestampMs + Math.ceil((above - newest.timestampMs) / 2);
    const found = log.offsetForTimestamp(middle);
    if (found === null) above = middle;
    else newest = found;
  }
  return newest;
}

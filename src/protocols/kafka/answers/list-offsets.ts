import type { Task } from '../../../base/task.js';
import type { PartitionReader } from '../../../broker/topics/streams/ports.js';
import { LEADER_EPOCH } from '../../../broker/topics/streams/ports.js';
import { mayDescribe } from '../../../broker/topics/streams/rights.js';
import { unlessBusy, unlessNotLoaded } from '../../../storage/ports.js';
import { ERROR } from '../error-codes.js';
import { LIST_OFFSETS } from '../messages/records.js';
import { type Exchange, type KafkaContext, type Route, route, type Spread } from '../route.js';
import { answerInSlices } from '../slices.js';
import { toPartitions } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { COMMITTED } from './fetch.js';
import { localLog } from './local-log.js';

const LATEST = -1;
const EARLIEST = -2;
/** Where the records on the local disk begin. */
const EARLIEST_LOCAL = -4;
/** The newest record by its timestamp, which need not be the last. */
const NEWEST = -3;
const LATEST_TIERED = -5;
/** The first version that may ask for each special timestamp. */
const SINCE: ReadonlyMap<number, number> = new Map([
  [LATEST, 0],
  [EARLIEST, 0],
  [NEWEST, 7],
  [EARLIEST_LOCAL, 8],
  [LATEST_TIERED, 9],
]);
const NONE = -1;
/** A search waits this long for records in the remote store, and then gives a retriable error. Clients give up a request after 30 s. */
const REMOTE_WAIT_MS = 20_000;

type Request = RequestOf<typeof LIST_OFFSETS>;
type Response = ResponseOf<typeof LIST_OFFSETS>;
type Wanted = Request['topics'][number]['partitions'][number];
type Answer = Response['topics'][number]['partitions'][number];
type Found = ReturnType<PartitionReader['offsetForTimestamp']>;
type Search = (log: PartitionReader, timestampMs: number) => Task<Found | 'busy'>;

const SPREAD: Spread<Request, Response> = toPartitions(
  ({ name }) => name,
  ({ partitionIndex }) => partitionIndex,
);

/** Offsets by time: the first record that is not older. A search may read and inflate a batch, so each is a step of its own. */
export const listOffsetsRoute: Route = route(
  LIST_OFFSETS,
  (request, exchange) => answerInSlices(exchange, listOffsets(request, exchange)),
  SPREAD,
);

function* listOffsets(request: Request, exchange: Exchange<Response>): Task<Response> {
  /** Null: the partition is named more than once, which Kafka answers with one error. */
  const byTopic = new Map<string, Map<number, Wanted | null>>();
  for (const { name, partitions } of request.topics) {
    const named = byTopic.get(name) ?? new Map<number, Wanted | null>();
    byTopic.set(name, named);
    for (const wanted of partitions) named.set(wanted.partitionIndex, named.has(wanted.partitionIndex) ? null : wanted);
    yield;
  }
  const search = searchUntil(exchange.kafka, exchange.kafka.broker.clock.monotonicMs() + REMOTE_WAIT_MS);
  const topics: Response['topics'][number][] = [];
  for (const [name, named] of byTopic) {
    const partitions: Answer[] = [];
    for (const [partitionIndex, wanted] of named) {
      if (wanted === null) partitions.push({ partitionIndex, errorCode: ERROR.invalidRequest });
      else partitions.push(yield* answerOf(exchange, name, wanted, request.isolationLevel === COMMITTED, search));
      yield;
    }
    topics.push({ name, partitions });
  }
  return { throttleTimeMs: 0, topics };
}

function* answerOf(
  { kafka, client, version }: Exchange<Response>,
  name: string,
  wanted: Wanted,
  isCommitted: boolean,
  search: Search,
): Task<Answer> {
  const { partitionIndex, timestamp, currentLeaderEpoch } = wanted;
  if (timestamp < 0 && version < (SINCE.get(timestamp) ?? Number.POSITIVE_INFINITY))
    return { partitionIndex, errorCode: ERROR.unsupportedVersion };
  const log = localLog(kafka, client, kafka.topics.find(client.tenantName, name), partitionIndex, mayDescribe);
  if (typeof log === 'number') return { partitionIndex, errorCode: log };
  if (currentLeaderEpoch > LEADER_EPOCH) return { partitionIndex, errorCode: ERROR.unknownLeaderEpoch };
  const end = isCommitted ? log.stableEnd : log.highWatermark;
  const edge = edgeOf(log, timestamp, end);
  if (edge !== null) return { partitionIndex, errorCode: ERROR.none, offset: edge, timestamp: NONE, leaderEpoch: LEADER_EPOCH };
  const found = timestamp === NEWEST ? yield* newestOf(log, search) : timestamp < 0 ? null : yield* search(log, timestamp);
  if (found === 'busy') return { partitionIndex, errorCode: ERROR.kafkaStorageError };
  if (found === null || found.offset >= end) return { partitionIndex, errorCode: ERROR.none };
  return { partitionIndex, errorCode: ERROR.none, offset: found.offset, timestamp: found.timestampMs, leaderEpoch: LEADER_EPOCH };
}

/** The offset that a special timestamp stands for, if it needs no search. */
function edgeOf(log: PartitionReader, timestamp: number, end: number): number | null {
  if (timestamp === LATEST) return end;
  if (timestamp === EARLIEST) return log.logStart;
  if (timestamp === EARLIEST_LOCAL) return log.localStart;
  return timestamp === LATEST_TIERED && log.uploadedEnd > log.logStart ? log.uploadedEnd - 1 : null;
}

function searchUntil({ broker, topics }: KafkaContext, untilMs: number): Search {
  return function* search(log, timestampMs) {
    for (;;) {
      const found = unlessBusy(() => unlessNotLoaded(() => log.offsetForTimestamp(timestampMs), 'remote' as const), 'busy' as const);
      if (found !== 'remote') return found;
      if (broker.clock.monotonicMs() >= untilMs) return 'busy';
      yield (resume) => topics.readLater(resume);
    }
  };
}

/** The first of those with the highest timestamp. Each step halves what is left of the time in question. */
function* newestOf(log: PartitionReader, search: Search): Task<Found | 'busy'> {
  let newest = yield* search(log, 0);
  let above = Number.MAX_SAFE_INTEGER;
  while (newest !== null && newest !== 'busy' && newest.timestampMs + 1 < above) {
    yield;
    const middle = newest.timestampMs + Math.ceil((above - newest.timestampMs) / 2);
    const found = yield* search(log, middle);
    if (found === null) above = middle;
    else newest = found;
  }
  return newest;
}

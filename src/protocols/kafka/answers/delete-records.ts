import type { Task } from '../../../base/task.js';
import type { Partitions, StreamTopic } from '../../../broker/topics/streams/ports.js';
import { admitToManage } from '../../../broker/topics/streams/rights.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { DELETE_RECORDS } from '../messages/records.js';
import { type Exchange, type Route, route, type Spread } from '../route.js';
import { answerInSlices } from '../slices.js';
import { toPartitions } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { visibleTopic } from './topic-changes.js';
import { deletesRecords } from './topic-settings.js';

const TO_THE_END = -1;
const NONE = -1;

type Request = RequestOf<typeof DELETE_RECORDS>;
type Response = ResponseOf<typeof DELETE_RECORDS>;
type Answer = Response['topics'][number]['partitions'][number];

const SPREAD: Spread<Request, Response> = toPartitions(
  ({ name }) => name,
  ({ partitionIndex }) => partitionIndex,
);

/** Records before an offset are gone for readers of every protocol; the disk space comes back with the retention of segments. */
export const deleteRecordsRoute: Route = route(
  DELETE_RECORDS,
  (request, exchange) => answerInSlices(exchange, deleteRecords(request, exchange)),
  SPREAD,
);

function* deleteRecords(request: Request, exchange: Exchange<Response>): Task<Response> {
  const { kafka, client } = exchange;
  const topics: Response['topics'][number][] = [];
  const changed = new Set<Partitions>();
  for (const { name, partitions: wanted } of request.topics) {
    const topic = visibleTopic(kafka, client, name);
    const isAllowed = !('errorCode' in topic) && admitToManage(kafka.broker, client, 'delete-stream', name);
    const policyError = isAllowed && !deletesRecords(topic) ? ERROR.policyViolation : ERROR.none;
    const partitions: Answer[] = new Array(wanted.length);
    for (const [at, { partitionIndex, offset }] of wanted.entries()) {
      partitions[at] = isAllowed
        ? deleteBelow(exchange, topic, partitionIndex, offset, policyError, changed)
        : refusedAnswer(partitionIndex, 'errorCode' in topic ? topic.errorCode : ERROR.topicAuthorizationFailed);
      yield;
    }
    topics.push({ name, partitions });
    yield;
  }
  for (const partitions of changed) yield (resume) => partitions.whenDeleted(resume);
  return { throttleTimeMs: 0, topics };
}

/** @param changed gets the group of the partition. */
function deleteBelow(
  { kafka: { topics }, client }: Exchange<Response>,
  topic: StreamTopic,
  partitionIndex: number,
  offset: number,
  policyError: ErrorCode,
  changed: Set<Partitions>,
): Answer {
  // The topic may have been replaced since an earlier slice.
  const isThere =
    partitionIndex >= 0 && partitionIndex < topic.partitionCount && topics.findById(client.tenantName, topic.topicId) !== null;
  const target = isThere ? topics.logOf(client.tenantName, topic, partitionIndex) : null;
  if (target === null) return refusedAnswer(partitionIndex, ERROR.unknownTopicOrPartition);
  const partitions = topics.partitionsOf(target);
  if (partitions === 'not-leader') return refusedAnswer(partitionIndex, ERROR.notLeaderOrFollower);
  if (policyError !== ERROR.none) return refusedAnswer(partitionIndex, policyError);
  const log = partitions.find(target);
  const end = log?.highWatermark ?? 0;
  const below = offset === TO_THE_END ? end : offset;
  if (below < 0 || below > end) return refusedAnswer(partitionIndex, ERROR.offsetOutOfRange);
  if (log !== undefined) {
    partitions.deleteBelow(target, below);
    changed.add(partitions);
  }
  return { partitionIndex, lowWatermark: log?.logStart ?? 0, errorCode: ERROR.none };
}

function refusedAnswer(partitionIndex: number, errorCode: ErrorCode): Answer {
  return { partitionIndex, lowWatermark: NONE, errorCode };
}

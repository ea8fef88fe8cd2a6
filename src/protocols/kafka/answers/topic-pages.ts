import type { Task } from '../../../base/task.js';
import { mayDescribe } from '../../../broker/topics/streams/rights.js';
import { ERROR } from '../error-codes.js';
import { DESCRIBE_TOPIC_PARTITIONS } from '../messages/topics.js';
import { NO_TOPIC_ID } from '../ports.js';
import { type Exchange, type Route, route } from '../route.js';
import { answerInSlices, encodedList } from '../slices.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { authorizedOperations, lookUp, partitionsOf } from './metadata.js';
import { distinct } from './topic-changes.js';

/** Partitions in one response, even if the client asks for more. */
const PARTITIONS_MAX = 2000;

/** Java's client does not accept null for these. */
const NO_OTHER_LEADERS = { eligibleLeaderReplicas: [], lastKnownElr: [] } as const;

type Request = RequestOf<typeof DESCRIBE_TOPIC_PARTITIONS>;
type Response = ResponseOf<typeof DESCRIBE_TOPIC_PARTITIONS>;
type Topic = Response['topics'][number] & { readonly name: string };
type Cursor = NonNullable<Request['cursor']>;

/** Describes topics in the order of their names, one page at a time (KIP-966). */
export const topicPagesRoute: Route = route(DESCRIBE_TOPIC_PARTITIONS, (request, exchange) =>
  answerInSlices(exchange, describePage(request, exchange)),
);

function* describePage({ topics: wanted, responsePartitionLimit, cursor }: Request, exchange: Exchange<Response>): Task<Response> {
  const { kafka, client, version } = exchange;
  const topics = encodedList(DESCRIBE_TOPIC_PARTITIONS, DESCRIBE_TOPIC_PARTITIONS.definition.response.topics, version);
  const isCursorInvalid =
    cursor !== null && (cursor.partitionIndex < 0 || (wanted.length > 0 && !wanted.some(({ name }) => name === cursor.topicName)));
  const firstName = cursor?.topicName ?? '';
  // The sorted list of all topics gives the order, so the names of the request need no sorting.
  const names = new Set<string>();
  const errors: Topic[] = [];
  for (const { entry } of yield* distinct(wanted, ({ name }) => name)) {
    const found = isCursorInvalid ? ERROR.invalidRequest : lookUp(kafka, client, { name: entry.name, topicId: NO_TOPIC_ID });
    if (typeof found !== 'number') names.add(found.name);
    else if (isCursorInvalid || entry.name >= firstName)
      errors.push({ errorCode: found, name: entry.name, topicId: NO_TOPIC_ID, partitions: [] });
    yield;
  }
  let left = Math.max(1, Math.min(responsePartitionLimit, PARTITIONS_MAX));
  const cluster = kafka.node.clusterFor(client.listener);
  let lastName = '';
  let nextCursor: Cursor | null = null;
  for (const topic of isCursorInvalid ? [] : kafka.topics.all(client.tenantName)) {
    const { name, topicId, isInternal, partitionCount } = topic;
    if (name < firstName || (wanted.length > 0 && !names.has(name))) continue;
    yield;
    if (!mayDescribe(kafka.broker, client, topic)) continue;
    const from = cursor?.topicName === name ? cursor.partitionIndex : 0;
    const length = Math.max(0, Math.min(left, partitionCount - from));
    const describePartition = partitionsOf(kafka, client, cluster, topic);
    const partitions = Array.from({ length }, (_, at) => ({ ...describePartition(from + at), ...NO_OTHER_LEADERS }));
    if (left > 0) {
      const topicAuthorizedOperations = authorizedOperations(kafka, client, topic);
      topics.add({ errorCode: ERROR.none, name, topicId, isInternal, partitions, topicAuthorizedOperations });
      lastName = name;
    }
    left -= length;
    if (from + length < partitionCount) {
      nextCursor = { topicName: name, partitionIndex: from + length };
      break;
    }
  }
  for (const error of errors) {
    // A full page ends with its last partition, and the next name of the request begins the next page.
    if (left > 0 || error.name < lastName) topics.add(error);
    else if (nextCursor === null || error.name < nextCursor.topicName) nextCursor = { topicName: error.name, partitionIndex: 0 };
    yield;
  }
  return { throttleTimeMs: 0, topics, nextCursor };
}

import type { Task } from '../../../base/task.js';
import type { StreamTopic } from '../../../broker/topics/streams/ports.js';
import { mayDescribe } from '../../../broker/topics/streams/rights.js';
import { ERROR } from '../error-codes.js';
import { DESCRIBE_LOG_DIRS } from '../messages/cluster.js';
import { type Exchange, type Route, route, type Spread } from '../route.js';
import { answerInSlices } from '../slices.js';
import { joinTopics } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';

/** Where it is on the disk is for operators alone. */
const DIRECTORY = 'journal';

type Request = RequestOf<typeof DESCRIBE_LOG_DIRS>;
type Response = ResponseOf<typeof DESCRIBE_LOG_DIRS>;
type TopicSizes = Response['results'][number]['topics'][number];

/** Each leader tells of its partitions, if this node has a copy of them. */
const SPREAD: Spread<Request, Response> = {
  split: (request, { withCopyHere }) => new Map(withCopyHere().map((leader) => [leader, request])),
  join: ([first, ...others]) => {
    const topics = [first, ...others].flatMap(({ results }) => results.flatMap((result) => result.topics));
    return { ...first, results: first.results.map((result) => ({ ...result, topics: joinTopics(topics, ({ name }) => name) })) };
  },
};

/** Reports the sizes of the partitions of topics that the client may know of. */
export const logDirectoriesRoute: Route = route(
  DESCRIBE_LOG_DIRS,
  (request, exchange) => answerInSlices(exchange, describeSizes(request, exchange)),
  SPREAD,
);

function* describeSizes({ topics: wanted }: Request, { kafka, client }: Exchange<Response>): Task<Response> {
  const { broker, topics: known } = kafka;
  const asked = new Map<StreamTopic, Set<number>>();
  for (const { topic: name, partitions } of wanted ?? []) {
    const topic = known.find(client.tenantName, name);
    if (topic === null) continue;
    const indexes = asked.get(topic) ?? new Set();
    for (const index of partitions) if (index >= 0 && index < topic.partitionCount) indexes.add(index);
    asked.set(topic, indexes);
    yield;
  }
  const topics: TopicSizes[] = [];
  for (const topic of wanted === null ? known.all(client.tenantName) : asked.keys()) {
    const partitions: TopicSizes['partitions'][number][] = [];
    const indexes = mayDescribe(broker, client, topic) ? (asked.get(topic) ?? new Array(topic.partitionCount).keys()) : [];
    for (const partitionIndex of indexes) {
      const target = known.logOf(client.tenantName, topic, partitionIndex);
      const led = target === null ? 'not-leader' : known.partitionsOf(target);
      if (target !== null && led !== 'not-leader')
        partitions.push({ partitionIndex, partitionSize: led.find(target)?.bytes ?? 0, offsetLag: 0, isFutureKey: false });
      yield;
    }
    if (partitions.length > 0) topics.push({ name: topic.name, partitions });
    yield;
  }
  return { throttleTimeMs: 0, errorCode: ERROR.none, results: [{ errorCode: ERROR.none, logDir: DIRECTORY, topics }] };
}

import { askAll } from '../../../base/ask-all.js';
import { sessionKey } from '../../../base/tenant-names.js';
import { isGroupId } from '../../../broker/topics/groups/group-offsets.js';
import { mayDescribe, mayDescribeGroup } from '../../../broker/topics/streams/rights.js';
import { distinctPartitions, mayByName } from '../answers/named-topics.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import type { Coordinators } from '../groups/coordinators.js';
import { DESCRIBE_SHARE_GROUP_OFFSETS } from '../messages/share-offsets.js';
import { NO_TOPIC_ID } from '../ports.js';
import { type Exchange, type Route, route, type Spread } from '../route.js';
import { byLeader, mapValues } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';

type Request = RequestOf<typeof DESCRIBE_SHARE_GROUP_OFFSETS>;
type Response = ResponseOf<typeof DESCRIBE_SHARE_GROUP_OFFSETS>;
type DescribedGroup = Response['groups'][number];
type NamedPartitions = readonly [topicName: string, partitions: readonly number[]];

const UNKNOWN = -1;
/** A short request can name many large groups. Those that come after this number of partitions are refused. */
const PARTITIONS_MAX = 2 ** 15;
const INSPECTIONS_AT_ONCE = 256;

const SPREAD: Spread<Request, Response> = {
  split: (request, { ofGroup }) =>
    mapValues(
      byLeader(request.groups, ({ groupId }) => ofGroup(groupId)),
      (groups) => ({ groups }),
    ),
  join: (answers) => ({ ...answers[0], groups: answers.flatMap(({ groups }) => groups) }),
};

export function describeShareOffsetsRoute(coordinators: Coordinators): Route {
  return route(DESCRIBE_SHARE_GROUP_OFFSETS, (request, exchange) => new Description(coordinators, exchange).serve(request), SPREAD);
}

/**
 * Serves one request. The coordinator's start offsets can be a second old, and it does not know the lag, so the leader of each partition
 * is asked for both. If a leader is down, the response keeps the coordinator's offset and reports the lag as unknown.
 */
class Description {
  readonly #coordinators: Coordinators;
  readonly #exchange: Exchange<Response>;
  /** Each function asks a leader, and completes one partition of the response. */
  readonly #inspections: ((done: () => void) => void)[] = [];
  #partitionCount = 0;

  constructor(coordinators: Coordinators, exchange: Exchange<Response>) {
    this.#coordinators = coordinators;
    this.#exchange = exchange;
  }

  serve({ groups }: Request): void {
    this.#inspectAndAnswer({ throttleTimeMs: 0, groups: groups.map((group) => this.#describeGroup(group)) });
  }

  #describeGroup({ groupId, topics }: Request['groups'][number]): DescribedGroup {
    const { kafka, client } = this.#exchange;
    const refused = (errorCode: ErrorCode): DescribedGroup => ({ groupId, topics: [], errorCode });
    if (!mayDescribeGroup(kafka.broker, client, groupId)) return refused(ERROR.groupAuthorizationFailed);
    if (!isGroupId(groupId)) return refused(ERROR.invalidGroupId);
    if (this.#partitionCount >= PARTITIONS_MAX)
      return { ...refused(ERROR.policyViolation), errorMessage: 'The response has too many partitions. Describe fewer groups at a time.' };
    const wanted = topics === null ? this.#topicsOf(groupId) : distinctPartitions(topics.map((each) => [each.topicName, each.partitions]));
    return { groupId, topics: wanted.map((each) => this.#describeTopic(groupId, each)), errorCode: ERROR.none };
  }

  /** Lists the partitions that were ever assigned or have an offset, except those that the client may not describe. */
  #topicsOf(groupId: string): NamedPartitions[] {
    const { kafka, client } = this.#exchange;
    const key = sessionKey(client.tenantName, groupId);
    const { shares, offsets } = this.#coordinators.of(key);
    const assigned = shares.get(key)?.topicIds;
    if (assigned === undefined) return [];
    return [...new Set([...assigned, ...offsets.topicsOf(key)])].flatMap((topicId): NamedPartitions[] => {
      const topic = kafka.topics.findById(client.tenantName, topicId);
      if (topic !== null && mayDescribe(kafka.broker, client, topic))
        return [[topic.name, assigned.has(topicId) ? [...Array(topic.partitionCount).keys()] : offsets.partitionsOf(key, topicId)]];
      this.#partitionCount += 1; // A skipped topic costs time too.
      return [];
    });
  }

  /** As in Apache Kafka, a missing group, topic or partition is no error: it has no offset. */
  #describeTopic(groupId: string, [topicName, indexes]: NamedPartitions): DescribedGroup['topics'][number] {
    const { kafka, client } = this.#exchange;
    const tenant = client.tenantName;
    const key = sessionKey(tenant, groupId);
    const { shares, offsets } = this.#coordinators.of(key);
    const isAllowed = mayByName(kafka, client, topicName, mayDescribe);
    const errorCode = isAllowed ? ERROR.none : ERROR.topicAuthorizationFailed;
    const topic = isAllowed ? kafka.topics.find(tenant, topicName) : null;
    this.#partitionCount += indexes.length;
    const partitions = indexes.map((partition) => {
      const described = { partitionIndex: partition, startOffset: UNKNOWN, leaderEpoch: 0, lag: UNKNOWN, errorCode };
      if (topic === null || shares.get(key) === undefined) return described;
      const stored = offsets.find(key, topic.topicId, partition);
      if (stored === null) return described;
      const address = { tenant, stream: topic.name, topicId: topic.topicId, partition };
      this.#inspections.push((done) =>
        kafka.shares.inspect({ group: groupId, address }, (progress) => {
          described.startOffset = progress?.startOffset ?? stored.offset;
          described.lag = progress?.lag ?? UNKNOWN;
          done();
        }),
      );
      return described;
    });
    return { topicName, topicId: topic?.topicId ?? NO_TOPIC_ID, partitions };
  }

  #inspectAndAnswer(response: Response): void {
    const { kafka, answer } = this.#exchange;
    const inspections = this.#inspections.splice(-INSPECTIONS_AT_ONCE);
    const goOn = (): void => kafka.broker.later(() => this.#inspectAndAnswer(response));
    if (inspections.length === 0) answer(response);
    else askAll(inspections, (inspect, settle) => inspect(settle), goOn);
  }
}

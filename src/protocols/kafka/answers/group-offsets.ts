import { sessionKey } from '../../../base/tenant-names.js';
import { whenDurable } from '../../../broker/cursors/turn.js';
import { isGroupId } from '../../../broker/groups/group-offsets.js';
import type { StagedOffset } from '../../../broker/groups/staged-offsets.js';
import { mayDescribeGroup, mayRead, mayUseGroup } from '../../../broker/streams/rights.js';
import type { Client } from '../client.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import type { Coordinator } from '../groups/coordinator.js';
import { OFFSET_COMMIT, OFFSET_FETCH } from '../messages/offsets.js';
import { NO_TOPIC_ID } from '../ports.js';
import { type KafkaContext, type Route, route, type Spread } from '../route.js';
import { byShard, mapValues, toGroup } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';

const METADATA_BYTES_MAX = 4096;
const NONE = -1;
const NOTHING: ReadonlySet<string> = new Set();
/** From this version on several groups are asked for at once. */
const ASKS_GROUPS = 8;
/** Of OffsetCommit: from this version on members of consumer groups say their epochs. */
const SAYS_EPOCH = 9;

type CommitRequest = RequestOf<typeof OFFSET_COMMIT>;

/** Who may say how far a group is: its members of this generation, and anybody while it has none. @param saysEpoch members may be of a consumer group. */
export function faultOfCommit(
  coordinator: Coordinator,
  groupKey: string,
  request: Pick<CommitRequest, 'groupId' | 'generationIdOrMemberEpoch' | 'memberId' | 'groupInstanceId'>,
  saysEpoch: boolean,
): ErrorCode {
  const { groupId, generationIdOrMemberEpoch: generation, memberId, groupInstanceId: instanceId } = request;
  if (!isGroupId(groupId)) return ERROR.invalidGroupId;
  const consumers = coordinator.consumers.get(groupKey);
  if (consumers !== undefined) {
    if (generation < 0 && consumers.members.size === 0) return ERROR.none;
    const fault = consumers.faultOf(memberId, generation);
    return fault !== ERROR.unknownMemberId && !saysEpoch ? ERROR.unsupportedVersion : fault;
  }
  const group = coordinator.groups.get(groupKey);
  const isEmpty = group === undefined || group.members.size === 0;
  if (generation < 0) return isEmpty ? ERROR.none : ERROR.unknownMemberId;
  // Members whose sessions are over join again when they hear of their generation.
  if (isEmpty)
    return group === undefined && saysEpoch && coordinator.offsets.topicsOf(groupKey).length === 0
      ? ERROR.groupIdNotFound
      : ERROR.illegalGeneration;
  const fault = group.faultOf({ memberId, instanceId, generation });
  return fault === ERROR.none && group.state === 'CompletingRebalance' ? ERROR.rebalanceInProgress : fault;
}

interface CommittedTopic {
  readonly name: string;
  readonly partitions: readonly {
    readonly partitionIndex: number;
    readonly committedOffset: number;
    readonly committedLeaderEpoch: number;
    readonly committedMetadata: string | null;
  }[];
}

type Committed = ResponseOf<typeof OFFSET_COMMIT>['topics'];

/** What is said of offsets that somebody commits. @param fault of all of them. @param take is given each that is good. */
export function takeOffsets(
  { broker, topics: known }: KafkaContext,
  client: Client,
  topics: readonly CommittedTopic[],
  fault: ErrorCode,
  take: (offset: StagedOffset) => void,
): Committed {
  return topics.map(({ name, partitions }) => {
    const topic = known.find(client.tenantName, name);
    const errorOf = (said: CommittedTopic['partitions'][number]): ErrorCode => {
      const { partitionIndex: partition, committedOffset: offset, committedLeaderEpoch: leaderEpoch, committedMetadata } = said;
      if (fault !== ERROR.none) return fault;
      if (topic !== null && !mayRead(broker, client, topic)) return ERROR.topicAuthorizationFailed;
      if (topic === null || partition < 0 || partition >= topic.partitionCount) return ERROR.unknownTopicOrPartition;
      const metadata = committedMetadata ?? '';
      if (Buffer.byteLength(metadata) > METADATA_BYTES_MAX) return ERROR.offsetMetadataTooLarge;
      take({ topicId: topic.topicId, partition, place: { offset, leaderEpoch, metadata } });
      return ERROR.none;
    };
    const answers = partitions.map((said) => ({ partitionIndex: said.partitionIndex, errorCode: errorOf(said) }));
    return { name, topicId: topic?.topicId ?? NO_TOPIC_ID, partitions: answers };
  });
}

const FETCHED: Spread<RequestOf<typeof OFFSET_FETCH>, ResponseOf<typeof OFFSET_FETCH>> = {
  split: (request, { ofGroup }) =>
    request.groups.length === 0
      ? new Map([[ofGroup(request.groupId), request]])
      : mapValues(
          byShard(request.groups, ({ groupId }) => ofGroup(groupId)),
          (groups) => ({ ...request, groups }),
        ),
  join: (answers) => ({ ...answers[0], groups: answers.flatMap(({ groups }) => groups) }),
};

export function offsetRoutes(coordinator: Coordinator): readonly Route[] {
  const { offsets } = coordinator;

  const topicsOf = (
    { topics }: KafkaContext,
    tenant: string,
    groupId: string,
  ): { readonly name: string; readonly partitionIndexes: number[] }[] => {
    const byName = new Map<string, number[]>();
    for (const { topicId, partition } of offsets.all(groupId)) {
      const name = topics.findById(tenant, topicId)?.name;
      if (name === undefined) continue; // It was deleted.
      const partitions = byName.get(name);
      if (partitions === undefined) byName.set(name, [partition]);
      else partitions.push(partition);
    }
    return [...byName].map(([name, partitionIndexes]) => ({ name, partitionIndexes }));
  };

  return [
    route(
      OFFSET_COMMIT,
      (request, { kafka, client, version, answer }) => {
        const group = sessionKey(client.tenantName, request.groupId);
        const isAllowed = mayUseGroup(kafka.broker, client, request.groupId);
        const fault = isAllowed ? faultOfCommit(coordinator, group, request, version >= SAYS_EPOCH) : ERROR.groupAuthorizationFailed;
        const taken: StagedOffset[] = [];
        const answers = takeOffsets(kafka, client, request.topics, fault, (offset) => taken.push(offset));
        for (const { topicId, partition, place } of taken) offsets.commit(group, topicId, partition, place, kafka.broker.nowMs);
        if (taken.length > 0) coordinator.transactions.overtake(group, taken);
        const reply = (): void => answer({ throttleTimeMs: 0, topics: answers });
        if (taken.length > 0) whenDurable(kafka.broker, reply);
        else reply();
      },
      toGroup(),
    ),
    route(
      OFFSET_FETCH,
      ({ groupId, topics, groups, requireStable }, { kafka, client, version, answer }) => {
        const { tenantName: tenant } = client;
        const answerOf = (id: string, wanted: typeof topics) => {
          const group = sessionKey(tenant, id);
          const staged = requireStable ? coordinator.transactions.stagedOf(group) : NOTHING;
          return (wanted ?? topicsOf(kafka, tenant, group)).map(({ name, partitionIndexes }) => {
            const topic = kafka.topics.find(tenant, name);
            const placeOf = (partitionIndex: number) => {
              const found = topic === null ? null : offsets.find(group, topic.topicId, partitionIndex);
              const isUnstable = staged.has(`${topic?.topicId} ${partitionIndex}`);
              const { offset = NONE, leaderEpoch = NONE, metadata = '' } = isUnstable ? {} : (found ?? {});
              const errorCode = isUnstable ? ERROR.unstableOffsetCommit : ERROR.none;
              return { partitionIndex, committedOffset: offset, committedLeaderEpoch: leaderEpoch, metadata, errorCode };
            };
            return { name, topicId: topic?.topicId ?? NO_TOPIC_ID, partitions: partitionIndexes.map(placeOf) };
          });
        };
        const errorOf = (id: string): ErrorCode =>
          mayDescribeGroup(kafka.broker, client, id) ? ERROR.none : ERROR.groupAuthorizationFailed;
        if (version < ASKS_GROUPS) {
          const errorCode = errorOf(groupId);
          answer({ throttleTimeMs: 0, errorCode, topics: errorCode === ERROR.none ? answerOf(groupId, topics) : [], groups: [] });
        } else {
          const answers = groups.map(({ groupId: id, memberId, memberEpoch, topics: wanted }) => {
            const isMember = memberEpoch >= 0 || (memberId ?? '') !== '';
            const group = isMember ? coordinator.consumers.get(sessionKey(tenant, id)) : undefined;
            const refusal = errorOf(id);
            const errorCode = refusal === ERROR.none ? (group?.faultOf(memberId ?? '', memberEpoch) ?? ERROR.none) : refusal;
            return { groupId: id, topics: errorCode === ERROR.none ? answerOf(id, wanted) : [], errorCode };
          });
          answer({ throttleTimeMs: 0, topics: [], groups: answers });
        }
      },
      FETCHED,
    ),
  ];
}

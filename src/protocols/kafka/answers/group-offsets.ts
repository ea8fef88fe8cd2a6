import { sessionKey } from '../../../base/tenant-names.js';
import { whenDurable } from '../../../broker/cursors/turn.js';
import { isGroupId } from '../../../broker/groups/group-offsets.js';
import type { StagedOffset } from '../../../broker/groups/staged-offsets.js';
import { mayRead, mayUseGroup } from '../../../broker/streams/rights.js';
import type { Client } from '../client.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import type { Coordinator } from '../groups/coordinator.js';
import { OFFSET_COMMIT } from '../messages/offsets.js';
import { NO_TOPIC_ID } from '../ports.js';
import { type KafkaContext, type Route, route } from '../route.js';
import { toGroup } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { mayByName } from './named-topics.js';
import { offsetFetchRoute } from './offset-fetch.js';

const METADATA_BYTES_MAX = 4096;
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
  if (isEmpty) return group === undefined && saysEpoch && !coordinator.has(groupKey) ? ERROR.groupIdNotFound : ERROR.illegalGeneration;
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

/** The same error for every partition. */
export function refuseOffsets(topics: readonly CommittedTopic[], errorCode: ErrorCode): Committed {
  return topics.map(({ name, partitions }) => ({
    name,
    topicId: NO_TOPIC_ID,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
  }));
}

/**
 * Checks the offsets of a commit. Of several offsets for one partition, the last is taken.
 * @param fault the group's error, for the partitions that exist and that the client may read.
 */
export function takeOffsets(
  kafka: KafkaContext,
  client: Client,
  topics: readonly CommittedTopic[],
  fault: ErrorCode,
): { readonly answers: Committed; readonly taken: readonly StagedOffset[] } {
  const taken = new Map<string, StagedOffset>();
  const answers = topics.map(({ name, partitions }) => {
    const topic = kafka.topics.find(client.tenantName, name);
    const isAllowed = mayByName(kafka, client, name, mayRead);
    const errorOf = (said: CommittedTopic['partitions'][number]): ErrorCode => {
      const { partitionIndex: partition, committedOffset: offset, committedLeaderEpoch: leaderEpoch, committedMetadata } = said;
      if (!isAllowed) return ERROR.topicAuthorizationFailed;
      if (topic === null || partition < 0 || partition >= topic.partitionCount) return ERROR.unknownTopicOrPartition;
      if (fault !== ERROR.none) return fault;
      const metadata = committedMetadata ?? '';
      if (Buffer.byteLength(metadata) > METADATA_BYTES_MAX) return ERROR.offsetMetadataTooLarge;
      taken.set(`${topic.topicId} ${partition}`, { topicId: topic.topicId, partition, place: { offset, leaderEpoch, metadata } });
      return ERROR.none;
    };
    const results = partitions.map((said) => ({ partitionIndex: said.partitionIndex, errorCode: errorOf(said) }));
    return { name, topicId: topic?.topicId ?? NO_TOPIC_ID, partitions: results };
  });
  return { answers, taken: [...taken.values()] };
}

/** The error of a commit that would create one group too many. Clients report it and do not retry. */
export function faultOfRoom(coordinator: Coordinator, groupKey: string): ErrorCode {
  return coordinator.hasRoomFor(groupKey) ? ERROR.none : ERROR.groupMaxSizeReached;
}

export function offsetRoutes(coordinator: Coordinator): readonly Route[] {
  const commitRoute = route(
    OFFSET_COMMIT,
    (request, { kafka, client, version, answer }) => {
      const group = sessionKey(client.tenantName, request.groupId);
      const reply = (topics: Committed): void => answer({ throttleTimeMs: 0, topics });
      if (!mayUseGroup(kafka.broker, client, request.groupId)) return reply(refuseOffsets(request.topics, ERROR.groupAuthorizationFailed));
      const fault = faultOfCommit(coordinator, group, request, version >= SAYS_EPOCH) || faultOfRoom(coordinator, group);
      const { answers, taken } = takeOffsets(kafka, client, request.topics, fault);
      if (taken.length === 0) return reply(answers);
      for (const { topicId, partition, place } of taken) coordinator.offsets.commit(group, topicId, partition, place, kafka.broker.nowMs);
      coordinator.transactions.overtake(group, taken);
      whenDurable(kafka.broker, () => reply(answers));
    },
    toGroup(),
  );
  return [commitRoute, offsetFetchRoute(coordinator)];
}

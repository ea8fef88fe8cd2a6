import { sessionKey } from '../../../base/tenant-names.js';
import { isGroupId } from '../../../broker/topics/groups/group-offsets.js';
import type { StagedOffset } from '../../../broker/topics/groups/staged-offsets.js';
import { mayRead } from '../../../broker/topics/streams/rights.js';
import type { Client } from '../client.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import type { Coordinator } from '../groups/coordinator.js';
import type { Coordinators } from '../groups/coordinators.js';
import { admitToGroup } from '../groups/own-names.js';
import { topicPartition } from '../groups/topic-partitions.js';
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

type Committer = Pick<RequestOf<typeof OFFSET_COMMIT>, 'groupId' | 'generationIdOrMemberEpoch' | 'memberId' | 'groupInstanceId'>;
/** OffsetCommit before version 9, OffsetCommit from version 9 on, or TxnOffsetCommit. */
type CommitKind = 'classic' | 'with-epoch' | 'transactional';

/** Members may commit for their group, and anybody may while it has none. The clients of each kind of request expect their own error codes. */
export function faultOfCommit(
  coordinator: Coordinator,
  groupKey: string,
  { groupId, generationIdOrMemberEpoch: generation, memberId, groupInstanceId: instanceId }: Committer,
  kind: CommitKind,
  offsets: readonly StagedOffset[],
): ErrorCode {
  if (!isGroupId(groupId)) return ERROR.invalidGroupId;
  if (coordinator.shares.get(groupKey) !== undefined) return ERROR.groupIdNotFound;
  if (generation >= 0 && !coordinator.has(groupKey)) return kind === 'with-epoch' ? ERROR.groupIdNotFound : ERROR.illegalGeneration;
  if (!coordinator.hasRoomFor(groupKey)) return ERROR.groupMaxSizeReached; // Clients report it and do not retry.
  if (generation < 0 && (coordinator.find(groupKey)?.members.size ?? 0) === 0) return ERROR.none;
  // Producers before KIP-447 do not say for which member they speak.
  if (generation < 0 && memberId === '' && instanceId === null) return kind === 'transactional' ? ERROR.none : ERROR.unknownMemberId;
  const consumers = coordinator.consumers.get(groupKey);
  if (consumers !== undefined) {
    if (kind === 'classic' && consumers.members.get(memberId)?.classic === null) return ERROR.unsupportedVersion;
    const partitions = offsets.map(({ topicId, partition }) => topicPartition(topicId, partition));
    const fault = consumers.faultOf(memberId, generation, partitions);
    return fault === ERROR.staleMemberEpoch && kind === 'transactional' ? ERROR.illegalGeneration : fault;
  }
  const group = coordinator.groups.get(groupKey);
  const fault = group?.faultOf({ memberId, instanceId, generation }) ?? ERROR.unknownMemberId;
  return fault === ERROR.none && kind !== 'transactional' && group?.state === 'CompletingRebalance' ? ERROR.rebalanceInProgress : fault;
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
 * @param judge gets the valid offsets, and returns the error for all partitions that exist and that the client may read.
 */
export function takeOffsets(
  kafka: KafkaContext,
  client: Client,
  topics: readonly CommittedTopic[],
  judge: (offsets: readonly StagedOffset[]) => ErrorCode,
): { readonly answers: Committed; readonly taken: readonly StagedOffset[] } {
  const taken = new Map<string, StagedOffset>();
  const answers = topics.map(({ name, partitions }) => {
    const topic = kafka.topics.find(client.tenantName, name);
    const isAllowed = mayByName(kafka, client, name, mayRead);
    const errorOf = (said: CommittedTopic['partitions'][number]): ErrorCode => {
      const { partitionIndex: partition, committedOffset: offset, committedLeaderEpoch: leaderEpoch, committedMetadata } = said;
      if (!isAllowed) return ERROR.topicAuthorizationFailed;
      if (topic === null || partition < 0 || partition >= topic.partitionCount) return ERROR.unknownTopicOrPartition;
      const metadata = committedMetadata ?? '';
      if (Buffer.byteLength(metadata) > METADATA_BYTES_MAX) return ERROR.offsetMetadataTooLarge;
      taken.set(`${topic.topicId} ${partition}`, { topicId: topic.topicId, partition, place: { offset, leaderEpoch, metadata } });
      return ERROR.none;
    };
    const results = partitions.map((said) => ({ partitionIndex: said.partitionIndex, errorCode: errorOf(said) }));
    return { name, topicId: topic?.topicId ?? NO_TOPIC_ID, partitions: results };
  });
  const offsets = [...taken.values()];
  const judged = answers
    .flatMap(({ partitions }) => partitions)
    .filter(({ errorCode }) => errorCode === ERROR.none || errorCode === ERROR.offsetMetadataTooLarge);
  const fault = judged.length === 0 ? ERROR.none : judge(offsets);
  if (fault === ERROR.none) return { answers, taken: offsets };
  for (const result of judged) result.errorCode = fault;
  return { answers, taken: [] };
}

export function offsetRoutes(coordinators: Coordinators): readonly Route[] {
  const commitRoute = route(
    OFFSET_COMMIT,
    (request, { kafka, client, version, answer }) => {
      const group = sessionKey(client.tenantName, request.groupId);
      const reply = (topics: Committed): void => answer({ throttleTimeMs: 0, topics });
      if (!admitToGroup(kafka.broker, client, request.groupId, 'uses'))
        return reply(refuseOffsets(request.topics, ERROR.groupAuthorizationFailed));
      const coordinator = coordinators.of(group);
      const kind = version >= SAYS_EPOCH ? 'with-epoch' : 'classic';
      const { answers, taken } = takeOffsets(kafka, client, request.topics, (offsets) =>
        faultOfCommit(coordinator, group, request, kind, offsets),
      );
      if (taken.length === 0) return reply(answers);
      for (const { topicId, partition, place } of taken) coordinator.offsets.commit(group, topicId, partition, place, kafka.broker.nowMs);
      coordinator.transactions.overtake(group, taken);
      coordinator.whenCommitted((isCommitted) =>
        reply(isCommitted ? answers : refuseOffsets(request.topics, ERROR.coordinatorNotAvailable)),
      );
    },
    toGroup(),
  );
  return [commitRoute, offsetFetchRoute(coordinators)];
}

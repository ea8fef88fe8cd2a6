import { ERROR, type ErrorCode } from '../error-codes.js';
import { encodeAssignment, OF_CONSUMERS, type Subscription, subscriptionOf } from './classic-forms.js';
import { type MemberPlace, refused, type SyncPlace, unsynced } from './classic-group.js';
import type { ConsumerGroup } from './consumer-group.js';
import { type ConsumerMember, JOINS } from './consumer-member.js';
import { type GroupProtocol, isOverLimits, type JoinAnswer, type JoinRequest, type SyncAnswer } from './member.js';
import { GROUP_PARTITIONS_MAX } from './subscriptions.js';
import { byTopic, type TopicPartition, topicPartition } from './topic-partitions.js';

/*
  Members of the classic protocol in a group of KIP-848, while an application changes its protocol one instance at a time. The broker assigns
  the partitions, so no member is the leader, and nobody waits for the others:

    JoinGroup   is one step towards the member's target. Its generation is the member's epoch
    SyncGroup   returns what the member may have now
    Heartbeat   says REBALANCE_IN_PROGRESS when the member should take the next step
*/

/** The limits of a subscription, as for members of KIP-848. */
const NAMES_MAX = 10_000;
const NAME_LENGTH_MAX = 249;
/** All protocols of one member together. They are stored again with each of its steps. */
const METADATA_BYTES_MAX = 2 ** 20;
/** Longer than any id that the broker gives. */
const MEMBER_ID_LENGTH_MAX = 300;

/** The topics of the group's tenant. */
export interface NamedTopics {
  idOf(name: string): string | undefined;
  nameOf(topicId: string): string | undefined;
}

export interface JoinParts {
  readonly topics: NamedTopics;
  readonly mayRead: (topic: string) => boolean;
  readonly newMemberId: (clientId: string) => string;
  readonly nowMs: number;
}

/** The subscription of a classic member; null if the broker cannot assign partitions by it. */
export function usableSubscription(metadata: Uint8Array): Subscription | null {
  const subscription = subscriptionOf(metadata);
  if (subscription === null || subscription.topics.length > NAMES_MAX) return null;
  if (subscription.owned.reduce((sum, { partitions }) => sum + partitions.length, 0) > GROUP_PARTITIONS_MAX) return null;
  return subscription.topics.some(({ length }) => length > NAME_LENGTH_MAX) ? null : subscription;
}

/** The partitions of topics that exist. */
export function knownPartitions(named: Subscription['owned'], topics: NamedTopics): Set<TopicPartition> {
  const partitions = new Set<TopicPartition>();
  for (const { topic, partitions: numbers } of named) {
    const topicId = topics.idOf(topic);
    if (topicId !== undefined) for (const number of numbers) partitions.add(topicPartition(topicId, number));
  }
  return partitions;
}

export function joinAsClassic(group: ConsumerGroup, request: JoinRequest, { topics, mayRead, newMemberId, nowMs }: JoinParts): JoinAnswer {
  const { instanceId, protocols, clientId, sessionTimeoutMs } = request;
  const fault = faultOfJoin(group, request);
  if (fault !== ERROR.none) return refused(fault, request.memberId);
  const subscription = usableSubscription(protocols[0].metadata);
  if (subscription === null) return refused(ERROR.inconsistentGroupProtocol, request.memberId);
  const memberId = request.memberId || newMemberId(clientId);
  if (request.memberId === '' && instanceId === null && request.takesIdFirst) return refused(ERROR.memberIdRequired, memberId);
  const { errorCode, memberEpoch } = group.heartbeat(
    {
      memberId,
      memberEpoch: group.members.get(memberId)?.epoch ?? JOINS,
      instanceId,
      rackId: null,
      clientId,
      clientHost: request.clientHost,
      rebalanceTimeoutMs: request.rebalanceTimeoutMs,
      assignor: null,
      topicNames: subscription.topics.filter(mayRead),
      pattern: '',
      matched: [],
      owned: knownPartitions(subscription.owned, topics),
      classic: { sessionTimeoutMs, protocols },
    },
    nowMs,
  );
  if (errorCode !== ERROR.none) return refused(errorCode, memberId);
  return { ...refused(ERROR.none, memberId), generation: memberEpoch, protocolType: OF_CONSUMERS, protocol: protocols[0].name };
}

export function syncAsClassic(group: ConsumerGroup, place: SyncPlace, topics: NamedTopics, nowMs: number): SyncAnswer {
  const member = memberAt(group, place);
  if (typeof member === 'number') return unsynced(member);
  const protocol = member.classic?.protocols[0].name ?? null;
  if ((place.protocolType ?? OF_CONSUMERS) !== OF_CONSUMERS || (place.protocol ?? protocol) !== protocol)
    return unsynced(ERROR.inconsistentGroupProtocol);
  member.keepAlive(nowMs);
  // A member that has to give up partitions learns that from this answer, so it is not sent back to join.
  if (member.epoch < group.epoch && member.revoking.size === 0) return unsynced(ERROR.rebalanceInProgress);
  return { errorCode: ERROR.none, protocolType: OF_CONSUMERS, protocol, assignment: assignmentOf(member, topics) };
}

export function heartbeatAsClassic(group: ConsumerGroup, place: MemberPlace, nowMs: number): ErrorCode {
  const member = memberAt(group, place);
  if (typeof member === 'number') return member;
  member.keepAlive(nowMs);
  if (!group.canAdvance(member)) return ERROR.none;
  member.revokeUntilMs = Math.min(member.revokeUntilMs, nowMs + member.rebalanceTimeoutMs);
  return ERROR.rebalanceInProgress;
}

/** What the member may have now, in the form of the classic protocol. */
export function assignmentOf({ assigned }: ConsumerMember, topics: NamedTopics): Uint8Array {
  return encodeAssignment(
    byTopic(assigned).flatMap(({ topicId, partitions }) => {
      const topic = topics.nameOf(topicId);
      return topic === undefined ? [] : [{ topic, partitions }];
    }),
  );
}

/** The first of these protocols that every one of these members offers too. Members of KIP-848 accept any. */
export function sharedProtocol(protocols: readonly GroupProtocol[], members: readonly ConsumerMember[]): string | undefined {
  const isOffered = (name: string, { classic }: ConsumerMember): boolean => classic?.protocols.some((own) => own.name === name) ?? true;
  return protocols.find(({ name }) => members.every((member) => isOffered(name, member)))?.name;
}

export function bytesOf(protocols: readonly GroupProtocol[]): number {
  return protocols.reduce((sum, { metadata }) => sum + metadata.length, 0);
}

function faultOfJoin(group: ConsumerGroup, { memberId, instanceId, protocolType, protocols }: JoinRequest): ErrorCode {
  const known = instanceId === null ? group.members.get(memberId) : group.staticMember(instanceId);
  if (memberId.length > MEMBER_ID_LENGTH_MAX || (memberId !== '' && instanceId !== null && known === undefined))
    return ERROR.unknownMemberId;
  if (memberId !== '' && known !== undefined && known.id !== memberId) return ERROR.fencedInstanceId;
  if (memberId !== '' && known?.classic === null) return ERROR.unknownMemberId;
  if (isOverLimits(protocols) || bytesOf(protocols) > METADATA_BYTES_MAX || (instanceId?.length ?? 0) > NAME_LENGTH_MAX)
    return ERROR.invalidRequest;
  const others = [...group.members.values()].filter((member) => member !== known);
  return protocolType === OF_CONSUMERS && sharedProtocol(protocols, others) !== undefined ? ERROR.none : ERROR.inconsistentGroupProtocol;
}

function memberAt(group: ConsumerGroup, { memberId, instanceId, generation }: MemberPlace): ConsumerMember | ErrorCode {
  const member = instanceId === null ? group.members.get(memberId) : group.staticMember(instanceId);
  if (member === undefined) return ERROR.unknownMemberId;
  if (member.id !== memberId) return ERROR.fencedInstanceId;
  if (member.classic === null) return ERROR.unknownMemberId;
  return generation === member.epoch ? member : ERROR.illegalGeneration;
}

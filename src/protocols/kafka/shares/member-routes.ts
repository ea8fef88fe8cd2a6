import { sessionKey } from '../../../base/tenant-names.js';
import { isGroupId } from '../../../broker/topics/groups/group-offsets.js';
import { mayDescribe, mayDescribeGroup, mayRead, mayUseGroup } from '../../../broker/topics/streams/rights.js';
import { hostOf, operationsOnGroup } from '../answers/group-descriptions.js';
import { mayByName } from '../answers/named-topics.js';
import { NAME_LENGTH_MAX, type Outcome, refusal } from '../answers/topic-changes.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { JOINS, LEAVES } from '../groups/consumer-member.js';
import type { Coordinator } from '../groups/coordinator.js';
import type { Coordinators } from '../groups/coordinators.js';
import { admitToGroup, OTHER_OWNER } from '../groups/own-names.js';
import { GROUP_PARTITIONS_MAX } from '../groups/subscriptions.js';
import { SHARE_GROUP_DESCRIBE, SHARE_GROUP_HEARTBEAT } from '../messages/share-groups.js';
import { type Exchange, type Route, route, type Spread } from '../route.js';
import { byLeader, mapValues, toGroup } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { isSameAssignment, SHARE_ASSIGNOR, SHARE_MEMBERS_MAX, type ShareGroup } from './share-group.js';

type Request = RequestOf<typeof SHARE_GROUP_HEARTBEAT>;
type Response = ResponseOf<typeof SHARE_GROUP_HEARTBEAT>;
type Descriptions = ResponseOf<typeof SHARE_GROUP_DESCRIBE>;

/** Kafka's limit, which is the length of a UUID. */
const MEMBER_ID_LENGTH_MAX = 36;
const OTHER_TYPE = refusal(ERROR.groupIdNotFound, 'the group is not a share group');
const NO_GROUP = refusal(ERROR.groupIdNotFound, 'the share group does not exist');
const NOT_STORED = refusal(ERROR.coordinatorNotAvailable, 'the change could not be stored; try again');
const MESSAGES: Partial<Record<ErrorCode, string>> = {
  [ERROR.unknownMemberId]: 'unknown member; rejoin the group',
  [ERROR.fencedMemberEpoch]: 'the member epoch is stale; rejoin the group',
  [ERROR.groupMaxSizeReached]: `a share group can have at most ${SHARE_MEMBERS_MAX} members and ${GROUP_PARTITIONS_MAX} assigned partitions`,
};

const DESCRIBED: Spread<RequestOf<typeof SHARE_GROUP_DESCRIBE>, Descriptions> = {
  split: (request, { ofGroup }) => mapValues(byLeader(request.groupIds, ofGroup), (groupIds) => ({ ...request, groupIds })),
  join: (answers) => ({ ...answers[0], groups: answers.flatMap(({ groups }) => groups) }),
};

export function shareMemberRoutes(coordinators: Coordinators): readonly Route[] {
  return [
    route(SHARE_GROUP_HEARTBEAT, (request, exchange) => onHeartbeat(coordinators, request, exchange), toGroup()),
    route(
      SHARE_GROUP_DESCRIBE,
      ({ groupIds, includeAuthorizedOperations }, exchange) => {
        const groups = [...new Set(groupIds)].map((groupId) => describe(coordinators, groupId, includeAuthorizedOperations, exchange));
        exchange.answer({ throttleTimeMs: 0, groups });
      },
      DESCRIBED,
    ),
  ];
}

/** Checks the ids that every request of a member has, and the client's right to use the group. */
export function refusalOfMember({ kafka, client }: Exchange<never>, groupId: string, memberId: string): Outcome | null {
  if (!isGroupId(groupId)) return refusal(ERROR.invalidRequest, 'the group id is empty, too long, or contains a NUL character');
  if (!mayUseGroup(kafka.broker, client, groupId)) return refusal(ERROR.groupAuthorizationFailed, 'not authorized to use this group');
  if (memberId.trim() === '' || memberId.length > MEMBER_ID_LENGTH_MAX || memberId.includes('\0'))
    return refusal(ERROR.invalidRequest, `the member id must have 1 to ${MEMBER_ID_LENGTH_MAX} characters, and no NUL`);
  return null;
}

function refusalOfHeartbeat({ memberEpoch, rackId, subscribedTopicNames }: Request, { kafka, client }: Exchange<Response>): Outcome | null {
  const names = subscribedTopicNames ?? [];
  if (memberEpoch < LEAVES) return refusal(ERROR.invalidRequest, 'invalid member epoch');
  if (rackId === '') return refusal(ERROR.invalidRequest, 'the rack id is empty');
  if (memberEpoch === JOINS && names.length === 0) return refusal(ERROR.invalidRequest, 'a joining member must subscribe to topics');
  if ([rackId ?? '', ...names].some(({ length }) => length > NAME_LENGTH_MAX))
    return refusal(ERROR.invalidRequest, `the rack id or the name of a topic has more than ${NAME_LENGTH_MAX} characters`);
  if (names.every((name) => mayByName(kafka, client, name, mayRead))) return null;
  return refusal(ERROR.topicAuthorizationFailed, 'not authorized to read all these topics');
}

function groupFor(coordinator: Coordinator, key: string, mayCreate: boolean): ShareGroup | Outcome {
  if (!mayCreate) return coordinator.shares.get(key) ?? (coordinator.has(key) ? OTHER_TYPE : NO_GROUP);
  const group = coordinator.openShareGroup(key);
  if (group === 'no-room') return refusal(ERROR.groupMaxSizeReached, 'the broker has reached its limit of groups');
  return group === 'other-type' ? OTHER_TYPE : group;
}

function onHeartbeat(coordinators: Coordinators, request: Request, exchange: Exchange<Response>): void {
  const { groupId, memberId, memberEpoch, rackId, subscribedTopicNames: topicNames } = request;
  const { client, clientId, answer } = exchange;
  const refuse = (outcome: Outcome): void => answer({ ...outcome, throttleTimeMs: 0, memberEpoch: 0, heartbeatIntervalMs: 0 });
  const refuseWith = (errorCode: ErrorCode): void => refuse({ errorCode, errorMessage: MESSAGES[errorCode] ?? null });
  const key = sessionKey(client.tenantName, groupId);
  const coordinator = coordinators.of(key);
  const answerWhenStored = (response: Response): void =>
    coordinator.whenCommitted((isCommitted) => (isCommitted ? answer(response) : refuse(NOT_STORED)));
  const group =
    refusalOfMember(exchange, groupId, memberId) ??
    (admitToGroup(exchange.kafka.broker, client, groupId, 'joins') ? null : OTHER_OWNER) ??
    refusalOfHeartbeat(request, exchange) ??
    groupFor(coordinator, key, memberEpoch === JOINS);
  if ('errorCode' in group) {
    refuse(group);
    return;
  }
  const success = { throttleTimeMs: 0, errorCode: ERROR.none, memberId };
  if (memberEpoch === LEAVES) {
    if (coordinator.shares.leave(key, memberId)) answerWhenStored({ ...success, memberEpoch, heartbeatIntervalMs: 0 });
    else refuseWith(ERROR.unknownMemberId);
    return;
  }
  const before = group.members.get(memberId);
  const said = { id: memberId, epoch: memberEpoch, rackId, clientId, clientHost: client.address, topicNames };
  const member = coordinator.shares.heartbeat(group, said);
  if (typeof member === 'number') {
    refuseWith(member);
    return;
  }
  const knowsAssignment = topicNames === null && before?.epoch === memberEpoch && isSameAssignment(before.assigned, member.assigned);
  const response = {
    ...success,
    memberEpoch: member.epoch,
    heartbeatIntervalMs: coordinator.shareConfigs.timesOf(key).heartbeatMs,
    assignment: knowsAssignment ? null : { topicPartitions: member.assigned },
  };
  if (member.epoch === memberEpoch) answer(response);
  else answerWhenStored(response);
}

function describe(
  coordinators: Coordinators,
  groupId: string,
  hasOperations: boolean,
  { kafka, client }: Exchange<Descriptions>,
): Descriptions['groups'][number] {
  const blank = { groupId, groupState: '', groupEpoch: 0, assignmentEpoch: 0, assignorName: '', members: [] };
  if (!mayDescribeGroup(kafka.broker, client, groupId))
    return { ...blank, ...refusal(ERROR.groupAuthorizationFailed, 'not authorized to see this group') };
  const key = sessionKey(client.tenantName, groupId);
  const group = groupFor(coordinators.of(key), key, false);
  if ('errorCode' in group) return { ...blank, ...group };
  const members = [...group.members.values()];
  if (![...new Set(members.flatMap(({ topicNames }) => topicNames))].every((name) => mayByName(kafka, client, name, mayDescribe)))
    return { ...blank, ...refusal(ERROR.topicAuthorizationFailed, 'the group uses topics that the client is not authorized to describe') };
  return {
    errorCode: ERROR.none,
    groupId,
    groupState: group.state,
    groupEpoch: group.epoch,
    assignmentEpoch: group.epoch,
    assignorName: SHARE_ASSIGNOR,
    members: members.map((member) => ({
      memberId: member.id,
      rackId: member.rackId,
      memberEpoch: member.epoch,
      clientId: member.clientId,
      clientHost: hostOf(member.clientHost),
      subscribedTopicNames: member.topicNames,
      assignment: {
        topicPartitions: member.assigned.flatMap(({ topicId, partitions }) => {
          const topicName = kafka.topics.findById(client.tenantName, topicId)?.name;
          return topicName === undefined ? [] : [{ topicId, topicName, partitions }];
        }),
      },
    })),
    authorizedOperations: operationsOnGroup(kafka, client, groupId, hasOperations),
  };
}

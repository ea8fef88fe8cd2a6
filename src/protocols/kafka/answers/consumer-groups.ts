import { ExpressionFault } from '../../../base/expression-syntax.js';
import { drawUuid } from '../../../base/random.js';
import { sessionKey } from '../../../base/tenant-names.js';
import { isGroupId } from '../../../broker/topics/groups/group-offsets.js';
import { mayDescribe, mayDescribeGroup, mayRead } from '../../../broker/topics/streams/rights.js';
import type { Client } from '../client.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { ASSIGNORS, isAssignor } from '../groups/assignors.js';
import { type ConsumerGroup, HEARTBEAT_MS, MEMBERS_MAX } from '../groups/consumer-group.js';
import { type ConsumerMember, type Heartbeat, IS_AWAY, JOINS, LEAVES } from '../groups/consumer-member.js';
import type { Coordinators } from '../groups/coordinators.js';
import { admitToGroup } from '../groups/own-names.js';
import { GROUP_PARTITIONS_MAX } from '../groups/subscriptions.js';
import { byTopic, partitionsIn, type TopicPartition } from '../groups/topic-partitions.js';
import { CONSUMER_GROUP_DESCRIBE, CONSUMER_GROUP_HEARTBEAT } from '../messages/consumer-groups.js';
import { type Exchange, type KafkaContext, type Route, route, type Spread } from '../route.js';
import { byLeader, mapValues, toGroup } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { hostOf, operationsOnGroup } from './group-descriptions.js';
import { mayByName } from './named-topics.js';

/** From this version on clients make their member ids themselves (KIP-1082). */
const BRINGS_ID = 1;
/** As for names of topics. */
const TEXT_BYTES_MAX = 249;
const NAMES_MAX = 10_000;
const IS_CLASSIC = 0;
const IS_CONSUMER = 1;

type Request = RequestOf<typeof CONSUMER_GROUP_HEARTBEAT>;
type Described = ResponseOf<typeof CONSUMER_GROUP_DESCRIBE>['groups'][number];

/** Why nothing is done, for the client's log. */
class Refusal {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;

  constructor(errorCode: ErrorCode, errorMessage: string) {
    this.errorCode = errorCode;
    this.errorMessage = errorMessage;
  }
}

const LEAD_ENDED = new Refusal(ERROR.coordinatorNotAvailable, 'the change could not be stored: try again');

/** Of what the group itself says no to. */
const MESSAGES: Partial<Record<ErrorCode, string>> = {
  [ERROR.unknownMemberId]: 'unknown member; rejoin the group',
  [ERROR.groupMaxSizeReached]: `a group can have at most ${MEMBERS_MAX} members and ${GROUP_PARTITIONS_MAX} partitions; the classic protocol allows more`,
  [ERROR.fencedInstanceId]: 'the member was fenced by another member with the same instance id',
  [ERROR.unreleasedInstanceId]: 'the instance id is still in use by another member',
  [ERROR.fencedMemberEpoch]: 'the member epoch is stale; the member must release its partitions and rejoin',
};

function faultOfForm(request: Request, version: number): Refusal | null {
  const { groupId, memberId, memberEpoch, instanceId, rackId, subscribedTopicNames: names, subscribedTopicRegex: pattern } = request;
  const wrong = (message: string): Refusal => new Refusal(ERROR.invalidRequest, message);
  if (groupId === '') return wrong('the group id is empty');
  if (!isGroupId(groupId)) return new Refusal(ERROR.invalidGroupId, 'the group id is too long, or contains a NUL character');
  if (memberId === '' && (memberEpoch !== JOINS || version >= BRINGS_ID)) return wrong('the member id is empty');
  if (instanceId === '' || rackId === '') return wrong('the instance id or the rack id is empty');
  if (memberEpoch < IS_AWAY) return wrong('invalid member epoch');
  if (memberEpoch === IS_AWAY && instanceId === null) return wrong('only a member with an instance id can leave temporarily');
  if ([memberId, instanceId ?? '', rackId ?? '', ...(names ?? [])].some((text) => Buffer.byteLength(text) > TEXT_BYTES_MAX))
    return wrong(`an id or the name of a topic has more than ${TEXT_BYTES_MAX} bytes`);
  if ((names?.length ?? 0) > NAMES_MAX) return wrong(`more than ${NAMES_MAX} topics; subscribe with a pattern instead`);
  if (memberEpoch === JOINS) {
    if (request.rebalanceTimeoutMs < 0) return wrong('a joining member must send its rebalance timeout');
    if (request.topicPartitions?.length !== 0) return wrong('a joining member must not own partitions');
    if (names === null && pattern === null) return wrong('a joining member must subscribe to topic names or to a pattern');
  }
  const { serverAssignor: assignor } = request;
  return assignor === null || isAssignor(assignor)
    ? null
    : new Refusal(ERROR.unsupportedAssignor, `the supported assignors are ${Object.keys(ASSIGNORS).join(' and ')}`);
}

/** The group that a heartbeat is for, if there is one of this kind, or may be. */
function groupFor(coordinators: Coordinators, key: string, { memberEpoch }: Request): ConsumerGroup | Refusal {
  const coordinator = coordinators.of(key);
  const { groups, consumers } = coordinator;
  const group = consumers.get(key);
  if (group !== undefined) return group;
  if (coordinator.shares.get(key) !== undefined) return new Refusal(ERROR.groupIdNotFound, 'the group is a share group');
  if (memberEpoch !== JOINS) return new Refusal(ERROR.groupIdNotFound, 'the group does not exist');
  const classic = groups.get(key);
  if (classic !== undefined && classic.members.size > 0) {
    const upgraded = coordinator.upgrade(classic);
    return typeof upgraded === 'string'
      ? new Refusal(ERROR.groupIdNotFound, `the classic group cannot be upgraded: ${upgraded}`)
      : upgraded;
  }
  if (!coordinator.hasRoomFor(key))
    return new Refusal(ERROR.groupMaxSizeReached, `the broker has reached its limit of ${coordinators.groupsMax} groups for each shard`);
  groups.forget(key);
  return consumers.open(key);
}

/** Names of topics that a pattern stands for, as far as the client may read them; null: they are not known yet. */
function matchOf(
  { patterns }: Coordinators,
  { broker }: KafkaContext,
  client: Client,
  pattern: string,
): readonly string[] | Refusal | null {
  if (pattern === '') return [];
  try {
    const found = patterns.match(client.tenantName, pattern, broker.clock.monotonicMs());
    return found?.filter((topic) => mayRead(broker, client, topic)).map(({ name }) => name) ?? null;
  } catch (error) {
    if (!(error instanceof ExpressionFault)) throw error;
    return new Refusal(ERROR.invalidRegularExpression, `the pattern is not a valid regular expression: ${error.message}`);
  }
}

/** @param known the member, if there is one. */
function readHeartbeat(
  coordinators: Coordinators,
  request: Request,
  { kafka, client, clientId }: Exchange<ResponseOf<typeof CONSUMER_GROUP_HEARTBEAT>>,
  known: ConsumerMember | undefined,
): Heartbeat | Refusal {
  const { memberEpoch, instanceId, rackId, rebalanceTimeoutMs, serverAssignor: assignor, topicPartitions } = request;
  // Who joins says all that it wants.
  const silence = memberEpoch === JOINS ? { names: [], pattern: '' } : { names: null, pattern: null };
  const topicNames = request.subscribedTopicNames ?? silence.names;
  const pattern = request.subscribedTopicRegex ?? silence.pattern;
  const isHidden = (name: string): boolean => !mayByName(kafka, client, name, mayRead);
  if (topicNames?.some(isHidden)) return new Refusal(ERROR.topicAuthorizationFailed, 'not authorized to read all these topics');
  const matched = matchOf(coordinators, kafka, client, pattern ?? known?.pattern ?? '');
  if (matched instanceof Refusal) return matched;
  return {
    ...{
      memberId: request.memberId || drawUuid(kafka.broker.random),
      memberEpoch,
      instanceId,
      rackId,
      clientId,
      clientHost: client.address,
    },
    ...{ topicNames, pattern, matched, rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? null : rebalanceTimeoutMs },
    assignor: assignor !== null && isAssignor(assignor) ? assignor : null,
    owned: topicPartitions === null ? null : partitionsIn(topicPartitions),
  };
}

const DESCRIBED: Spread<RequestOf<typeof CONSUMER_GROUP_DESCRIBE>, ResponseOf<typeof CONSUMER_GROUP_DESCRIBE>> = {
  split: (request, { ofGroup }) => mapValues(byLeader(request.groupIds, ofGroup), (groupIds) => ({ ...request, groupIds })),
  join: (answers) => ({ ...answers[0], groups: answers.flatMap(({ groups }) => groups) }),
};

export function consumerGroupRoutes(coordinators: Coordinators): readonly Route[] {
  return [
    route(
      CONSUMER_GROUP_HEARTBEAT,
      (request, exchange) => {
        const { kafka, client, version, answer } = exchange;
        const { memberId, memberEpoch } = request;
        const refuse = ({ errorCode, errorMessage }: Refusal): void =>
          answer({ throttleTimeMs: 0, errorCode, errorMessage, memberEpoch: 0, heartbeatIntervalMs: 0 });
        const fault = faultOfForm(request, version);
        if (fault !== null) return refuse(fault);
        if (!admitToGroup(kafka.broker, client, request.groupId, 'joins'))
          return refuse(new Refusal(ERROR.groupAuthorizationFailed, 'not authorized to use this group'));
        const key = sessionKey(client.tenantName, request.groupId);
        const coordinator = coordinators.of(key);
        const said = readHeartbeat(coordinators, request, exchange, coordinator.consumers.get(key)?.members.get(memberId));
        if (said instanceof Refusal) return refuse(said);
        const group = groupFor(coordinators, key, request);
        if (group instanceof Refusal) return refuse(group);
        const { errorCode, assignment, ...member } = group.heartbeat(said, kafka.broker.clock.monotonicMs());
        const isStored = coordinator.consumers.save(group);
        if (errorCode !== ERROR.none) return refuse(new Refusal(errorCode, MESSAGES[errorCode] ?? ''));
        const isThere = memberEpoch !== LEAVES && memberEpoch !== IS_AWAY;
        const response = {
          ...{ throttleTimeMs: 0, errorCode, ...member, heartbeatIntervalMs: isThere ? HEARTBEAT_MS : 0 },
          assignment: assignment === null ? null : { topicPartitions: byTopic(assignment) },
        };
        // An epoch that a client has heard of never comes again.
        if (isStored) coordinator.whenCommitted((isCommitted) => (isCommitted ? answer(response) : refuse(LEAD_ENDED)));
        else answer(response);
      },
      toGroup(),
    ),
    route(
      CONSUMER_GROUP_DESCRIBE,
      ({ groupIds, includeAuthorizedOperations }, { kafka, client, answer }) => {
        const nameOf = (topicId: string): string | undefined => kafka.topics.findById(client.tenantName, topicId)?.name;
        const groups = [...new Set(groupIds)].map((groupId) => {
          const key = sessionKey(client.tenantName, groupId);
          const group = coordinators.of(key).consumers.get(key);
          if (!mayDescribeGroup(kafka.broker, client, groupId))
            return { ...NOTHING, errorCode: ERROR.groupAuthorizationFailed, errorMessage: 'not authorized to see this group', groupId };
          if (group === undefined) return missing(groupId, coordinators.has(key));
          const shown = described(groupId, group, nameOf);
          if ([...topicsIn(shown)].every((name) => mayByName(kafka, client, name, mayDescribe)))
            return { ...shown, authorizedOperations: operationsOnGroup(kafka, client, groupId, includeAuthorizedOperations) };
          const errorMessage = 'the group uses topics that the client is not authorized to describe';
          return { ...NOTHING, errorCode: ERROR.topicAuthorizationFailed, errorMessage, groupId };
        });
        answer({ throttleTimeMs: 0, groups });
      },
      DESCRIBED,
    ),
  ];
}

const NOTHING = { groupState: '', groupEpoch: 0, assignmentEpoch: 0, assignorName: '', members: [] };

/** Clients ask for a group of the classic protocol then. */
function missing(groupId: string, hasOtherType: boolean): Described {
  const errorMessage = hasOtherType ? 'the group uses the classic protocol, or is a share group' : 'the group does not exist';
  return { ...NOTHING, errorCode: ERROR.groupIdNotFound, errorMessage, groupId };
}

/** Every topic that a description names. */
function topicsIn({ members }: Described): Set<string> {
  const names = new Set<string>();
  for (const { subscribedTopicNames, assignment, targetAssignment } of members) {
    for (const name of subscribedTopicNames) names.add(name);
    for (const { topicName } of [...assignment.topicPartitions, ...targetAssignment.topicPartitions]) names.add(topicName);
  }
  return names;
}

function described(groupId: string, group: ConsumerGroup, nameOf: (topicId: string) => string | undefined): Described {
  const { state: groupState, epoch, assignor: assignorName, members } = group;
  const named = (partitions: Iterable<TopicPartition>) => ({
    topicPartitions: byTopic(partitions).flatMap((topic) => {
      const topicName = nameOf(topic.topicId);
      return topicName === undefined ? [] : [{ ...topic, topicName }]; // It was deleted.
    }),
  });
  const memberOf = ({
    id: memberId,
    instanceId,
    rackId,
    clientId,
    clientHost,
    ...member
  }: ConsumerMember): Described['members'][number] => ({
    ...{ memberId, instanceId, rackId, memberEpoch: member.epoch, clientId, clientHost: hostOf(clientHost) },
    ...{
      subscribedTopicNames: member.topicNames,
      subscribedTopicRegex: member.pattern,
      memberType: member.classic === null ? IS_CONSUMER : IS_CLASSIC,
    },
    assignment: named([...member.assigned, ...member.revoking]),
    targetAssignment: named(member.target),
  });
  const epochs = { groupEpoch: epoch, assignmentEpoch: epoch };
  return { errorCode: ERROR.none, groupId, groupState, ...epochs, assignorName, members: [...members.values()].map(memberOf) };
}

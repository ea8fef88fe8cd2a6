import { sessionKey, splitSessionKey } from '../../../base/tenant-names.js';
import { whenDurable } from '../../../broker/cursors/turn.js';
import { isGroupId } from '../../../broker/groups/group-offsets.js';
import { mayDescribeGroup, mayDescribeTransaction, mayManage, mayUseGroup } from '../../../broker/streams/rights.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { refused, unsynced } from '../groups/classic-group.js';
import type { Coordinator } from '../groups/coordinator.js';
import type { JoinAnswer } from '../groups/member.js';
import {
  DELETE_GROUPS,
  DESCRIBE_GROUPS,
  FIND_COORDINATOR,
  HEARTBEAT,
  JOIN_GROUP,
  LEAVE_GROUP,
  LIST_GROUPS,
  SYNC_GROUP,
} from '../messages/groups.js';
import { type Route, route, type Spread } from '../route.js';
import { byShard, mapValues, toGroup } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { NODE_ID } from './metadata.js';

const SESSION_MS_MIN = 6_000;
const SESSION_MS_MAX = 1_800_000;
/** From these versions on. */
const TAKES_ID_FIRST = 4;
const KNOWS_SKIPPING = 9;
const LEAVES_TOGETHER = 3;
const SAYS_UNKNOWN = 6;
const GROUP = 0;
const TRANSACTION = 1;

/** Every node coordinates its own groups and transactions. */
export const coordinatorRoute: Route = route(FIND_COORDINATOR, ({ key, keyType, coordinatorKeys }, { kafka, client, answer }) => {
  const errorOf = (each: string): ErrorCode => {
    if (keyType === GROUP) return mayDescribeGroup(kafka.broker, client, each) ? ERROR.none : ERROR.groupAuthorizationFailed;
    if (keyType !== TRANSACTION) return ERROR.invalidRequest;
    return mayDescribeTransaction(kafka.broker, client, each) ? ERROR.none : ERROR.transactionalIdAuthorizationFailed;
  };
  const placeOf = (each: string) => ({
    ...{ errorCode: errorOf(each), key: each, nodeId: NODE_ID },
    ...kafka.node.addressOf(client.listener),
  });
  const keys = coordinatorKeys.length === 0 ? [key] : coordinatorKeys;
  answer({ ...placeOf(keys[0]), throttleTimeMs: 0, coordinators: keys.map(placeOf) });
});

const DESCRIBED: Spread<RequestOf<typeof DESCRIBE_GROUPS>, ResponseOf<typeof DESCRIBE_GROUPS>> = {
  split: (request, { ofGroup }) => mapValues(byShard(request.groups, ofGroup), (some) => ({ ...request, groups: some })),
  join: (answers) => ({ ...answers[0], groups: answers.flatMap((answer) => answer.groups) }),
};

const LISTED: Spread<RequestOf<typeof LIST_GROUPS>, ResponseOf<typeof LIST_GROUPS>> = {
  split: (request, { all }) => new Map(all.map((shard) => [shard, request])),
  join: (answers) => ({ ...answers[0], groups: answers.flatMap((answer) => answer.groups) }),
};

const DELETED: Spread<RequestOf<typeof DELETE_GROUPS>, ResponseOf<typeof DELETE_GROUPS>> = {
  split: (request, { ofGroup }) => mapValues(byShard(request.groupsNames, ofGroup), (groupsNames) => ({ ...request, groupsNames })),
  join: (answers) => ({ ...answers[0], results: answers.flatMap(({ results }) => results) }),
};

/** An empty filter lets everything pass. */
function filterOf(values: readonly string[]): (value: string) => boolean {
  const wanted = new Set(values.map((value) => value.trim().toLowerCase()));
  return (value) => wanted.size === 0 || wanted.has(value.toLowerCase());
}

export function groupRoutes(coordinator: Coordinator): readonly Route[] {
  const { groups } = coordinator;
  return [
    route(
      JOIN_GROUP,
      (request, { kafka, client, version, clientId, answer }) => {
        const { groupId, sessionTimeoutMs, rebalanceTimeoutMs, memberId, groupInstanceId: instanceId, protocolType } = request;
        const key = sessionKey(client.tenantName, groupId);
        const reply = ({ errorCode, generation, protocol, leader, skipsAssignment, members, ...rest }: JoinAnswer): void =>
          answer({
            ...{ throttleTimeMs: 0, errorCode, generationId: generation, leader, skipAssignment: skipsAssignment, memberId: rest.memberId },
            ...{ protocolType: rest.protocolType, protocolName: protocol ?? (version < 7 ? '' : null) },
            members: members.map((member) => ({ ...member, groupInstanceId: member.instanceId })),
          });
        if (!isGroupId(groupId)) reply(refused(ERROR.invalidGroupId, memberId));
        else if (!mayUseGroup(kafka.broker, client, groupId)) reply(refused(ERROR.groupAuthorizationFailed, memberId));
        else if (sessionTimeoutMs < SESSION_MS_MIN || sessionTimeoutMs > SESSION_MS_MAX)
          reply(refused(ERROR.invalidSessionTimeout, memberId));
        else if (!coordinator.hasRoomFor(key)) reply(refused(ERROR.groupMaxSizeReached, memberId));
        else {
          const group = coordinator.open(key);
          if (group === null) reply(refused(ERROR.inconsistentGroupProtocol, ''));
          group?.join(
            {
              ...{ clientId, clientHost: client.address, sessionTimeoutMs, memberId, instanceId, protocolType },
              rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs,
              protocols: request.protocols.map(({ name, metadata }) => ({ name, metadata: Uint8Array.from(metadata) })),
              ...{ takesIdFirst: version >= TAKES_ID_FIRST, knowsSkipping: version >= KNOWS_SKIPPING },
            },
            kafka.broker.clock.monotonicMs(),
            (joined) => groups.whenStored(key, () => reply(joined)),
          );
        }
      },
      toGroup(),
    ),
    route(
      SYNC_GROUP,
      ({ groupId, generationId, memberId, groupInstanceId, protocolType, protocolName, assignments }, { kafka, client, answer }) => {
        const key = sessionKey(client.tenantName, groupId);
        const group = groups.get(key);
        const reply = ({ errorCode, protocolType: type, protocol, assignment }: ReturnType<typeof unsynced>): void =>
          answer({ throttleTimeMs: 0, errorCode, protocolType: type, protocolName: protocol, assignment });
        const isOther = (said: string | null, ours: string | null): boolean => said !== null && said !== ours;
        if (!mayUseGroup(kafka.broker, client, groupId)) reply(unsynced(ERROR.groupAuthorizationFailed));
        else if (group === undefined) reply(unsynced(ERROR.unknownMemberId));
        else if (isOther(protocolType, group.protocolType) || isOther(protocolName, group.protocol))
          reply(unsynced(ERROR.inconsistentGroupProtocol));
        else
          group.sync(
            { memberId, instanceId: groupInstanceId, generation: generationId },
            assignments,
            kafka.broker.clock.monotonicMs(),
            (synced) => groups.whenStored(key, () => reply(synced)),
          );
      },
      toGroup(),
    ),
    route(
      HEARTBEAT,
      ({ groupId, generationId, memberId, groupInstanceId }, { kafka, client, answer }) => {
        const group = groups.get(sessionKey(client.tenantName, groupId));
        const place = { memberId, instanceId: groupInstanceId, generation: generationId };
        const errorCode = mayUseGroup(kafka.broker, client, groupId)
          ? (group?.heartbeat(place, kafka.broker.clock.monotonicMs()) ?? ERROR.unknownMemberId)
          : ERROR.groupAuthorizationFailed;
        answer({ throttleTimeMs: 0, errorCode });
      },
      toGroup(),
    ),
    route(
      LEAVE_GROUP,
      ({ groupId, memberId, members }, { kafka, client, version, answer }) => {
        const key = sessionKey(client.tenantName, groupId);
        if (!mayUseGroup(kafka.broker, client, groupId)) {
          answer({ throttleTimeMs: 0, errorCode: ERROR.groupAuthorizationFailed, members: [] });
          return;
        }
        const leaving = version < LEAVES_TOGETHER ? [{ memberId, groupInstanceId: null }] : members;
        const classic = groups.get(key);
        const nowMs = kafka.broker.clock.monotonicMs();
        const codes =
          classic === undefined
            ? coordinator.consumers.leave(key, leaving)
            : leaving.map((member) => classic.leave(member.memberId, member.groupInstanceId, nowMs));
        const errorCode = version < LEAVES_TOGETHER ? codes[0] : ERROR.none;
        const left = members.map((member, at) => ({ ...member, errorCode: codes[at] }));
        groups.whenStored(key, () => answer({ throttleTimeMs: 0, errorCode, members: left }));
      },
      toGroup(),
    ),
    route(
      DESCRIBE_GROUPS,
      ({ groups: ids }, { kafka, client, version, answer }) => {
        answer({
          throttleTimeMs: 0,
          groups: [...new Set(ids)].map((groupId) => {
            const key = sessionKey(client.tenantName, groupId);
            const group = groups.get(key);
            const nothing = { groupId, groupState: '', protocolType: '', protocolData: '', members: [] };
            if (!mayDescribeGroup(kafka.broker, client, groupId)) return { ...nothing, errorCode: ERROR.groupAuthorizationFailed };
            if (group === undefined) {
              const isKnown = coordinator.has(key) && coordinator.consumers.get(key) === undefined;
              const errorCode = isKnown || version < SAYS_UNKNOWN ? ERROR.none : ERROR.groupIdNotFound;
              return { ...nothing, errorCode, groupState: isKnown ? 'Empty' : 'Dead' };
            }
            const { state: groupState, protocolType, protocol, members } = group;
            return {
              ...{ errorCode: ERROR.none, groupId, groupState, protocolType: protocolType ?? '', protocolData: protocol ?? '' },
              members: [...members.values()].map((member) => {
                const { id, instanceId, clientId, clientHost, assignment } = member;
                const memberMetadata = member.metadataOf(protocol);
                return { memberId: id, groupInstanceId: instanceId, clientId, clientHost, memberMetadata, memberAssignment: assignment };
              }),
            };
          }),
        });
      },
      DESCRIBED,
    ),
    route(
      LIST_GROUPS,
      ({ statesFilter, typesFilter }, { kafka, client, answer }) => {
        const own = [...coordinator.ids()].filter((key) => {
          const { tenant, clientId: groupId } = splitSessionKey(key);
          return tenant === client.tenantName && mayDescribeGroup(kafka.broker, client, groupId);
        });
        const all = own.map((key) => {
          const { clientId: groupId } = splitSessionKey(key);
          const groupState = coordinator.find(key)?.state ?? 'Empty';
          const groupType = coordinator.consumers.get(key) === undefined ? 'classic' : 'consumer';
          return { groupId, protocolType: groups.get(key)?.protocolType ?? 'consumer', groupState, groupType };
        });
        const [isWantedState, isWantedType] = [statesFilter, typesFilter].map(filterOf);
        const found = all.filter(({ groupState, groupType }) => isWantedState(groupState) && isWantedType(groupType));
        answer({ throttleTimeMs: 0, errorCode: ERROR.none, groups: found });
      },
      LISTED,
    ),
    route(
      DELETE_GROUPS,
      ({ groupsNames }, { kafka, client, answer }) => {
        const errorOf = (groupId: string): ErrorCode => {
          const key = sessionKey(client.tenantName, groupId);
          if (!mayManage(kafka.broker, client, 'delete-group', groupId)) return ERROR.groupAuthorizationFailed;
          if ((coordinator.find(key)?.members.size ?? 0) > 0) return ERROR.nonEmptyGroup;
          return coordinator.forget(key) ? ERROR.none : ERROR.groupIdNotFound;
        };
        const results = [...new Set(groupsNames)].map((groupId) => ({ groupId, errorCode: errorOf(groupId) }));
        whenDurable(kafka.broker, () => answer({ throttleTimeMs: 0, results }));
      },
      DELETED,
    ),
  ];
}

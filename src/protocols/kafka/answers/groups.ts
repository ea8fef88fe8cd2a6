import { sessionKey } from '../../../base/tenant-names.js';
import { homeOf } from '../../../broker/core/leadership/ports.js';
import { isGroupId } from '../../../broker/topics/groups/group-offsets.js';
import { mayDescribeGroup, mayDescribeTransaction, mayRead } from '../../../broker/topics/streams/rights.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { refused, unsynced } from '../groups/classic-group.js';
import type { Coordinators } from '../groups/coordinators.js';
import type { JoinAnswer } from '../groups/member.js';
import { admitToGroup } from '../groups/own-names.js';
import { FIND_COORDINATOR, HEARTBEAT, JOIN_GROUP, LEAVE_GROUP, SYNC_GROUP } from '../messages/groups.js';
import { type Route, route } from '../route.js';
import { toGroup } from '../spreads.js';
import { deleteGroupsRoute, describeGroupsRoute, listGroupsRoute } from './group-descriptions.js';
import { mayByName } from './named-topics.js';

const SESSION_MS_MIN = 6_000;
const SESSION_MS_MAX = 1_800_000;
/** From these versions on. */
const TAKES_ID_FIRST = 4;
const KNOWS_SKIPPING = 9;
const LEAVES_TOGETHER = 3;
const NAMES_PROTOCOL = 5;
const GROUP = 0;
const TRANSACTION = 1;

/** Names the broker that leads the home of a group or a transactional id. */
export const coordinatorRoute: Route = route(FIND_COORDINATOR, ({ key, keyType, coordinatorKeys }, { kafka, client, answer }) => {
  const errorOf = (each: string): ErrorCode => {
    if (keyType === GROUP) return mayDescribeGroup(kafka.broker, client, each) ? ERROR.none : ERROR.groupAuthorizationFailed;
    if (keyType !== TRANSACTION) return ERROR.invalidRequest;
    return mayDescribeTransaction(kafka.broker, client, each) ? ERROR.none : ERROR.transactionalIdAuthorizationFailed;
  };
  const { brokers, placementOfAll, placementOf } = kafka.node.clusterFor(client.listener);
  const placeOf = (each: string) => {
    const home = homeOf(kafka.broker.journal, sessionKey(client.tenantName, each));
    if (kafka.broker.peers.isDown(home))
      return { errorCode: errorOf(each) || ERROR.coordinatorNotAvailable, key: each, nodeId: -1, host: '', port: -1 };
    const { leader } = placementOfAll ?? placementOf(home);
    const { nodeId, host, port } = brokers.find((broker) => broker.nodeId === leader) ?? brokers[0];
    return { errorCode: errorOf(each), key: each, nodeId, host, port };
  };
  const keys = coordinatorKeys.length === 0 ? [key] : coordinatorKeys;
  answer({ ...placeOf(keys[0]), throttleTimeMs: 0, coordinators: keys.map(placeOf) });
});

export function groupRoutes(coordinators: Coordinators): readonly Route[] {
  return [
    route(
      JOIN_GROUP,
      (request, { kafka, client, version, clientId, answer }) => {
        const { groupId, sessionTimeoutMs, rebalanceTimeoutMs, memberId, groupInstanceId: instanceId, protocolType } = request;
        const key = sessionKey(client.tenantName, groupId);
        const coordinator = coordinators.of(key);
        const reply = ({ errorCode, generation, protocol, leader, skipsAssignment, members, ...rest }: JoinAnswer): void =>
          answer({
            ...{ throttleTimeMs: 0, errorCode, generationId: generation, leader, skipAssignment: skipsAssignment, memberId: rest.memberId },
            ...{ protocolType: rest.protocolType, protocolName: protocol ?? (version < 7 ? '' : null) },
            members: members.map((member) => ({ ...member, groupInstanceId: member.instanceId })),
          });
        if (!isGroupId(groupId)) reply(refused(ERROR.invalidGroupId, memberId));
        else if (!admitToGroup(kafka.broker, client, groupId, 'joins')) reply(refused(ERROR.groupAuthorizationFailed, memberId));
        else if (sessionTimeoutMs < SESSION_MS_MIN || sessionTimeoutMs > SESSION_MS_MAX)
          reply(refused(ERROR.invalidSessionTimeout, memberId));
        else if (coordinator.shares.get(key) !== undefined) reply(refused(ERROR.inconsistentGroupProtocol, memberId));
        else if (memberId !== '' && !coordinator.has(key)) reply(refused(ERROR.unknownMemberId, memberId));
        else if (!coordinator.hasRoomFor(key)) reply(refused(ERROR.groupMaxSizeReached, memberId));
        else {
          coordinator.join(
            key,
            {
              ...{ clientId, clientHost: client.address, sessionTimeoutMs, memberId, instanceId, protocolType },
              rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs,
              protocols: request.protocols.map(({ name, metadata }) => ({ name, metadata: Uint8Array.from(metadata) })),
              ...{ takesIdFirst: version >= TAKES_ID_FIRST, knowsSkipping: version >= KNOWS_SKIPPING },
            },
            (topic) => mayByName(kafka, client, topic, mayRead),
            reply,
          );
        }
      },
      toGroup(),
    ),
    route(
      SYNC_GROUP,
      (
        { groupId, generationId, memberId, groupInstanceId, protocolType, protocolName, assignments },
        { kafka, client, version, answer },
      ) => {
        const key = sessionKey(client.tenantName, groupId);
        const reply = ({ errorCode, protocolType: type, protocol, assignment }: ReturnType<typeof unsynced>): void =>
          answer({ throttleTimeMs: 0, errorCode, protocolType: type, protocolName: protocol, assignment });
        if (version >= NAMES_PROTOCOL && (protocolType === null || protocolName === null)) reply(unsynced(ERROR.inconsistentGroupProtocol));
        else if (!admitToGroup(kafka.broker, client, groupId, 'uses')) reply(unsynced(ERROR.groupAuthorizationFailed));
        else if (!isGroupId(groupId)) reply(unsynced(ERROR.invalidGroupId));
        else {
          const place = { memberId, instanceId: groupInstanceId, generation: generationId, protocolType, protocol: protocolName };
          coordinators.of(key).sync(key, place, assignments, reply);
        }
      },
      toGroup(),
    ),
    route(
      HEARTBEAT,
      ({ groupId, generationId, memberId, groupInstanceId }, { kafka, client, answer }) => {
        const key = sessionKey(client.tenantName, groupId);
        const reply = (errorCode: ErrorCode): void => answer({ throttleTimeMs: 0, errorCode });
        if (!admitToGroup(kafka.broker, client, groupId, 'uses')) reply(ERROR.groupAuthorizationFailed);
        else if (!isGroupId(groupId)) reply(ERROR.invalidGroupId);
        else reply(coordinators.of(key).heartbeat(key, { memberId, instanceId: groupInstanceId, generation: generationId }));
      },
      toGroup(),
    ),
    route(
      LEAVE_GROUP,
      ({ groupId, memberId, members }, { kafka, client, version, answer }) => {
        const key = sessionKey(client.tenantName, groupId);
        const isAllowed = admitToGroup(kafka.broker, client, groupId, 'uses');
        if (!isAllowed || !isGroupId(groupId)) {
          answer({ throttleTimeMs: 0, errorCode: isAllowed ? ERROR.invalidGroupId : ERROR.groupAuthorizationFailed, members: [] });
          return;
        }
        const leaving = version < LEAVES_TOGETHER ? [{ memberId, groupInstanceId: null }] : members;
        const { groups, consumers } = coordinators.of(key);
        const classic = groups.get(key);
        const nowMs = kafka.broker.clock.monotonicMs();
        const codes =
          classic === undefined
            ? consumers.leave(key, leaving)
            : leaving.map((member) => classic.leave(member.memberId, member.groupInstanceId, nowMs));
        const errorCode = version < LEAVES_TOGETHER ? codes[0] : ERROR.none;
        const left = members.map((member, at) => ({ ...member, errorCode: codes[at] }));
        groups.whenStored(key, (isStored) =>
          answer({ throttleTimeMs: 0, errorCode: isStored ? errorCode : ERROR.coordinatorNotAvailable, members: left }),
        );
      },
      toGroup(),
    ),
    describeGroupsRoute(coordinators),
    listGroupsRoute(coordinators),
    deleteGroupsRoute(coordinators),
  ];
}

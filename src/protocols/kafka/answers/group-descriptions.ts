import { sessionKey, splitSessionKey } from '../../../base/tenant-names.js';
import { mayDescribeGroup, mayManage, mayUseGroup } from '../../../broker/topics/streams/rights.js';
import type { Client } from '../client.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import type { ClassicGroup } from '../groups/classic-group.js';
import type { Coordinators } from '../groups/coordinators.js';
import { NOTHING } from '../groups/member.js';
import { admitToGroup } from '../groups/own-names.js';
import { DELETE_GROUPS, DESCRIBE_GROUPS, LIST_GROUPS } from '../messages/groups.js';
import { type KafkaContext, type Route, route, type Spread } from '../route.js';
import { byLeader, mapValues } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';

/* What admin clients ask about groups. */

/** From this version of DescribeGroups on, a missing group is an error. */
const SAYS_UNKNOWN = 6;
/** A listing lets other work run after so many groups. */
const LISTED_AT_ONCE = 2000;
const NOT_ASKED = -(2 ** 31);
/** Bits by Kafka's numbers of operations. Who may describe or delete a group also gets the bit for reading or changing its settings. */
const MAY_READ = 1 << 3;
const MAY_DESCRIBE = (1 << 8) | (1 << 10);
const MAY_MANAGE = (1 << 6) | (1 << 11);

type Described = ResponseOf<typeof DESCRIBE_GROUPS>['groups'][number];

const DESCRIBED: Spread<RequestOf<typeof DESCRIBE_GROUPS>, ResponseOf<typeof DESCRIBE_GROUPS>> = {
  split: (request, { ofGroup }) => mapValues(byLeader(request.groups, ofGroup), (some) => ({ ...request, groups: some })),
  join: (answers) => ({ ...answers[0], groups: answers.flatMap((answer) => answer.groups) }),
};

const LISTED: Spread<RequestOf<typeof LIST_GROUPS>, ResponseOf<typeof LIST_GROUPS>> = {
  split: (request, { listedHere }) => new Map(listedHere().map((leader) => [leader, request])),
  join: (answers) => ({ ...answers[0], groups: answers.flatMap((answer) => answer.groups) }),
};

const DELETED: Spread<RequestOf<typeof DELETE_GROUPS>, ResponseOf<typeof DELETE_GROUPS>> = {
  split: (request, { ofGroup }) => mapValues(byLeader(request.groupsNames, ofGroup), (groupsNames) => ({ ...request, groupsNames })),
  join: (answers) => ({ ...answers[0], results: answers.flatMap(({ results }) => results) }),
};

/** An empty filter lets everything pass. */
function filterOf(values: readonly string[]): (value: string) => boolean {
  const wanted = new Set(values.map((value) => value.trim().toLowerCase()));
  return (value) => wanted.size === 0 || wanted.has(value.toLowerCase());
}

/** The field `authorizedOperations`, for a client that may describe the group. */
export function operationsOnGroup({ broker }: KafkaContext, client: Client, groupId: string, isAsked: boolean): number {
  if (!isAsked) return NOT_ASKED;
  const mayDelete = mayManage(broker, client, 'delete-group', groupId);
  return MAY_DESCRIBE | (mayUseGroup(broker, client, groupId) ? MAY_READ : 0) | (mayDelete ? MAY_MANAGE : 0);
}

/** A member's address as Apache Kafka writes it. */
export function hostOf(address: string): string {
  return `/${address}`;
}

/** The protocol and the members' metadata are shown only while the group is stable. */
function describe({ state, protocolType, protocol, members }: ClassicGroup): Omit<Described, 'errorCode' | 'groupId'> {
  const isStable = state === 'Stable';
  return {
    groupState: state,
    protocolType: protocolType ?? '',
    protocolData: isStable ? (protocol ?? '') : '',
    members: [...members.values()].map((member) => ({
      memberId: member.id,
      groupInstanceId: member.instanceId,
      clientId: member.clientId,
      clientHost: hostOf(member.clientHost),
      memberMetadata: isStable ? member.metadataOf(protocol) : NOTHING,
      memberAssignment: member.assignment,
    })),
  };
}

export function describeGroupsRoute(coordinators: Coordinators): Route {
  return route(
    DESCRIBE_GROUPS,
    ({ groups: ids, includeAuthorizedOperations }, { kafka, client, version, answer }) => {
      const groups = [...new Set(ids)].map((groupId): Described => {
        const key = sessionKey(client.tenantName, groupId);
        const blank = { groupId, groupState: '', protocolType: '', protocolData: '', members: [] };
        if (!mayDescribeGroup(kafka.broker, client, groupId)) return { ...blank, errorCode: ERROR.groupAuthorizationFailed };
        const coordinator = coordinators.of(key);
        const isClassic = coordinator.has(key) && coordinator.consumers.get(key) === undefined && coordinator.shares.get(key) === undefined;
        if (!isClassic && version >= SAYS_UNKNOWN) return { ...blank, errorCode: ERROR.groupIdNotFound, groupState: 'Dead' };
        const group = coordinator.groups.get(key);
        return {
          ...blank,
          ...(group === undefined ? { groupState: isClassic ? 'Empty' : 'Dead' } : describe(group)),
          errorCode: ERROR.none,
          authorizedOperations: operationsOnGroup(kafka, client, groupId, includeAuthorizedOperations),
        };
      });
      answer({ throttleTimeMs: 0, groups });
    },
    DESCRIBED,
  );
}

export function listGroupsRoute(coordinators: Coordinators): Route {
  return route(
    LIST_GROUPS,
    ({ statesFilter, typesFilter }, { kafka: { broker }, client, answer }) => {
      const [isWantedState, isWantedType] = [statesFilter, typesFilter].map(filterOf);
      const groups: ResponseOf<typeof LIST_GROUPS>['groups'][number][] = [];
      const keys = [...coordinators.ids()];
      const goOn = (): void => {
        for (const key of keys.splice(-LISTED_AT_ONCE)) {
          const { tenant, clientId: groupId } = splitSessionKey(key);
          if (tenant !== client.tenantName || !mayDescribeGroup(broker, client, groupId)) continue;
          const { type, state, protocolType } = coordinators.view(key);
          if (isWantedState(state) && isWantedType(type)) groups.push({ groupId, protocolType, groupState: state, groupType: type });
        }
        if (keys.length === 0) answer({ throttleTimeMs: 0, errorCode: ERROR.none, groups });
        else broker.later(goOn);
      };
      goOn();
    },
    LISTED,
  );
}

export function deleteGroupsRoute(coordinators: Coordinators): Route {
  return route(
    DELETE_GROUPS,
    ({ groupsNames }, { kafka, client, answer }) => {
      const errorOf = (groupId: string): ErrorCode => {
        const key = sessionKey(client.tenantName, groupId);
        if (!admitToGroup(kafka.broker, client, groupId, 'manages')) return ERROR.groupAuthorizationFailed;
        if ((coordinators.of(key).find(key)?.members.size ?? 0) > 0) return ERROR.nonEmptyGroup;
        return coordinators.forget(key) ? ERROR.none : ERROR.groupIdNotFound;
      };
      const results = [...new Set(groupsNames)].map((groupId) => ({ groupId, errorCode: errorOf(groupId) }));
      const deleted = results.filter(({ errorCode }) => errorCode === ERROR.none);
      coordinators.whenCommitted(
        deleted.map(({ groupId }) => sessionKey(client.tenantName, groupId)),
        (isCommitted) => {
          if (!isCommitted) for (const result of deleted) result.errorCode = ERROR.coordinatorNotAvailable;
          answer({ throttleTimeMs: 0, results });
        },
      );
    },
    DELETED,
  );
}

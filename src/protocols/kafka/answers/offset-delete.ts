import { sessionKey } from '../../../base/tenant-names.js';
import { isGroupId } from '../../../broker/topics/groups/group-offsets.js';
import { mayRead } from '../../../broker/topics/streams/rights.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { OF_CONSUMERS, subscribedTopics } from '../groups/classic-forms.js';
import type { Coordinator } from '../groups/coordinator.js';
import type { Coordinators } from '../groups/coordinators.js';
import { admitToGroup } from '../groups/own-names.js';
import { OFFSET_DELETE } from '../messages/offsets.js';
import { type Route, route } from '../route.js';
import { toGroup } from '../spreads.js';
import { mayByName } from './named-topics.js';

function faultOf(coordinator: Coordinator, groupId: string, key: string): ErrorCode {
  if (!isGroupId(groupId)) return ERROR.invalidGroupId;
  const group = coordinator.groups.get(key);
  const hasMembers = (group?.members.size ?? 0) > 0;
  if (hasMembers && group?.protocolType !== OF_CONSUMERS) return ERROR.nonEmptyGroup; // Nobody knows what they read.
  return coordinator.has(key) && coordinator.shares.get(key) === undefined ? ERROR.none : ERROR.groupIdNotFound;
}

/** Null: the members may read any topic. */
function topicsRead({ groups, consumers }: Coordinator, key: string): ReadonlySet<string> | null {
  const group = groups.get(key);
  if (group !== undefined) return subscribedTopics(group.members.values(), group.protocol);
  // Members with equal subscriptions share one list.
  const lists = new Set([...(consumers.get(key)?.members.values() ?? [])].map(({ subscribed }) => subscribed));
  return new Set([...lists].flat());
}

/** A group forgets how far it is with partitions, unless its members read them. */
export function offsetDeleteRoute(coordinators: Coordinators): Route {
  return route(
    OFFSET_DELETE,
    ({ groupId, topics }, { kafka, client, answer }) => {
      const key = sessionKey(client.tenantName, groupId);
      const coordinator = coordinators.of(key);
      const refuse = (errorCode: ErrorCode): void => answer({ errorCode, throttleTimeMs: 0, topics: [] });
      const isAllowed = admitToGroup(kafka.broker, client, groupId, 'manages');
      const fault = isAllowed ? faultOf(coordinator, groupId, key) : ERROR.groupAuthorizationFailed;
      if (fault !== ERROR.none) return refuse(fault);
      const read = topicsRead(coordinator, key);
      const deleted: { readonly topicId: string; readonly partition: number }[] = [];
      const answers = topics.map(({ name, partitions }) => {
        const topic = kafka.topics.find(client.tenantName, name);
        const mayReadTopic = mayByName(kafka, client, name, mayRead);
        const errorOf = (partition: number): ErrorCode => {
          if (!mayReadTopic) return ERROR.topicAuthorizationFailed;
          if (topic === null || partition < 0 || partition >= topic.partitionCount) return ERROR.unknownTopicOrPartition;
          if (read === null || read.has(name)) return ERROR.groupSubscribedToTopic;
          coordinator.offsets.forgetPartition(key, topic.topicId, partition);
          deleted.push({ topicId: topic.topicId, partition });
          return ERROR.none;
        };
        return { name, partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: errorOf(partitionIndex) })) };
      });
      coordinator.transactions.overtake(key, deleted);
      coordinator.keep(key);
      coordinator.whenCommitted((isCommitted) =>
        isCommitted ? answer({ errorCode: ERROR.none, throttleTimeMs: 0, topics: answers }) : refuse(ERROR.coordinatorNotAvailable),
      );
    },
    toGroup(),
  );
}

import { sessionKey } from '../../../base/tenant-names.js';
import { whenDurable } from '../../../broker/cursors/turn.js';
import { isGroupId } from '../../../broker/groups/group-offsets.js';
import { mayManage, mayRead } from '../../../broker/streams/rights.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { OF_CONSUMERS, subscribedTopics } from '../groups/classic-forms.js';
import type { Coordinator } from '../groups/coordinator.js';
import { OFFSET_DELETE } from '../messages/offsets.js';
import { type Route, route } from '../route.js';
import { toGroup } from '../spreads.js';
import { mayByName } from './named-topics.js';

/** A group forgets how far it is with partitions, unless its members read them. */
export function offsetDeleteRoute(coordinator: Coordinator): Route {
  const { groups, offsets } = coordinator;
  const faultOf = (groupId: string, key: string): ErrorCode => {
    if (!isGroupId(groupId)) return ERROR.invalidGroupId;
    const group = groups.get(key);
    const hasMembers = (group?.members.size ?? 0) > 0;
    if (hasMembers && group?.protocolType !== OF_CONSUMERS) return ERROR.nonEmptyGroup; // Nobody knows what they read.
    return coordinator.has(key) ? ERROR.none : ERROR.groupIdNotFound;
  };
  /** Null: the members may read any topic. */
  const topicsRead = (key: string): ReadonlySet<string> | null => {
    const group = groups.get(key);
    if (group !== undefined) return subscribedTopics(group.members.values(), group.protocol);
    // Members with equal subscriptions share one list.
    const lists = new Set([...(coordinator.consumers.get(key)?.members.values() ?? [])].map(({ subscribed }) => subscribed));
    return new Set([...lists].flat());
  };
  return route(
    OFFSET_DELETE,
    ({ groupId, topics }, { kafka, client, answer }) => {
      const key = sessionKey(client.tenantName, groupId);
      const isAllowed = mayManage(kafka.broker, client, 'delete-group', groupId);
      const fault = isAllowed ? faultOf(groupId, key) : ERROR.groupAuthorizationFailed;
      if (fault !== ERROR.none) return answer({ errorCode: fault, throttleTimeMs: 0, topics: [] });
      const read = topicsRead(key);
      const deleted: { readonly topicId: string; readonly partition: number }[] = [];
      const answers = topics.map(({ name, partitions }) => {
        const topic = kafka.topics.find(client.tenantName, name);
        const mayReadTopic = mayByName(kafka, client, name, mayRead);
        const errorOf = (partition: number): ErrorCode => {
          if (!mayReadTopic) return ERROR.topicAuthorizationFailed;
          if (topic === null || partition < 0 || partition >= topic.partitionCount) return ERROR.unknownTopicOrPartition;
          if (read === null || read.has(name)) return ERROR.groupSubscribedToTopic;
          offsets.forgetPartition(key, topic.topicId, partition);
          deleted.push({ topicId: topic.topicId, partition });
          return ERROR.none;
        };
        return { name, partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: errorOf(partitionIndex) })) };
      });
      coordinator.transactions.overtake(key, deleted);
      coordinator.keep(key);
      whenDurable(kafka.broker, () => answer({ errorCode: ERROR.none, throttleTimeMs: 0, topics: answers }));
    },
    toGroup(),
  );
}

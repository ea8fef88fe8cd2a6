import { sessionKey } from '../../../base/tenant-names.js';
import { isGroupId } from '../../../broker/topics/groups/group-offsets.js';
import { mayRead } from '../../../broker/topics/streams/rights.js';
import { mayByName } from '../answers/named-topics.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import type { Coordinators } from '../groups/coordinators.js';
import { admitToGroup } from '../groups/own-names.js';
import { ALTER_SHARE_GROUP_OFFSETS, DELETE_SHARE_GROUP_OFFSETS } from '../messages/share-offsets.js';
import { NO_TOPIC_ID } from '../ports.js';
import { type Route, route } from '../route.js';
import { toGroup } from '../spreads.js';

/*
  The start offsets of a share group are ordinary offsets at its coordinator. A partition's leader checks them when a share session opens,
  and drops its locks and delivery counts if they were changed (broker/queues/leases/progress.ts).
*/

/** This start offset makes the partition begin at `share.auto.offset.reset` again. */
const NO_OFFSET = -1;
const NO_LEADER_EPOCH = -1;

/** Sets the start offsets of a share group without members, and creates the group if it does not exist. */
export function alterShareOffsetsRoute(coordinators: Coordinators): Route {
  return route(
    ALTER_SHARE_GROUP_OFFSETS,
    ({ groupId, topics }, { kafka, client, answer }) => {
      const refuse = (errorCode: ErrorCode, errorMessage: string | null = null): void =>
        answer({ throttleTimeMs: 0, errorCode, errorMessage, responses: [] });
      if (!admitToGroup(kafka.broker, client, groupId, 'uses')) return refuse(ERROR.groupAuthorizationFailed);
      if (!isGroupId(groupId)) return refuse(ERROR.invalidGroupId);
      const key = sessionKey(client.tenantName, groupId);
      const coordinator = coordinators.of(key);
      const group = coordinator.openShareGroup(key);
      if (group === 'other-type') return refuse(ERROR.groupIdNotFound, `Group ${groupId} is not a share group.`);
      if (group === 'no-room') return refuse(ERROR.groupMaxSizeReached, 'The broker has reached its limit of groups.');
      if (group.members.size > 0) return refuse(ERROR.nonEmptyGroup);
      const { offsets } = coordinator;
      const responses = topics.map(({ topicName, partitions }) => {
        const isAllowed = mayByName(kafka, client, topicName, mayRead);
        const topic = isAllowed ? kafka.topics.find(client.tenantName, topicName) : null;
        const alter = (partition: number, offset: number): ErrorCode => {
          if (!isAllowed) return ERROR.topicAuthorizationFailed;
          if (topic === null || partition < 0 || partition >= topic.partitionCount) return ERROR.unknownTopicOrPartition;
          if (offset < NO_OFFSET || !Number.isSafeInteger(offset)) return ERROR.invalidRequest;
          if (offset === NO_OFFSET) offsets.forgetPartition(key, topic.topicId, partition);
          else offsets.commit(key, topic.topicId, partition, { offset, leaderEpoch: NO_LEADER_EPOCH, metadata: '' }, kafka.broker.nowMs);
          return ERROR.none;
        };
        return {
          topicName,
          topicId: topic?.topicId ?? NO_TOPIC_ID,
          partitions: partitions.map(({ partitionIndex, startOffset }) => ({
            partitionIndex,
            errorCode: alter(partitionIndex, startOffset),
          })),
        };
      });
      coordinator.whenCommitted((isCommitted) =>
        isCommitted ? answer({ throttleTimeMs: 0, errorCode: ERROR.none, responses }) : refuse(ERROR.coordinatorNotAvailable),
      );
    },
    toGroup(),
  );
}

/** Deletes the offsets that a share group without members has in some topics. */
export function deleteShareOffsetsRoute(coordinators: Coordinators): Route {
  return route(
    DELETE_SHARE_GROUP_OFFSETS,
    ({ groupId, topics }, { kafka, client, answer }) => {
      const refuse = (errorCode: ErrorCode): void => answer({ throttleTimeMs: 0, errorCode, responses: [] });
      if (!admitToGroup(kafka.broker, client, groupId, 'manages')) return refuse(ERROR.groupAuthorizationFailed);
      if (!isGroupId(groupId)) return refuse(ERROR.invalidGroupId);
      const key = sessionKey(client.tenantName, groupId);
      const coordinator = coordinators.of(key);
      const { shares, offsets } = coordinator;
      const group = shares.get(key);
      if (group === undefined) return refuse(ERROR.groupIdNotFound);
      if (group.members.size > 0) return refuse(ERROR.nonEmptyGroup);
      const responses = [...new Set(topics.map(({ topicName }) => topicName))].map((topicName) => {
        const unknown = { topicName, topicId: NO_TOPIC_ID, errorCode: ERROR.unknownTopicOrPartition };
        if (!mayByName(kafka, client, topicName, mayRead)) return { ...unknown, errorCode: ERROR.topicAuthorizationFailed };
        const topicId = kafka.topics.find(client.tenantName, topicName)?.topicId;
        if (topicId === undefined) return unknown;
        const partitions = offsets.partitionsOf(key, topicId);
        const wasAssigned = group.topicIds.delete(topicId);
        if (!wasAssigned && partitions.length === 0) return { ...unknown, errorMessage: 'The group has no offsets in this topic.' };
        for (const partition of partitions) offsets.forgetPartition(key, topicId, partition);
        return { topicName, topicId, errorCode: ERROR.none };
      });
      shares.save(group);
      coordinator.whenCommitted((isCommitted) =>
        isCommitted ? answer({ throttleTimeMs: 0, errorCode: ERROR.none, responses }) : refuse(ERROR.coordinatorNotAvailable),
      );
    },
    toGroup(),
  );
}

import { sessionKey } from '../../base/tenant-names.js';
import type { ShardContext } from '../topics/context.js';
import { isGroupId } from '../topics/groups/group-offsets.js';
import type { ConsumerGroups } from '../topics/groups/ports.js';
import { groupsOf } from './list-consumer-groups.js';
import type { GroupAsk } from './show-consumer-group.js';

/** Operators know none. */
const NO_EPOCH = -1;

/** `elsewhere`: this shard does not have it. */
export type GroupChanged = 'done' | 'elsewhere' | 'unknown' | 'has-members' | 'bad-name' | 'not-stored';

export interface OffsetsAsk extends GroupAsk {
  readonly offsets: readonly (readonly [topic: string, partition: number, offset: number])[];
}

/** Where the group goes on. Answered when it is durable. */
function setGroupOffsets(context: ShardContext, { tenant, group, offsets }: OffsetsAsk): GroupChanged | Promise<GroupChanged> {
  const groups = groupsOf(context);
  const fault = faultOf(groups, { tenant, group });
  if (fault !== null) return fault;
  for (const [name, partition, offset] of offsets) {
    const topic = groups.topics.find(tenant, name);
    if (topic === null || partition >= topic.partitionCount) continue; // It was deleted meanwhile.
    const place = { offset, leaderEpoch: NO_EPOCH, metadata: '' };
    groups.offsets.commit(sessionKey(tenant, group), topic.topicId, partition, place, context.nowMs);
  }
  return durably(groups, { tenant, group });
}

function deleteConsumerGroup(context: ShardContext, ask: GroupAsk): GroupChanged | Promise<GroupChanged> {
  const groups = groupsOf(context);
  const fault = faultOf(groups, ask);
  if (fault !== null) return fault;
  return groups.forget(sessionKey(ask.tenant, ask.group)) ? durably(groups, ask) : 'unknown';
}

/** Members would go on from where they are, and say so later. */
function faultOf(groups: ConsumerGroups, { tenant, group }: GroupAsk): GroupChanged | null {
  if (!isGroupId(group)) return 'bad-name';
  const key = sessionKey(tenant, group);
  if (!groups.offsets.isHere(key)) return 'elsewhere';
  return groups.view(key).memberCount > 0 ? 'has-members' : null;
}

function durably(groups: ConsumerGroups, { tenant, group }: GroupAsk): Promise<GroupChanged> {
  return new Promise((resolve) =>
    groups.whenCommitted([sessionKey(tenant, group)], (isCommitted) => resolve(isCommitted ? 'done' : 'not-stored')),
  );
}

export const GROUP_CHANGE_QUERIES = [
  { name: 'set-group-offsets', on: 'lanes', run: setGroupOffsets },
  { name: 'delete-consumer-group', on: 'lanes', run: deleteConsumerGroup },
] as const;

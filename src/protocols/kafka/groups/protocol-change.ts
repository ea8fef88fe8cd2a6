import { OF_CONSUMERS, readAssignment } from './classic-forms.js';
import type { ClassicGroup, Generation } from './classic-group.js';
import { assignmentOf, bytesOf, knownPartitions, type NamedTopics, sharedProtocol, usableSubscription } from './classic-members.js';
import { type ConsumerGroup, MEMBERS_MAX } from './consumer-group.js';
import { ConsumerMember } from './consumer-member.js';
import { GROUP_PARTITIONS_MAX } from './subscriptions.js';
import type { TopicPartition } from './topic-partitions.js';

/*
  A running group changes its protocol, as on Apache Kafka with `group.consumer.migration.policy=bidirectional`. It becomes a group of KIP-848
  when the first such member joins, and a classic group again when the last one has left. Members keep their partitions meanwhile.
*/

/** All subscriptions and assignments are read in one turn. */
const UPGRADE_BYTES_MAX = 2 * 2 ** 20;

/** @returns the members of the classic group as members of a group of KIP-848, or the reason why it cannot become one. */
export function upgradedMembers(
  group: ClassicGroup,
  topics: NamedTopics,
  partitionCountOf: (name: string) => number,
): ConsumerMember[] | string {
  if (group.protocolType !== OF_CONSUMERS) return 'its members are not consumers';
  if (group.members.size >= MEMBERS_MAX) return `it would have more than ${MEMBERS_MAX} members`;
  const bytes = [...group.members.values()].reduce((sum, { protocols, assignment }) => sum + bytesOf(protocols) + assignment.length, 0);
  if (bytes > UPGRADE_BYTES_MAX) return 'its members have more than 2 MiB of metadata';
  const members: ConsumerMember[] = [];
  const names = new Set<string>();
  const taken = new Set<TopicPartition>();
  for (const {
    id,
    instanceId,
    clientId,
    clientHost,
    sessionTimeoutMs,
    rebalanceTimeoutMs,
    protocols,
    assignment,
  } of group.members.values()) {
    const subscription = usableSubscription((protocols.find(({ name }) => name === group.protocol) ?? protocols[0]).metadata);
    // During a rebalance a member has no assignment, but a cooperative one still has the partitions that it named.
    const assigned = assignment.length === 0 ? { partitions: subscription?.owned ?? [], hasUserData: false } : readAssignment(assignment);
    if (subscription === null || assigned === null) return 'the subscription or assignment of a member cannot be read';
    if (assigned.hasUserData) return 'it uses a custom assignor';
    const member = new ConsumerMember(id, members.length + 1);
    member.update({
      memberId: id,
      memberEpoch: group.generation,
      instanceId,
      rackId: null,
      clientId,
      clientHost,
      rebalanceTimeoutMs,
      assignor: null,
      topicNames: subscription.topics,
      pattern: '',
      matched: [],
      owned: null,
      classic: { sessionTimeoutMs, protocols },
    });
    member.epoch = group.generation;
    member.previousEpoch = group.generation;
    for (const name of subscription.topics) names.add(name);
    for (const partition of knownPartitions(assigned.partitions, topics)) {
      if (!taken.has(partition)) member.assigned.add(partition);
      taken.add(partition);
    }
    members.push(member);
  }
  const partitionCount = [...names].reduce((sum, name) => sum + partitionCountOf(name), 0);
  return Math.max(partitionCount, taken.size) > GROUP_PARTITIONS_MAX ? `it has more than ${GROUP_PARTITIONS_MAX} partitions` : members;
}

export function hasOnlyClassicMembers({ members }: ConsumerGroup): boolean {
  for (const { classic } of members.values()) if (classic === null) return false;
  return members.size > 0;
}

/** A group that has only classic members, as a generation of the classic protocol. */
export function downgradedGeneration(group: ConsumerGroup, topics: NamedTopics): Generation {
  const members = [...group.members.values()];
  return {
    // The group's own epoch has risen with the last leave, and no member has heard of it.
    number: Math.max(...members.map(({ epoch }) => epoch)),
    protocolType: OF_CONSUMERS,
    protocol: sharedProtocol(members[0].classic?.protocols ?? [], members) ?? null,
    leader: members[0].id,
    members: members.flatMap((member) => {
      const { id, instanceId, clientId, clientHost, rebalanceTimeoutMs, classic } = member;
      if (classic === null) return [];
      return [{ id, instanceId, clientId, clientHost, rebalanceTimeoutMs, ...classic, assignment: assignmentOf(member, topics) }];
    }),
  };
}

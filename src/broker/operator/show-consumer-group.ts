import { matchesGlob } from '../../base/glob.js';
import { settledAheadOf } from '../../base/lease-mark.js';
import { sessionKey } from '../../base/tenant-names.js';
import type { ShardContext } from '../topics/context.js';
import type { ConsumerGroups, GroupMember, GroupPartitionFacts, GroupTopic, GroupView, MemberFacts } from '../topics/groups/ports.js';
import { groupsOf, shareField, topicsOf } from './list-consumer-groups.js';

/* Members and partitions of one group, in pages. */

/** Partitions that one answer looks at. */
const LOOKS_MAX = 5000;

export interface GroupAsk {
  readonly tenant: string;
  readonly group: string;
}

export interface MembersAsk extends GroupAsk {
  /** Id of the last that was seen. */
  readonly after: string;
  readonly limit: number;
}

/** Null: this shard does not have the group. */
function listGroupMembers(
  context: ShardContext,
  { tenant, group: name, after, limit }: MembersAsk,
): { readonly members: readonly MemberFacts[]; readonly isCut: boolean } | null {
  const groups = groupsOf(context);
  const key = sessionKey(tenant, name);
  if (!groups.offsets.isHere(key)) return null;
  const all = groups.view(key).members();
  const behind = all.filter(({ memberId }) => memberId > after).sort((left, right) => (left.memberId < right.memberId ? -1 : 1));
  const members = behind.slice(0, limit).map((member) => ({ ...member, partitions: assignedCount(member) }));
  return { members, isCut: behind.length > limit };
}

export interface GroupPartitionsAsk extends GroupAsk {
  /** Names like this; * and ? stand for any. Empty: all that the group has to do with. */
  readonly topic: string;
  /** Null: all. */
  readonly partition: number | null;
  /** Also the partitions in which the group has no offset, and a named topic in which it has none at all. */
  readonly areAllWanted: boolean;
  readonly afterTopic: string;
  /** Of that topic. */
  readonly afterPartition: number;
  readonly limit: number;
}

export interface GroupPartitionsPage {
  /** The group has members or offsets. */
  readonly isKnown: boolean;
  readonly members: number;
  readonly partitions: readonly GroupPartitionFacts[];
  /** The last that was looked at; null: there are no more. */
  readonly seen: readonly [topic: string, partition: number] | null;
}

/** Null: this shard does not have the group. */
function listGroupPartitions(context: ShardContext, ask: GroupPartitionsAsk): GroupPartitionsPage | null {
  const groups = groupsOf(context);
  const { offsets } = groups;
  const key = sessionKey(ask.tenant, ask.group);
  if (!offsets.isHere(key)) return null;
  const group = groups.view(key);
  const members = group.memberCount;
  const isKnown = groups.has(key);
  const partitions: GroupPartitionFacts[] = [];
  let looks = 0;
  for (const topic of wantedTopics(groups, key, group, ask)) {
    const from = topic.name === ask.afterTopic ? ask.afterPartition + 1 : 0;
    const to = Math.min(topic.partitionCount, from + LOOKS_MAX - looks);
    const holders = holdersOf(group, topic.name, from, to);
    for (let partition = from; partition < to; partition += 1) {
      if (ask.partition !== null && ask.partition !== partition) continue;
      const facts = factsOf(groups, key, ask, topic, partition, holders.get(partition) ?? []);
      if (facts !== null) partitions.push({ ...facts, ...shareField(group.type, key, topic) });
      if (partitions.length === ask.limit) return { isKnown, members, partitions, seen: [topic.name, partition] };
    }
    looks += to - from;
    if (to < topic.partitionCount) return { isKnown, members, partitions, seen: [topic.name, to - 1] };
  }
  return { isKnown, members, partitions, seen: null };
}

function wantedTopics(
  groups: ConsumerGroups,
  key: string,
  group: GroupView,
  { tenant, topic: wanted, areAllWanted, afterTopic }: GroupPartitionsAsk,
): readonly GroupTopic[] {
  const { topics } = groups;
  const named = areAllWanted ? topics.find(tenant, wanted) : null;
  if (named !== null) return [named];
  const byName = new Map(topicsOf(groups, key).map((topic) => [topic.name, topic]));
  for (const name of assignedTopics(group)) {
    const topic = topics.find(tenant, name);
    if (topic !== null) byName.set(name, topic);
  }
  return [...byName.values()]
    .filter(({ name }) => name >= afterTopic && (wanted === '' || matchesGlob(wanted, name)))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
}

/** Null: the group has nothing to do with it. */
function factsOf(
  { offsets, topics }: ConsumerGroups,
  key: string,
  { tenant, areAllWanted }: GroupPartitionsAsk,
  topic: GroupTopic,
  partition: number,
  holders: readonly GroupMember[],
): GroupPartitionFacts | null {
  const holder = holders.at(-1);
  const stored = offsets.find(key, topic.topicId, partition);
  const offset = stored?.offset ?? null;
  const isWanted = offset !== null || holder !== undefined || areAllWanted;
  const log = isWanted ? topics.logOf(tenant, topic, partition) : null;
  if (log === null) return null;
  const member = holder === undefined ? null : { memberId: holder.memberId, clientId: holder.clientId, address: holder.address };
  return {
    topic: topic.name,
    partition,
    stream: log.stream,
    offset,
    settledAhead: settledAheadOf(stored),
    member,
    members: holders.length,
  };
}

/** Topics that members have partitions of. */
function assignedTopics(group: GroupView): Set<string> {
  const topics = new Set<string>();
  for (const member of group.members()) member.partitions((topic) => topics.add(topic));
  return topics;
}

/** Who has the partitions of a topic from `from` to before `to`. */
function holdersOf(group: GroupView, topic: string, from: number, to: number): ReadonlyMap<number, readonly GroupMember[]> {
  const holders = new Map<number, GroupMember[]>();
  for (const member of group.members())
    member.partitions((of, partition) => {
      if (of !== topic || partition < from || partition >= to) return;
      const known = holders.get(partition);
      if (known === undefined) holders.set(partition, [member]);
      else known.push(member);
    });
  return holders;
}

function assignedCount({ partitions }: GroupMember): number {
  let count = 0;
  partitions(() => {
    count += 1;
  });
  return count;
}

export const GROUP_DETAIL_QUERIES = [
  { name: 'group-members', on: 'lanes', isRepeatable: true, run: listGroupMembers },
  { name: 'group-partitions', on: 'lanes', isRepeatable: true, run: listGroupPartitions },
] as const;

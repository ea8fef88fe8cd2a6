import { pack, unpack } from 'msgpackr';
import type { Clock } from '../../../base/clock.js';
import { DeadlineHeap } from '../../../base/deadline-heap.js';
import { splitSessionKey } from '../../../base/tenant-names.js';
import type { GroupOffsets } from '../../../broker/topics/groups/group-offsets.js';
import type { GroupTopics } from '../../../broker/topics/groups/ports.js';
import type { GroupLog } from '../../../journal/ports.js';
import type { ErrorCode } from '../error-codes.js';
import type { ShareConfigs } from './share-configs.js';
import { ShareGroup, type ShareHeartbeat, type ShareMember } from './share-group.js';

/*
  The tables in the home of a share group, with values in MessagePack:

    share-group           group (by sessionKey of tenant-names.ts) -> GroupRow
    share-group-member    group, NUL, member id                    -> ShareMember
*/
const GROUP_TABLE = 'share-group';
const MEMBER_TABLE = 'share-group-member';
const SEPARATOR = '\0';
const FROM_THE_START = { offset: 0, leaderEpoch: -1, metadata: '' };

interface GroupRow {
  readonly epoch: number;
  readonly topics: readonly (readonly [topicId: string, partitionCount: number | null])[];
}

export interface ShareGroupParts {
  readonly home: GroupLog;
  readonly clock: Clock;
  readonly topics: Pick<GroupTopics, 'find' | 'findById'>;
  readonly offsets: GroupOffsets;
  readonly configs: ShareConfigs;
}

/** The share groups whose home is one log group. Changes are durable with the commit of their turn. */
export class ShareGroups {
  readonly #parts: ShareGroupParts;
  readonly #groups = new Map<string, ShareGroup>();
  /** The ends of the members' sessions on the monotonic clock, by the keys of their rows. */
  readonly #sessions = new DeadlineHeap<string>();
  #missingTopics = new Set<string>();

  constructor(parts: ShareGroupParts) {
    this.#parts = parts;
    for (const [id, stored] of parts.home.table(GROUP_TABLE).entries()) {
      const { epoch, topics } = unpack(stored) as GroupRow;
      const group = this.#add(id);
      group.epoch = epoch;
      for (const [topicId, partitionCount] of topics) {
        group.topicIds.add(topicId);
        if (partitionCount !== null) group.partitionCounts.set(topicId, partitionCount);
      }
    }
    const rows = Array.from(parts.home.table(MEMBER_TABLE).entries(), ([key, stored]) => ({ key, member: unpack(stored) as ShareMember }));
    for (const { key, member } of rows.sort((a, b) => a.member.joinedEpoch - b.member.joinedEpoch)) {
      const [id] = partsOf(key);
      this.#groups.get(id)?.members.set(member.id, member);
      this.#renewSession(id, member.id);
    }
  }

  get hasMembers(): boolean {
    return this.#sessions.length > 0;
  }

  get(id: string): ShareGroup | undefined {
    return this.#groups.get(id);
  }

  keys(): Iterable<string> {
    return this.#groups.keys();
  }

  create(id: string): ShareGroup {
    const group = this.#add(id);
    this.save(group);
    return group;
  }

  /** Stores the epoch and the topics of a group. */
  save({ id, epoch, topicIds, partitionCounts }: ShareGroup): void {
    for (const topicId of partitionCounts.keys()) if (!topicIds.has(topicId)) partitionCounts.delete(topicId);
    const row: GroupRow = { epoch, topics: Array.from(topicIds, (topicId) => [topicId, partitionCounts.get(topicId) ?? null]) };
    this.#parts.home.table(GROUP_TABLE).put(id, pack(row));
  }

  /** @returns the member, which is a new object if it has changed. */
  heartbeat(group: ShareGroup, said: ShareHeartbeat): ShareMember | ErrorCode {
    const before = group.members.get(said.id);
    const member = group.heartbeat(said);
    if (typeof member === 'number') return member;
    this.#renewSession(group.id, member.id);
    if (member === before) return member;
    for (const { topicId } of member.assigned) this.#noteTopic(group, topicId);
    this.#parts.home.table(MEMBER_TABLE).put(keyOf(group.id, member.id), pack(member));
    this.save(group);
    return member;
  }

  keepAlive(id: string, memberId: string): void {
    if (this.#groups.get(id)?.members.has(memberId) === true) this.#renewSession(id, memberId);
  }

  /** @returns false if there is no such member. */
  leave(id: string, memberId: string): boolean {
    const group = this.#groups.get(id);
    if (group === undefined || !group.remove(memberId)) return false;
    this.#sessions.delete(keyOf(id, memberId));
    this.#parts.home.table(MEMBER_TABLE).delete(keyOf(id, memberId));
    this.save(group);
    return true;
  }

  /** Removes a group with its members. */
  forget(id: string): void {
    for (const memberId of [...(this.#groups.get(id)?.members.keys() ?? [])]) this.leave(id, memberId);
    if (this.#groups.delete(id)) this.#parts.home.table(GROUP_TABLE).delete(id);
  }

  /** Share groups never expire, so this keeps them from collecting the offsets of deleted topics. */
  forgetDeletedTopics(): void {
    const { offsets, topics } = this.#parts;
    const missingBefore = this.#missingTopics;
    this.#missingTopics = new Set();
    for (const group of this.#groups.values()) {
      const isDeleted = (topicId: string): boolean => topics.findById(splitSessionKey(group.id).tenant, topicId) === null;
      // This shard may not have heard of a new topic yet, so a topic must be missing in two calls in a row.
      const missing = [...new Set([...group.topicIds, ...offsets.topicsOf(group.id)])].filter(isDeleted);
      const deleted = missing.filter((topicId) => missingBefore.has(topicId));
      for (const topicId of missing) this.#missingTopics.add(topicId);
      for (const topicId of deleted) {
        group.topicIds.delete(topicId);
        for (const partition of offsets.partitionsOf(group.id, topicId)) offsets.forgetPartition(group.id, topicId, partition);
      }
      if (deleted.length > 0) this.save(group);
    }
  }

  onTick(nowMs: number): void {
    if (this.hasMembers) this.#sessions.advance(nowMs, (key) => this.leave(...partsOf(key)));
  }

  /** As in Kafka, a partition that is added to a known topic is read from its beginning, whatever `share.auto.offset.reset` says. */
  #noteTopic({ id, topicIds, partitionCounts }: ShareGroup, topicId: string): void {
    const { topics, offsets, clock } = this.#parts;
    const count = topics.findById(splitSessionKey(id).tenant, topicId)?.partitionCount;
    if (count === undefined) return;
    // A topic is also known if an admin client has set the offsets of some of its partitions.
    const known = partitionCounts.get(topicId) ?? (offsets.partitionsOf(id, topicId).length > 0 ? 0 : count);
    for (let partition = known; partition < count; partition += 1)
      if (offsets.find(id, topicId, partition) === null) offsets.commit(id, topicId, partition, FROM_THE_START, clock.nowMs());
    topicIds.add(topicId);
    partitionCounts.set(topicId, Math.max(known, count));
  }

  #renewSession(id: string, memberId: string): void {
    const { clock, configs } = this.#parts;
    this.#sessions.set(keyOf(id, memberId), clock.monotonicMs() + configs.timesOf(id).sessionMs);
  }

  #add(id: string): ShareGroup {
    const { tenant } = splitSessionKey(id);
    const group = new ShareGroup(id, (name) => this.#parts.topics.find(tenant, name));
    this.#groups.set(id, group);
    return group;
  }
}

function keyOf(id: string, memberId: string): string {
  return `${id}${SEPARATOR}${memberId}`;
}

function partsOf(key: string): [id: string, memberId: string] {
  const at = key.lastIndexOf(SEPARATOR);
  return [key.slice(0, at), key.slice(at + 1)];
}

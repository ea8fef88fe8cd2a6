import { pack, unpack } from 'msgpackr';
import { assert } from '../../../base/assert.js';
import { splitSessionKey } from '../../../base/tenant-names.js';
import type { GroupLog } from '../../../journal/ports.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import type { AssignorName } from './assignors.js';
import { ConsumerGroup, type Leaving } from './consumer-group.js';
import { type ClassicTerms, ConsumerMember } from './consumer-member.js';
import type { GroupTopic } from './subscriptions.js';
import { byTopic, type PartitionsOfTopic, partitionsIn } from './topic-partitions.js';

/*
  Consumer groups outlive the broker, durable with the commit of the turn, so that members go on as if nothing had been:

    consumer-group           group (by sessionKey of tenant-names.ts) -> epoch
    consumer-group-member    group, NUL, number of the row            -> the member, with what it has
*/
const GROUP_TABLE = 'consumer-group';
const MEMBER_TABLE = 'consumer-group-member';
const SEPARATOR = '\0';
/** The epoch of a group before its first member, as in Apache Kafka. */
const FIRST_EPOCH = 1;

interface MemberRow {
  readonly id: string;
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly rebalanceTimeoutMs: number;
  readonly assignor: AssignorName | null;
  readonly topicNames: readonly string[];
  readonly pattern: string;
  readonly matched: readonly string[];
  readonly epoch: number;
  readonly previousEpoch: number;
  readonly assigned: readonly PartitionsOfTopic[];
  readonly revoking: readonly PartitionsOfTopic[];
  /** Only for a member of the classic protocol. */
  readonly classic?: ClassicTerms | undefined;
}

/** As GroupTopics, of all tenants. */
export interface TenantTopics {
  all(tenant: string): readonly GroupTopic[];
  find(tenant: string, name: string): GroupTopic | null;
}

/** The groups whose home is one log group, by sessionKey of tenant-names.ts. */
export class ConsumerGroups {
  readonly #home: GroupLog;
  readonly #topics: TenantTopics;
  readonly #groups = new Map<string, ConsumerGroup>();
  /** Epochs as they are stored. */
  readonly #epochs = new Map<string, number>();

  /** Reads what is stored. */
  constructor(home: GroupLog, topics: TenantTopics, nowMs: number) {
    this.#home = home;
    this.#topics = topics;
    const members = new Map<string, ConsumerMember[]>();
    for (const [key, stored] of home.table(MEMBER_TABLE).entries()) {
      const at = key.lastIndexOf(SEPARATOR);
      const member = memberOf(Number(key.slice(at + 1)), unpack(stored) as MemberRow);
      const known = members.get(key.slice(0, at));
      if (known === undefined) members.set(key.slice(0, at), [member]);
      else known.push(member);
    }
    for (const [id, stored] of home.table(GROUP_TABLE).entries()) this.#epochs.set(id, unpack(stored) as number);
    for (const [id, epoch] of this.#epochs) {
      const group = this.#add(id, epoch);
      group.restore(members.get(id) ?? [], nowMs);
      this.save(group);
    }
  }

  get(id: string): ConsumerGroup | undefined {
    return this.#groups.get(id);
  }

  all(): Iterable<ConsumerGroup> {
    return this.#groups.values();
  }

  get size(): number {
    return this.#groups.size;
  }

  /** Existing or new. */
  open(id: string): ConsumerGroup {
    return this.#groups.get(id) ?? this.#add(id, FIRST_EPOCH);
  }

  /** Takes over the members of a classic group, with their partitions. */
  adopt(id: string, generation: number, members: readonly ConsumerMember[], nowMs: number): ConsumerGroup {
    const group = this.#add(id, Math.max(generation, FIRST_EPOCH));
    group.restore(members, nowMs);
    for (const member of members) group.changed.add(member);
    return group;
  }

  /** @returns whether anything changed, which is durable with the open commit. */
  save(group: ConsumerGroup): boolean {
    const { id, epoch, members, changed } = group;
    const isOther = this.#epochs.get(id) !== epoch;
    if (isOther) this.#home.table(GROUP_TABLE).put(id, pack(epoch));
    this.#epochs.set(id, epoch);
    if (!isOther && changed.size === 0) return false;
    const table = this.#home.table(MEMBER_TABLE);
    for (const member of changed) {
      const key = `${id}${SEPARATOR}${member.row}`;
      if (members.get(member.id) === member) table.put(key, pack(rowOf(member)));
      else table.delete(key);
    }
    changed.clear();
    return true;
  }

  /** See ConsumerGroup. */
  leave(id: string, leaving: readonly Leaving[]): ErrorCode[] {
    const group = this.#groups.get(id);
    if (group === undefined) return leaving.map(() => ERROR.unknownMemberId);
    const codes = group.leave(leaving);
    this.save(group);
    return codes;
  }

  /** It has no members. */
  forget(group: ConsumerGroup): void {
    assert(group.members.size === 0, 'members are not forgotten');
    this.save(group);
    this.#home.table(GROUP_TABLE).delete(group.id);
    this.#epochs.delete(group.id);
    this.#groups.delete(group.id);
  }

  onTick(nowMs: number): void {
    for (const group of this.#groups.values()) {
      group.onTick(nowMs);
      this.save(group);
    }
  }

  #add(id: string, epoch: number): ConsumerGroup {
    const { tenant } = splitSessionKey(id);
    const topics = { all: () => this.#topics.all(tenant), find: (name: string) => this.#topics.find(tenant, name) };
    const group = new ConsumerGroup(id, topics, epoch);
    this.#groups.set(id, group);
    return group;
  }
}

function rowOf(member: ConsumerMember): MemberRow {
  const { id, instanceId, rackId, clientId, clientHost, rebalanceTimeoutMs, assignor } = member;
  const { topicNames, pattern, matched, epoch, previousEpoch, assigned, revoking } = member;
  return {
    ...{ id, instanceId, rackId, clientId, clientHost, rebalanceTimeoutMs, assignor, topicNames, pattern, matched },
    ...{ epoch, previousEpoch, assigned: byTopic(assigned), revoking: byTopic(revoking) },
    classic: member.classic ?? undefined,
  };
}

function memberOf(row: number, { assigned, revoking, epoch, previousEpoch, ...said }: MemberRow): ConsumerMember {
  const member = new ConsumerMember(said.id, row);
  member.update({ ...said, memberId: said.id, memberEpoch: epoch, owned: null });
  member.epoch = epoch;
  member.previousEpoch = previousEpoch;
  for (const partition of partitionsIn(assigned)) member.assigned.add(partition);
  for (const partition of partitionsIn(revoking)) member.revoking.add(partition);
  return member;
}

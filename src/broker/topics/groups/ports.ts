import { type Identity, USERS_SOURCE } from '../../../auth/ports.js';
import type { NamedAction } from '../../../base/access-actions.js';
import type { GroupLog, Offset, StreamId } from '../../../journal/ports.js';
import type { LogTarget } from '../../core/model.js';
import type { GroupOffsets } from './group-offsets.js';

/* Consumer groups: a protocol has their members, the broker how far they are, and what operators see and change of them. */

export interface GroupTopic {
  readonly name: string;
  /** Never that of another topic. */
  readonly topicId: string;
  readonly partitionCount: number;
}

/** Topics of tenants. */
export interface GroupTopics {
  find(tenant: string, name: string): GroupTopic | null;
  findById(tenant: string, topicId: string): GroupTopic | null;
  /** The log of a partition; null if the topic is gone. */
  logOf(tenant: string, topic: GroupTopic, partition: number): LogTarget | null;
}

/** Calls back for each partition that a member has, with the name of its topic. */
export type VisitPartitions = (visit: (topic: string, partition: number) => void) => void;

export interface GroupMember extends Omit<MemberFacts, 'partitions'> {
  readonly partitions: VisitPartitions;
}

/** A group, whichever protocol its members speak. */
export interface GroupView extends Pick<GroupFacts, 'type' | 'state' | 'protocolType' | 'protocol'> {
  readonly memberCount: number;
  readonly members: () => readonly GroupMember[];
}

/** The offsets of the consumer groups whose homes this shard leads. */
export interface OffsetsOfShard extends Pick<GroupOffsets, 'commit' | 'find' | 'topicsOf' | 'partitionsOf' | 'size'> {
  /** Whether this shard leads the group's home. The other functions take only such groups. */
  isHere(group: string): boolean;
}

/** A user's request about a consumer group or a transactional id. It crosses between nodes. */
export interface NameUse {
  readonly user: string;
  readonly isStoredUser: boolean;
  /** `joins`: it becomes a member or the producer. `uses`: it reads or commits. `manages`: it configures or deletes. */
  readonly intent: 'joins' | 'uses' | 'manages';
  /** It is a superuser, or a rule allows it the name. */
  readonly overrulesOwner: boolean;
  /** The action that such a rule would have to allow. */
  readonly action: NamedAction;
}

export function nameUseOf({ user, source }: Identity, action: NamedAction, intent: NameUse['intent'], overrulesOwner: boolean): NameUse {
  return { user, isStoredUser: source === USERS_SOURCE, action, intent, overrulesOwner };
}

/** The groups of this shard, by sessionKey of tenant-names.ts. */
export interface ConsumerGroups {
  readonly offsets: OffsetsOfShard;
  readonly topics: GroupTopics;
  /** All that there are: of some, only offsets are known. */
  ids(): ReadonlySet<string>;
  has(id: string): boolean;
  /** False if the group belongs to another user. */
  admit(id: string, use: NameUse): boolean;
  /** One that there is not is empty. */
  view(id: string): GroupView;
  /** It has no members. @returns whether there was such a group. */
  forget(id: string): boolean;
  /** Calls back when the changes to these groups are committed, or with false if some were lost. */
  whenCommitted(ids: readonly string[], done: (isCommitted: boolean) => void): void;
  /** Removes the groups of deleted tenants, with their members and offsets, and their transactional ids. */
  forgetTenants(isGone: (tenant: string) => boolean): void;
  /** Does the same for deleted tenants whose names are in use again. */
  forgetPredecessors(): void;
}

/** The consumer groups of a protocol that shares the offsets of Kafka's coordinators, and keeps its members and settings itself. */
export interface GuestGroups {
  idsIn(home: GroupLog): Iterable<string>;
  /** The offsets of such a group do not expire. */
  has(home: GroupLog, id: string): boolean;
  view(id: string): GroupView;
  forget(home: GroupLog, id: string): void;
}

/* What operators are told. */

export interface PartitionPlace {
  readonly topic: string;
  readonly partition: number;
  readonly stream: StreamId;
  /** Names the share group that reads the partition. Only the partition's leader knows the lag of such a group. */
  readonly share?: Readonly<Record<'tenant' | 'group' | 'topicId', string>>;
}

export interface CommittedPlace extends PartitionPlace {
  /** Where the group goes on. */
  readonly offset: Offset;
  /** Messages after the offset that a consumer group which pops has acknowledged. */
  readonly settledAhead?: number;
}

export interface GroupFacts {
  /** By which the tables know it: base/tenant-names.ts. */
  readonly key: string;
  readonly group: string;
  readonly tenant: string;
  /** Who divides partitions: a member, or the broker (KIP-848). The members of a share group share them (KIP-932). */
  readonly type: 'classic' | 'consumer' | 'share';
  /** In the words of Kafka's tools: Empty, PreparingRebalance, CompletingRebalance, Reconciling, Stable. */
  readonly state: string;
  /** `consumer`, or what else its members say; empty: it had none since the start. */
  readonly protocolType: string;
  /** How partitions are divided: `range`; empty: they are not. */
  readonly protocol: string;
  readonly members: number;
  readonly committed: readonly CommittedPlace[];
  /** There are more offsets than these. */
  readonly isCut: boolean;
}

export interface MemberFacts {
  readonly memberId: string;
  /** Empty: it is not static. */
  readonly instanceId: string;
  readonly clientId: string;
  readonly address: string;
  /** How many partitions it has. */
  readonly partitions: number;
}

/** A partition that a group has an offset of, or a member for. */
export interface GroupPartitionFacts extends PartitionPlace {
  /** Null: none was committed. */
  readonly offset: Offset | null;
  /** Messages after the offset that a consumer group which pops has acknowledged. */
  readonly settledAhead?: number;
  /** Null: no member has it. */
  readonly member: Pick<MemberFacts, 'memberId' | 'clientId' | 'address'> | null;
  /** The number of members to which it is assigned. */
  readonly members?: number;
}

/** A transaction that has not ended, as its coordinator knows it. */
export interface CoordinatedTransaction {
  readonly tenant: string;
  readonly transactionalId: string;
  readonly producerId: number;
  readonly epoch: number;
  /** Kafka's name of the state: Ongoing, PrepareCommit or PrepareAbort. */
  readonly state: string;
  /** Milliseconds since the epoch. */
  readonly startedAtMs: number;
  /** The coordinator aborts the transaction this long after its start. */
  readonly timeoutMs: number;
}

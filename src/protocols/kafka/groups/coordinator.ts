import { splitSessionKey } from '../../../base/tenant-names.js';
import type { ShardContext } from '../../../broker/context.js';
import { GroupOffsets } from '../../../broker/groups/group-offsets.js';
import type { ConsumerGroups as GroupsOfBroker, GroupView } from '../../../broker/groups/ports.js';
import { StagedOffsets } from '../../../broker/groups/staged-offsets.js';
import type { KafkaTopics } from '../ports.js';
import type { ClassicGroup } from './classic-group.js';
import { ClassicGroups } from './classic-groups.js';
import type { ConsumerGroup } from './consumer-group.js';
import { ConsumerGroups } from './consumer-groups.js';
import { EMPTY_GROUP, viewOfClassic, viewOfConsumers } from './group-views.js';
import { TopicPatterns } from './topic-patterns.js';

/** As Kafka's `offsets.retention.minutes`. */
const OFFSETS_MS_MAX = 7 * 86_400_000;
const EXPIRY_EVERY_MS = 600_000;
/** Members that were there when the process ended come back within. */
const RETURN_MS = 3_600_000;
/** The limit of a shard. Groups that have only offsets count too. */
const GROUPS_MAX = 100_000;
const RECOUNT_EVERY_MS = 1000;

/** The groups of this shard, and how far they are. */
export class Coordinator implements GroupsOfBroker {
  /** Set by the engine: transactional ids go with their tenant too. */
  onForgetTenants: (isGone: (tenant: string) => boolean) => void = () => {};
  readonly offsets: GroupOffsets;
  readonly transactions: StagedOffsets;
  /** Those of the classic protocol. A group is of one protocol at a time; without members it may change. */
  readonly groups: ClassicGroups;
  readonly patterns: TopicPatterns;
  readonly #context: ShardContext;
  readonly topics: KafkaTopics;
  #consumers: ConsumerGroups | null = null;
  #expireAtMs: number;
  /** No offsets expire before then. */
  readonly #returnUntilMs: number;
  readonly groupsMax: number;
  /** The last count of the groups, plus those that were admitted since. They are counted again when it reaches the limit. */
  #groupsAtMost = Number.POSITIVE_INFINITY;
  #recountAtMs = 0;

  constructor(context: ShardContext, topics: KafkaTopics, groupsMax: number = GROUPS_MAX) {
    this.groupsMax = groupsMax;
    this.#expireAtMs = context.clock.monotonicMs() + EXPIRY_EVERY_MS;
    this.#returnUntilMs = context.clock.monotonicMs() + RETURN_MS;
    this.#context = context;
    this.topics = topics;
    this.groups = new ClassicGroups(context);
    this.offsets = new GroupOffsets(context.journal);
    this.transactions = new StagedOffsets(context.journal, this.offsets);
    this.patterns = new TopicPatterns(topics);
  }

  /** Those of KIP-848. They are read when somebody wants them: sessions of members begin then. */
  get consumers(): ConsumerGroups {
    this.#consumers ??= new ConsumerGroups(this.#context.journal, this.topics, this.#context.clock.monotonicMs());
    return this.#consumers;
  }

  /** Some may have members of before the start, whose sessions end whether a client comes or not. */
  get hasGroups(): boolean {
    return this.groups.size > 0 || (this.#consumers?.size ?? 0) > 0;
  }

  /** Of either protocol, with members or without. */
  find(id: string): ClassicGroup | ConsumerGroup | undefined {
    return this.groups.get(id) ?? this.consumers.get(id);
  }

  view(id: string): GroupView {
    const classic = this.groups.get(id);
    if (classic !== undefined) return viewOfClassic(classic);
    const group = this.consumers.get(id);
    const { tenant } = splitSessionKey(id);
    return group === undefined ? EMPTY_GROUP : viewOfConsumers(group, (topicId) => this.topics.findById(tenant, topicId));
  }

  ids(): Set<string> {
    const ids = new Set([...this.groups.keys(), ...this.offsets.groups(), ...this.transactions.groups()]);
    for (const { id } of this.consumers.all()) ids.add(id);
    return ids;
  }

  /** Whether the group exists, if only by its offsets. */
  has(id: string): boolean {
    return this.find(id) !== undefined || this.offsets.has(id) || this.transactions.has(id);
  }

  forget(id: string): boolean {
    if (!this.has(id)) return false;
    const group = this.consumers.get(id);
    if (group !== undefined) this.consumers.forget(group);
    this.groups.forget(id);
    this.offsets.forget(id);
    this.transactions.forget(id);
    return true;
  }

  /** A group that has lost its last offset stays as an empty one until the next expiry. */
  keep(id: string): void {
    if (!this.has(id)) this.groups.open(id);
  }

  forgetTenants(isGone: (tenant: string) => boolean): void {
    const nowMs = this.#context.clock.monotonicMs();
    for (const id of this.ids()) {
      if (!isGone(splitSessionKey(id).tenant)) continue;
      const memberIds = [...(this.find(id)?.members.keys() ?? [])];
      for (const memberId of memberIds) this.groups.get(id)?.leave(memberId, null, nowMs);
      this.consumers.leave(
        id,
        memberIds.map((memberId) => ({ memberId, groupInstanceId: null })),
      );
      this.forget(id);
    }
    this.onForgetTenants(isGone);
  }

  /** Whether the group exists or may be created. A group that may be created counts from now on. */
  hasRoomFor(id: string): boolean {
    if (this.has(id)) return true;
    const nowMs = this.#context.clock.monotonicMs();
    if (this.#groupsAtMost >= this.groupsMax && nowMs >= this.#recountAtMs) {
      this.#groupsAtMost = this.ids().size;
      this.#recountAtMs = nowMs + RECOUNT_EVERY_MS;
    }
    if (this.#groupsAtMost >= this.groupsMax) return false;
    this.#groupsAtMost += 1;
    return true;
  }

  /** Existing or new, of the classic protocol; null: it has members of the other. */
  open(id: string): ClassicGroup | null {
    const other = this.consumers.get(id);
    if (other !== undefined && other.members.size > 0) return null;
    if (other !== undefined) this.consumers.forget(other);
    return this.groups.open(id);
  }

  /** Sessions of members go by the clock that nobody sets; offsets outlive the process, and go by the time of day. */
  onTick(): void {
    const { clock, nowMs: epochMs } = this.#context;
    const nowMs = clock.monotonicMs();
    this.groups.onTick(nowMs);
    const { consumers } = this;
    consumers.onTick(nowMs);
    this.patterns.onTick(nowMs);
    if (nowMs < this.#expireAtMs) return;
    this.#expireAtMs = nowMs + EXPIRY_EVERY_MS;
    if (nowMs >= this.#returnUntilMs) {
      this.offsets.expire(epochMs, OFFSETS_MS_MAX, (id) => (this.find(id)?.members.size ?? 0) > 0);
      this.transactions.expire(epochMs - OFFSETS_MS_MAX);
    }
    for (const id of this.ids()) {
      const isIdle = this.groups.get(id)?.isIdle ?? consumers.get(id)?.members.size === 0;
      if (isIdle && !this.offsets.has(id) && !this.transactions.has(id)) this.forget(id);
    }
  }
}

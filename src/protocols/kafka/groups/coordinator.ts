import { splitSessionKey } from '../../../base/tenant-names.js';
import type { GroupRole } from '../../../broker/core/leadership/ports.js';
import type { ShardContext } from '../../../broker/topics/context.js';
import { GroupOffsets } from '../../../broker/topics/groups/group-offsets.js';
import type { GroupView } from '../../../broker/topics/groups/ports.js';
import { StagedOffsets } from '../../../broker/topics/groups/staged-offsets.js';
import type { Streams } from '../../../broker/topics/streams/ports.js';
import type { GroupLog } from '../../../journal/ports.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { ShareConfigs } from '../shares/share-configs.js';
import type { ShareGroup } from '../shares/share-group.js';
import { ShareGroups } from '../shares/share-groups.js';
import { type ClassicGroup, type MemberPlace, refused, type SyncPlace, unsynced } from './classic-group.js';
import { ClassicGroups } from './classic-groups.js';
import { heartbeatAsClassic, joinAsClassic, type NamedTopics, syncAsClassic } from './classic-members.js';
import type { ConsumerGroup } from './consumer-group.js';
import { ConsumerGroups } from './consumer-groups.js';
import { EMPTY_GROUP, viewOfClassic, viewOfConsumers, viewOfShareGroup } from './group-views.js';
import type { JoinAnswer, JoinRequest, SyncAnswer } from './member.js';
import { NameOwners } from './owners.js';
import { forgetPredecessors } from './predecessors.js';
import { downgradedGeneration, hasOnlyClassicMembers, upgradedMembers } from './protocol-change.js';

const OWNER_TABLE = 'group-owner';
/** Expired offsets are looked for this often, or ten times within `kafka.offsets_retention` if that is more often. */
const EXPIRY_EVERY_MS = 600_000;
/** After a restart, members get this long to come back before offsets expire, or the whole retention if that is shorter. */
const RETURN_MS = 3_600_000;
/** Offsets of a transaction outlast a short retention, because the transaction may still commit. */
const STAGED_MS_MIN = 7 * 86_400_000;

/** Coordinates the consumer groups whose home is one log group, while this shard leads it. */
export class Coordinator implements GroupRole {
  readonly offsets: GroupOffsets;
  readonly transactions: StagedOffsets;
  /** Those of the classic protocol. A group is either here or in `consumers`, and may move (protocol-change.ts). */
  readonly groups: ClassicGroups;
  readonly shares: ShareGroups;
  readonly shareConfigs: ShareConfigs;
  readonly owners: NameOwners;
  readonly #context: ShardContext;
  readonly #home: GroupLog;
  readonly #topics: Streams;
  readonly #admitGroup: () => boolean;
  #consumers: ConsumerGroups | null = null;
  #expireAtMs: number;
  readonly #startedMs: number;

  /** @param admitGroup says whether the shard has room for one more group, and counts it. */
  constructor(context: ShardContext, home: GroupLog, topics: Streams, admitGroup: () => boolean) {
    this.#startedMs = context.clock.monotonicMs();
    this.#expireAtMs = this.#startedMs + Math.min(EXPIRY_EVERY_MS, context.limits.offsetsRetentionMs / 10);
    this.#context = context;
    this.#home = home;
    this.#topics = topics;
    this.#admitGroup = admitGroup;
    this.groups = new ClassicGroups(context, home);
    this.offsets = new GroupOffsets(home);
    this.transactions = new StagedOffsets(home, this.offsets);
    this.shareConfigs = new ShareConfigs(home);
    this.shares = new ShareGroups({ home, clock: context.clock, topics, offsets: this.offsets, configs: this.shareConfigs });
    this.owners = new NameOwners(context, home.table(OWNER_TABLE), (id) => this.has(id));
    this.forgetPredecessors();
  }

  end(): void {
    this.groups.end();
    this.owners.end();
  }

  /** Calls back when this turn's changes are committed, or with false if the lead has ended first. */
  whenCommitted(done: (isCommitted: boolean) => void): void {
    this.#context.leadership.whenCommitted(
      this.#home,
      () => done(true),
      () => done(false),
    );
  }

  /** Those of KIP-848. They are read when somebody wants them: sessions of members begin then. */
  get consumers(): ConsumerGroups {
    this.#consumers ??= new ConsumerGroups(this.#home, this.#topics, this.#context.clock.monotonicMs());
    return this.#consumers;
  }

  /** Some may have members of before the start, whose sessions end whether a client comes or not. */
  get hasGroups(): boolean {
    return this.groups.size > 0 || (this.#consumers?.size ?? 0) > 0 || this.shares.hasMembers;
  }

  /** Finds a group of any type, with members or without. */
  find(id: string): ClassicGroup | ConsumerGroup | ShareGroup | undefined {
    return this.groups.get(id) ?? this.consumers.get(id) ?? this.shares.get(id);
  }

  view(id: string): GroupView {
    if (this.isGuest(id) && (this.find(id)?.members.size ?? 0) === 0)
      return this.#context.coordinators.guestGroups?.view(id) ?? EMPTY_GROUP;
    const classic = this.groups.get(id);
    if (classic !== undefined) return viewOfClassic(classic);
    const group = this.consumers.get(id);
    const { tenant } = splitSessionKey(id);
    const shareGroup = this.shares.get(id);
    if (shareGroup !== undefined) return viewOfShareGroup(shareGroup, (topicId) => this.#topics.findById(tenant, topicId));
    return group === undefined ? EMPTY_GROUP : viewOfConsumers(group, (topicId) => this.#topics.findById(tenant, topicId));
  }

  ids(): Set<string> {
    const ids = new Set([...this.groups.keys(), ...this.shares.keys(), ...this.offsets.groups(), ...this.transactions.groups()]);
    for (const { id } of this.consumers.all()) ids.add(id);
    for (const id of this.#context.coordinators.guestGroups?.idsIn(this.#home) ?? []) ids.add(id);
    return ids;
  }

  /** Whether the group exists, if only by its offsets. */
  has(id: string): boolean {
    return this.find(id) !== undefined || this.offsets.has(id) || this.transactions.has(id) || this.isGuest(id);
  }

  forget(id: string): boolean {
    if (!this.has(id)) return false;
    const group = this.consumers.get(id);
    if (group !== undefined) this.consumers.forget(group);
    this.groups.forget(id);
    this.shares.forget(id);
    this.offsets.forget(id);
    this.transactions.forget(id);
    this.#context.coordinators.guestGroups?.forget(this.#home, id);
    return true;
  }

  /** A group that has lost its last offset stays as an empty one until the next expiry. */
  keep(id: string): void {
    if (!this.has(id)) this.groups.open(id);
  }

  forgetPredecessors(): void {
    forgetPredecessors(this.#context.tenants, this.#home, 'groups', (isMeant) => this.forgetTenants(isMeant));
  }

  forgetTenants(isGone: (tenant: string) => boolean): void {
    const nowMs = this.#context.clock.monotonicMs();
    for (const id of this.shareConfigs.keys()) if (isGone(splitSessionKey(id).tenant)) this.shareConfigs.forget(id);
    for (const id of this.ids()) {
      const { tenant } = splitSessionKey(id);
      // A restore from the remote store brings back the offsets, but not which tenants the home has met.
      if (!isGone(tenant) || this.offsets.topicsOf(id).some((topicId) => this.#topics.findById(tenant, topicId) !== null)) continue;
      const memberIds = [...(this.find(id)?.members.keys() ?? [])];
      for (const memberId of memberIds) this.groups.get(id)?.leave(memberId, null, nowMs);
      this.consumers.leave(
        id,
        memberIds.map((memberId) => ({ memberId, groupInstanceId: null })),
      );
      this.forget(id);
    }
  }

  /** Whether the group exists or may be created. A group that may be created counts from now on. */
  hasRoomFor(id: string): boolean {
    return this.has(id) || this.#admitGroup();
  }

  /** Existing or new, of the classic protocol; null: it has members of the other. */
  open(id: string): ClassicGroup | null {
    const other = this.consumers.get(id);
    if (other !== undefined && other.members.size > 0) return null;
    if (other !== undefined) this.consumers.forget(other);
    return this.groups.open(id);
  }

  /** Finds or creates a share group. A restore from the remote store brings back only its offsets, which have the mark of leases. */
  openShareGroup(id: string): ShareGroup | 'other-type' | 'no-room' {
    const { shares, offsets } = this;
    const known = shares.get(id);
    if (known !== undefined) return known;
    const isLeased = (topicId: string): boolean =>
      offsets.partitionsOf(id, topicId).every((partition) => offsets.find(id, topicId, partition)?.metadata.startsWith('lease:'));
    if (this.find(id) !== undefined || this.transactions.has(id) || this.isGuest(id) || !offsets.topicsOf(id).every(isLeased))
      return 'other-type';
    return this.hasRoomFor(id) ? shares.create(id) : 'no-room';
  }

  /** Serves a JoinGroup request. The answer comes when it is committed. */
  join(id: string, request: JoinRequest, mayRead: (topic: string) => boolean, answer: (answer: JoinAnswer) => void): void {
    const nowMs = this.#context.clock.monotonicMs();
    const lost = refused(ERROR.coordinatorNotAvailable, request.memberId);
    const classic = this.open(id);
    if (classic !== null) {
      classic.join(request, nowMs, (joined) => this.groups.whenStored(id, (isStored) => answer(isStored ? joined : lost)));
      return;
    }
    const group = this.consumers.open(id);
    const newMemberId = (clientId: string): string => this.groups.newMemberId(clientId);
    const joined = joinAsClassic(group, request, { topics: this.#topicsOf(id), mayRead, newMemberId, nowMs });
    if (this.consumers.save(group)) this.whenCommitted((isCommitted) => answer(isCommitted ? joined : lost));
    else answer(joined);
  }

  /** Serves a SyncGroup request. */
  sync(id: string, place: SyncPlace, assignments: Parameters<ClassicGroup['sync']>[1], answer: (answer: SyncAnswer) => void): void {
    const nowMs = this.#context.clock.monotonicMs();
    const lost = unsynced(ERROR.coordinatorNotAvailable);
    const [classic, group] = [this.groups.get(id), this.consumers.get(id)];
    if (classic !== undefined)
      classic.sync(place, assignments, nowMs, (synced) => this.groups.whenStored(id, (isStored) => answer(isStored ? synced : lost)));
    else answer(group === undefined ? unsynced(ERROR.unknownMemberId) : syncAsClassic(group, place, this.#topicsOf(id), nowMs));
  }

  /** Serves a Heartbeat request of the classic protocol. */
  heartbeat(id: string, place: MemberPlace): ErrorCode {
    const nowMs = this.#context.clock.monotonicMs();
    const group = this.consumers.get(id);
    if (group !== undefined) return heartbeatAsClassic(group, place, nowMs);
    return this.groups.get(id)?.heartbeat(place, nowMs) ?? ERROR.unknownMemberId;
  }

  /** Renews the session of a member of any kind of group, if there is such a member. */
  keepAlive(id: string, memberId: string): void {
    (this.groups.get(id) ?? this.consumers.get(id))?.members.get(memberId)?.keepAlive(this.#context.clock.monotonicMs());
    this.shares.keepAlive(id, memberId);
  }

  /** Turns a classic group with members into a group of KIP-848. @returns the new group, or the reason why that is not possible. */
  upgrade(classic: ClassicGroup): ConsumerGroup | string {
    const { id, generation } = classic;
    const { tenant } = splitSessionKey(id);
    const members = upgradedMembers(classic, this.#topicsOf(id), (name) => this.#topics.find(tenant, name)?.partitionCount ?? 0);
    if (typeof members === 'string') return members;
    classic.dismiss(ERROR.rebalanceInProgress);
    this.groups.forget(id);
    return this.consumers.adopt(id, generation, members, this.#context.clock.monotonicMs());
  }

  /** Sessions of members go by the clock that nobody sets; offsets outlive the process, and go by the time of day. */
  onTick(): void {
    const { clock, nowMs: epochMs } = this.#context;
    const nowMs = clock.monotonicMs();
    this.groups.onTick(nowMs);
    this.shares.onTick(nowMs);
    const { consumers } = this;
    consumers.onTick(nowMs);
    for (const group of consumers.all()) this.#downgrade(group, nowMs);
    if (nowMs < this.#expireAtMs) return;
    const retentionMs = this.#context.limits.offsetsRetentionMs;
    this.#expireAtMs = nowMs + Math.min(EXPIRY_EVERY_MS, retentionMs / 10);
    if (nowMs >= this.#startedMs + Math.min(RETURN_MS, retentionMs)) {
      const isInUse = (id: string): boolean =>
        (this.find(id)?.members.size ?? 0) > 0 || this.isGuest(id) || this.shares.get(id) !== undefined;
      this.offsets.expire(epochMs, retentionMs, isInUse);
      this.shares.forgetDeletedTopics();
      this.transactions.expire(epochMs - Math.max(retentionMs, STAGED_MS_MIN));
    }
    for (const id of this.ids()) {
      const isIdle = this.groups.get(id)?.isIdle ?? consumers.get(id)?.members.size === 0;
      if (isIdle && !this.offsets.has(id) && !this.transactions.has(id) && !this.isGuest(id)) this.forget(id);
    }
    this.owners.sweep();
  }

  /** Whether the consumer group is one of RocketMQ. */
  isGuest(id: string): boolean {
    return this.#context.coordinators.guestGroups?.has(this.#home, id) === true;
  }

  #downgrade(group: ConsumerGroup, nowMs: number): void {
    if (!hasOnlyClassicMembers(group)) return;
    const generation = downgradedGeneration(group, this.#topicsOf(group.id));
    group.leave(generation.members.map(({ id }) => ({ memberId: id, groupInstanceId: null })));
    this.consumers.forget(group);
    this.groups.open(group.id).adopt(generation, nowMs);
  }

  #topicsOf(id: string): NamedTopics {
    const { tenant } = splitSessionKey(id);
    return { idOf: (name) => this.#topics.find(tenant, name)?.topicId, nameOf: (topicId) => this.#topics.findById(tenant, topicId)?.name };
  }
}

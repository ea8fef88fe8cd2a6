import { ERROR, type ErrorCode } from '../error-codes.js';
import { ASSIGNORS, type AssignorName } from './assignors.js';
import { ConsumerMember, type Heartbeat, IS_AWAY, JOINS, LEAVES } from './consumer-member.js';
import { Ownership } from './ownership.js';
import { type GroupTopics, Subscriptions } from './subscriptions.js';
import type { TopicPartition } from './topic-partitions.js';

/** As Kafka's `group.consumer.heartbeat.interval.ms`. */
export const HEARTBEAT_MS = 5_000;
/** Whoever comes or goes has everything divided anew. */
export const MEMBERS_MAX = 1000;

export interface HeartbeatAnswer {
  readonly errorCode: ErrorCode;
  readonly memberId: string;
  readonly memberEpoch: number;
  /** All that the member is to have now; null: as before. */
  readonly assignment: ReadonlySet<TopicPartition> | null;
}

/** A member as LeaveGroup names it. A static member may be named by its instance id alone. */
export interface Leaving {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
}

/*
  One group of KIP-848: the broker divides partitions, and members hear with their heartbeats what is theirs.

    a member comes, goes or subscribes to something else, a topic changes --> the group's epoch + 1, a new target for each member
    a heartbeat                                                           --> the member is a step nearer to its target (ownership.ts)
    it has given up all that is not in the target                         --> it has the group's epoch

  Time is told by `onTick`.
*/
export class ConsumerGroup {
  readonly id: string;
  epoch: number;
  assignor: AssignorName = 'uniform';
  readonly members: Map<string, ConsumerMember> = new Map();
  /** Members whose rows are to be written, or deleted if they are no more. */
  readonly changed: Set<ConsumerMember> = new Set();
  readonly #topics: GroupTopics;
  readonly #ownership = new Ownership();
  readonly #subscriptions = new Subscriptions();
  #rowLast = 0;

  constructor(id: string, topics: GroupTopics, epoch = 0) {
    this.id = id;
    this.epoch = epoch;
    this.#topics = topics;
  }

  get state(): 'Empty' | 'Reconciling' | 'Stable' {
    if (this.members.size === 0) return 'Empty';
    for (const member of this.members.values()) if (!this.#isSettled(member)) return 'Reconciling';
    return 'Stable';
  }

  /** @param said.memberId of a client that has one: the broker gives none. */
  heartbeat(said: Heartbeat, nowMs: number): HeartbeatAnswer {
    const { memberId, memberEpoch, owned } = said;
    const member = memberEpoch === JOINS ? this.#join(said) : this.#known(said);
    if (typeof member === 'number') return { errorCode: member, memberId, memberEpoch: 0, assignment: null };
    if (memberEpoch === LEAVES || memberEpoch === IS_AWAY) {
      if (memberEpoch === LEAVES) this.#remove([member]);
      else this.#sendAway(member, nowMs);
      return { errorCode: ERROR.none, memberId, memberEpoch, assignment: null };
    }
    const isNew = !this.members.has(member.id);
    this.members.set(member.id, member);
    if (member.update(said) || isNew) this.#divide();
    else this.#lookAtTopics();
    member.keepAlive(nowMs);
    if (this.#subscriptions.isInExcess(member)) {
      this.#remove([member]);
      return { errorCode: ERROR.groupMaxSizeReached, memberId, memberEpoch: 0, assignment: null };
    }
    const { epoch } = member;
    const revoked = member.revoking.size;
    const isMoved = !this.#isSettled(member) && this.#ownership.reconcile(member, owned, this.epoch);
    if (member.revoking.size === 0) member.revokeUntilMs = Number.POSITIVE_INFINITY;
    else member.revokeUntilMs = Math.min(member.revokeUntilMs, nowMs + member.rebalanceTimeoutMs);
    const isWhole = said.rebalanceTimeoutMs !== null && (said.topicNames !== null || said.pattern !== null) && owned !== null;
    // Who says an earlier epoch has not heard the last answer.
    const isTold = isMoved || isWhole || memberEpoch !== epoch;
    if (isTold || member.epoch !== epoch || member.revoking.size !== revoked) this.changed.add(member);
    return { errorCode: ERROR.none, memberId: member.id, memberEpoch: member.epoch, assignment: isTold ? member.assigned : null };
  }

  /** Removes members for an administrator, who knows no epochs. The partitions are divided once, however many members leave. */
  leave(leaving: readonly Leaving[]): ErrorCode[] {
    const byInstance = new Map([...this.members.values()].map((member) => [member.instanceId, member]));
    const gone = new Set<ConsumerMember>();
    const codes = leaving.map(({ memberId, groupInstanceId }) => {
      const member = groupInstanceId === null ? this.members.get(memberId) : byInstance.get(groupInstanceId);
      if (member === undefined || gone.has(member)) return ERROR.unknownMemberId;
      if (memberId !== '' && member.id !== memberId) return ERROR.fencedInstanceId;
      gone.add(member);
      return ERROR.none;
    });
    if (gone.size > 0) this.#remove([...gone]);
    return codes;
  }

  /**
   * Whether a member may commit or fetch offsets with this epoch.
   * @param committed the partitions of a commit. An earlier epoch will do if the member has had all of them since then (KIP-1251).
   */
  faultOf(memberId: string, epoch: number, committed: readonly TopicPartition[] | null = null): ErrorCode {
    const member = this.members.get(memberId);
    if (member === undefined) return ERROR.unknownMemberId;
    if (epoch === member.epoch) return ERROR.none;
    if (member.classic !== null) return ERROR.illegalGeneration;
    const isStillOwner = epoch < member.epoch && committed?.every((partition) => this.#ownership.hasOwnedSince(member, partition, epoch));
    return isStillOwner ? ERROR.none : ERROR.staleMemberEpoch;
  }

  staticMember(instanceId: string): ConsumerMember | undefined {
    for (const member of this.members.values()) if (member.instanceId === instanceId) return member;
    return undefined;
  }

  /** Whether the member's next step would bring it nearer to its target. */
  canAdvance({ epoch, revoking, assigned, target }: ConsumerMember): boolean {
    if (epoch !== this.epoch || revoking.size > 0) return true;
    if (assigned.size < target.size) for (const partition of target) if (this.#ownership.isFree(partition)) return true;
    return false;
  }

  onTick(nowMs: number): void {
    const late: ConsumerMember[] = [];
    for (const member of this.members.values()) if (Math.min(member.aliveUntilMs, member.revokeUntilMs) <= nowMs) late.push(member);
    if (late.length > 0) this.#remove(late);
    else this.#lookAtTopics();
  }

  /** Members as they were stored. What they are to have follows from what they have. */
  restore(members: readonly ConsumerMember[], nowMs: number): void {
    for (const member of members) {
      this.members.set(member.id, member);
      this.#ownership.restore(member);
      this.#rowLast = Math.max(this.#rowLast, member.row);
      member.target = new Set([...member.assigned, ...member.revoking]);
      member.keepAlive(nowMs);
      if (member.revoking.size > 0) member.revokeUntilMs = nowMs + member.rebalanceTimeoutMs;
    }
    if (members.length > 0) this.#divide();
  }

  /** Whoever joins has nothing: it says so. */
  #join({ memberId, instanceId, classic }: Heartbeat): ConsumerMember | ErrorCode {
    const own = this.members.get(memberId);
    const known = (instanceId === null ? undefined : this.staticMember(instanceId)) ?? own;
    if (known === undefined) {
      if (this.members.size >= MEMBERS_MAX) return ERROR.groupMaxSizeReached;
      this.#rowLast += 1;
      return new ConsumerMember(memberId, this.#rowLast);
    }
    if (known.id !== memberId) {
      // A static member of the classic protocol does not say that it is away, and replaces its predecessor at once.
      if (known.epoch !== IS_AWAY && known.classic === null && classic === undefined) return ERROR.unreleasedInstanceId;
      if (own !== undefined) this.#remove([own]);
      this.members.delete(known.id);
      known.id = memberId;
      this.members.set(memberId, known);
    }
    this.#ownership.release(known);
    known.epoch = JOINS;
    return known;
  }

  #known({ memberId, memberEpoch, instanceId, owned }: Heartbeat): ConsumerMember | ErrorCode {
    const member = instanceId === null ? this.members.get(memberId) : this.staticMember(instanceId);
    if (member === undefined) return ERROR.unknownMemberId;
    if (member.id !== memberId) return ERROR.fencedInstanceId;
    if (memberEpoch < 0 || memberEpoch === member.epoch) return member;
    const hasMissedAnswer = memberEpoch === member.previousEpoch && owned !== null && member.hasAll(owned);
    return hasMissedAnswer ? member : ERROR.fencedMemberEpoch;
  }

  /** A static member will be back: what it had stays for it until its session is over. */
  #sendAway(member: ConsumerMember, nowMs: number): void {
    this.#ownership.reconcile(member, new Set(), this.epoch);
    member.previousEpoch = IS_AWAY;
    member.epoch = IS_AWAY;
    member.keepAlive(nowMs);
    member.revokeUntilMs = Number.POSITIVE_INFINITY;
    this.changed.add(member);
  }

  #remove(members: readonly ConsumerMember[]): void {
    for (const member of members) {
      this.members.delete(member.id);
      this.#ownership.release(member);
      this.changed.add(member);
    }
    this.#divide();
  }

  #isSettled({ epoch, revoking, assigned, target }: ConsumerMember): boolean {
    return epoch === this.epoch && revoking.size === 0 && assigned.size === target.size;
  }

  #lookAtTopics(): void {
    if (this.#subscriptions.areOutdated(this.#topics)) this.#divide();
  }

  /** A new epoch, with a new target for each member. */
  #divide(): void {
    this.epoch += 1;
    this.assignor = this.#preferredAssignor();
    const audiences = this.#subscriptions.read(this.members.values(), this.#topics);
    const targets = ASSIGNORS[this.assignor](audiences);
    for (const member of this.members.values()) member.target = targets.get(member) ?? new Set();
  }

  /** By vote of those who have a wish. */
  #preferredAssignor(): AssignorName {
    let ranges = 0;
    let wishes = 0;
    for (const { assignor } of this.members.values()) {
      if (assignor !== null) wishes += 1;
      if (assignor === 'range') ranges += 1;
    }
    return ranges * 2 > wishes ? 'range' : 'uniform';
  }
}

import type { GroupId, GroupLog, RecordBatch, Sequence } from '../../../journal/ports.js';
import { isBusy, unlessBusy } from '../../../storage/ports.js';
import { ACTIVE_MS } from '../limits.js';
import { isHashStrategy } from './affinity.js';
import { CommittedFrames } from './committed-frames.js';
import type { Given } from './given.js';
import { EXPIRED, type QueueDrop, type QueuedGroup, type QueueView, type SharedPolicy, type SharedQueueHost } from './ports.js';
import { BASE_WINDOW, type QueueMember } from './queue-member.js';
import { QueueMembers } from './queue-members.js';
import { NOBODY, oldestTimeOf, PAGE, type QueuePart, RECALLING } from './queue-part.js';
import { QueueParts } from './queue-parts.js';

/** What one turn gives of one group of the journal. */
const RECORDS_PER_TURN = 1024;
const BYTES_PER_TURN = 256 * 1024;
/** Oldest messages that one tick takes away from a queue that is too long. */
const DROPPED_PER_TICK = 4096;
/** Records that are looked at to know how long the others are. */
const SAMPLE_RECORDS = 32;
/** Publishers of records that wait in memory: those beyond are known by their topics. */
const PUBLISHERS_MAX = 65_536;
/** The sequences that are being delivered from one part. All queues of the thread share this memory. */
const batch = new Float64Array(RECORDS_PER_TURN);

/** What a queue needs of its shard. */
export interface QueueDesk {
  readonly host: SharedQueueHost;
  /** Empty; `give` takes it back. */
  takeGiven(): Given;
  /** Sends what a member gets. */
  give(queue: SharedQueue, member: QueueMember, given: Given): void;
  /** Something may be given now: `turn` is asked. */
  noteDirty(queue: SharedQueue): void;
}

/**
 * One shared subscription: its members on all shards, and, while its messages are kept, its queue in each group of the journal that this shard owns.
 * Each message goes to one member that has room for it; it comes back when that member lets go of it.
 */
export class SharedQueue implements QueuedGroup {
  readonly key: string;
  /** The filter inside. */
  readonly filter: string;
  #policy: SharedPolicy;
  readonly members: QueueMembers;
  readonly parts: QueueParts = new QueueParts();
  /** Since when nobody is left for whom it would be kept. 0: somebody is. Infinity: the homes are being asked. */
  unwantedSinceMs = 0;
  /** Only members with clean sessions want it, so it ends with the last of them. */
  isTransient = false;
  /** When a member last acknowledged a message, or nothing waited. It is null until the first tick. */
  activeAtMs: number | null = null;
  isDirty = false;
  /** Who waits for its rows to be durable; null: they are. */
  beginning: (() => void)[] | null = null;
  /** The dropped messages by reason. The map is created at the first drop. */
  drops: Map<QueueDrop, { count: number; lastAtMs: number }> | null = null;
  readonly #desk: QueueDesk;
  /** The members that this turn gives messages to. */
  readonly #served: QueueMember[] = [];
  /** Where the next turn begins, so that one part does not keep the others waiting. */
  #partTurn = 0;

  constructor(key: string, filter: string, policy: SharedPolicy, seed: number, desk: QueueDesk) {
    this.key = key;
    this.filter = filter;
    this.#policy = policy;
    this.members = new QueueMembers(policy.strategy, seed);
    this.#desk = desk;
  }

  get policy(): SharedPolicy {
    return this.#policy;
  }

  set policy(policy: SharedPolicy) {
    this.#policy = policy;
    this.members.strategy = policy.strategy;
  }

  get isQueued(): boolean {
    return this.parts.size > 0;
  }

  get logs(): GroupLog[] {
    return this.parts.logs;
  }

  takes(group: GroupId, sequence: Sequence): boolean {
    return this.parts.open(group)?.takes(sequence) ?? false;
  }

  note(group: GroupId, sequence: Sequence, count: number, publisherHash: number): void {
    if (this.policy.strategy === 'hash-client' && publisherHash !== 0) {
      const publishers = this.parts.open(group)?.publishers;
      if (publishers !== undefined)
        for (let i = 0; i < count && publishers.size < PUBLISHERS_MAX; i += 1) publishers.set(sequence + i, publisherHash);
    }
    this.#desk.noteDirty(this);
  }

  noteFrames(group: GroupId, sequence: Sequence, count: number, bytes: Uint8Array, offset: number, version: 4 | 5): void {
    const part = this.parts.open(group);
    if (part === undefined) return;
    part.committed ??= new CommittedFrames();
    part.committed.add(sequence, count, bytes, offset, version);
  }

  /**
   * Delivers waiting messages to the members that have room. Returns whether more may be deliverable at once.
   * @param isDraining leaves the records on the disk to the next leader. That leader will not have those in memory.
   */
  give(isDraining = false): boolean {
    const parts = this.parts.withRecords();
    const nowMs = this.#desk.host.nowMs();
    let hasMore = false;
    this.members.age(nowMs, this.policy.isDurable);
    for (let i = 0; i < parts.length; i += 1) {
      const room = this.members.room;
      if (room <= 0) break;
      const part = parts[(this.#partTurn + i) % parts.length];
      if (isDraining && part.log.onDisk === part.log) continue;
      const count = part.next(nowMs, batch, Math.min(room, RECORDS_PER_TURN));
      this.members.beginRanges(count);
      if (count > 0 && this.#givePart(part, count, nowMs) && count >= PAGE) hasMore = true;
    }
    for (const part of parts) part.committed?.clear();
    if (parts.length > 0) this.#partTurn = (this.#partTurn + 1) % parts.length;
    for (const member of this.#served.splice(0)) {
      const { given } = member;
      member.given = null;
      if (given !== null) this.#desk.give(this, member, given);
    }
    return hasMore;
  }

  /** Counts messages that no member will get, for the metrics and for this queue. */
  countDrops(count: number, why: QueueDrop): void {
    if (count === 0) return;
    const { host } = this.#desk;
    this.drops ??= new Map();
    const drops = this.drops.get(why) ?? { count: 0, lastAtMs: 0 };
    drops.count += count;
    drops.lastAtMs = host.nowMs();
    this.drops.set(why, drops);
    host.onDropped(count, why);
  }

  /** Rows of the open commit. */
  write(): void {
    for (const part of this.parts.allOpen()) {
      if (part.isDirty) part.write();
      this.countDrops(part.lost, 'removed');
      part.lost = 0;
    }
  }

  /** The member has acknowledged these messages. Those that another member has by now are not settled. */
  settleRange(member: QueueMember, group: GroupId, first: Sequence, count: number): void {
    this.parts.open(group)?.settleRange(first, count, member.consumer);
  }

  /** A member has room again, which may be what records wait for that the other members have refused. */
  onAcknowledged(count: number, nowMs: number): void {
    this.activeAtMs = nowMs;
    let rest = count;
    for (const part of this.parts.allOpen()) if (rest > 0 && part.refusals.size > 0) rest -= part.wakeEarly(nowMs, rest);
  }

  /** The session has the messages in its rows. A note about no offer of that session is about an earlier life of a group in memory. */
  onTaken(group: GroupId, uid: number, sequences: readonly Sequence[]): void {
    const part = this.parts.open(group);
    if (part === undefined) return;
    for (const sequence of sequences) if (part.offers.get(sequence)?.session?.[1] === uid) part.settle(sequence);
  }

  release(member: QueueMember, group: GroupId, sequence: Sequence): void {
    this.parts.open(group)?.release(sequence, member.consumer, this.#desk.host.nowMs());
  }

  /** The member may not have it: another gets it, if there is one that may. */
  refuse(member: QueueMember, group: GroupId, sequence: Sequence): void {
    const part = this.parts.open(group);
    if (part === undefined || part.holderOf(sequence) !== member.consumer) return;
    part.refuse(sequence, member.consumer);
    const refusal = part.refusals.get(sequence);
    if (refusal !== undefined && this.members.isRefusedByAll(refusal)) {
      part.settle(sequence);
      this.countDrops(1, 'forbidden');
    } else part.release(sequence, member.consumer, this.#desk.host.nowMs());
  }

  hasOffersTo({ consumer }: QueueMember): boolean {
    return [...this.parts.allOpen()].some(({ offers }) => offers.hasAnyTo(consumer));
  }

  /**
   * Gives a member's messages to the others. The offers to a persistent member wait for their recall, and those to a clean one are settled.
   * @returns how many were settled.
   */
  releaseAll(member: QueueMember): number {
    const nowMs = this.#desk.host.nowMs();
    let settled = 0;
    for (const part of this.parts.allOpen()) {
      if (!member.isDurable) settled += part.settleTaken(member.consumer);
      part.releaseAll(member.consumer, nowMs);
    }
    member.inHand = 0;
    return settled;
  }

  onTick(nowMs: number): void {
    this.members.age(nowMs, this.policy.isDurable);
    let waiting = 0;
    for (const part of this.parts.withRecords()) {
      part.passLosses();
      if (part.wake(nowMs) || part.lost > 0) this.#desk.noteDirty(this);
      waiting += part.waiting;
    }
    if (waiting === 0 || this.activeAtMs === null) this.activeAtMs = nowMs;
    const limit = this.#messagesMax(waiting, nowMs - this.activeAtMs < ACTIVE_MS);
    if (waiting > limit) unlessBusy(() => this.#dropOldest(limit, nowMs), undefined);
    if (waiting > 0 && this.members.room > 0) this.#desk.noteDirty(this);
    this.parts.closeUnused(nowMs);
  }

  /** Nobody wants it any more: what waits is gone. */
  end(): void {
    let waiting = 0;
    let lost = 0;
    for (const part of this.parts.withRecords()) {
      waiting += unlessBusy(() => part.countWaiting(), part.waiting) + part.held;
      lost += part.lost + part.lostAhead;
    }
    this.parts.removeAll();
    this.countDrops(waiting, 'ended');
    this.countDrops(lost, 'removed');
  }

  /** Nothing waits and nobody has anything. */
  get isEmpty(): boolean {
    for (const part of this.parts.withRecords()) if (part.waiting > 0 || part.held > 0) return false;
    return true;
  }

  view(): QueueView {
    let waiting = 0;
    let inHand = 0;
    for (const part of this.parts.withRecords()) {
      waiting += part.waiting;
      inHand += part.held;
    }
    const members = this.members.all
      .filter(({ isGone }) => !isGone)
      .map(({ front, number, isDurable, window, inHand: has }) => ({ front, member: number, isDurable, window, inHand: has }));
    return {
      key: this.key,
      strategy: this.policy.strategy,
      isDurable: this.isQueued && !this.isTransient,
      members,
      waiting,
      inHand,
      oldestAtMs: oldestTimeOf(this.parts.allOpen()),
    };
  }

  /** @returns false if the records cannot be read now. The next tick tries again. */
  #givePart(part: QueuePart, count: number, nowMs: number): boolean {
    const first = this.#giveCommitted(part, count, nowMs);
    if (first === count) return true;
    let at = first;
    // Those that do not come are gone from the log.
    const settleBefore = (sequence: Sequence): void => {
      for (; at < count && batch[at] < sequence; at += 1) {
        part.settle(batch[at]);
        part.lost += 1;
      }
    };
    let dealt = first;
    try {
      dealt += part.log.readRecords(batch, first, count, BYTES_PER_TURN, (sequence, _partition, record) => {
        settleBefore(sequence);
        at += 1;
        this.#giveRecord(part, sequence, record, nowMs);
        return true;
      });
    } catch (error) {
      if (!isBusy(error)) throw error;
    }
    if (dealt > 0) settleBefore(batch[dealt - 1] + 1);
    for (let i = Math.max(at, dealt); i < count; i += 1) part.release(batch[i], NOBODY, nowMs);
    // Records that were gone have used no member's room, so no acknowledgement will ask for the next ones.
    if ((dealt < count && dealt > 0) || part.lost > 0) this.#desk.noteDirty(this);
    return dealt > 0;
  }

  /** Gives the first records of the batch from their frames, as far as those are still in memory. @returns how many. */
  #giveCommitted(part: QueuePart, count: number, nowMs: number): number {
    const { committed } = part;
    const { host } = this.#desk;
    let at = 0;
    for (let bytes = 0; at < count && bytes < BYTES_PER_TURN && committed?.find(batch[at]) === true; at += 1) {
      const qos = host.takeFrame(committed.bytes, committed.offset, committed.version);
      if (qos < 0) break;
      bytes += host.frameLength;
      this.#giveFrame(part, batch[at], qos, nowMs);
    }
    return at;
  }

  #giveRecord(part: QueuePart, sequence: Sequence, record: RecordBatch, nowMs: number): void {
    const offer = part.offers.get(sequence);
    if (offer !== undefined) {
      if (offer.session === null) part.settle(sequence);
      else part.handOver(sequence, RECALLING);
      this.#desk.noteDirty(this); // No member's room was used.
      return;
    }
    this.#giveFrame(part, sequence, this.#desk.host.makeFrame(record), nowMs);
  }

  /** Gives the host's frame to a member. */
  #giveFrame(part: QueuePart, sequence: Sequence, qos: number, nowMs: number): void {
    const { host } = this.#desk;
    // QoS 0 was for whoever was there; what has expired is for nobody.
    if (qos <= 0) {
      part.settle(sequence);
      if (qos === EXPIRED) this.countDrops(1, 'expired');
      return;
    }
    const { strategy } = this.policy;
    const keyHash = isHashStrategy(strategy) ? (part.publishers.get(sequence) ?? host.topicHash()) : 0;
    const member = this.members.choose(keyHash, part.refusals.size === 0 ? undefined : part.refusals.get(sequence));
    if (member === null) {
      // Large frames may have used up the room early. The record then keeps its place in the queue.
      if (this.members.room === 0) part.release(sequence, NOBODY, nowMs);
      else part.putOff(sequence, nowMs);
      return;
    }
    this.members.take(member, host.frameLength);
    let { given } = member;
    if (given === null) {
      given = this.#desk.takeGiven();
      member.given = given;
      this.#served.push(member);
    }
    given.add(part.log.id, sequence, host.frame, host.frameOffset, host.frameLength);
    part.handOver(sequence, member.consumer);
    if (qos < 2 || member.qos < 2) return;
    // Nobody else may get it once the member has seen it (MQTT-4.8.2-5), so that is committed first.
    given.waitsForCommit = true;
    part.offers.put(sequence, { session: member.session, consumer: member.consumer });
  }

  #messagesMax(waiting: number, isActive: boolean): number {
    const messagesMax = isActive ? this.policy.activeMessagesMax : this.policy.messagesMax;
    const bytesMax = isActive ? this.policy.activeBytesMax : this.policy.bytesMax;
    if (bytesMax === Number.POSITIVE_INFINITY || this.#leavesAtOnce(waiting)) return messagesMax;
    const mean = this.#meanBytes();
    return mean === 0 ? messagesMax : Math.min(messagesMax, Math.floor(bytesMax / mean));
  }

  /** Whether the members take all waiting records in this turn. Then it is not worth reading them for their size. */
  #leavesAtOnce(waiting: number): boolean {
    if (waiting > Math.min(this.members.room, BASE_WINDOW * this.members.all.length)) return false;
    // A record that the free members have refused waits although there is room.
    for (const { refusals } of this.parts.allOpen()) if (refusals.size > 0) return false;
    return true;
  }

  /** Of the oldest records that are not settled. */
  #meanBytes(): number {
    let bytes = 0;
    let count = 0;
    for (const { log, filter, oldest } of this.parts.allOpen()) {
      const sequences = new Float64Array(SAMPLE_RECORDS);
      try {
        const found = oldest === 0 ? 0 : (log.index(filter)?.read(oldest, sequences) ?? 0);
        log.sampleRecords(sequences, 0, found, BYTES_PER_TURN, (_sequence, _partition, record) => {
          bytes += Math.max(0, record.keyLength) + Math.max(0, record.valueLength);
          count += 1;
          return true;
        });
      } catch (error) {
        if (!isBusy(error)) throw error;
      }
    }
    return count === 0 ? 0 : bytes / count;
  }

  /** Each part gives its share: nobody knows the order among them. @throws StoreError busy before it has dropped anything. */
  #dropOldest(limit: number, nowMs: number): void {
    const lengths = [...this.parts.allOpen()].map((part) => ({ part, waiting: part.countWaiting() }));
    const sum = lengths.reduce((all, { waiting }) => all + waiting, 0);
    const count = Math.min(sum - limit, DROPPED_PER_TICK);
    if (count <= 0) return;
    let dropped = 0;
    for (const { part, waiting } of lengths) dropped += part.drop(nowMs, Math.min(count - dropped, Math.ceil((count * waiting) / sum)));
    this.countDrops(dropped, 'full');
    this.#desk.noteDirty(this);
  }
}

import { SeededRandom } from '../../../base/random.js';
import type { Front } from '../../core/peers/ports.js';
import { affinity } from './affinity.js';
import type { Given } from './given.js';
import type { SessionName } from './offers.js';
import type { SharedStrategy } from './ports.js';

/** A strategy that looks at keys keeps them with their member beyond its window, up to so many times, before another gets them. */
const HASH_WINDOWS = 4;
/** The messages that a member may hold before it has acknowledged any, if its window allows them. */
export const BASE_WINDOW = 256;
/** The most bytes that a member may hold beyond the base window. */
const EXTRA_BYTES_MAX = 2 * 1024 * 1024;
/** An acknowledgement raises the member's limit during its own period and the next one. */
const PERIOD_MS = 250;
/** Shorter ranges save little, so their messages go to the members in turn. */
const RANGE_LENGTH_MIN = 8;

/** A member of a shared subscription as the owner of its queue sees it. */
export class QueueMember {
  /** The cursor's number of the consumer, on this shard. */
  readonly consumer: number;
  readonly front: Front;
  /** The number that the member's front gave it. */
  readonly number: number;
  /** Null if its session ends with its connection. */
  readonly session: SessionName | null;
  readonly qos: 0 | 1 | 2;
  readonly hash: number;
  /** Messages it may have in hand; 0: it is away. */
  window: number;
  inHand = 0;
  /** It has left, or its front died: it gets nothing any more, and what it has is settled or released one day. */
  isGone = false;
  /** Batches that wait for a commit: what follows waits behind them. */
  heldBatches = 0;
  /** The batch of messages that the member gets in this turn. */
  given: Given | null = null;
  #period = 0;
  #acknowledged = 0;
  #acknowledgedBefore = 0;
  /** How many frames fit in EXTRA_BYTES_MAX, judged by the largest since the member last held less than the base window. */
  #extraMax: number = EXTRA_BYTES_MAX;

  constructor(consumer: number, front: Front, number: number, session: SessionName | null, qos: 0 | 1 | 2, hash: number, window: number) {
    this.consumer = consumer;
    this.front = front;
    this.number = number;
    this.session = session;
    this.qos = qos;
    this.hash = hash;
    this.window = window;
  }

  get isDurable(): boolean {
    return this.session !== null;
  }

  /**
   * The messages that the member may hold now. Recent acknowledgements raise it from the base window up to the whole window, so a fast
   * member keeps pace with the publishers, and a slow one does not hoard work that others could do.
   */
  get limit(): number {
    return Math.min(this.window, BASE_WINDOW + Math.min(this.#acknowledged + this.#acknowledgedBefore, this.#extraMax));
  }

  onDelivered(frameBytes: number): void {
    const fitting = Math.floor(EXTRA_BYTES_MAX / frameBytes);
    this.#extraMax = this.inHand < BASE_WINDOW ? fitting : Math.min(this.#extraMax, fitting);
    this.inHand += 1;
  }

  onAcknowledged(count: number, nowMs: number): void {
    this.age(nowMs);
    this.#acknowledged += count;
  }

  /** Forgets the acknowledgements that are no longer recent. */
  age(nowMs: number): void {
    const period = Math.floor(nowMs / PERIOD_MS);
    if (period === this.#period) return;
    this.#acknowledgedBefore = period === this.#period + 1 ? this.#acknowledged : 0;
    this.#acknowledged = 0;
    this.#period = period;
  }
}

/** The members of one shared subscription, wherever they are, and whose turn it is. */
export class QueueMembers {
  readonly all: QueueMember[] = [];
  strategy: SharedStrategy;
  #turn = 0;
  /** The number of messages for which a member keeps its turn, and how many of them it has had. */
  #rangeLength = 1;
  #rangeTaken = 0;
  /** The messages that are left before members take turns with single ones again. */
  #leftInRanges = 0;
  readonly #random: SeededRandom;

  constructor(strategy: SharedStrategy, seed: number) {
    this.strategy = strategy;
    this.#random = new SeededRandom(seed);
  }

  get isEmpty(): boolean {
    return this.all.every(({ isGone }) => isGone);
  }

  /** How many messages may be given now, all together. */
  get room(): number {
    let room = 0;
    for (const member of this.all) room += Math.max(0, this.#limitOf(member) - member.inHand);
    return room;
  }

  remove(member: QueueMember): void {
    const index = this.all.indexOf(member);
    if (index < 0) return;
    this.all.splice(index, 1);
    if (index < this.#turn) this.#turn -= 1;
  }

  /**
   * Who gets a message with this key.
   * @param refusal members that may not have it. @returns null if nobody can take it now.
   */
  choose(keyHash: number, refusal: ReadonlySet<number> | undefined): QueueMember | null {
    switch (this.strategy) {
      case 'sticky':
        return this.#firstFree(0, refusal);
      case 'random':
        return this.#firstFree(this.#random.nextU32() % this.all.length, refusal);
      case 'hash-client':
      case 'hash-topic':
        return this.#mostFitting(keyHash, refusal);
      case 'least-inflight':
        return this.#leastLoaded(refusal);
      default:
        return this.#firstFree(this.#turn, refusal);
    }
  }

  /** The member got a message. */
  take(member: QueueMember, frameBytes: number): void {
    member.onDelivered(frameBytes);
    this.#leftInRanges -= 1;
    this.#rangeTaken += 1;
    const keepsTurn = this.#leftInRanges > 0 && this.#rangeTaken < this.#rangeLength;
    if (!keepsTurn) this.#rangeTaken = 0;
    this.#turn = this.all.indexOf(member) + (keepsTurn ? 0 : 1);
  }

  /** Announces consecutive messages. If there are many, round robin divides them into an equal range for each member. */
  beginRanges(count: number): void {
    this.#rangeLength = Math.floor(count / this.all.length);
    this.#rangeTaken = 0;
    this.#leftInRanges = this.#rangeLength < RANGE_LENGTH_MIN ? 0 : this.#rangeLength * this.all.length;
  }

  /** Whether nobody may ever have it, as the members are. */
  isRefusedByAll(refusal: ReadonlySet<number>): boolean {
    return this.all.every(({ consumer, isGone }) => isGone || refusal.has(consumer));
  }

  #limitOf(member: QueueMember): number {
    if (member.isGone) return 0;
    return this.strategy === 'hash-client' || this.strategy === 'hash-topic' ? member.limit * HASH_WINDOWS : member.limit;
  }

  #isFree(member: QueueMember, refusal: ReadonlySet<number> | undefined): boolean {
    return member.inHand < member.limit && !member.isGone && (refusal === undefined || !refusal.has(member.consumer));
  }

  #firstFree(start: number, refusal: ReadonlySet<number> | undefined): QueueMember | null {
    const { all } = this;
    for (let i = 0; i < all.length; i += 1) {
      const member = all[(start + i) % all.length];
      if (this.#isFree(member, refusal)) return member;
    }
    return null;
  }

  #leastLoaded(refusal: ReadonlySet<number> | undefined): QueueMember | null {
    const { all } = this;
    let best: QueueMember | null = null;
    for (let i = 0; i < all.length; i += 1) {
      const member = all[(this.#turn + i) % all.length];
      if (this.#isFree(member, refusal) && (best === null || member.inHand < best.inHand)) best = member;
    }
    return best;
  }

  #mostFitting(keyHash: number, refusal: ReadonlySet<number> | undefined): QueueMember | null {
    let best: QueueMember | null = null;
    let bestAffinity = -1;
    for (const member of this.all) {
      if (member.inHand >= this.#limitOf(member) || refusal?.has(member.consumer)) continue;
      const value = affinity(keyHash, member.hash, 0);
      if (value <= bestAffinity) continue;
      best = member;
      bestAffinity = value;
    }
    return best;
  }
}

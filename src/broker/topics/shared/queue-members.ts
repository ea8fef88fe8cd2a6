import { SeededRandom } from '../../../base/random.js';
import { affinity, isHashStrategy } from './affinity.js';
import type { SharedStrategy } from './ports.js';
import type { QueueMember } from './queue-member.js';

/** With a hash strategy, a key moves to another member when its own member holds this many windows of messages. */
const HASH_WINDOWS = 4;
/** If all members have clean sessions, they keep their keys beyond that, until they hold equal parts of this many bytes. */
const HASH_BACKLOG_BYTES = 16 * 1024 * 1024;
/** Shorter ranges save little, so their messages go to the members in turn. */
const RANGE_LENGTH_MIN = 8;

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
  /** The strategy is a hash, and nothing makes the subscription durable. Keys then go where messages of QoS 0 go, and stay there. */
  #keepsKeys = false;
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
    let least = Number.POSITIVE_INFINITY;
    for (const member of this.all) {
      const own = Math.max(0, this.#limitOf(member) - member.inHand);
      room += own;
      // All of the next messages may have the keys of this member.
      if (this.#isWaitedFor(member)) least = Math.min(least, own);
    }
    return Math.min(room, least);
  }

  /** Brings the limits of the members up to date. @param isDurable whether the settings make the subscription durable. */
  age(nowMs: number, isDurable: boolean): void {
    this.#keepsKeys = isHashStrategy(this.strategy) && !isDurable;
    for (const member of this.all) {
      member.age(nowMs);
      if (member.isDurable && !member.isGone) this.#keepsKeys = false;
    }
  }

  remove(member: QueueMember): void {
    const index = this.all.indexOf(member);
    if (index < 0) return;
    this.all.splice(index, 1);
    if (index < this.#turn) this.#turn -= 1;
  }

  /**
   * Chooses the member for a message with this key.
   * @param refusal the members that have refused the message.
   * @returns null if no member can take the message now.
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

  /** Whether every current member has refused the message. */
  isRefusedByAll(refusal: ReadonlySet<number>): boolean {
    return this.all.every(({ consumer, isGone }) => isGone || refusal.has(consumer));
  }

  #limitOf(member: QueueMember): number {
    if (member.isGone || member.window === 0) return 0;
    if (!isHashStrategy(this.strategy)) return member.limit;
    return Math.max(member.limit * HASH_WINDOWS, this.#keepsKeys ? member.fitting(HASH_BACKLOG_BYTES / this.all.length) : 0);
  }

  /** Whether the queue waits while the member is full, instead of giving its keys to the others. */
  #isWaitedFor({ isGone, isSilent, window }: QueueMember): boolean {
    return this.#keepsKeys && !isGone && !isSilent && window > 0;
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
      if ((!this.#isWaitedFor(member) && member.inHand >= this.#limitOf(member)) || refusal?.has(member.consumer)) continue;
      const value = this.#keepsKeys && member.seat >= 0 ? affinity(keyHash, member.front, member.seat) : affinity(keyHash, member.hash, 0);
      if (value <= bestAffinity) continue;
      best = member;
      bestAffinity = value;
    }
    return best;
  }
}

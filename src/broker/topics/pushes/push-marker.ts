import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { Front } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import { PUSH_MARKS, type PushMarks, RENEW_MARKS } from './ports.js';

/**
 * The least time between marks without new records. Their time tells a front which subscriptions are older than all it can have missed.
 * Each mark wakes every other shard, so a single node sends these only on request. A cluster below feature level 6 always does.
 */
const IDLE_MS = 1000;
/** A front without filters here gets a mark after this many records. That bounds what it reads if it subscribes during an election. */
const UNMARKED_RECORDS_MAX = 65_536;

/** Tells the other fronts how far the groups of this shard have been pushed. Runs are pushed in the turn that learns of their commit. */
export class PushMarker {
  readonly #context: ShardContext;
  /** For each group, the sequence below which everything has been pushed. */
  readonly #ends: ReadonlyMap<GroupId, () => Sequence>;
  #last: PushMarks | null = null;
  #isRequested = false;
  /** From feature level 6 on: the sum of the sequences at the last tick, and in the last mark that went to all fronts. */
  #tickSum = 0;
  #broadcastSum = 0;
  /** The fronts that get a mark whenever there are new records. */
  readonly #following = new Set<Front>();
  /** The fronts that have subscribed since their last mark. */
  readonly #subscribed = new Set<Front>();

  constructor(context: ShardContext) {
    this.#context = context;
    this.#ends = context.leadership.addLasting((log) => () => log.nextSequence);
    context.peers.serve(RENEW_MARKS, () => {
      this.#isRequested = true;
    });
    if (this.#ends.size > 0) context.broker.onPeerSubscribed = (front) => this.#onSubscribed(front);
    if (this.#ends.size > 0) context.peers.onFrontLost((front) => context.peers.askFront(PUSH_MARKS, front, this.#marks()));
  }

  /** Also at the start, before the shard confirms any subscription. */
  onTick(): void {
    if (this.#ends.size === 0) return;
    if (this.#context.routes.isEnabled) this.#markSubscribers();
    else this.#markAll();
  }

  #onSubscribed(front: Front): void {
    const { routes, peers } = this.#context;
    if (!routes.isEnabled) return;
    if (this.#following.has(front)) this.#subscribed.add(front);
    else peers.askFront(PUSH_MARKS, front, this.#marks());
    this.#following.add(front);
  }

  #markSubscribers(): void {
    const { peers, broker } = this.#context;
    let sum = 0;
    for (const endOf of this.#ends.values()) sum += endOf();
    const hasRecords = sum !== this.#tickSum;
    if (!hasRecords && this.#subscribed.size === 0) return;
    const isForAll = sum - this.#broadcastSum >= UNMARKED_RECORDS_MAX;
    if (isForAll) this.#broadcastSum = sum;
    this.#tickSum = sum;
    const marks = this.#marks();
    this.#following.clear();
    for (const front of peers.fronts) {
      const isFollowing = broker.pushesTo(front);
      if (isFollowing) this.#following.add(front);
      const isDue = isForAll || (isFollowing && (hasRecords || this.#subscribed.has(front)));
      if (isDue && front !== peers.self) peers.askFront(PUSH_MARKS, front, marks);
    }
    this.#subscribed.clear();
  }

  #markAll(): void {
    const { peers } = this.#context;
    const last = this.#last;
    if (last !== null && !this.#needsNewTime(last) && last.groups.every(([group, end]) => this.#ends.get(group)?.() === end)) return;
    const marks = this.#marks();
    this.#last = marks;
    this.#isRequested = false;
    for (const front of peers.fronts) if (front !== peers.self) peers.askFront(PUSH_MARKS, front, marks);
  }

  #needsNewTime(last: PushMarks): boolean {
    const { peers, nowMs } = this.#context;
    const ageMs = nowMs - last.atMs;
    if (ageMs <= -IDLE_MS) return true; // The clock was set back.
    return ageMs >= IDLE_MS && (this.#isRequested || peers.isClustered);
  }

  #marks(): PushMarks {
    return { atMs: this.#context.nowMs, groups: [...this.#ends].map(([group, endOf]) => [group, endOf()]) };
  }
}

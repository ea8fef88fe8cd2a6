import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { Front } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import { PUSH_MARKS, type PushMarks, RENEW_MARKS } from './ports.js';

/** The longest time that a following front waits for a mark of new records. */
const IDLE_MS = 1000;
/** A front with filters here gets a mark after this many records, or after IDLE_MS. A mark for every few records would wake it too often. */
const FEW_RECORDS = 256;
/** A front without filters here gets a mark after this many records. That bounds what it reads if it subscribes during an election. */
const UNMARKED_RECORDS_MAX = 65_536;

/**
 * Tells the other fronts how far the groups of this shard have been pushed. Runs are pushed in the turn that learns of their commit. Marks go
 * to the fronts that have subscribers, or every leader would wake every front at each tick. A mark also follows a subscription: its time
 * tells a front which subscriptions are older than all it can have missed.
 */
export class PushMarker {
  readonly #context: ShardContext;
  /** For each group, the sequence below which everything has been pushed. */
  readonly #ends: ReadonlyMap<GroupId, () => Sequence>;
  #last: PushMarks | null = null;
  /** The sum of the sequences in the last mark that went to all following fronts, and in the last one that went to all fronts. */
  #followedSum = 0;
  #broadcastSum = 0;
  #followedAtMs = 0;
  /** The fronts that get marks while there are new records. */
  readonly #following = new Set<Front>();
  /** The fronts that have subscribed since their last mark. */
  readonly #subscribed = new Set<Front>();

  constructor(context: ShardContext) {
    this.#context = context;
    this.#ends = context.leadership.addLasting((log) => () => log.nextSequence);
    context.peers.serve(RENEW_MARKS, (_, { from }) => this.#subscribed.add(from));
    if (this.#ends.size > 0) context.broker.onPeerSubscribed = (front) => this.#onSubscribed(front);
    if (this.#ends.size > 0) context.peers.onFrontLost((front) => context.peers.askFront(PUSH_MARKS, front, this.#marks()));
  }

  /** Also at the start, before the shard confirms any subscription. */
  onTick(): void {
    if (this.#ends.size > 0) this.#markSubscribers();
  }

  #onSubscribed(front: Front): void {
    const { peers } = this.#context;
    if (this.#following.has(front)) this.#subscribed.add(front);
    else peers.askFront(PUSH_MARKS, front, this.#marks());
    this.#following.add(front);
  }

  #markSubscribers(): void {
    const { peers, broker, nowMs } = this.#context;
    // All fronts get their first positions from this. Those of a single node also get newer times after the clock was set back.
    const isOutdated = this.#last === null || (!peers.isClustered && nowMs <= this.#last.atMs - IDLE_MS);
    let sum = 0;
    for (const endOf of this.#ends.values()) sum += endOf();
    const isDueForRecords = this.#isMarkDue(sum);
    if (!isDueForRecords && !isOutdated && this.#subscribed.size === 0) return;
    const isForAll = isOutdated || sum - this.#broadcastSum >= UNMARKED_RECORDS_MAX;
    if (isForAll) this.#broadcastSum = sum;
    if (isDueForRecords) {
      this.#followedSum = sum;
      this.#followedAtMs = nowMs;
    }
    const marks = this.#marks();
    this.#last = marks;
    this.#following.clear();
    for (const front of peers.fronts) {
      const isFollowing = broker.pushesTo(front);
      if (isFollowing) this.#following.add(front);
      const isDue = isForAll || this.#subscribed.has(front) || (isFollowing && isDueForRecords);
      if (isDue && front !== peers.self) peers.askFront(PUSH_MARKS, front, marks);
    }
    this.#subscribed.clear();
  }

  /** The sum falls when a group in memory begins anew. */
  #isMarkDue(sum: number): boolean {
    const added = sum - this.#followedSum;
    if (added === 0) return false;
    return added < 0 || added >= FEW_RECORDS || Math.abs(this.#context.nowMs - this.#followedAtMs) >= IDLE_MS;
  }

  #marks(): PushMarks {
    return { atMs: this.#context.nowMs, groups: [...this.#ends].map(([group, endOf]) => [group, endOf()]) };
  }
}

import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { ShardContext } from '../context.js';
import { PUSH_MARKS, type PushMarks, RENEW_MARKS } from './ports.js';

/**
 * The least time between marks without new records. Their time tells a front which subscriptions are older than all it can have missed.
 * Each mark wakes every other shard, so a single node sends these only on request. A cluster always does, to measure clock skew.
 */
const IDLE_MS = 1000;

/** Tells the other fronts how far the groups of this shard have been pushed. Runs are pushed in the turn that learns of their commit. */
export class PushMarker {
  readonly #context: ShardContext;
  /** For each group, the sequence below which everything has been pushed. */
  readonly #ends: ReadonlyMap<GroupId, () => Sequence>;
  #last: PushMarks | null = null;
  #isRequested = false;

  constructor(context: ShardContext) {
    this.#context = context;
    this.#ends = context.leadership.addLasting((log) => () => log.nextSequence);
    context.peers.serve(RENEW_MARKS, () => {
      this.#isRequested = true;
    });
    if (this.#ends.size > 0) context.peers.onFrontLost((front) => context.peers.askFront(PUSH_MARKS, front, this.#marks()));
  }

  /** Also at the start, before the shard confirms any subscription. */
  onTick(): void {
    if (this.#ends.size === 0) return;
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

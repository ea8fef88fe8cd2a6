import type { GroupId, Sequence } from '../../journal/ports.js';
import type { ShardContext } from '../context.js';
import { PUSH_MARKS, type PushMarks } from './ports.js';

/** Without new records, marks are sent so often. Their time tells a front which subscriptions are older than all it can have missed. */
const IDLE_MS = 1000;

/** Tells the other fronts how far the groups of this shard have been pushed. Runs are pushed in the turn that learns of their commit. */
export class PushMarker {
  readonly #context: ShardContext;
  /** For each group, the sequence below which everything has been pushed. */
  readonly #ends: ReadonlyMap<GroupId, () => Sequence>;
  #last: PushMarks | null = null;

  constructor(context: ShardContext) {
    this.#context = context;
    this.#ends = context.leadership.addLasting((log) => () => log.nextSequence);
    if (this.#ends.size > 0) context.peers.onFrontLost((front) => context.peers.askFront(PUSH_MARKS, front, this.#marks()));
  }

  /** Also at the start, before the shard confirms any subscription. */
  onTick(): void {
    if (this.#ends.size === 0) return;
    const { peers, nowMs } = this.#context;
    const last = this.#last;
    const isRecent = last !== null && Math.abs(nowMs - last.atMs) < IDLE_MS;
    if (isRecent && last.groups.every(([group, end]) => this.#ends.get(group)?.() === end)) return;
    const marks = this.#marks();
    this.#last = marks;
    for (const front of peers.fronts) if (front !== peers.self) peers.askFront(PUSH_MARKS, front, marks);
  }

  #marks(): PushMarks {
    return { atMs: this.#context.nowMs, groups: [...this.#ends].map(([group, endOf]) => [group, endOf()]) };
  }
}

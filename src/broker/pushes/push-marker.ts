import type { ShardContext } from '../context.js';
import { PUSH_MARKS, type PushMarks } from './ports.js';

/** Without new records, marks are sent so often. Their time tells a front which subscriptions are older than all it can have missed. */
const IDLE_MS = 1000;

/** Tells the other fronts how far the groups of this shard have been pushed. Runs are pushed in the turn that learns of their commit. */
export class PushMarker {
  readonly #context: ShardContext;
  #last: PushMarks | null = null;

  constructor(context: ShardContext) {
    this.#context = context;
    context.peers.onFrontLost((front) => context.peers.askFront(PUSH_MARKS, front, this.#marks()));
  }

  /** Also at the start, before the shard confirms any subscription. */
  onTick(): void {
    const { peers, shards, journal, nowMs } = this.#context;
    const last = this.#last;
    const isRecent = last !== null && Math.abs(nowMs - last.atMs) < IDLE_MS;
    if (isRecent && journal.groups.every(({ nextSequence }, at) => nextSequence === last.groups[at][1])) return;
    const marks = this.#marks();
    this.#last = marks;
    for (const front of shards) if (front !== peers.self) peers.askFront(PUSH_MARKS, front, marks);
  }

  #marks(): PushMarks {
    const { journal, nowMs } = this.#context;
    return { atMs: nowMs, groups: journal.groups.map(({ id, nextSequence }) => [id, nextSequence]) };
  }
}

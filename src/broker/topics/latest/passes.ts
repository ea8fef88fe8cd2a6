import { runTask, type Task } from '../../../base/task.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { Feed } from './feed.js';
import type { Viewer } from './viewer.js';

/** Estimates of what serving takes, in microseconds. Most of a viewer's cost is its write. */
const COST_US = { skippedViewer: 0.05, viewer: 2, write: 8, message: 0.2 } as const;
/** The work of one turn. */
const STEP_US = 1000;
/** The pause after a pass, as a multiple of its work. Viewers thus take a fifth of the shard at most, and get more with each write. */
const PAUSE_FACTOR = 4;
const PAUSE_MS_MAX = 400;
/** A shorter pause is left out, because nothing but the next turn or tick ends one. */
const PAUSE_MS_MIN = 2;

/** Serves viewers in turns of their own, so that no publisher waits for them. */
export class Passes {
  readonly #context: ShardContext;
  readonly #viewers: ReadonlyMap<Session, Viewer>;
  #changed = new Set<Feed>();
  #due = new Set<Viewer>();
  /** The viewers that wait for room or for confirmations. Each tick makes them due. */
  #waiting = new Set<Viewer>();
  #isTick = false;
  #isRunning = false;
  #pauseUntilMs = 0;

  constructor(context: ShardContext, viewers: ReadonlyMap<Session, Viewer>) {
    this.#context = context;
    this.#viewers = viewers;
  }

  onChange(feed: Feed): void {
    this.#changed.add(feed);
  }

  add(viewer: Viewer): void {
    this.#due.add(viewer);
  }

  onTick(): void {
    this.#isTick = this.#waiting.size > 0;
  }

  /** Starts a pass if one is due. @returns false, because it sends nothing in this turn. */
  endTurn(): boolean {
    const context = this.#context;
    if (this.#isRunning || (this.#changed.size === 0 && this.#due.size === 0 && !this.#isTick)) return false;
    if (context.clock.monotonicMs() < this.#pauseUntilMs) return false;
    this.#isRunning = true;
    context.later(() => runTask(context, this.#pass()));
    return false;
  }

  *#pass(): Task {
    const [changed, due, waiting] = [this.#changed, this.#due, this.#isTick ? this.#waiting : null];
    this.#changed = new Set();
    this.#due = new Set();
    if (waiting !== null) this.#waiting = new Set();
    this.#isTick = false;
    let workUs = 0;
    let yieldAtUs = STEP_US;
    for (const viewer of waiting ?? []) due.add(viewer);
    for (const { viewers } of changed) {
      workUs += viewers.size * COST_US.skippedViewer;
      for (const session of viewers) {
        const viewer = this.#viewers.get(session);
        if (viewer?.isBlocked === false) due.add(viewer);
      }
    }
    for (const viewer of due) {
      if (this.#viewers.get(viewer.session) !== viewer) continue;
      const looks = viewer.serve(waiting !== null);
      if (viewer.isWaiting) this.#waiting.add(viewer);
      if (looks > 0 && viewer.hasMore) this.#due.add(viewer);
      workUs += COST_US.viewer + (looks > 0 ? COST_US.write + looks * COST_US.message : 0);
      if (workUs < yieldAtUs) continue;
      yieldAtUs = workUs + STEP_US;
      yield;
    }
    const pauseMs = Math.min((workUs * PAUSE_FACTOR) / 1000, PAUSE_MS_MAX);
    this.#pauseUntilMs = pauseMs < PAUSE_MS_MIN ? 0 : this.#context.clock.monotonicMs() + pauseMs;
    this.#isRunning = false;
  }
}

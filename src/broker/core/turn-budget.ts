import { runTask, type Task } from '../../base/task.js';
import type { ShardCore } from './shard-core.js';

/*
  A request may bring more work than one turn should do. Such work checks the clock between its steps and continues in a later turn, so that the
  other clients of the shard are served in between.
*/

/** A turn that has lasted this long starts no further step of a request. */
const TURN_MS_MAX = 20;

export function isTurnSpent({ clock, nowMs: turnBeganMs }: Pick<ShardCore, 'clock' | 'nowMs'>): boolean {
  return clock.nowMs() - turnBeganMs >= TURN_MS_MAX;
}

/** Does the work now, or in a later turn if this one is spent. */
export function whenTurnAllows(context: ShardCore, work: () => void): void {
  if (isTurnSpent(context)) context.later(work);
  else work();
}

/** Runs a task in this turn while there is time, then in later turns. */
export function runInTurns<Result>(context: ShardCore, task: Task<Result>, done?: (result: Result) => void): void {
  runTask(context, task, () => isTurnSpent(context), done);
}

/** Calls `step` until it returns false: in this turn while there is time, then in later turns. */
export function stepInTurns(context: ShardCore, step: () => boolean): void {
  while (step()) {
    if (!isTurnSpent(context)) continue;
    context.later(() => stepInTurns(context, step));
    return;
  }
}

/** Processes items in the order in which they were added: at once while the turn has time, otherwise in later turns. */
export class PacedQueue<Item> {
  readonly #context: ShardCore;
  readonly #process: (item: Item) => void;
  /** The item that is being processed stays at the head, so that items added meanwhile queue behind it. */
  readonly #items: Item[] = [];

  constructor(context: ShardCore, process: (item: Item) => void) {
    this.#context = context;
    this.#process = process;
  }

  add(item: Item): void {
    if (this.#items.length === 0 && !isTurnSpent(this.#context)) this.#process(item);
    else if (this.#items.push(item) === 1) this.#context.later(() => stepInTurns(this.#context, () => this.#processFirst()));
  }

  /** Processes all waiting items now. */
  flush(): void {
    while (this.#processFirst());
  }

  /** @returns whether more items wait. */
  #processFirst(): boolean {
    if (this.#items.length === 0) return false;
    this.#process(this.#items[0]);
    this.#items.shift();
    return this.#items.length > 0;
  }
}

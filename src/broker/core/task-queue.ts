import { runTask, type Task, type Turns } from '../../base/task.js';

/** Runs tasks one after another, each step as deferred work of the shard. A task that never pauses is done within `add`. */
export class TaskQueue {
  readonly #turns: Turns;
  /** The first task is running. */
  readonly #tasks: Task[] = [];

  constructor(turns: Turns) {
    this.#turns = turns;
  }

  get isIdle(): boolean {
    return this.#tasks.length === 0;
  }

  add(task: Task): void {
    if (this.#tasks.push(task) === 1) runTask(this.#turns, this.#runAll());
  }

  /** Calls back when the tasks that were added up to now are done, which may be at once. */
  after(done: () => void): void {
    if (this.isIdle) done();
    else this.add(calling(done));
  }

  *#runAll(): Task {
    while (this.#tasks.length > 0) {
      yield* this.#tasks[0];
      this.#tasks.shift();
    }
  }
}

function* calling(done: () => void): Task {
  done();
  yield;
}

/** @returns a function that requests a run of the job. All requests that arrive during one run are served by one further run. */
export function coalesceRuns(turns: Turns, job: () => Task): () => void {
  const runs = new TaskQueue(turns);
  let isWaiting = false;
  function* runOnce(): Task {
    isWaiting = false;
    yield* job();
  }
  return () => {
    if (isWaiting) return;
    isWaiting = true;
    runs.add(runOnce());
  };
}

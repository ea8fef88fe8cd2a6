import type { Steps } from '../../base/steps.js';

/** Runs long jobs one after another, each piece as deferred work of the shard. A job that never yields is done within `add`. */
export class StepQueue {
  readonly #later: (run: () => void) => void;
  /** The first job is running. */
  readonly #jobs: Steps[] = [];

  constructor(later: (run: () => void) => void) {
    this.#later = later;
  }

  get isIdle(): boolean {
    return this.#jobs.length === 0;
  }

  add(job: Steps): void {
    if (this.#jobs.push(job) === 1) this.#run();
  }

  /** Calls back when the jobs that were added up to now are done, which may be at once. */
  after(done: () => void): void {
    if (this.isIdle) done();
    else this.add(calling(done));
  }

  readonly #run = (): void => {
    while (this.#jobs.length > 0) {
      if (this.#jobs[0].next().done !== true) {
        this.#later(this.#run);
        return;
      }
      this.#jobs.shift();
    }
  };
}

function* calling(done: () => void): Steps {
  done();
  yield;
}

/** @returns a function that requests a run of the job. All requests that arrive during one run are served by one further run. */
export function coalesceRuns(shard: { later(run: () => void): void }, job: () => Steps): () => void {
  const runs = new StepQueue((run) => shard.later(run));
  let isWaiting = false;
  function* runOnce(): Steps {
    isWaiting = false;
    yield* job();
  }
  return () => {
    if (isWaiting) return;
    isWaiting = true;
    runs.add(runOnce());
  };
}

/** Shorter than the time that a node or a shard has for an answer. */
const WAIT_MS_MAX = 1500;
const JOBS_MAX = 8;

interface Job<Result> {
  readonly result: Promise<Result>;
  isFinished: boolean;
}

/** Work that may outlast a request. The caller repeats its request with the same key until it gets the result. */
export class LongJobs<Result> {
  /** In the order of their start. A result is kept until its place is needed. */
  readonly #jobs = new Map<string, Job<Result>>();
  readonly #waitMsMax: number;

  constructor(waitMsMax: number = WAIT_MS_MAX) {
    this.#waitMsMax = waitMsMax;
  }

  /** Starts the job unless it is known. @returns null while it runs, or while it cannot start because too many others do. */
  async poll(key: string, start: () => Promise<Result>): Promise<Result | null> {
    const job = this.#jobs.get(key) ?? this.#maybeStart(key, start);
    let timer: NodeJS.Timeout | undefined;
    const timeUp = new Promise<null>((resolve) => {
      timer = setTimeout(resolve, this.#waitMsMax, null);
    });
    try {
      return await (job === null ? timeUp : Promise.race([job.result, timeUp]));
    } finally {
      clearTimeout(timer);
    }
  }

  #maybeStart(key: string, start: () => Promise<Result>): Job<Result> | null {
    if (this.#jobs.size === JOBS_MAX) {
      const oldest = [...this.#jobs].find(([, { isFinished }]) => isFinished);
      if (oldest === undefined) return null;
      this.#jobs.delete(oldest[0]);
    }
    const job: Job<Result> = {
      result: start().finally(() => {
        job.isFinished = true;
      }),
      isFinished: false,
    };
    this.#jobs.set(key, job);
    return job;
  }
}

/** Gives each owner, such as a journal, jobs of its own, which are forgotten with it. */
export function jobsByOwner<Result>(): (owner: object) => LongJobs<Result> {
  const byOwner = new WeakMap<object, LongJobs<Result>>();
  return (owner) => {
    const jobs = byOwner.get(owner) ?? new LongJobs<Result>();
    byOwner.set(owner, jobs);
    return jobs;
  };
}

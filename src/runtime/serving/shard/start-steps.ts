import type { Clock } from '../../../base/clock.js';
import type { EventLoop } from '../../../base/event-loop.js';
import type { Logger } from '../../../base/logger.js';
import type { Task } from '../../../base/task.js';
import { takeSteps } from '../../../base/task.js';

/** The thread returns to its event loop after this time. */
const SLICE_MS = 50;
const REPORT_MS = 5000;

export interface StepSite {
  readonly clock: Clock;
  readonly loop: EventLoop;
  readonly log: Logger;
  /** Replaces `SLICE_MS`. */
  readonly sliceMs?: number | undefined;
  /** Tells the watchdog that the thread is working. */
  beat(): void;
}

/** Work of a start that is done in slices. It shows its progress to the watchdog, and in the log if it takes long. */
export class SlicedWork<Result> {
  readonly #site: StepSite;
  readonly #what: string;
  readonly #steps: Task<Result>;
  readonly #beganMs: number;
  #reportedMs: number;
  #stepCount = 0;

  constructor(site: StepSite, what: string, steps: Task<Result>) {
    this.#site = site;
    this.#what = what;
    this.#steps = steps;
    this.#beganMs = site.clock.monotonicMs();
    this.#reportedMs = this.#beganMs;
  }

  /** Runs one slice. */
  advance(): IteratorResult<unknown, Result> {
    const { clock, log, sliceMs = SLICE_MS } = this.#site;
    const startMs = clock.monotonicMs();
    if (startMs - this.#reportedMs >= REPORT_MS) {
      this.#reportedMs = startMs;
      const seconds = Math.round((startMs - this.#beganMs) / 1000);
      log.info('shard.loading', 'a shard is still loading its stored data', { what: this.#what, seconds, steps: this.#stepCount });
    }
    this.#site.beat();
    return takeSteps(this.#steps, () => {
      this.#stepCount += 1;
      this.#site.beat();
      return clock.monotonicMs() - startMs >= sliceMs;
    });
  }

  /** Gives up the remaining steps, and lets them release what they hold, such as an open file. */
  cancel(): void {
    this.#steps.return(undefined as Result);
  }

  /** @param inSlice wraps each slice, for example in a turn. */
  async finish(inSlice: (run: () => void) => void = (run) => run()): Promise<Result> {
    for (;;) {
      let step = { done: false, value: undefined } as IteratorResult<unknown, Result>;
      inSlice(() => {
        step = this.advance();
      });
      if (step.done === true) return step.value;
      await new Promise<void>((resolve) => this.#site.loop.soon(resolve));
    }
  }
}

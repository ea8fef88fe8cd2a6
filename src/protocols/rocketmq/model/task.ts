import type { ProtocolHost } from '../../../broker/host/ports.js';
import { Refusal } from './refusal.js';

/*
  A request often asks several log groups, one after the other. It is written as a generator, which reads like an async function. Unlike a
  promise, a generator continues within the callback that it waited for, and so within the shard's turn.
*/

type Step = (resume: (value: unknown) => void) => void;

export type Task<Result> = Generator<Step, Result, unknown>;

/** Waits until `start` has called `resume`, which it does once. */
export function* wait<Value = void>(start: (resume: (value: Value) => void) => void): Task<Value> {
  return (yield start) as Value; // `runTask` sends back what `resume` was given.
}

/** @param done gets the task's result, or the refusal that it has thrown. Any other error is a bug, and is not caught. */
export function runTask<Result>(task: Task<Result>, done: (outcome: Result | Refusal) => void = () => {}): void {
  let isRunning = false;
  let hasInput = false;
  let input: unknown;
  const resume = (value: unknown): void => {
    input = value;
    hasInput = true;
    if (isRunning) return; // The loop below goes on, so that answers within a call do not pile up on the stack.
    isRunning = true;
    while (hasInput) {
      hasInput = false;
      let next: IteratorResult<Step, Result | Refusal>;
      try {
        next = task.next(input);
      } catch (error) {
        if (!(error instanceof Refusal)) throw error;
        next = { done: true, value: error };
      }
      if (next.done === true) done(next.value);
      else next.value(resume);
    }
    isRunning = false;
  };
  resume(undefined);
}

type Turns = Pick<ProtocolHost, 'isTurnSpent' | 'later'>;

/** Lets other clients be served if this turn has lasted long enough. */
export function* shareTurn(host: Turns): Task<void> {
  if (host.isTurnSpent) yield* wait((resume) => host.later(resume));
}

const CONCURRENT_TASKS_MAX = 32;

/** Runs a task for each item, several at a time. @returns their results or refusals, in order. */
export function* settleEach<Item, Result>(
  host: Turns,
  items: readonly Item[],
  taskOf: (item: Item) => Task<Result>,
  atOnce: number = CONCURRENT_TASKS_MAX,
): Task<(Result | Refusal)[]> {
  const outcomes: (Result | Refusal)[] = [];
  for (let from = 0; from < items.length; from += atOnce) {
    if (from > 0) yield* shareTurn(host);
    const some = items.slice(from, from + atOnce);
    let open = some.length;
    yield* wait((resume) => {
      for (const [at, item] of some.entries())
        runTask(taskOf(item), (outcome) => {
          outcomes[from + at] = outcome;
          open -= 1;
          if (open === 0) resume();
        });
    });
  }
  return outcomes;
}

/** Like `settleEach`, but it throws the first refusal. */
export function* mapEach<Item, Result>(host: Turns, items: readonly Item[], taskOf: (item: Item) => Task<Result>): Task<Result[]> {
  return (yield* settleEach(host, items, taskOf)).map((outcome) => {
    if (outcome instanceof Refusal) throw outcome;
    return outcome;
  });
}

/** Ends the long waits of requests whose client has gone. */
export class Cancellation {
  isCancelled = false;
  #waits: Set<() => void> | null = null;

  /** Like `wait`. @param start returns a function after whose call it does not resume. @throws Refusal if it is cancelled. */
  *wait<Value = void>(start: (resume: (value: Value) => void) => () => void): Task<Value> {
    if (this.isCancelled) throw CANCELLED;
    this.#waits ??= new Set();
    const waits = this.#waits;
    const outcome = yield* wait<Value | Refusal>((resume) => {
      const cancel = (): void => {
        stop();
        resume(CANCELLED);
      };
      waits.add(cancel);
      const stop = start((value) => {
        waits.delete(cancel);
        resume(value);
      });
    });
    if (outcome instanceof Refusal) throw outcome;
    return outcome;
  }

  cancel(): void {
    if (this.isCancelled) return;
    this.isCancelled = true;
    for (const cancel of this.#waits ?? []) cancel();
    this.#waits = null;
  }
}

const CANCELLED = new Refusal('unavailable', 'the request was cancelled');

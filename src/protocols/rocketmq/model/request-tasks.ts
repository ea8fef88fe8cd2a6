import { askAll } from '../../../base/ask-all.js';
import { runTask, type Task, wait } from '../../../base/task.js';
import type { ProtocolHost } from '../../../broker/host/ports.js';
import { Refusal } from './refusal.js';

type Turns = Pick<ProtocolHost, 'isTurnSpent' | 'later'>;

/** @param done gets the task's result, or the refusal that it has thrown. Any other error is a bug, and is not caught. */
export function runRequest<Result>(host: Turns, task: Task<Result>, done?: (outcome: Result | Refusal) => void): void {
  runTask(host, orRefusal(task), () => host.isTurnSpent, done);
}

function* orRefusal<Result>(task: Task<Result>): Task<Result | Refusal> {
  try {
    return yield* task;
  } catch (error) {
    if (error instanceof Refusal) return error;
    throw error;
  }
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
    if (from > 0) yield;
    const settleOne = (item: Item, settle: () => void, at: number): void =>
      runRequest(host, taskOf(item), (outcome) => {
        outcomes[from + at] = outcome;
        settle();
      });
    yield (resume) => askAll(items.slice(from, from + atOnce), settleOne, resume);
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

import { setImmediate as nextTurn } from 'node:timers/promises';
import { assert } from './assert.js';

/*
  Work that takes long, or that waits for responses, is written as a generator:

    yield                 pauses: other work of the thread may run here. The step between two pauses should take about a millisecond
    yield* wait(start)    waits for a callback

  A task reads like an async function. Unlike a promise, it continues within the callback that it waited for, and so within the shard's turn.
*/

/** Starts what a task waits for, and calls `resume` at most once. Without that call the task never continues. */
export type Wait = (resume: () => void) => void;

export type Task<Result = void> = Generator<Wait | undefined, Result, void>;

/** Asked at each pause of a task. @returns true if the task must give way now. */
export type Budget = () => boolean;

export const ONE_STEP: Budget = () => true;
const UNLIMITED: Budget = () => false;

/** The thread on which a task continues after it has given way. */
export interface Turns {
  later(run: () => void): void;
}

/** The number of clients in one step of a pass. It is small enough for the costliest visit, which ends a connection. */
export const PASS_STEP = 256;
export const SIFT_STEP = 4096;

/** Waits until `start` has called back. Only the first call counts, so several events may race. @returns what it passed. */
export function* wait<Value = void>(start: (resume: (value: Value) => void) => void): Task<Value> {
  let value: Value | undefined;
  let isOver = false;
  yield (resume) =>
    start((given) => {
      if (isOver) return;
      isOver = true;
      value = given;
      resume();
    });
  return value as Value;
}

/** Runs a task until it ends, waits, or pauses with its budget spent. */
export function advance<Result>(task: Task<Result>, isSpent: Budget): IteratorResult<Wait | undefined, Result> {
  for (;;) {
    const step = task.next();
    if (step.done === true || step.value !== undefined || isSpent()) return step;
  }
}

/** Like `advance`, for a caller that schedules the steps itself and so cannot let the task wait. */
export function takeSteps<Result>(task: Task<Result>, isSpent: Budget = ONE_STEP): IteratorResult<unknown, Result> {
  const step = advance(task, isSpent);
  assert(step.done === true || step.value === undefined, 'a task that is run by its caller does not wait');
  return step;
}

/** Starts a task at once, and runs it to its end. Whenever its budget is spent, it continues in a later turn. */
export function runTask<Result>(turns: Turns, task: Task<Result>, isSpent: Budget = ONE_STEP, done?: (result: Result) => void): void {
  let isRunning = false;
  let isDue = false;
  const resume = (): void => {
    isDue = true;
    if (isRunning) return; // The loop below goes on, so that waits which end within their call do not pile up on the stack.
    isRunning = true;
    while (isDue) {
      isDue = false;
      const step = advance(task, isSpent);
      if (step.done === true) done?.(step.value);
      else if (step.value === undefined) turns.later(resume);
      else step.value(resume);
    }
    isRunning = false;
  };
  resume();
}

/** Does all the work at once, for callers that have no event loop to keep running. */
export function finishNow<Result>(task: Task<Result>): Result {
  return takeSteps(task, UNLIMITED).value as Result;
}

/** Takes one step in each turn of the event loop. An error of the task rejects the promise. */
export async function finishInTurns<Result>(task: Task<Result>): Promise<Result> {
  for (;;) {
    const step = takeSteps(task);
    if (step.done === true) return step.value;
    await nextTurn();
  }
}

/** Visits the items, and yields after every `count` of them. A Map or Set may change between the steps. */
export function* eachInSteps<Item>(items: Iterable<Item>, count: number, visit: (item: Item) => void): Task {
  let left = count;
  for (const item of items) {
    visit(item);
    left -= 1;
    if (left > 0) continue;
    left = count;
    yield;
  }
}

/** Visits the clients that a map has now, unless they have left it when their step comes. */
export function eachClientIn<Key, Client>(clients: ReadonlyMap<Key, Client>, visit: (client: Client) => void): Task {
  return eachInSteps([...clients], PASS_STEP, ([key, client]) => {
    if (clients.get(key) === client) visit(client);
  });
}

/** Like `eachInSteps`, for a pass in which few items need real work. @param visit returns true for those, and a step has at most `busyMax` of them. */
export function* siftInSteps<Item>(items: Iterable<Item>, busyMax: number, visit: (item: Item) => boolean): Task {
  let work = 0;
  for (const item of items) {
    work += visit(item) ? 1 / busyMax : 1 / SIFT_STEP;
    if (work < 1) continue;
    work = 0;
    yield;
  }
}

import { setImmediate as nextTurn } from 'node:timers/promises';

/** Long work that yields wherever it may be interrupted. The piece between two yields should take about a millisecond. */
export type Steps<Result = void> = Generator<void, Result, void>;

/** Does all the work at once, for callers that have no event loop to keep running. */
export function finishSteps<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Takes one step in each turn of the event loop. */
export async function finishInTurns<Result>(steps: Steps<Result>): Promise<Result> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    await nextTurn();
  }
}

/** Takes the first step of a job at once, and each further step as deferred work of the shard. */
export function runInSteps(shard: { later(run: () => void): void }, job: Steps): void {
  if (job.next().done !== true) shard.later(() => runInSteps(shard, job));
}

/** Visits the items, and yields after every `count` of them. A Map or Set may change between the steps. */
export function* eachInSteps<Item>(items: Iterable<Item>, count: number, visit: (item: Item) => void): Steps {
  let left = count;
  for (const item of items) {
    visit(item);
    left -= 1;
    if (left > 0) continue;
    left = count;
    yield;
  }
}

import { setImmediate as nextTurn } from 'node:timers/promises';

/** Long work that yields wherever it may be interrupted. The piece between two yields should take about a millisecond. */
export type Steps<Result = void> = Generator<void, Result, void>;

/** The number of clients in one step of a pass. It is small enough for the costliest visit, which ends a connection. */
export const PASS_STEP = 256;
const SIFT_STEP = 4096;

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

/** Visits the clients that a map has now, unless they have left it when their step comes. */
export function eachClientIn<Key, Client>(clients: ReadonlyMap<Key, Client>, visit: (client: Client) => void): Steps {
  return eachInSteps([...clients], PASS_STEP, ([key, client]) => {
    if (clients.get(key) === client) visit(client);
  });
}

/** Like `eachInSteps`, for a pass in which few items need real work. @param visit returns true for those, and a step has at most `busyMax` of them. */
export function* siftInSteps<Item>(items: Iterable<Item>, busyMax: number, visit: (item: Item) => boolean): Steps {
  let work = 0;
  for (const item of items) {
    work += visit(item) ? 1 / busyMax : 1 / SIFT_STEP;
    if (work < 1) continue;
    work = 0;
    yield;
  }
}

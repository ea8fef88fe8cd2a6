import { CHECKERS } from './checkers/all.js';
import type { Finding } from './checkers/finding.js';
import { type History, NEVER } from './history.js';
import type { Plan } from './plan.js';
import { Actor, Scheduler } from './scheduler.js';
import { World } from './world.js';

/** A run takes some ten thousand events. One that takes so many is spinning. */
const EVENTS_MAX = 3_000_000;

export interface Outcome {
  readonly history: History;
  /** Any of them fails the run. */
  readonly failures: readonly Finding[];
  readonly events: number;
  /** Covers the time of every event and every byte that the broker sent. */
  readonly hash: number;
}

/** Plays a plan, and judges what the clients saw. @param print receives the trace. */
export async function play(plan: Plan, print: ((line: string) => void) | null = null): Promise<Outcome> {
  const scheduler = new Scheduler(plan.seed, print);
  const { queue } = scheduler;
  const promises = new Actor(scheduler, 'a promise');
  const onRejection = (error: unknown): void => promises.fail(error);
  const world = new World(plan, scheduler);
  let isOver = false;
  world.play().then(() => {
    isOver = true;
  }, onRejection);
  process.on('unhandledRejection', onRejection);
  await scheduler.runUntil(() => isOver || queue.count >= EVENTS_MAX);
  await new Promise((resolve) => setImmediate(resolve)); // Node.js reports unhandled rejections only now.
  process.off('unhandledRejection', onRejection);

  const { history } = world;
  history.mergedEntries = scheduler.mergedEntries;
  const failures = isOver && scheduler.crash === null ? CHECKERS.flatMap((check) => check(history)) : [breakdownOf(scheduler)];
  return { history, failures, events: queue.count, hash: queue.hash };
}

function breakdownOf({ crash, queue }: Scheduler): Finding {
  const span = { fromMs: 0, toMs: NEVER };
  if (crash === null) return { kind: 'spinning', text: `${EVENTS_MAX} events by ${queue.nowMs.toFixed(1)}`, ...span };
  const error = crash.error instanceof Error ? crash.error : new Error(String(crash.error));
  return {
    kind: `thrown: ${error.message.slice(0, 100)}`,
    text: `in ${crash.actor} at ${queue.nowMs.toFixed(1)}: ${error.stack}`,
    ...span,
  };
}

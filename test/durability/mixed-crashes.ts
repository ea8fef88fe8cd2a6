import { SeededRandom } from '../../src/base/random.js';
import { pass } from '../resilience/deadline.js';
import { CHECKERS } from '../simulation/broker/checkers/all.js';
import { checkDelays } from '../simulation/broker/checkers/delays.js';
import type { Finding } from '../simulation/broker/checkers/finding.js';
import { Crowd } from '../simulation/broker/clients/crowd.js';
import { drawPlan } from '../simulation/broker/draw-plan.js';
import { History } from '../simulation/broker/history.js';
import type { Plan } from '../simulation/broker/plan.js';
import { Actor, Scheduler } from '../simulation/broker/scheduler.js';
import type { RealMachine } from './real-machine.js';

/*
  The clients, plans and checkers of the simulator against real processes: the native reactor, LMDB, the write-ahead log and Raft take part.
  The plan's clock follows the real one, but stands still while the broker is down, so that every life gets its share of the load.
*/

const SHARDS_MAX = 4;
/** A crash comes up to so long after a step of a client. */
const CRASH_DELAY_MS_MAX = 12;
/** A change of streams begins up to so long before a crash. */
const CHANGE_LEAD_MS_MAX = 150;
/** The plan's clock advances by at most so much at once, when this process has had to wait. */
const STRIDE_MS_MAX = 20;
/** A busy machine gets so many further quiet periods to deliver what seems lost. */
const PATIENCE = 3;
/** How fast the plan's clock runs while the last readers listen for what the broker has kept. */
const INSPECTION_SPEED = 0.25;

/** A crash or a refusal may cut any one change of streams or transaction short, and a history needs some that completed. */
const STEPS_OF_KIND_MIN = 5;

export interface CrashReport {
  readonly findings: readonly Finding[];
  readonly history: History;
}

/** A plan with MQTT and Kafka clients, and so many crashes in the middle of their work. Each crash follows a change of streams. */
export function drawCrashPlan(seed: number, crashes: number): Plan {
  const plan = drawPlan(seed, { faults: ['hop', 'change-stream'], shards: null });
  const changes = plan.steps.filter(({ kind }) => kind === 'change-stream');
  const transactions = plan.steps.filter(({ kind }) => kind === 'transact');
  if (Math.min(changes.length, transactions.length) < STEPS_OF_KIND_MIN) return drawCrashPlan(seed + 1, crashes);
  const random = new SeededRandom(seed);
  const work = plan.steps.filter(({ kind }) => kind === 'publish' || kind === 'produce' || kind === 'transact');
  // Whether a DISCONNECT is read before the client's next CONNECT depends on how busy the machine is.
  const steps = plan.steps.filter((step) => step.kind !== 'hop' || step.how !== 'orderly');
  const times = Array.from({ length: crashes }, (_, crash) => {
    const { atMs } = work[Math.floor(((crash + random.nextFraction()) * work.length) / crashes)];
    return atMs + random.nextFraction() * CRASH_DELAY_MS_MAX;
  });
  let { shards } = plan.setup;
  for (const atMs of times.sort((a, b) => a - b)) {
    shards = 1 + ((shards + random.below(SHARDS_MAX - 1)) % SHARDS_MAX); // Any other number.
    steps.push({ ...changes[random.below(changes.length)], atMs: atMs - random.below(CHANGE_LEAD_MS_MAX) });
    steps.push({ kind: 'reshard', shards, how: 'kill', atMs });
  }
  return { ...plan, steps: steps.sort((a, b) => a.atMs - b.atMs) };
}

/** Plays the plan on a machine whose broker has not started yet. */
export async function playOn(machine: RealMachine, plan: Plan): Promise<CrashReport> {
  await machine.begin(plan.setup.shards);
  const scheduler = new Scheduler(plan.seed, null, Date.now());
  const history = new History();
  const director = new Actor(scheduler, 'director');
  const crowd = new Crowd({ scheduler, machine, history }, plan.profiles, director);
  // The plan's clock stands still during a start, so a delayed message would seem to be early.
  const judge = (): Finding[] => CHECKERS.filter((check) => check !== checkDelays).flatMap((check) => check(history));
  const fail = (error: unknown): void => director.fail(error);
  let speed = 1;
  let isOver = false;

  const direct = async (): Promise<void> => {
    let crash = Promise.resolve();
    let hasRestarted = false;
    let lateMs = 0;
    for (const step of plan.steps) {
      await director.sleep(Math.max(0, step.atMs + lateMs - director.nowMs));
      if (step.kind === 'reshard') await crash;
      // Most lives begin with the clients catching up, so that the crash finds the broker at work. The others crash while it recovers.
      if (hasRestarted && director.random.below(4) > 0) await crowd.catchUp();
      hasRestarted = false;
      lateMs = director.nowMs - step.atMs;
      if (step.kind === 'reshard') {
        const fromMs = director.nowMs;
        crash = machine.crash(step.shards, director.random.below(2) === 0).then(() => {
          history.faults.push({ kind: step.kind, fromMs, toMs: director.nowMs });
          hasRestarted = true;
        }, fail);
      } else if (step.kind === 'change-stream') void machine.changeStream(step);
      else crowd.take(step);
    }
    await crash;
    await crowd.settle();
    for (let more = PATIENCE; more > 0 && history.unfinished.length === 0 && judge().length > 0; more -= 1) await crowd.settle();
    speed = INSPECTION_SPEED;
    await crowd.inspect();
    isOver = true;
  };
  direct().catch(fail);

  for (let lastMs = performance.now(); !isOver;) {
    await pass(1);
    const passedMs = Math.min(performance.now() - lastMs, STRIDE_MS_MAX);
    lastMs = performance.now();
    let isReached = false;
    scheduler.queue.after(machine.isHealthy ? passedMs * speed : 0, () => {
      isReached = true;
    });
    await scheduler.runUntil(() => isReached);
    if (scheduler.crash !== null)
      throw new Error(`${scheduler.crash.actor} failed\n${machine.broker.tail()}`, { cause: scheduler.crash.error });
  }
  for (const { level, event, msg } of machine.broker.log)
    if (level === 'warn' || level === 'error') history.complaints.push({ event, text: msg, atMs: director.nowMs });
  return { findings: judge(), history };
}

import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { History, type Step } from './history.js';
import { essence } from './justified.js';
import { close, consume, get, publish, publishWrongly, recover, requestAndReply, settle, transact } from './message-steps.js';
import type { Plan } from './plan.js';
import * as topology from './topology-steps.js';

type Action = (history: History) => Promise<void>;

const ACTIONS: readonly (readonly [weight: number, action: Action])[] = [
  [50, publish],
  [44, settle],
  [22, consume],
  [16, get],
  [10, transact],
  [8, close],
  [3, recover],
  [3, publishWrongly],
  [1, requestAndReply],
  [8, topology.bind],
  [4, topology.unbind],
  [6, topology.declareQueue],
  [4, topology.redeclareQueue],
  [4, topology.declareOddQueue],
  [3, topology.deleteQueue],
  [3, topology.purgeQueue],
  [3, topology.declareExchange],
  [2, topology.redeclareExchange],
  [2, topology.deleteExchange],
  [3, topology.misbehave],
];
const RANDOM_STEPS = 45;
const BUSY_MS_MAX = 60_000;

/** Decides when a step is over. */
export interface Patience {
  /** The steps of the other server. A step is over as soon as it is equal to the other's, and the history ends if it does not become so. */
  readonly expected?: readonly Step[];
  /** Otherwise a step is over when nothing has changed for this many round trips through all channels and queues, and this long. */
  readonly quietRounds: number;
  readonly quietMs: number;
}

function* actionsOf(history: History): Generator<Action> {
  const { plan, dice } = history;
  for (const queue of plan.queues) yield () => topology.declareQueue(history, queue);
  yield async () => {
    for (const exchange of plan.exchanges) await topology.declareExchange(history, exchange);
    for (let left = 6; left > 0; left--) await topology.bind(history);
  };
  for (let left = RANDOM_STEPS; left > 0; left--) {
    yield dice.weighted(ACTIONS);
    // RabbitMQ would apply a late settlement to a new queue of the same name.
    for (const worker of history.workers)
      if ([...worker.unacked, ...worker.uncommitted].some(({ queue }) => !history.existing.has(queue))) yield () => history.release(worker);
  }
  // At the end, what is left in the queues is compared.
  for (const queue of plan.queues.filter(({ type }) => type !== 'stream')) {
    const actor = queue.exclusive ? history.loner : history.operator;
    yield async () => {
      actor.getting = null;
      let left = Number.parseInt(history.existing.get(queue) ?? '0', 10);
      if (queue.type === 'quorum' && queue.arguments['x-single-active-consumer'] === true) left = 0;
      // Between two gets an expired message may come to the head, and its timer would race the second get.
      if (plan.hasExpiringMessages && queue.name === 'a') left = Math.min(left, 1);
      for (; left > 0; left--) await actor.call('basic.get', 0, history.prefix + queue.name, 1);
    };
  }
}

/**
  AMQP has no answer to an acknowledgement, and none that says that a dead letter has arrived. Round trips flush most of that work.
  Writes to a quorum queue or a stream can overtake them, so there a step also waits for a while without any change.
*/
async function finishStep(history: History, patience: Patience, expected: Step | undefined): Promise<Step> {
  const isReplicated = [...history.existing.keys()].some(({ type }) => type !== 'classic');
  const quietMs = isReplicated || expected !== undefined ? patience.quietMs : 0;
  const wanted = expected === undefined ? null : essence(expected, history.plan);
  let step = await history.look();
  let changedAt = performance.now();
  for (let rounds = 0; ;) {
    if (wanted !== null && essence(step, history.plan) === wanted) return step;
    const waitedMs = performance.now() - changedAt;
    if (history.isBusy ? waitedMs > BUSY_MS_MAX : rounds >= patience.quietRounds && waitedMs >= quietMs) return step;
    if (rounds >= patience.quietRounds - 1)
      await sleep(Math.min(200, Math.max(waitedMs / 2, expected === undefined ? quietMs - waitedMs : 1)));
    const next = await history.look();
    rounds++;
    if (next.heard.join() !== step.heard.join()) {
      rounds = 0;
      changedAt = performance.now();
    }
    step = next;
  }
}

/** Plays one history against the server on this port. */
export async function play(seed: number, port: number, patience: Patience): Promise<Step[]> {
  const history = new History(seed, port, `h${randomBytes(5).toString('hex')}-`);
  const steps: Step[] = [];
  try {
    for (const action of actionsOf(history)) {
      history.beginStep();
      await action(history);
      const expected = patience.expected?.[steps.length];
      const step = await finishStep(history, patience, expected);
      steps.push(step);
      if (expected !== undefined && essence(step, history.plan) !== essence(expected, history.plan)) break;
    }
  } catch (error) {
    steps.push({ said: history.actors.flatMap(({ said }) => said), heard: [`failed: ${error}`] });
  }
  await history.end().catch((error) => steps.push({ said: ['the removal of the queues'], heard: [`failed: ${error}`] }));
  return steps;
}

/** The index of the first step that differs, or -1. A step that failed is equal to no other. */
export function firstDifference(ours: readonly Step[], theirs: readonly Step[], plan: Plan): number {
  const at = ours.findIndex(
    (step, index) => index >= theirs.length || step.heard[0].startsWith('failed') || essence(step, plan) !== essence(theirs[index], plan),
  );
  return at === -1 && ours.length < theirs.length ? ours.length : at;
}

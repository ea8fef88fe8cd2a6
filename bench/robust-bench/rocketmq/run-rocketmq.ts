import { askRoute, QueuePuller } from '../../../src/clients/rocketmq/reading.js';
import type { RemotingTarget } from '../../../src/clients/rocketmq/remoting-calls.js';
import { RemotingCalls } from '../../../src/clients/rocketmq/remoting-calls.js';
import type { ConfirmedPlan } from '../confirmed/plan.js';
import { type ConfirmedOutcome, formatOutcome, outcomeOf } from '../confirmed/report.js';
import { TimedRun } from '../confirmed/timed-run.js';
import { jsonOf } from '../kafka/kafka-report.js';
import type { Screen } from '../run-series.js';
import type { RocketMqScene } from './rocketmq-clients.js';
import { openSender, popAll, pullAll } from './rocketmq-clients.js';

const POPS_OF_CONSUMER = 4;
const READ_AND_WRITE = 6;

export interface RocketMqPlan extends ConfirmedPlan {
  readonly cluster: string;
  /** Empty: a topic of its own with `queues` queues, which is deleted at the end. */
  readonly topic: string;
  readonly queues: number;
  readonly pop: boolean;
}

export interface RocketMqRequest {
  readonly nameServer: RemotingTarget;
  readonly plan: RocketMqPlan;
  readonly output: 'table' | 'json';
}

/** It does not check the order, which RocketMQ does not keep among concurrent sends. @returns whether nothing was wrong. */
export async function runRocketMq({ nameServer, plan, output }: RocketMqRequest, screen: Screen, signal: AbortSignal): Promise<boolean> {
  const run = new TimedRun(plan, signal);
  const group = `robust-bench-${run.id}`;
  const topic = plan.topic || group;
  const found = await withCalls(nameServer, (calls) => askRoute(calls, plan.topic || plan.cluster));
  const route = plan.topic === '' ? { ...found, queues: plan.queues } : found;
  const broker = { ...route, login: nameServer.login };
  const queues = { readQueueNums: route.queues, writeQueueNums: route.queues, perm: READ_AND_WRITE };
  if (plan.topic === '')
    await withCalls(broker, (calls) =>
      calls.ask('putTopic', { topic, defaultTopic: 'TBW102', ...queues, topicFilterType: 'SINGLE_TAG', order: false }),
    );
  try {
    const outcome = await measure(broker, run, { topic, group, route }, screen);
    screen.out(output === 'json' ? jsonOf(plan, outcome) : formatOutcome('rocketmq', `${route.queues} queues`, plan, outcome));
    return outcome.faults.length === 0;
  } finally {
    if (plan.topic === '') {
      await withCalls(broker, (calls) => calls.ask('deleteTopic', { topic }));
      await withCalls(nameServer, (calls) => calls.ask('deleteRoute', { topic }));
    }
    if (plan.consumers > 0) await withCalls(broker, (calls) => calls.ask('deleteGroup', { groupName: group, cleanOffset: true }));
  }
}

function withCalls<Result>(target: RemotingTarget, use: (calls: RemotingCalls) => Promise<Result>): Promise<Result> {
  const calls = new RemotingCalls(target);
  return use(calls).finally(() => calls.close());
}

async function measure(
  broker: RemotingTarget,
  run: TimedRun<RocketMqPlan>,
  names: Pick<RocketMqScene, 'topic' | 'group' | 'route'>,
  { live }: Screen,
): Promise<ConfirmedOutcome> {
  const { plan, tally } = run;
  const failures: string[] = [];
  const onFailure = ({ message }: Error): void => void failures.push(message);
  const scene = { ...names, run, onFailure };
  const [producers, consumers] = [plan.producers, plan.consumers].map((length) => Array.from({ length }, () => new RemotingCalls(broker)));
  try {
    if (plan.pop) for (const calls of consumers) for (let pop = 0; pop < POPS_OF_CONSUMER; pop += 1) popAll(calls, scene).catch(onFailure);
    else if (consumers.length > 0)
      for (let queue = 0; queue < names.route.queues; queue += 1) {
        const puller = new QueuePuller(consumers[queue % consumers.length], names.group, names.topic, queue);
        await puller.seek(producers.length > 0 ? 'maxOffset' : 'minOffset');
        pullAll(puller, scene).catch(onFailure);
      }
    const senders = producers.map((calls, number) => openSender(calls, scene, number));
    const outcome = outcomeOf(plan, tally, await run.drive(senders, live), null, []);
    return failures.length === 0
      ? outcome
      : { ...outcome, faults: [`${failures.length} requests failed: ${failures[0]}`, ...outcome.faults] };
  } finally {
    run.stopTimers();
    for (const calls of [...producers, ...consumers]) calls.close();
  }
}

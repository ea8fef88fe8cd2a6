import type { TopicRoute } from '../../../src/clients/rocketmq/reading.js';
import { type QueuePuller, readMessages } from '../../../src/clients/rocketmq/reading.js';
import type { RemotingCalls } from '../../../src/clients/rocketmq/remoting-calls.js';
import { type ConfirmedPlan, STAMP } from '../confirmed/plan.js';
import type { PacedProducer, TimedRun } from '../confirmed/timed-run.js';

const WAIT_MS = 15_000;
const INVISIBLE_MS = 300_000;

/** What the clients of one load work with. */
export interface RocketMqScene {
  readonly run: TimedRun<ConfirmedPlan>;
  readonly topic: string;
  readonly group: string;
  readonly route: TopicRoute;
  onFailure(failure: Error): void;
}

/** Sends single messages to all queues in turn. */
export function openSender(calls: RemotingCalls, { run, topic, group, route, onFailure }: RocketMqScene, number: number): PacedProducer {
  const { plan, tally } = run;
  let sequence = 0;
  let open = 0;
  const send = async (dueUs: number): Promise<void> => {
    const body = Buffer.allocUnsafe(plan.size).fill('x');
    body.writeUInt32BE(run.id, STAMP.run);
    body.writeUInt32BE(number, STAMP.producer);
    body.writeUInt32BE(sequence, STAMP.sequence);
    body.writeUInt32BE(dueUs, STAMP.dueUs);
    const properties = `UNIQ_KEY\u0001${body.toString('hex', 0, 16)}\u0002WAIT\u0001true`;
    const queue = (number + sequence) % route.queues;
    await calls.ask('sendV2', { a: group, b: topic, c: 'TBW102', d: 4, e: queue, f: 0, g: Date.now(), h: 0, i: properties }, body);
    const nowUs = run.nowUs();
    tally.confirmed += 1;
    if (run.isMeasured(dueUs, nowUs)) {
      tally.windowConfirmed += 1;
      tally.confirm.record(Math.floor(nowUs - dueUs), 1);
    }
    open -= 1;
    pump();
  };
  // A refused send keeps its place in the window, so that a broker which refuses everything is not flooded.
  const onRefused = (failure: Error): void => {
    tally.nacked += 1;
    onFailure(failure);
  };
  const pump = (): void => {
    const nowUs = run.nowUs();
    for (const due = run.dueCount(number, nowUs); sequence < due && open < plan.window; sequence += 1) {
      open += 1;
      tally.sent += 1;
      send(run.dueUsOf(number, sequence, nowUs)).catch(onRefused);
    }
  };
  return { start: pump, pump };
}

/** It ends when its connection does. */
export async function pullAll(puller: QueuePuller, { run }: RocketMqScene): Promise<never> {
  for (;;) for (const { body } of await puller.pull(WAIT_MS)) run.countArrival(null, body, 0, body.length);
}

/** It acknowledges each message by itself, as Java's client does. */
export async function popAll(calls: RemotingCalls, { run, topic, group: consumerGroup, route }: RocketMqScene): Promise<never> {
  const wanted = { consumerGroup, topic, queueId: -1, maxMsgNums: 32, invisibleTime: INVISIBLE_MS, pollTime: WAIT_MS, initMode: 0 };
  for (;;) {
    const { fields, body: bytes } = await calls.ask('pop', { ...wanted, bornTime: Date.now() });
    const messages = readMessages(bytes);
    await Promise.all(
      messages.map(({ queue, offset, body }) => {
        run.countArrival(null, body, 0, body.length);
        const first = messages.find((other) => other.queue === queue)?.offset;
        const extraInfo = [first, fields.popTime, INVISIBLE_MS, fields.reviveQid, 0, route.brokerName, queue, offset].join(' ');
        return calls.ask('acknowledge', { consumerGroup, topic, queueId: queue, offset, extraInfo });
      }),
    );
  }
}

import type { Task } from '../../../base/task.js';
import { wait } from '../../../base/task.js';
import type { LeaseChange, LeasedMessage, LeasePoll, LeaseReceipt, Polled } from '../../../broker/queues/leases/ports.js';
import type { PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import type { GroupConfig } from '../groups/group-config.js';
import { requireConsuming } from '../groups/group-config.js';
import type { StoredMessage } from './message.js';
import { groupPrefixOf } from './names.js';
import { QUEUE_DOWN, quoted, Refusal } from './refusal.js';
import { type Cancellation, settleEach } from './request-tasks.js';
import { requireReadable, sendBack } from './retries.js';
import type { Session } from './session.js';
import type { Topic } from './topics.js';

/** Clients ask for this queue to get messages of any. */
export const ANY_QUEUE = -1;
export const POP_MESSAGES_MAX = 32;
export const INVISIBLE_MS_MAX: number = 12 * 3_600_000;

export interface PopRequest extends Omit<LeasePoll, 'tenant' | 'topic' | 'partitions'> {
  readonly topic: Topic;
  readonly queue: number;
  readonly config: GroupConfig;
}

/** Leases messages. Those that have been delivered too often go to the dead-letter topic instead, and the wait goes on. */
export function* pop(session: Session, request: PopRequest, cancellation: Cancellation): Task<Polled<StoredMessage>> {
  const { parts, host } = session.model;
  const { topic, queue, group, config } = request;
  requireConsuming(group, config);
  const partitions: LeasePoll['partitions'] =
    queue === ANY_QUEUE ? [0, topic.queuesFor('read')] : [topic.queue(queue).partition, queue + 1];
  const start = groupPrefixOf(topic.name) === '' ? request.start : 'first';
  const endMs = host.clock.monotonicMs() + request.waitMs;
  session.countSent(topic.stream, []);
  for (;;) {
    const poll = { ...request, tenant: session.tenant, topic: topic.stream, partitions, start, waitMs: endMs - host.clock.monotonicMs() };
    const polled = yield* cancellation.wait<Polled<StoredMessage> | 'no-room'>((resume) => parts.leases.poll(poll, resume));
    if (polled === 'no-room') throw new Refusal('too-many-polls', 'too many consumer groups pop from too many queues');
    if (polled.leased.length === 0) {
      session.countSent(topic.stream, [], group);
      return polled;
    }
    requireReadable(
      session,
      topic,
      polled.leased.map(({ message }) => message),
    );
    const isSpent = ({ attempt }: LeasedMessage<StoredMessage>): boolean => attempt > config.retriesMax + 1;
    // A dead letter that cannot be stored now stays leased, and is tried again when its lease ends.
    yield* settleEach(host, polled.leased.filter(isSpent), ({ address, message, attempt }) =>
      buryLeased(session, group, topic, { address, message, attempt }, attempt - 1),
    );
    const leased = polled.leased.filter((one) => !isSpent(one));
    session.countSent(
      topic.stream,
      leased.map(({ message }) => message),
      group,
    );
    if (leased.length > 0 || host.clock.monotonicMs() >= endMs) return { ...polled, leased };
  }
}

/** The copy is durable before the lease is settled, so a crash between the two repeats the dead letter and never loses it. */
export function* buryLeased(
  session: Session,
  group: string,
  topic: Topic,
  leased: LeasedMessage<StoredMessage>,
  failures: number,
): Task<void> {
  const { address, message, attempt } = leased;
  yield* sendBack(session, group, topic, { ...message, retries: Math.max(0, failures - 1) }, -1);
  yield* changeLeases(session, group, address, [{ offset: message.offset, attempt, untilMs: 0 }], { kind: 'settle' });
}

/** @throws Refusal if any of the leases had ended. */
export function* changeLeases(
  { model }: Session,
  group: string,
  address: PartitionAddress,
  receipts: readonly LeaseReceipt[],
  change: LeaseChange,
): Task<void> {
  const wereLeased = yield* wait<readonly boolean[]>((resume) => model.parts.leases.change(group, address, receipts, change, resume));
  if (model.parts.partitions.isDown(address)) throw QUEUE_DOWN;
  if (wereLeased.includes(false))
    throw new Refusal('bad-receipt', 'the receipt handle has expired or was replaced; the message comes again');
}

export function checkInvisibleTime(invisibleMs: number, leastMs: number): number {
  if (invisibleMs >= leastMs && invisibleMs <= INVISIBLE_MS_MAX) return invisibleMs;
  throw new Refusal('bad-invisible-time', `the invisible time is ${invisibleMs} ms, but must be from ${leastMs} ms to 12 hours`);
}

/*
  Remoting clients read and build receipt handles, so these have RocketMQ's fields:

    <offset> <pop time> <invisible time> <revive queue> <retry> <broker> <queue> <offset>

  The two times add up to the end of the lease. The revive queue has the attempt if the broker renews the lease by itself, and is 0 otherwise.
*/

const HANDLE = /^\d{1,16} (\d{1,15}) (\d{1,15}) (\d{1,10}) \d \S{1,255} (\d{1,7}) (\d{1,16})$/;

export interface ReceiptHandle extends LeaseReceipt {
  readonly queue: number;
}

export function formatHandle({ model }: Session, { queue, offset, attempt, untilMs }: ReceiptHandle, invisibleMs: number): string {
  return `${offset} ${untilMs - invisibleMs} ${invisibleMs} ${attempt} 0 ${model.parts.settings().brokerName} ${queue} ${offset}`;
}

export function parseHandle(text: string): ReceiptHandle {
  const [, popMs = 0, invisibleMs, attempt, queue, offset] = HANDLE.exec(text)?.map(Number) ?? [];
  if (popMs === 0) throw new Refusal('bad-receipt', `${quoted(text)} is not a receipt handle`);
  return { queue, offset, attempt, untilMs: attempt === 0 ? popMs + invisibleMs : 0 };
}

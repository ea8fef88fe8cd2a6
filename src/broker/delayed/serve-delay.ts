import { COUNT } from '../../telemetry/metrics/slots.js';
import { packetIdOf, topicBytesOf } from '../../wire/frame/frame.js';
import { CAUSE, type Cause } from '../cause.js';
import type { ShardContext } from '../context.js';
import { answerRepetition, isReceived, receive } from '../cursors/received-ids.js';
import { whenDurable } from '../cursors/turn.js';
import { appendDelayed } from '../messages/append-record.js';
import type { ShardId } from '../model.js';
import type { QueueMessage } from '../ports.js';
import { routeOf } from '../publish/spread.js';

type Delay = Extract<QueueMessage, { kind: 'delay' }>;

/** A message for a log of this shard, to be kept until it is due. Answered when it is durable. */
export function onDelay(context: ShardContext, from: ShardId, question: Delay): void {
  const { ticket, frame, version, dueMs, publisher, tenant, session } = question;
  const answer = (refusal: Cause): void => context.broker.sendQueueMessage(from, { kind: 'delayed', ticket, refusal });
  const { journal, delayed, nowMs } = context;
  const topic = context.transport.internTopic(topicBytesOf(frame, 0));
  const target = topic < 0 ? null : routeOf(context, context.tenantOf(tenant), topic).log;
  if (target === null || target.owner !== context.broker.shard) {
    answer(CAUSE.notStored); // The topic goes to another log since a moment ago: its publisher tries again.
    return;
  }
  const log = session === 0 ? undefined : delayed.logOf(target);
  const id = log === undefined ? null : { log, session, packetId: packetIdOf(frame, 0) };
  if (id !== null && isReceived(id)) {
    answerRepetition(context, id, (isStored) => answer(isStored ? CAUSE.none : CAUSE.quotaExceeded));
    return;
  }
  if (journal.state !== 'writable' || delayed.isFull) {
    answer(journal.state === 'failed' ? CAUSE.notStored : CAUSE.quotaExceeded);
    return;
  }
  if (id !== null) receive(id);
  delayed.append(target, nowMs, dueMs, (batch, actualDueMs) => {
    appendDelayed(batch, frame, version, { nowMs, dueMs: actualDueMs, publisher, tenant });
  });
  context.counts[COUNT.delayedTaken] += 1;
  whenDurable(
    context,
    () => answer(CAUSE.none),
    () => answer(CAUSE.quotaExceeded),
  );
}

import type { PendingRun } from '../clients/pending-runs.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { settle } from './settle.js';

/* Answers to publishes that nothing is appended for: they stand in the line of their connection with those that wait for their commit. */

/**
 * The run in `context.run` waits for nothing, but its answer does for what the client published earlier (MQTT-4.6.0-2, MQTT-4.6.0-3).
 * @param reason what the answer says, as a number of the publisher's protocol.
 */
export function answerInLine(context: ShardContext, connection: TopicConnection, reason: number): void {
  const { offset, length, qos } = context.run;
  const pending = line(context, connection, connection.session, qos, offset, length, context.run.count);
  pending.ackReason = reason;
  settle(context, pending);
}

/** The run in `context.run` is acknowledged when what is returned is called, and what the client published earlier is answered. */
export function acknowledgeWhen(context: ShardContext, connection: TopicConnection, isUnheard: boolean): () => void {
  const { offset, length, count, qos } = context.run;
  const pending = line(context, connection, connection.session, qos, offset, length, count);
  pending.isUnheard = isUnheard;
  return () => settle(context, pending);
}

/** What was taken before on an earlier connection may not be durable yet: then the answer waits until it is. */
export function acknowledgeRepeated(
  context: ShardContext,
  connection: TopicConnection,
  session: Session,
  offset: number,
  length: number,
): void {
  const pending = line(context, connection, session, 2, offset, length, 1);
  if (session.pendingQos2 > 0) session.repeated.push(pending);
  else settle(context, pending);
}

function line(
  context: ShardContext,
  connection: TopicConnection,
  session: Session | null,
  qos: 0 | 1 | 2,
  offset: number,
  length: number,
  count: number,
): PendingRun {
  const pending = context.pending.take();
  stage(context, pending, offset, length, count);
  pending.connection = connection;
  pending.session = session;
  pending.ackQos = qos;
  pending.isRepeated = true;
  pending.waits = 1;
  pending.users = 1;
  connection.unacknowledged.push(pending);
  return pending;
}

/** Frames of `context.run` wait with it. */
export function stage(
  context: ShardContext,
  pending: PendingRun,
  offset: number,
  length: number,
  count: number,
  isDirect = false,
  orderUs: number = context.arrivals.next(),
): void {
  const run = context.run;
  const slab = context.staging.take(run.bytes, offset, length, isDirect);
  pending.slab = slab;
  pending.offset = context.staging.offset;
  pending.length = length;
  pending.count = count;
  pending.version = run.version;
  pending.orderUs = orderUs;
}

import type { Receipt } from '../clients/receipts.js';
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
  const { offset, length, count } = context.run;
  const receipt = lineUp(context, connection, offset, length, count);
  receipt.ackReason = reason;
  settle(context, receipt);
}

/** The run in `context.run` is acknowledged when what is returned is called, and what the client published earlier is answered. */
export function acknowledgeWhen(context: ShardContext, connection: TopicConnection, isUnheard: boolean): () => void {
  const { offset, length, count } = context.run;
  const receipt = lineUp(context, connection, offset, length, count);
  receipt.isUnheard = isUnheard;
  return () => settle(context, receipt);
}

/** What was taken before on an earlier connection may not be durable yet: then the answer waits until it is. */
export function acknowledgeRepeated(
  context: ShardContext,
  connection: TopicConnection,
  session: Session,
  offset: number,
  length: number,
): void {
  const receipt = lineUp(context, connection, offset, length, 1);
  receipt.session = session;
  if (session.pendingQos2 > 0) session.holdRepeated(receipt);
  else settle(context, receipt);
}

/** Puts a receipt for some frames of `context.run` into the line of their connection. It waits for one event. */
export function lineUp(context: ShardContext, connection: TopicConnection, offset: number, length: number, count: number): Receipt {
  const { run } = context;
  const { staging } = context.publishes;
  const receipt = context.publishes.receipts.take();
  receipt.slab = staging.take(run.bytes, offset, length);
  receipt.offset = staging.offset;
  receipt.length = length;
  receipt.count = count;
  receipt.version = run.version;
  receipt.connection = connection;
  receipt.session = connection.session;
  receipt.ackQos = run.qos;
  connection.unacknowledged.push(receipt);
  return receipt;
}

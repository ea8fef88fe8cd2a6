import { DROP } from '../../../telemetry/metrics/drops.js';
import { frameLength, packetIdOf, topicOfFrame } from '../../../wire/frame/frame.js';
import { CAUSE, type Cause } from '../cause.js';
import type { Receipt, ReceiptException } from '../clients/receipts.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { mayRefuse } from '../cursors/received-ids.js';
import { notePublishRefused } from '../observe/note-refusals.js';
import { OWN_FRONT } from '../ports.js';
import { APPENDED, type Appended, isStored } from './appended.js';
import { endOrdered } from './connection-order.js';
import type { LoggedRun } from './logged-run.js';
import { endPassing } from './passing-runs.js';
import { checkRetained } from './report-unretained.js';

/* Turns the outcomes of runs into acknowledgements and refusals, in the order in which the publishes came. */

/** Answers a run that does not wait in the batch of a commit, whichever shard its publisher is on. */
export function finish(context: ShardContext, run: LoggedRun, outcome: Appended): void {
  if (!isStored(outcome) && !mayRefuse(context, run.sessionUid)) return;
  if (run.receipt !== null) settleRun(context, run.receipt, outcome, run.offset, run.length, run.count, run.refusal);
  else if (run.from !== OWN_FRONT) {
    const mayBeUnheard = context.routes.isEnabled && outcome === APPENDED.durable && run.version === 5 && run.target.isLate !== true;
    const isUnheard = mayBeUnheard && context.plans.ofFrame(run.tenant, run.slab.bytes, run.offset).isUnheardIn(run.target);
    context.runLinks.answerAppend(run.from, run.ticket, isUnheard ? APPENDED.unheard : outcome);
  }
}

/** Gives one run of a receipt its outcome. The place of its frames is kept only if that outcome is an exception. */
export function settleRun(
  context: ShardContext,
  receipt: Receipt,
  outcome: Appended,
  offset: number,
  length: number,
  count: number,
  refusal: Cause = CAUSE.none,
): void {
  if (!isStored(outcome)) {
    receipt.outcome = outcome;
    addException(receipt, { offset, length, count, outcome, refusal });
  } else if (receipt.mayBeUnheard) {
    // The front of a cluster does not know the exact filters, so the leader has the last word.
    const isUnheard = outcome === APPENDED.unheard || !context.routes.isEnabled;
    if (!receipt.hasStoredRun) receipt.isUnheard = isUnheard;
    receipt.hasStoredRun = true;
    if (isUnheard !== receipt.isUnheard) addException(receipt, { offset, length, count, outcome, refusal });
  }
  if (receipt.isPassing && receipt.connection !== null) endPassing(context, receipt.connection);
  if (receipt.reportsUnretained && isStored(outcome)) settleRetained(context, receipt, outcome);
  else settle(context, receipt);
}

function settleRetained(context: ShardContext, receipt: Receipt, outcome: Appended): void {
  checkRetained(context, receipt, (isRefused) => {
    const { offset, length, count } = receipt;
    if (isRefused) addException(receipt, { offset, length, count, outcome, refusal: CAUSE.quotaExceeded });
    settle(context, receipt);
  });
}

function addException(receipt: Receipt, exception: ReceiptException): void {
  if (receipt.ackQos === 0) return;
  receipt.exceptions ??= [];
  receipt.exceptions.push(exception);
}

/** One of the things that the receipt waited for has happened. */
export function settle(context: ShardContext, receipt: Receipt): void {
  receipt.waits -= 1;
  if (receipt.waits === 0) onSettled(context, receipt);
}

function onSettled(context: ShardContext, receipt: Receipt): void {
  const { connection, session, ackQos, isPendingQos2 } = receipt;
  if (context.publishes.receipts.open === receipt) context.publishes.receipts.open = null;
  if (connection !== null && receipt.orderUs !== 0) endOrdered(context, connection, receipt);
  if (connection === null || ackQos === 0) {
    receipt.onOutcome?.(receipt.outcome, receipt.recordOffset);
    drop(context, receipt);
    return;
  }
  acknowledgeInOrder(context, connection);
  if (isPendingQos2 && session !== null) settleQos2(context, session);
}

/** QoS 2 runs of the session are durable or refused. With the last of them, those that came again meanwhile have their answer too. */
function settleQos2(context: ShardContext, session: Session): void {
  const repeated = session.endQos2();
  if (repeated !== null) for (const receipt of repeated) settle(context, receipt);
}

/** Acknowledgements leave in the order of the publishes, whatever the order of their commits (MQTT-4.6.0-2, MQTT-4.6.0-3). */
function acknowledgeInOrder(context: ShardContext, connection: TopicConnection): void {
  const line = connection.unacknowledged;
  for (let receipt = line.shiftReady(); receipt !== null; receipt = line.shiftReady()) {
    if (receipt.exceptions === null) acknowledge(connection, receipt);
    else answerInParts(context, connection, receipt, receipt.exceptions);
    drop(context, receipt);
  }
  context.flow.throttle.releaseAnswered(connection);
}

/** Answers the exceptions and the frames between them in their order. The receipt is narrowed to each part in turn. */
function answerInParts(context: ShardContext, connection: TopicConnection, receipt: Receipt, exceptions: ReceiptException[]): void {
  const { slab, isUnheard } = receipt;
  const end = receipt.offset + receipt.length;
  let position = receipt.offset;
  const acknowledgeUntil = (until: number): void => {
    receipt.offset = position;
    receipt.isUnheard = isUnheard;
    for (receipt.count = 0; slab !== null && position < until; receipt.count += 1) position += frameLength(slab.bytes, position);
    if (receipt.count > 0) acknowledge(connection, receipt);
  };
  for (const exception of exceptions.sort((left, right) => left.offset - right.offset)) {
    acknowledgeUntil(exception.offset);
    position += exception.length;
    receipt.offset = exception.offset;
    receipt.count = exception.count;
    receipt.isUnheard = exception.outcome === APPENDED.unheard;
    if (isStored(exception.outcome) && exception.refusal === CAUSE.none) acknowledge(connection, receipt);
    else refuse(context, connection, receipt, exception);
  }
  acknowledgeUntil(end);
}

function acknowledge(connection: TopicConnection, receipt: Receipt): void {
  const { session } = receipt;
  if (connection.phase === 'connected' && (session === null || connection.session === session)) connection.acknowledge(receipt);
}

/** The client may try again, if its protocol can tell it why. */
function refuse(context: ShardContext, connection: TopicConnection, receipt: Receipt, { outcome, refusal }: ReceiptException): void {
  const { count, slab, offset } = receipt;
  forgetReceived(receipt);
  // The check of a schema has counted its own refusal, and so has the store of retained messages.
  const isUncounted = refusal !== CAUSE.payloadInvalid && !isStored(outcome);
  if (isUncounted) context.counts[DROP.notStored] += count;
  if (connection.phase !== 'connected') return;
  if (isUncounted && slab !== null) notePublishRefused(context, connection, topicOfFrame(slab.bytes, offset), 'notStored', count);
  connection.refuse(receipt, refusal !== CAUSE.none ? refusal : outcome === APPENDED.full ? CAUSE.quotaExceeded : CAUSE.notStored);
}

/** A refused QoS 2 message is new when it comes again. */
function forgetReceived({ slab, offset, count, ackQos, session }: Receipt): void {
  const received = session?.received ?? null;
  if (ackQos !== 2 || received === null || slab === null) return;
  let position = offset;
  for (let i = 0; i < count; i += 1) {
    received.remove(packetIdOf(slab.bytes, position));
    position += frameLength(slab.bytes, position);
  }
}

/** Ends one use of the receipt. */
export function drop(context: ShardContext, receipt: Receipt): void {
  receipt.users -= 1;
  if (receipt.users > 0) return;
  if (receipt.slab !== null) context.publishes.staging.release(receipt.slab);
  context.publishes.receipts.give(receipt);
}

import { DROP } from '../../../telemetry/metrics/drops.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { PUBLISH_RETAIN } from '../../../wire/frame/constants.js';
import { frameLength } from '../../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { holdPublishes } from '../cursors/turn.js';
import type { MessageQueue, QueueEntry } from '../messages/message-queue.js';
import { agedFrame, type Delivery, type PublishOptions } from '../messages/stored-run.js';
import { dropFor } from '../observe/drop-for.js';

/*
  A client whose overlapping subscriptions differ in their identifiers gets a PUBLISH for each identifier (MQTT-3.3.4-5). One PUBLISH with
  all identifiers is legal too, but clients such as Node-RED discard it.

  Queues and cursors have such a message once. When it leaves the queue, all its copies get their packet ids at once, even beyond the
  client's Receive Maximum; the protocol holds those back. So a message is either queued or wholly in flight, and neither a reconnect nor
  a restart has to know more than the deliveries in flight.
*/

/** Bounds the packets of one call, unless a single message has more copies. */
const PACKETS_MAX = 256;

/** Returns the copies in which the session gets a delivery, or undefined if it gets one PUBLISH. */
export function copiesFor({ features }: ShardContext, session: Session, { copies }: Delivery): readonly PublishOptions[] | undefined {
  // The client may have come back with MQTT 3.
  if (copies === undefined || session.version !== 5) return undefined;
  return session.durable === null || features.has('subscription-copies') ? copies : undefined;
}

/** Sends messages of the queue's oldest entry. @returns bytes sent, or -1 if the window is full or a large message has to wait. */
export function sendCopies(
  context: ShardContext,
  session: Session,
  queue: MessageQueue,
  entry: QueueEntry,
  copies: readonly PublishOptions[],
  bytesMax: number,
): number {
  const { run, qos, log } = entry.delivery;
  const retain = (run.bytes[entry.offset] & PUBLISH_RETAIN) as 0 | 1;
  const all = copies.map(
    (copy): Delivery => ({
      run,
      qos: Math.min(copy.qos, qos) as 0 | 1 | 2,
      retain: copy.retainAsPublished === 1 ? retain : 0,
      identifiers: copy.identifiers,
      log,
      isCopy: true,
    }),
  );
  const plain = all.filter((copy) => copy.qos === 0);
  const acknowledged = all.filter((copy) => copy.qos > 0);
  let sent = 0;
  for (let packets = 0; entry.remaining > 0 && packets < PACKETS_MAX && sent < bytesMax; packets += all.length) {
    if (qos > 0 && !session.openOutbound(context.limits).hasRoomForCopies(acknowledged.length)) break;
    const length = frameLength(run.bytes, entry.offset);
    if (!context.flow.largeDeliveries.hasRoom(session, run.bytes, entry.offset, length, 1, run.version)) {
      context.flow.largeDeliveries.awaitRoom(session);
      break;
    }
    for (const copy of plain) sendPlain(context, session, copy, entry.offset, length);
    if (qos > 0) sendAcknowledged(context, session, entry, acknowledged);
    else if (log !== null) session.settle(log.group, log.sequences[entry.frame]);
    queue.take(1, length);
    sent += length * all.length;
    if (session.isMetered) break;
  }
  return sent === 0 ? -1 : sent;
}

function sendPlain(context: ShardContext, session: Session, copy: Delivery, offset: number, length: number): void {
  const { run } = copy;
  if (session.transmit(copy, run.expiryOffset < 0 ? run.bytes : agedFrame(run, context.nowMs), offset, length, 1, 0)) {
    context.observers.follows?.onSent(session, run.bytes, offset, 1, run.version, 0);
    context.counts[COUNT.messagesSent] += 1;
  } else dropFor(context, session, DROP.tooLarge, 1);
}

function sendAcknowledged(context: ShardContext, session: Session, { delivery, offset, frame }: QueueEntry, copies: Delivery[]): void {
  const { run, qos, log } = delivery;
  const { durable } = session;
  const outbound = session.openOutbound(context.limits);
  if (outbound.inFlight === 0) session.onFirstInFlight(context.nowMs);
  const packetIds = copies.map((copy) => outbound.openCopy(copy.qos as 1 | 2));
  if (outbound.keepsMessages) {
    run.memory?.use(copies.length - 1); // Each copy releases it.
    for (const [at, copy] of copies.entries()) outbound.keep(packetIds[at], copy, offset, frame);
    if (log !== null) outbound.joinCopies(packetIds);
  }
  const isHeld = durable !== null && (qos === 2 || durable.isHolding);
  for (const [at, packetId] of packetIds.entries()) {
    context.observers.follows?.onSent(session, run.bytes, offset, 1, run.version, packetId);
    context.observers.slow?.onSent(session, packetId, 1, run.receivedAtMs, context.nowMs, run);
    if (isHeld) holdPublishes(context, session, packetId, 1);
    else session.transmitOpened(packetId, copies[at], offset);
  }
}

import { assert } from '../../../base/assert.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { frameLength, framesLength } from '../../../wire/frame/frame.js';
import { packetBoundOf } from '../../../wire/frame/packet-bound.js';
import { ANY_PACKET_BYTES, type Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { dropDowngraded } from '../cursors/downgraded.js';
import { pull } from '../cursors/pull.js';
import { holdPublishes } from '../cursors/turn.js';
import { drained, hasRate, mayDrain } from '../flow/output.js';
import type { MessageQueue, QueueEntry } from '../messages/message-queue.js';
import { agedFrame } from '../messages/stored-run.js';
import { dropFor } from '../observe/drop-for.js';
import { goOnWithReplays } from '../replay/replay.js';
import { goOnWithRetained } from '../retained/retained-replay.js';
import { SentRetained } from '../retained/sent-retained.js';
import { isShared } from '../shared/places.js';
import { takeShared } from '../shared/taking.js';
import type { Outbound } from './outbound.js';
import { rightsOf } from './rights.js';
import { copiesFor, sendCopies } from './send-copies.js';

/** Frames that leave a queue together. */
const BLOCK_FRAMES_MAX = 256;
/** One drain takes at most this share of what is left of the output budget, but may always take the minimum. */
const OUTPUT_ROOM_SHARE = 1 / 64;
const DRAIN_BYTES_MIN = 8 * 1024;

/**
 * Sends what waits for a session, as far as its window and its connection allow. Called when either opens. Sends about a high mark's worth
 * at a time, so that a long queue is never all in the output; what is acknowledged or relieved brings the next part, or else a later turn.
 */
export function drainSession(context: ShardContext, session: Session): void {
  const queue = session.queue;
  if (queue !== null) {
    rightsOf(context, session); // If rules changed, what they forbid leaves the queue first.
    const room = Math.max(DRAIN_BYTES_MIN, context.transport.outputRoom() * OUTPUT_ROOM_SHARE);
    let budget = Math.min(context.limits.outputHighMarkBytes, room);
    while (session.slot >= 0 && !session.isCongested && budget > 0) {
      const entry = queue.peek();
      if (entry === undefined || !mayDrain(context, session)) break;
      const left = queue.length;
      const sent = sendSome(context, session, queue, entry, room);
      if (sent < 0) break;
      budget -= sent;
      drained(context, session, left - queue.length, sent);
    }
    // The socket may take all of it, and no acknowledgement need follow: QoS 0 has none, and a client may wait for its window to fill.
    if (budget <= 0 && queue.peek() !== undefined) context.later(() => session.drain());
  }
  session.overflow?.refill();
  session.updateReady();
  const { durable } = session;
  if (durable !== null) {
    pull(context, session);
    if (durable.downgraded !== null && durable.isLive && session.isReady) dropDowngraded(context, session, durable);
  }
  if (session.retainedDelivery !== null) goOnWithRetained(context, session);
  if (session.replays !== null) goOnWithReplays(context, session);
  if (session.hasLatest) context.latest.onRoom(session);
  if (session.isReady) context.flow.throttle.releasePublishersOf(session);
}

/** @returns bytes sent, or -1 if the window is full or a large message has to wait. */
function sendSome(context: ShardContext, session: Session, queue: MessageQueue, entry: QueueEntry, bytesMax: number): number {
  const { run, qos } = entry.delivery;
  if (run.expiresAtMs > 0 && run.expiresAtMs <= context.nowMs) {
    dropFor(context, session, DROP.expired, entry.remaining);
    settleEntry(session, entry, entry.remaining);
    queue.take(entry.remaining, framesLength(run.bytes, entry.offset, entry.remaining));
    return 0;
  }
  const copies = copiesFor(context, session, entry.delivery);
  if (copies !== undefined) return sendCopies(context, session, queue, entry, copies, bytesMax);
  const outbound = qos > 0 ? session.openOutbound(context.limits) : null;
  const fitting = Math.ceil((bytesMax * run.count) / run.bytes.length);
  const wanted = Math.min(entry.remaining, fitting, BLOCK_FRAMES_MAX);
  const room = outbound === null ? wanted : outbound.room(wanted);
  if (room === 0) return -1;
  const count = countWithinLimits(context, session, entry, room);
  const length = count === 1 ? frameLength(run.bytes, entry.offset) : framesLength(run.bytes, entry.offset, count);
  if (!context.flow.largeDeliveries.hasRoom(session, run.bytes, entry.offset, length, count, run.version)) {
    context.flow.largeDeliveries.awaitRoom(session);
    return -1;
  }
  const { durable } = session;
  // QoS 2 of a session that outlives this process: nothing is sent before its ids are durable, nor what comes behind it. Also what no log has: the
  // next process would give its ids to other messages, and the client would take those for what it has.
  if (outbound !== null && durable !== null && (qos === 2 || durable.isHolding)) {
    const first = openIds(context, session, outbound, entry, count);
    const { log } = entry.delivery;
    holdPublishes(context, session, first, count);
    if (qos === 2 && log !== null && isShared(log.group)) takeShared(context, session, log.group, first, count);
    queue.take(count, length);
    return length;
  }
  const bytes = run.expiryOffset < 0 ? run.bytes : agedFrame(run, context.nowMs);
  // How long a packet is does not depend on its id: one that is too large takes none.
  if (session.transmit(entry.delivery, bytes, entry.offset, length, count, outbound === null ? 0 : outbound.nextPacketId)) {
    if (outbound === null) {
      context.observers.follows?.onSent(session, run.bytes, entry.offset, count, run.version, 0);
      settleEntry(session, entry, count);
    } else openIds(context, session, outbound, entry, count);
    context.counts[COUNT.messagesSent + qos] += count;
  } else {
    dropFor(context, session, DROP.tooLarge, count);
    settleEntry(session, entry, count);
  }
  queue.take(count, length);
  return length;
}

/** How many of the next `count` messages leave as one block. A message that is near a limit of the client is decided by itself. */
function countWithinLimits(context: ShardContext, session: Session, { delivery, offset }: QueueEntry, count: number): number {
  const { isMetered, packetBytesMax } = session;
  const { run, identifiers } = delivery;
  if (count === 1 || (!isMetered && packetBytesMax === ANY_PACKET_BYTES)) return count;
  let fitting = 0;
  let end = offset;
  for (; fitting < count; fitting += 1) {
    const length = frameLength(run.bytes, end);
    if (packetBoundOf(run.bytes, end, length, identifiers, packetBytesMax) > packetBytesMax) break;
    end += length;
  }
  return fitting > 0 && hasRate(context, session, fitting, end - offset) ? fitting : 1;
}

/** The next `count` messages of an entry need not be sent, or nobody will say that they came. */
function settleEntry(session: Session, { delivery, frame: first }: QueueEntry, count: number): void {
  const { log } = delivery;
  if (log === null) return;
  for (let i = first; i < first + count; i += 1) session.settle(log.group, log.sequences[i]);
}

/** Ids for the next `count` frames of an entry. @returns the first. */
function openIds(context: ShardContext, session: Session, outbound: Outbound, entry: QueueEntry, count: number): number {
  const { run, qos, log } = entry.delivery;
  assert(qos > 0, 'QoS 0 has no id');
  const first = outbound.open(count, qos as 1 | 2);
  if (outbound.inFlight === count) session.onFirstInFlight(context.nowMs);
  if (outbound.keepsMessages) outbound.keepRun(first, entry.delivery, entry.offset, count, entry.frame);
  else if (log !== null && isShared(log.group)) outbound.placeRun(first, log, count, entry.frame);
  if (session.durable !== null && session.retainedDelivery?.hasRun(run) === true) {
    session.durable.sentRetained ??= new SentRetained();
    session.durable.sentRetained.add(run.bytes, entry.offset, count, qos, outbound.inFlight);
  }
  context.observers.follows?.onSent(session, run.bytes, entry.offset, count, run.version, first);
  context.observers.slow?.onSent(session, first, count, run.receivedAtMs, context.nowMs, run);
  return first;
}

import { noteProgress, whenSaved } from '../../broker/topics/cursors/turn.js';
import { agedFrame } from '../../broker/topics/messages/stored-run.js';
import { dropFor } from '../../broker/topics/observe/drop-for.js';
import { AWAITS_PUBACK, AWAITS_PUBCOMP, AWAITS_PUBREC, type KeptMessage } from '../../broker/topics/sessions/outbound.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import { frameLength } from '../../wire/frame/frame.js';
import { packetBoundOf } from '../../wire/frame/packet-bound.js';
import { FIRST_BYTE } from './constants.js';
import type { MqttContext } from './context.js';
import { sendFrames } from './send-frames.js';
import type { MqttSession } from './session.js';

/** Sends kept messages for the first time. Those with consecutive packet ids that are adjacent in one delivery leave as one block. */
export function sendHeldPublishes(context: MqttContext, session: MqttSession, packetIds: readonly number[]): void {
  for (let at = 0, count = 1; at < packetIds.length; at += count, count = 1) {
    const first = packetIds[at];
    const kept = session.outbound?.keptOf(first) ?? null;
    if (kept === null) continue;
    if (isNearLimit(session, kept) || kept.delivery.run.expiryOffset >= 0 || isOverdrawn(session)) {
      sendOpened(context, session, first, kept);
      continue;
    }
    const { delivery, offset } = kept;
    const { bytes } = delivery.run;
    let end = offset + frameLength(bytes, offset);
    for (; at + count < packetIds.length && packetIds[at + count] === first + count; count += 1) {
      const next = session.outbound?.keptOf(first + count);
      if (next?.delivery !== delivery || next.offset !== end || isNearLimit(session, next)) break;
      end += frameLength(bytes, end);
    }
    sendFrames(context, session, delivery, bytes, offset, end - offset, count, first, 0);
    context.counts[COUNT.messagesSent + delivery.qos] += count;
  }
}

function isNearLimit({ packetBytesMax }: MqttSession, { delivery: { run, identifiers }, offset }: KeptMessage): boolean {
  return packetBoundOf(run.bytes, offset, frameLength(run.bytes, offset), identifiers, packetBytesMax) > packetBytesMax;
}

/** Whether more packet ids are open than the client's Receive Maximum allows (broker/topics/sessions/send-copies.ts). */
function isOverdrawn({ unsent, outbound, connection }: MqttSession): boolean {
  return unsent !== null || (outbound !== null && connection !== null && outbound.inFlight > connection.receiveMaximum);
}

/** Sends a message for the first time with the packet id that it has, as soon as the client's Receive Maximum allows (MQTT-3.3.4-9). */
export function sendOpened(context: MqttContext, session: MqttSession, packetId: number, message: KeptMessage): void {
  if (!isOverdrawn(session)) {
    sendKept(context, session, packetId, message, 0);
    return;
  }
  session.unsent ??= new Map();
  session.unsent.set(packetId, message);
  resendMore(context, session);
}

/** One message that is in flight, with the packet id it has. */
function sendKept(context: MqttContext, session: MqttSession, packetId: number, { delivery, offset }: KeptMessage, duplicate: 0 | 1): void {
  const { run } = delivery;
  // Delivery was started before the message expired, so it is completed (§3.3.2.3.3).
  const bytes = run.expiryOffset < 0 ? run.bytes : agedFrame(run, context.shard.nowMs);
  if (sendFrames(context, session, delivery, bytes, offset, frameLength(bytes, offset), 1, packetId, duplicate)) {
    if (duplicate === 0) context.counts[COUNT.messagesSent + delivery.qos] += 1;
    return;
  }
  session.outbound?.finish(packetId, 1, delivery.qos === 2 ? AWAITS_PUBREC : AWAITS_PUBACK);
  dropFor(context.shard, session, DROP.tooLarge, 1);
}

/**
 * After a reconnect, and only then: what was in flight goes out again, in its order, with the same packet ids and DUP (MQTT-4.4.0-1). The client may
 * have come back with a smaller Receive Maximum: then some of it waits for acknowledgements (MQTT-3.3.4-9), and what is new waits for all of it.
 */
export function resend(context: MqttContext, session: MqttSession): void {
  const { outbound, durable, connection } = session;
  if (outbound === null) return;
  const inFlight = new Map<number, number>();
  outbound.forEach((packetId, state, delivery) => {
    if (state === AWAITS_PUBCOMP || delivery !== null) inFlight.set(packetId, state);
  });
  if (durable === null || connection?.wasSavedAtEntry === true || [...inFlight.values()].every((state) => state === AWAITS_PUBACK)) {
    sendAgain(context, session, inFlight);
    return;
  }
  // The client was let in on a full disk. It must hear of no step of QoS 2 that a crash could take back, and new messages wait behind these.
  session.unsent = null;
  durable.beginHeldCommit();
  noteProgress(context.shard, session);
  whenSaved(context.shard, session, () => {
    durable.endHeldCommit();
    if (session.connection === connection) sendAgain(context, session, inFlight);
  });
}

/** @param inFlight the state of each packet id when the client came back. What the client has answered since is left out. */
function sendAgain(context: MqttContext, session: MqttSession, inFlight: ReadonlyMap<number, number>): void {
  const unsent = new Map<number, KeptMessage | null>();
  for (const [packetId, state] of inFlight) {
    if (session.outbound?.stateOf(packetId) !== state) continue;
    if (state === AWAITS_PUBCOMP) context.commands.ack(session.slot, FIRST_BYTE.pubrel, packetId);
    else unsent.set(packetId, null);
  }
  session.unsent = unsent;
  resendMore(context, session);
}

/** The client has acknowledged something, or is back. */
export function resendMore(context: MqttContext, session: MqttSession): void {
  const { unsent, outbound, connection } = session;
  if (unsent === null || outbound === null || connection === null) return;
  for (const [packetId, first] of unsent) {
    if (outbound.inFlight - unsent.size >= connection.receiveMaximum) return;
    unsent.delete(packetId);
    const message = outbound.keepsMessages ? outbound.keptOf(packetId) : first;
    // If it is too large for the client now it counts as delivered (MQTT-3.1.2-25).
    if (message !== null) sendKept(context, session, packetId, message, first === null ? 1 : 0);
  }
  session.unsent = null;
}

import { onDurablePubrel } from '../../broker/topics/cursors/received-ids.js';
import { holdRelease } from '../../broker/topics/cursors/turn.js';
import { dropFor } from '../../broker/topics/observe/drop-for.js';
import {
  AWAITS_PUBACK,
  AWAITS_PUBCOMP,
  AWAITS_PUBREC,
  FREE,
  nextPacketIdAfter,
  type Outbound,
} from '../../broker/topics/sessions/outbound.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import { protocolError } from '../../wire/frame/violation.js';
import { endConnection, refuseViolation } from './close.js';
import type { MqttConnection } from './connection.js';
import { FIRST_BYTE, REASON } from './constants.js';
import type { MqttContext } from './context.js';
import { encodeAck } from './encode.js';
import type { AckPacket } from './packets.js';
import { resendMore } from './resend.js';
import type { MqttSession } from './session.js';

/** MQTT 5 §2.2.1. */
const PACKET_IDS = 65_535;

/** A run of plain acknowledgements of one type, with packet ids that follow one another (MQTT 5 §4.3, §4.4). */
export function onAcks(context: MqttContext, connection: MqttConnection, firstByte: number, firstPacketId: number, count: number): void {
  const session = connection.session;
  if (session === null) return;
  switch (firstByte) {
    case FIRST_BYTE.puback:
      onFinished(context, connection, session, firstPacketId, count, AWAITS_PUBACK);
      break;
    case FIRST_BYTE.pubcomp:
      onFinished(context, connection, session, firstPacketId, count, AWAITS_PUBCOMP);
      break;
    case FIRST_BYTE.pubrec:
      forEachId(firstPacketId, count, (packetId) => onPubrec(context, connection, session, packetId));
      break;
    case FIRST_BYTE.pubrel:
      onPubrels(context, connection, session, firstPacketId, count);
      break;
    default:
      endConnection(context, connection, REASON.protocolError, 'unknown acknowledgement type');
  }
}

/** One acknowledgement with a reason code or properties. */
export function onLongAck(context: MqttContext, connection: MqttConnection, packet: AckPacket): void {
  const session = connection.session;
  if (session === null) return;
  switch (packet.type) {
    case 'puback':
      finishOne(context, connection, session, packet, AWAITS_PUBACK);
      break;
    case 'pubrec':
      if (packet.reasonCode >= REASON.unspecifiedError) finishOne(context, connection, session, packet, AWAITS_PUBREC);
      else onPubrec(context, connection, session, packet.packetId);
      break;
    case 'pubrel':
      onPubrels(context, connection, session, packet.packetId, 1);
      break;
    case 'pubcomp':
      onFinished(context, connection, session, packet.packetId, 1, AWAITS_PUBCOMP);
      break;
  }
}

/** A refusal too means that the client has had it: it is never sent again (MQTT-4.4.0-2). */
function finishOne(
  context: MqttContext,
  connection: MqttConnection,
  session: MqttSession,
  { packetId, reasonCode }: AckPacket,
  from: number,
): void {
  const finished = onFinished(context, connection, session, packetId, 1, from);
  if (reasonCode >= REASON.unspecifiedError) dropFor(context.shard, session, DROP.receiverRefused, finished);
}

/** @returns how many of them were under way. */
function onFinished(
  context: MqttContext,
  connection: MqttConnection,
  session: MqttSession,
  firstPacketId: number,
  count: number,
  from: number,
): number {
  const outbound = session.outbound;
  if (outbound === null) return 0;
  const finished = outbound.finish(firstPacketId, count, from);
  if (session.unsent !== null) {
    forgetUnsent(session, firstPacketId, count);
    resendMore(context, session);
  }
  if (finished > 0) {
    session.onDelivered(finished, context.shard.nowMs);
    context.shard.observers.follows?.onAcknowledged(session, firstPacketId, count);
    context.shard.observers.slow?.onAcknowledged(session, ((firstPacketId + count - 2) % PACKET_IDS) + 1, context.shard.nowMs);
    if (session.durable?.isProgressDirty) context.shard.cursors.lateProgress.add(session);
  }
  if (finished < count && isAnyInFlight(outbound, firstPacketId, count)) refuseKind(context, connection);
  else if (session.queue?.isEmpty === false || session.durable?.isLive === false || session.retainedDelivery !== null || session.hasLatest)
    session.drain();
  return finished;
}

function onPubrec(context: MqttContext, connection: MqttConnection, session: MqttSession, packetId: number): void {
  const outbound = session.outbound;
  if (connection.phase !== 'connected') return; // It was ended for the one before.
  if (outbound?.receive(packetId)) {
    session.onAcknowledged(1, context.shard.nowMs);
    forgetUnsent(session, packetId, 1);
    if (session.durable === null) context.commands.ack(connection.id, FIRST_BYTE.pubrel, packetId);
    else holdRelease(context.shard, session, packetId);
  } else if (outbound !== null && isAnyInFlight(outbound, packetId, 1)) refuseKind(context, connection);
  // An id we do not know: the client may only be behind. MQTT 5 lets us say so (§3.6.2.1).
  else if (connection.version === 5) sayUnknown(context, connection, FIRST_BYTE.pubrel, packetId);
  else context.commands.ack(connection.id, FIRST_BYTE.pubrel, packetId);
}

/**
 * PUBACK for QoS 2, PUBREC for QoS 1, PUBCOMP before PUBREC: nobody knows what the client has. The message stays in flight, and a session that outlives
 * the connection sends it again (§4.13.1, MQTT-4.4.0-1).
 */
function refuseKind(context: MqttContext, connection: MqttConnection): void {
  refuseViolation(context, connection, protocolError('the acknowledgement does not match the QoS of the message'));
}

/** PUBREL: the client knows that we have the message; its packet id is free again (MQTT-4.3.3-11). */
function onPubrels(context: MqttContext, connection: MqttConnection, session: MqttSession, firstPacketId: number, count: number): void {
  const { received, durable } = session;
  if (durable !== null) {
    forEachId(firstPacketId, count, (packetId) => onDurablePubrel(context.shard, session, durable, packetId));
    return;
  }
  if (connection.version !== 5) {
    if (received !== null) forEachId(firstPacketId, count, (packetId) => received.remove(packetId));
    context.commands.ackRange(connection.id, FIRST_BYTE.pubcomp, firstPacketId, count);
    return;
  }
  forEachId(firstPacketId, count, (packetId) => {
    if (received?.remove(packetId)) context.commands.ack(connection.id, FIRST_BYTE.pubcomp, packetId);
    else sayUnknown(context, connection, FIRST_BYTE.pubcomp, packetId);
  });
}

/** An earlier connection brought them. */
function forgetUnsent({ unsent }: MqttSession, firstPacketId: number, count: number): void {
  if (unsent !== null) forEachId(firstPacketId, count, (packetId) => unsent.delete(packetId));
}

function isAnyInFlight(outbound: Outbound, firstPacketId: number, count: number): boolean {
  let isAny = false;
  forEachId(firstPacketId, count, (packetId) => {
    if (outbound.stateOf(packetId) !== FREE) isAny = true;
  });
  return isAny;
}

function sayUnknown(context: MqttContext, connection: MqttConnection, firstByte: number, packetId: number): void {
  context.commands.sendCopy(connection.id, encodeAck(5, firstByte, packetId, REASON.packetIdentifierNotFound, null));
}

function forEachId(firstPacketId: number, count: number, visit: (packetId: number) => unknown): void {
  let packetId = firstPacketId;
  for (let i = 0; i < count; i += 1) {
    visit(packetId);
    packetId = nextPacketIdAfter(packetId);
  }
}

import { isTlsHandshake, READS_TOO_SLOWLY, TLS_ON_PLAIN_PORT } from '../../base/refusal-log.js';
import { CLOSE, FAULT } from '../../transport/ports.js';
import { ProtocolViolation } from '../../wire/frame/violation.js';
import { subscribeOfBridge } from './bridge-client.js';
import { endConnection, forgetConnection, logEnd, noteViolation, refuseConnect, refuseViolation } from './close.js';
import type { MqttConnection } from './connection.js';
import { REASON } from './constants.js';
import type { MqttContext } from './context.js';
import { decodePacket } from './decode.js';
import { connackVersionOf } from './decode-connect.js';
import { reasonForFault } from './errors.js';
import { CONNECT_BYTES_MAX } from './limits.js';
import { onLongAck } from './on-ack.js';
import { onAuth } from './on-auth.js';
import { onConnect } from './on-connect.js';
import { onDisconnect } from './on-disconnect.js';
import { onSubscribe, onUnsubscribe } from './on-subscribe.js';
import type { ClientPacket } from './packets.js';

const PINGRESP: Uint8Array = Uint8Array.of(0xd0, 0);

export function onPing(context: MqttContext, connection: MqttConnection): void {
  if (connection.phase === 'connected') context.commands.sendCopy(connection.id, PINGRESP);
  else if (connection.phase === 'waiting') endConnection(context, connection, REASON.protocolError, 'the first packet is not CONNECT');
  else onEarly(context, connection);
}

/** Other than AUTH and DISCONNECT a client says nothing before it is let in (MQTT-3.1.2-30). */
export function onEarly(context: MqttContext, connection: MqttConnection): void {
  if (connection.phase === 'authenticating')
    endConnection(context, connection, REASON.protocolError, 'a packet arrived before the login was complete');
}

/** A frame without a kind of its own: decoded by the grammar, then the session switch. */
export function onFrame(context: MqttContext, connection: MqttConnection, offset: number, length: number): void {
  if (connection.phase === 'closing' || connection.phase === 'claiming') return;
  let packet: ClientPacket;
  try {
    packet = decodePacket(context.transport.arena, offset, length, connection.version);
  } catch (error) {
    if (!(error instanceof ProtocolViolation)) throw error;
    if (connection.phase === 'waiting') refuseFirst(context, connection, offset, length, error);
    else refuseViolation(context, connection, error);
    return;
  }
  if (connection.phase === 'waiting') {
    if (packet.type === 'connect') onConnect(context, connection, packet, offset, length);
    else endConnection(context, connection, REASON.protocolError, 'the first packet is not CONNECT');
    return;
  }
  onPacket(context, connection, packet);
}

/** A first packet that is no proper CONNECT: answered in the form of its version, where it says one. */
function refuseFirst(context: MqttContext, connection: MqttConnection, offset: number, length: number, violation: ProtocolViolation): void {
  const { arena } = context.transport;
  if (isTlsHandshake((arena[offset] << 8) | arena[offset + 1])) logEnd(context, connection, 'mqtt.packet-refused', TLS_ON_PLAIN_PORT);
  const version = connackVersionOf(arena, offset, length);
  if (version === 0) {
    refuseViolation(context, connection, violation);
    return;
  }
  noteViolation(context, connection, violation.message);
  connection.version = version;
  refuseConnect(context, connection, violation.reasonCode, violation.message);
}

function onPacket(context: MqttContext, connection: MqttConnection, packet: ClientPacket): void {
  if (connection.phase === 'authenticating' && packet.type !== 'auth' && packet.type !== 'disconnect') {
    onEarly(context, connection);
    return;
  }
  switch (packet.type) {
    case 'connect':
      endConnection(context, connection, REASON.protocolError, 'a second CONNECT');
      break;
    case 'subscribe':
      onSubscribe(context, connection, connection.isBridge ? subscribeOfBridge(connection.version, packet) : packet);
      break;
    case 'unsubscribe':
      onUnsubscribe(context, connection, packet);
      break;
    case 'disconnect':
      onDisconnect(context, connection, packet);
      break;
    case 'puback':
    case 'pubrec':
    case 'pubrel':
    case 'pubcomp':
      onLongAck(context, connection, packet);
      break;
    case 'pingreq':
      onPing(context, connection);
      break;
    case 'auth':
      onAuth(context, connection, packet);
      break;
  }
}

/** Bytes that can not be a frame. */
export function onFault(context: MqttContext, connection: MqttConnection, fault: number, packetBytes: number): void {
  if (connection.phase === 'closing') return;
  const sentence = faultSentence(connection, fault, packetBytes);
  noteViolation(context, connection, sentence);
  endConnection(context, connection, reasonForFault(fault), sentence);
}

function faultSentence(connection: MqttConnection, fault: number, packetBytes: number): string {
  switch (fault) {
    case FAULT.tooLarge:
      return connection.phase === 'connected'
        ? `a packet of ${packetBytes} bytes exceeds mqtt.packet_bytes_max; send smaller messages, or raise that setting`
        : `a packet of ${packetBytes} bytes exceeds the ${CONNECT_BYTES_MAX} bytes that are allowed before login`;
    case FAULT.badTopicName:
      return 'the topic of a PUBLISH has a wildcard or is otherwise invalid';
    case FAULT.badPublish:
      return 'a PUBLISH has a malformed topic, invalid flags, packet identifier 0, or too few bytes';
    default:
      return 'the remaining length of a packet is malformed';
  }
}

export function onCongested(connection: MqttConnection): void {
  connection.session?.onCongested();
}

export function onRelieved(connection: MqttConnection): void {
  const session = connection.session;
  if (session === null) return;
  session.onRelieved();
  session.drain();
}

/** The connection is gone, whoever ended it. */
export function onClosed(context: MqttContext, connection: MqttConnection, cause: number): void {
  const identity = connection.session?.identity ?? null;
  if (cause === CLOSE.budget && identity !== null) {
    context.shard.observers.turnedAway.note('ended', identity, READS_TOO_SLOWLY, context.shard.nowMs);
    logEnd(context, connection, 'mqtt.connection-closed', READS_TOO_SLOWLY);
  }
  forgetConnection(
    context,
    connection,
    cause === CLOSE.budget ? 'output budget exceeded' : cause === CLOSE.byUs ? 'closed by us' : 'closed by peer',
  );
}

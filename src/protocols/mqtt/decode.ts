import { type Packet, type Parser, parser } from 'mqtt-packet';
import { checkFilter, fullFilter } from '../../broker/topics/names/topic-syntax.js';
import { PACKET, PROPERTY, type ProtocolVersion } from '../../wire/frame/constants.js';
import { malformed, protocolError } from '../../wire/frame/violation.js';
import { WireReader } from '../../wire/reader.js';
import { WireViolation } from '../../wire/violation.js';
import { FIRST_BYTE, REASON } from './constants.js';
import { decodeConnect } from './decode-connect.js';
import { decodeSubscribe, NO_LEVEL_LIMIT } from './decode-subscribe.js';
import { checkAuth, checkEnd, checkPacketId, checkUnsubscribe, readProperties, textOf } from './grammar.js';
import type { AckPacket, AuthPacket, ClientPacket, DisconnectPacket, UnsubscribePacket } from './packets.js';

/*
  From one complete frame to a packet, in two steps: our grammar checks every byte (grammar.ts, properties.ts), then mqtt-packet makes
  the values. What mqtt-packet would lose or let through, it never gets to see:

    a repeated property hides its first value  refused as a repetition
    0 and 1 become booleans, 2 becomes true   refused as out of range
    bytes may follow the last field           refused
    bad UTF-8 becomes U+FFFD                  refused
    binary fields are views of its input      copied

  Acknowledgements and DISCONNECT are read here without it: they are a number or two, and it refuses DISCONNECT codes that only a
  server may send, though a client that leaves has left. CONNECT and SUBSCRIBE have files of their own.
*/

/**
 * Decodes the frame at `offset`, which is `length` bytes long.
 * @param version of the connection; a CONNECT says its own.
 * @throws ProtocolViolation and nothing else, whatever the bytes are.
 */
export function decodePacket(bytes: Uint8Array, offset: number, length: number, version: ProtocolVersion): ClientPacket {
  const reader = new WireReader(bytes, offset, offset + length);
  try {
    return decodeFrame(reader, offset, version);
  } catch (error) {
    if (error instanceof WireViolation) throw malformed(error.message, { cause: error });
    throw error;
  }
}

function decodeFrame(reader: WireReader, offset: number, version: ProtocolVersion): ClientPacket {
  const firstByte = reader.readU8();
  const remaining = reader.readVarint();
  if (remaining !== reader.remaining) throw malformed('the remaining length does not match the frame');
  const type = firstByte >> 4;
  if (type !== PACKET.connect) checkFlags(type, firstByte & 0x0f, version);
  switch (type) {
    case PACKET.connect: {
      const packet = decodeConnect(reader);
      checkFlags(type, firstByte & 0x0f, packet.version);
      return packet;
    }
    case PACKET.puback:
      return decodeAck(reader, version, 'puback');
    case PACKET.pubrec:
      return decodeAck(reader, version, 'pubrec');
    case PACKET.pubrel:
      return decodeAck(reader, version, 'pubrel');
    case PACKET.pubcomp:
      return decodeAck(reader, version, 'pubcomp');
    case PACKET.subscribe:
      return decodeSubscribe(reader, version);
    case PACKET.unsubscribe:
      return decodeUnsubscribe(reader, offset, version);
    case PACKET.pingreq:
      checkEnd(reader);
      return { type: 'pingreq' };
    case PACKET.disconnect:
      return decodeDisconnect(reader, version);
    case PACKET.auth:
      return decodeAuth(reader, offset, version);
    case PACKET.reserved:
      throw malformed('the packet type is reserved');
    case PACKET.publish:
      throw protocolError('unexpected PUBLISH');
    default:
      throw protocolError('only a server may send this packet');
  }
}

/** The low half of the first byte (§2.1.3). MQTT 3.1 has only the QoS of PUBREL, SUBSCRIBE and UNSUBSCRIBE; the other bits are free. */
function checkFlags(type: number, flags: number, version: ProtocolVersion): void {
  if (type === PACKET.publish) return;
  const hasQos1 = type === PACKET.pubrel || type === PACKET.subscribe || type === PACKET.unsubscribe;
  const flagsWanted = hasQos1 ? 0x02 : 0x00;
  if (flags === flagsWanted || (version === 3 && (!hasQos1 || (flags & 0x06) === flagsWanted))) return;
  throw malformed('invalid reserved flags in the fixed header');
}

function decodeUnsubscribe(reader: WireReader, offset: number, version: ProtocolVersion): UnsubscribePacket {
  checkUnsubscribe(reader, version);
  const packet = parseFrame(copyFrame(reader, offset), version);
  if (packet.cmd !== 'unsubscribe') throw malformed('the packet decodes to an unexpected type');
  for (const filter of packet.unsubscriptions) {
    if (checkFilter(filter, NO_LEVEL_LIMIT) === 'malformed') throw malformed('a topic filter is malformed');
  }
  return { type: 'unsubscribe', packetId: packet.messageId ?? 0, filters: packet.unsubscriptions.map(fullFilter) };
}

function decodeAuth(reader: WireReader, offset: number, version: ProtocolVersion): AuthPacket {
  checkAuth(reader, version);
  const packet = parseFrame(copyFrame(reader, offset), version);
  if (packet.cmd !== 'auth') throw malformed('the packet decodes to an unexpected type');
  return {
    type: 'auth',
    reasonCode: packet.reasonCode,
    authenticationMethod: packet.properties?.authenticationMethod ?? '',
    authenticationData: copyOrNull(packet.properties?.authenticationData),
  };
}

/*
  PUBACK, PUBREC, PUBREL, PUBCOMP => packet_id:u16 [reason_code:u8 [properties]]          MQTT 5.0 §3.4 to §3.7; MQTT 3: the id alone
*/
function decodeAck(reader: WireReader, version: ProtocolVersion, type: AckPacket['type']): AckPacket {
  const packetId = checkPacketId(reader);
  let reasonCode: number = REASON.success;
  if (version === 5 && reader.remaining > 0) {
    reasonCode = reader.readU8();
    const isKnown = type === 'puback' || type === 'pubrec' ? RECEIPT_CODES.has(reasonCode) : RELEASE_CODES.has(reasonCode);
    if (!isKnown) throw protocolError('an acknowledgement has an invalid reason code'); // MQTT-3.4.2-1
    if (reader.remaining > 0) readProperties(reader, PACKET[type]);
  }
  checkEnd(reader);
  return { type, packetId, reasonCode };
}

const RECEIPT_CODES: ReadonlySet<number> = new Set<number>([
  REASON.success,
  REASON.noMatchingSubscribers,
  REASON.unspecifiedError,
  REASON.implementationSpecificError,
  REASON.notAuthorized,
  REASON.topicNameInvalid,
  REASON.packetIdentifierInUse,
  REASON.quotaExceeded,
  REASON.payloadFormatInvalid,
]);
const RELEASE_CODES: ReadonlySet<number> = new Set<number>([REASON.success, REASON.packetIdentifierNotFound]);

/*
  DISCONNECT => [reason_code:u8 [properties]]                                             MQTT 5.0 §3.14; MQTT 3: nothing
*/
function decodeDisconnect(reader: WireReader, version: ProtocolVersion): DisconnectPacket {
  let reasonCode: number = REASON.success;
  let sessionExpirySeconds = -1;
  let reasonString: string | null = null;
  if (version === 5 && reader.remaining > 0) {
    reasonCode = reader.readU8();
    if (reader.remaining > 0) {
      const properties = readProperties(reader, PACKET.disconnect);
      sessionExpirySeconds = properties.numberOf(PROPERTY.sessionExpiryInterval, -1);
      reasonString = textOf(reader.bytes, properties, PROPERTY.reasonString);
    }
  }
  checkEnd(reader);
  return { type: 'disconnect', reasonCode, sessionExpirySeconds, reasonString };
}

/** A copy that mqtt-packet may keep views of, its first byte without the DUP of MQTT 3.1, which mqtt-packet refuses. */
function copyFrame(reader: WireReader, offset: number): Buffer {
  const frame = Buffer.from(reader.bytes.subarray(offset, reader.end));
  const type = frame[0] >> 4;
  if (type === PACKET.unsubscribe) frame[0] = (type << 4) | (FIRST_BYTE.pubrel & 0x0f);
  return frame;
}

/** Creating a parser costs more than parsing a packet, so each version keeps one until it refuses a frame. */
const parsers = new Map<ProtocolVersion, Parser>();
const parsed: Packet[] = [];

/** Parses one frame with mqtt-packet. If it refuses what our grammar accepts, the client is refused. */
function parseFrame(frame: Buffer, version: ProtocolVersion): Packet {
  const bytesLeft = (parsers.get(version) ?? addParser(version)).parse(frame);
  const packets = parsed.splice(0);
  if (packets.length === 1 && bytesLeft === 0 && parsers.has(version)) return packets[0];
  parsers.delete(version);
  throw malformed('the packet is malformed');
}

function addParser(version: ProtocolVersion): Parser {
  const added = parser({ protocolVersion: version });
  added.on('packet', (packet) => parsed.push(packet));
  added.on('error', () => parsers.delete(version));
  parsers.set(version, added);
  return added;
}

/** A copy in memory of its own, where `Buffer` slices would keep a whole frame alive. */
function copyOrNull(bytes: Buffer | undefined): Uint8Array | null {
  return bytes === undefined ? null : new Uint8Array(bytes);
}

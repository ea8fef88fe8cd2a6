import { PACKET, PROPERTY, type ProtocolVersion } from '../../wire/frame/constants.js';
import { textOfRange } from '../../wire/frame/frame.js';
import { PropertyScan } from '../../wire/frame/properties.js';
import { malformed, protocolError } from '../../wire/frame/violation.js';
import type { WireReader } from '../../wire/reader.js';
import { scanUtf8, TEXT_HAS_NUL, TEXT_MALFORMED } from '../../wire/utf8.js';
import { REASON } from './constants.js';

/*
  The strict grammar of everything a client may send but CONNECT, SUBSCRIBE and PUBLISH. Each function walks the body of one packet from the
  reader's position to its end and throws ProtocolViolation (or the reader's WireViolation) at the first fault. What passes here,
  mqtt-packet may turn into values: it does not check UTF-8, duplicates, ranges or what follows the last field.

  string => length:u16 utf8{length}     binary => length:u16 byte{length}     properties: see properties.ts
*/

/*
  UNSUBSCRIBE => packet_id:u16 [properties] {filter:string}+                             MQTT 5.0 §3.10
*/
export function checkUnsubscribe(reader: WireReader, version: ProtocolVersion): void {
  checkPacketId(reader);
  if (version === 5) readProperties(reader, PACKET.unsubscribe);
  if (reader.remaining === 0) throw protocolError('UNSUBSCRIBE has no topic filter'); // MQTT-3.10.3-2
  while (reader.remaining > 0) skipName(reader);
}

/*
  AUTH => reason_code:u8 properties                                                      MQTT 5.0 §3.15

  The short form without reason code means success, which is not a client's to say; and no AUTH goes without a method.
*/
export function checkAuth(reader: WireReader, version: ProtocolVersion): void {
  if (version !== 5) throw malformed('AUTH is reserved before MQTT 5');
  if (reader.remaining === 0) throw protocolError('there is no authentication method');
  const reasonCode = reader.readU8();
  if (reasonCode !== REASON.continueAuthentication && reasonCode !== REASON.reauthenticate) {
    throw protocolError('AUTH has a reason code that a client may not send'); // MQTT-3.15.2-1
  }
  if (reader.remaining === 0) throw protocolError('there is no authentication method');
  const properties = readProperties(reader, PACKET.auth);
  if (!properties.has(PROPERTY.authenticationMethod)) throw protocolError('there is no authentication method'); // §3.15.2.2.2
  checkEnd(reader);
}

/** Reads a packet identifier and returns it: never 0 (§2.2.1). */
export function checkPacketId(reader: WireReader): number {
  const packetId = reader.readU16();
  if (packetId === 0) throw protocolError('the packet identifier is 0');
  return packetId;
}

const lastProperties = new PropertyScan();

/** The result is valid until the next call. */
export function readProperties(reader: WireReader, place: number): PropertyScan {
  lastProperties.read(reader, place);
  return lastProperties;
}

export function textOf(bytes: Uint8Array, properties: PropertyScan, identifier: number): string | null {
  const at = properties.offsetOf(identifier);
  return at < 0 ? null : textOfRange(bytes, at, at + properties.lengthOf(identifier));
}

export function checkEnd(reader: WireReader): void {
  if (reader.remaining !== 0) throw malformed('bytes follow the last field');
}

/** A topic, filter or user name: UTF-8 without U+0000 and other control characters. @returns the offset of its text. */
export function skipName(reader: WireReader): number {
  const length = reader.readU16();
  const at = reader.skip(length);
  const found = scanUtf8(reader.bytes, at, at + length);
  if (found === TEXT_MALFORMED || (found & TEXT_HAS_NUL) !== 0) throw malformed('a name is not UTF-8 text'); // MQTT-1.5.4-1, -2
  if (found !== 0) throw malformed('a name has a control character'); // §1.5.4 leaves it to us.
  return at;
}

import { checkFilter, fullFilter } from '../../broker/topics/names/topic-syntax.js';
import { PACKET, PROPERTY, type ProtocolVersion } from '../../wire/frame/constants.js';
import { textOfRange } from '../../wire/frame/frame.js';
import { malformed, protocolError } from '../../wire/frame/violation.js';
import type { WireReader } from '../../wire/reader.js';
import { checkPacketId, readProperties, skipName } from './grammar.js';
import type { SubscribePacket, SubscriptionFields } from './packets.js';

/** The settings limit the levels of a filter later, with an answer for each filter. */
export const NO_LEVEL_LIMIT: number = Number.MAX_SAFE_INTEGER;

/*
  SUBSCRIBE => packet_id:u16 [properties] {filter:string options:u8}+                    MQTT 5.0 §3.8

  options: 0 0 | retain_handling (2 bits) | retain_as_published | no_local | qos (2 bits); MQTT 3: QoS alone

  Devices subscribe at each connection, so one pass checks the packet and takes its values, as for CONNECT.
*/
export function decodeSubscribe(reader: WireReader, version: ProtocolVersion): SubscribePacket {
  const packetId = checkPacketId(reader);
  const identifier = version === 5 ? readProperties(reader, PACKET.subscribe).numberOf(PROPERTY.subscriptionIdentifier, 0) : 0;
  if (reader.remaining === 0) throw protocolError('SUBSCRIBE has no topic filter'); // MQTT-3.8.3-2
  const subscriptions: SubscriptionFields[] = [];
  while (reader.remaining > 0) subscriptions.push(readSubscription(reader, version));
  return { type: 'subscribe', packetId, identifier, subscriptions };
}

function readSubscription(reader: WireReader, version: ProtocolVersion): SubscriptionFields {
  const at = skipName(reader);
  const filter = textOfRange(reader.bytes, at, reader.position);
  const options = reader.readU8();
  if ((options & (version === 5 ? 0xc0 : 0xfc)) !== 0) throw malformed('reserved subscription options are set'); // MQTT-3.8.3-5
  const qos = options & 0x03;
  const retainHandling = options >> 4;
  const noLocal = (options & 0x04) !== 0;
  if (!isAtMostTwo(qos)) throw protocolError('a subscription asks for QoS 3');
  if (!isAtMostTwo(retainHandling)) throw protocolError('retain handling is 3');
  const check = checkFilter(filter, NO_LEVEL_LIMIT);
  if (check === 'malformed') throw malformed('a topic filter is malformed');
  if (check === 'shared' && noLocal) throw protocolError('No Local is not allowed on a shared subscription'); // MQTT-3.8.3-4
  return { filter: fullFilter(filter), qos, noLocal, retainAsPublished: (options & 0x08) !== 0, retainHandling };
}

function isAtMostTwo(bits: number): bits is 0 | 1 | 2 {
  return bits <= 2;
}

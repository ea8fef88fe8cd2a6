import { parseShared } from '../../broker/topics/names/topic-syntax.js';
import type { ProtocolVersion } from '../../wire/frame/constants.js';
import type { SubscribePacket } from './packets.js';

/**
 * What a bridge of MQTT 3 subscribes to. It cannot ask for it in words that MQTT 3 does not have, so it says by the level of its CONNECT that it is one, and
 * gets what Mosquitto gives to such: nothing that it published itself, which would go in a circle, and RETAIN as it was published, so that what is retained here is
 * so there. With MQTT 5 it has the words.
 */
export function subscribeOfBridge(version: ProtocolVersion, packet: SubscribePacket): SubscribePacket {
  if (version === 5) return packet;
  const subscriptions = packet.subscriptions.map((fields) => {
    return { ...fields, noLocal: parseShared(fields.filter) === null, retainAsPublished: true }; // MQTT-3.8.3-4: no shared subscription has No Local.
  });
  return { ...packet, subscriptions };
}

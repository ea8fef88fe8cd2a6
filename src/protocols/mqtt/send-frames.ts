import type { Delivery } from '../../broker/topics/messages/stored-run.js';
import type { MqttContext } from './context.js';
import type { MqttSession } from './session.js';
import { shapeOf } from './shapes.js';
import { encodeSpecial } from './special.js';

/**
 * Sends `count` frames of a delivery, in `bytes` from `offset` on, with packet ids from `firstPacketId` on; 0 for QoS 0.
 * @returns false if the one packet is larger than the client takes (MQTT-3.1.2-24).
 */
export function sendFrames(
  { commands }: MqttContext,
  session: MqttSession,
  { run, qos, retain, identifiers }: Delivery,
  bytes: Uint8Array,
  offset: number,
  length: number,
  count: number,
  firstPacketId: number,
  duplicate: 0 | 1,
): boolean {
  if (session.isSpecial) {
    const packet = encodeSpecial(session, bytes, offset, length, run.version, qos, retain, duplicate, firstPacketId, identifiers);
    if (packet !== null) commands.sendCopy(session.slot, packet);
    return packet !== null;
  }
  const shape = shapeOf(session.version, qos, retain, duplicate);
  const block = commands.buildBlockCopy(bytes, offset, length, count, run.version, shape, session.version === 5 ? identifiers : null);
  commands.sendBlock(session.slot, block, firstPacketId);
  return true;
}

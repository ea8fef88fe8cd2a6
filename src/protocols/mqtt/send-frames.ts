import { type Delivery, secondsLeft } from '../../broker/topics/messages/stored-run.js';
import { nextPacketIdAfter } from '../../broker/topics/sessions/outbound.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import { frameLength, payloadBytesOf } from '../../wire/frame/frame.js';
import { findLargeFrame } from '../../wire/frame/large-frames.js';
import { packetBoundOf } from '../../wire/frame/packet-bound.js';
import type { MqttContext } from './context.js';
import type { MqttSession } from './session.js';
import { shapeOf } from './shapes.js';
import { sendSingly, wantsAlias } from './single-packet.js';

/**
 * Sends `count` frames of a delivery, in `bytes` from `offset` on, with packet ids from `firstPacketId` on; 0 for QoS 0.
 * Several frames must be well within the client's Maximum Packet Size (`packetBoundOf`).
 * @returns false if the one packet is larger than the client takes (MQTT-3.1.2-24).
 */
export function sendFrames(
  context: MqttContext,
  session: MqttSession,
  { run, qos, retain, identifiers }: Delivery,
  bytes: Uint8Array,
  offset: number,
  length: number,
  count: number,
  firstPacketId: number,
  duplicate: 0 | 1,
): boolean {
  const { commands } = context;
  const shape = shapeOf(session.version, qos, retain, duplicate);
  const { packetBytesMax } = session;
  const isNearLimit = count === 1 && packetBoundOf(bytes, offset, length, identifiers, packetBytesMax) > packetBytesMax;
  if (isNearLimit || (count === 1 && wantsAlias(session, bytes, offset, length)) || findLargeFrame(bytes, offset, length, count) >= 0) {
    const expirySeconds = run.expiryOffset < 0 ? 0 : secondsLeft(run, context.shard.nowMs);
    let packetId = firstPacketId;
    for (let at = offset; at < offset + length; at += frameLength(bytes, at)) {
      if (!sendSingly(context, session, bytes, at, run.version, shape, packetId, identifiers, expirySeconds)) return false;
      packetId = nextPacketIdAfter(packetId);
    }
    return true;
  }
  const block = commands.buildBlockCopy(bytes, offset, length, count, run.version, shape, session.version === 5 ? identifiers : null);
  commands.sendBlock(session.slot, block, firstPacketId);
  context.counts[COUNT.payloadBytesSent] += payloadBytesOf(bytes, offset, length, count, run.version);
  return true;
}

import { COUNT } from '../../telemetry/metrics/slots.js';
import type { BlockShape } from '../../transport/ports.js';
import { buildPublish, type PublishFields } from '../../wire/frame/build-frame.js';
import { PROPERTY } from '../../wire/frame/constants.js';
import { behindTopicOf, frameLength, topicOfFrame, topicOffsetOf } from '../../wire/frame/frame.js';
import { writeExpiry } from '../../wire/frame/frame-expiry.js';
import { decodePublishProperties, PublishView } from '../../wire/frame/frame-view.js';
import { LARGE_BYTES } from '../../wire/frame/large-frames.js';
import type { MqttContext } from './context.js';
import type { MqttSession } from './session.js';

const view = new PublishView();
const NO_TOPIC: Uint8Array = new Uint8Array(0);

/** An alias is used only if the topic is at least this share of the packet. */
const ALIASED_SHARE_MIN = 1 / 8;

/*
  The few packets that are made one by one: one that is near its client's Maximum Packet Size, one with a topic alias, and a large one,
  which is a head for each client and a payload that they share.
*/

/** Whether an alias is worth a packet of its own. Ask only about a message that would have a block to itself. */
export function wantsAlias({ connection }: MqttSession, bytes: Uint8Array, offset: number, length: number): boolean {
  const aliases = connection?.outboundAliases ?? null;
  if (aliases === null || behindTopicOf(bytes, offset) - topicOffsetOf(bytes, offset) < length * ALIASED_SHARE_MIN) return false;
  return aliases.nextAlias > 0 || aliases.aliasOf(topicOfFrame(bytes, offset)) > 0;
}

/**
 * Sends one stored or passing PUBLISH as this client gets it.
 * @param bytes if the frame is large, an array that is never used for other messages.
 * @param expirySeconds replaces the frame's Message Expiry Interval, unless it is 0.
 * @returns false if it is larger than the client takes: the message counts as delivered (MQTT-3.1.2-25).
 */
export function sendSingly(
  context: MqttContext,
  session: MqttSession,
  bytes: Uint8Array,
  offset: number,
  version: 4 | 5,
  shape: BlockShape,
  packetId: number,
  identifiers: Uint8Array | null,
  expirySeconds: number,
): boolean {
  const length = frameLength(bytes, offset);
  decodePublishProperties(bytes, offset, length, version, view);
  const connection = session.connection;
  const topic = bytes.subarray(view.topicOffset, view.topicOffset + view.topicLength);
  const aliases = connection === null ? null : connection.outboundAliases;
  const name = aliases === null ? '' : Buffer.from(topic.buffer, topic.byteOffset, topic.length).toString();
  const known = aliases === null ? 0 : aliases.aliasOf(name);
  const alias = aliases === null || known > 0 ? known : aliases.nextAlias;
  const isLarge = length >= LARGE_BYTES && view.payloadLength > 0;
  const payload = isLarge
    ? context.shard.flow.largeDeliveries.payloadOf(bytes, offset, version)
    : bytes.subarray(view.payloadOffset, offset + length);
  const fields: PublishFields = {
    version: shape.version,
    topic: known > 0 ? NO_TOPIC : topic,
    qos: shape.qos,
    isRetained: shape.retain === 1,
    isDuplicate: shape.duplicate === 1,
    packetId,
    properties: joinProperties(identifiers, alias, ownProperties(bytes, expirySeconds)),
    payload,
  };
  const packet = buildPublish(fields, isLarge);
  if (frameLength(packet, 0) > session.packetBytesMax) return false;
  // The client learns the alias from this packet, so it is given only now that the packet goes out.
  if (aliases !== null && known === 0 && alias > 0) aliases.assign(name);
  context.counts[COUNT.payloadBytesSent] += payload.length;
  if (isLarge) context.commands.sendLarge(session.slot, packet, payload);
  else context.commands.sendCopy(session.slot, packet);
  return true;
}

/** The publisher's properties but for its topic alias, which is between it and us (MQTT-3.3.2-7). */
function ownProperties(bytes: Uint8Array, expirySeconds: number): Uint8Array {
  let all = bytes.subarray(view.propertiesOffset, view.propertiesOffset + view.propertiesLength);
  if (expirySeconds > 0 && view.expiryOffset >= 0 && expirySeconds !== view.expirySeconds) {
    all = new Uint8Array(all);
    writeExpiry(all, view.expiryOffset - view.propertiesOffset, expirySeconds);
  }
  if (view.aliasOffset < 0) return all;
  const at = view.aliasOffset - view.propertiesOffset;
  return Buffer.concat([all.subarray(0, at), all.subarray(at + 3)]);
}

function joinProperties(identifiers: Uint8Array | null, alias: number, own: Uint8Array): Uint8Array {
  if (identifiers === null && alias === 0) return own;
  const parts: Uint8Array[] = [];
  if (alias > 0) parts.push(Uint8Array.of(PROPERTY.topicAlias, alias >>> 8, alias & 0xff));
  if (identifiers !== null) parts.push(identifiers);
  parts.push(own);
  return Buffer.concat(parts);
}

import type { TopicMessage } from '../../topics/messages/ports.js';
import { topicMessageOf } from '../../topics/messages/topic-message.js';

/*
  A topic message that waits in the backlog of a log group:

    MQTT version u8 | received u48 (milliseconds since the epoch) | length u16, tenant | the PUBLISH frame
*/
const TENANT_AT = 9;

export function encodeDeferred(tenant: string, frame: Uint8Array, version: 4 | 5, receivedAtMs: number): Uint8Array {
  const frameAt = TENANT_AT + Buffer.byteLength(tenant);
  const bytes = Buffer.allocUnsafe(frameAt + frame.length);
  bytes[0] = version;
  bytes.writeUIntBE(Math.floor(receivedAtMs), 1, 6);
  bytes.writeUInt16BE(bytes.write(tenant, TENANT_AT, frameAt - TENANT_AT), TENANT_AT - 2);
  bytes.set(frame, frameAt);
  return bytes;
}

export function decodeDeferred(stored: Uint8Array): TopicMessage {
  const bytes = Buffer.from(stored.buffer, stored.byteOffset, stored.length);
  const frameAt = TENANT_AT + bytes.readUInt16BE(TENANT_AT - 2);
  return topicMessageOf(
    bytes.toString('utf8', TENANT_AT, frameAt),
    null,
    bytes.subarray(frameAt),
    bytes[0] === 4 ? 4 : 5,
    bytes.readUIntBE(1, 6),
  );
}

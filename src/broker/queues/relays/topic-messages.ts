import type { TopicMessage } from '../../topics/messages/ports.js';
import { topicMessageOf } from '../../topics/messages/topic-message.js';

/*
  A topic message that waits in the backlog of a log group:

    MQTT version u8 | received u48 (milliseconds since the epoch) | length u16, tenant | the PUBLISH frame

  If the version has the bit HAS_TENANT, the tenant's number u32 follows the frame (format 22).
*/
const TENANT_AT = 9;
const HAS_TENANT = 0x80;
const NUMBER_BYTES = 4;

export function encodeDeferred(tenant: string, tenantNumber: number, frame: Uint8Array, version: 4 | 5, receivedAtMs: number): Uint8Array {
  const frameAt = TENANT_AT + Buffer.byteLength(tenant);
  const bytes = Buffer.allocUnsafe(frameAt + frame.length + (tenantNumber === 0 ? 0 : NUMBER_BYTES));
  bytes[0] = tenantNumber === 0 ? version : version | HAS_TENANT;
  bytes.writeUIntBE(Math.floor(receivedAtMs), 1, 6);
  bytes.writeUInt16BE(bytes.write(tenant, TENANT_AT, frameAt - TENANT_AT), TENANT_AT - 2);
  bytes.set(frame, frameAt);
  if (tenantNumber !== 0) bytes.writeUInt32BE(tenantNumber, frameAt + frame.length);
  return bytes;
}

export function decodeDeferred(stored: Uint8Array): { readonly message: TopicMessage; readonly tenantNumber: number } {
  const bytes = Buffer.from(stored.buffer, stored.byteOffset, stored.length);
  const hasTenant = (bytes[0] & HAS_TENANT) !== 0;
  const frameAt = TENANT_AT + bytes.readUInt16BE(TENANT_AT - 2);
  const frameEnd = bytes.length - (hasTenant ? NUMBER_BYTES : 0);
  const tenant = bytes.toString('utf8', TENANT_AT, frameAt);
  const version = (bytes[0] & ~HAS_TENANT) === 4 ? 4 : 5;
  const message = topicMessageOf(tenant, null, bytes.subarray(frameAt, frameEnd), version, bytes.readUIntBE(1, 6));
  return { message, tenantNumber: hasTenant ? bytes.readUInt32BE(frameEnd) : 0 };
}

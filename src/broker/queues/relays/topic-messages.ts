import { PROPERTY } from '../../../wire/frame/constants.js';
import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import { HEADERS_MAX } from '../../topics/messages/header-scan.js';
import type { Header } from '../../streams/records/ports.js';
import { forEachUserProperty } from '../../topics/messages/record-headers.js';
import type { TopicMessage } from './ports.js';

/*
  A topic message that waits in the backlog of a log group:

    MQTT version u8 | received u48 (milliseconds since the epoch) | length u16, tenant | the PUBLISH frame
*/
const TENANT_AT = 9;

const view = new PublishView();

/** Reads a PUBLISH frame that the broker has accepted. @param topic saves decoding it again. */
export function topicMessageOf(
  tenant: string,
  topic: string | null,
  bytes: Uint8Array,
  version: 4 | 5,
  receivedAtMs: number,
): TopicMessage {
  decodePublishProperties(bytes, 0, bytes.length, version, view);
  const { properties, propertiesOffset, propertiesLength } = view;
  const textAt = (at: number, length: number): string => Buffer.from(bytes.buffer, bytes.byteOffset + at, length).toString();
  const fieldValue = (property: number): Uint8Array | null => {
    const at = propertiesLength === 0 ? -1 : properties.offsetOf(property);
    return at < 0 ? null : bytes.subarray(at, at + properties.lengthOf(property));
  };
  const userHeaders: Header[] = [];
  forEachUserProperty(bytes, propertiesOffset, propertiesOffset + propertiesLength, (_, nameAt, nameLength, at, length) => {
    if (userHeaders.length < HEADERS_MAX) userHeaders.push([textAt(nameAt, nameLength), bytes.subarray(at, at + length)]);
  });
  return {
    tenant,
    topic: topic ?? textAt(view.topicOffset, view.topicLength),
    payload: bytes.subarray(view.payloadOffset),
    qos: view.qos,
    expiresAtMs: view.expirySeconds < 0 ? 0 : receivedAtMs + view.expirySeconds * 1000,
    contentType: fieldValue(PROPERTY.contentType),
    responseTopic: fieldValue(PROPERTY.responseTopic),
    correlationData: fieldValue(PROPERTY.correlationData),
    userHeaders,
  };
}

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

import { PROPERTY } from '../../../wire/frame/constants.js';
import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import { HEADERS_MAX } from './header-scan.js';
import type { Header, TopicMessage } from './ports.js';
import { forEachUserProperty } from './record-headers.js';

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

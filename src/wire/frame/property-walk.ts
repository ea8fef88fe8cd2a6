import { PROPERTY } from './constants.js';
import { behindTopicOf, qosOf } from './frame.js';

/* Steps through the properties of an MQTT 5 PUBLISH that was checked or built by the broker, and has no Subscription Identifier. */

/** Finds the Property Length of the frame at `offset`. */
export function propertiesLengthAt(bytes: Uint8Array, offset: number): number {
  return behindTopicOf(bytes, offset) + (qosOf(bytes[offset]) > 0 ? 2 : 0);
}

export function firstPropertyAt(bytes: Uint8Array, lengthAt: number): number {
  let at = lengthAt;
  while (bytes[at] >= 0x80) at += 1;
  return at + 1;
}

/** Finds the end of all properties, where the payload begins. */
export function behindProperties(bytes: Uint8Array, lengthAt: number): number {
  let at = lengthAt;
  let length = bytes[at] & 0x7f;
  for (let shift = 7; bytes[at] >= 0x80; shift += 7) {
    at += 1;
    length |= (bytes[at] & 0x7f) << shift;
  }
  return at + 1 + length;
}

/** Finds the end of the property whose identifier is at `at`. */
export function behindProperty(bytes: Uint8Array, at: number): number {
  const identifier = bytes[at];
  if (identifier === PROPERTY.payloadFormatIndicator) return at + 2;
  if (identifier === PROPERTY.topicAlias) return at + 3;
  if (identifier === PROPERTY.messageExpiryInterval) return at + 5;
  const end = behindField(bytes, at + 1);
  return identifier === PROPERTY.userProperty ? behindField(bytes, end) : end;
}

function behindField(bytes: Uint8Array, at: number): number {
  return at + 2 + ((bytes[at] << 8) | bytes[at + 1]);
}

import { PROPERTY } from './constants.js';
import { behindProperties, behindProperty, firstPropertyAt, propertiesLengthAt } from './property-walk.js';

/* The Message Expiry Interval of MQTT 5 PUBLISH frames that were checked or built by the broker, and have no Subscription Identifier. */

/** Returns where the four bytes of the interval are in `bytes`, or -1 if the frame at `offset` has none. */
export function expiryOffsetOf(bytes: Uint8Array, offset: number): number {
  return propertyOffsetOf(bytes, offset, PROPERTY.messageExpiryInterval);
}

export function hasTopicAlias(bytes: Uint8Array, offset: number): boolean {
  return propertyOffsetOf(bytes, offset, PROPERTY.topicAlias) >= 0;
}

function propertyOffsetOf(bytes: Uint8Array, offset: number, wanted: number): number {
  const lengthAt = propertiesLengthAt(bytes, offset);
  const end = behindProperties(bytes, lengthAt);
  for (let at = firstPropertyAt(bytes, lengthAt); at < end; at = behindProperty(bytes, at)) if (bytes[at] === wanted) return at + 1;
  return -1;
}

/** Reads the interval in seconds at a result of `expiryOffsetOf`. Returns -1 if there is none. */
export function readExpiry(bytes: Uint8Array, at: number): number {
  return at < 0 ? -1 : ((bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3]) >>> 0;
}

export function writeExpiry(bytes: Uint8Array, at: number, seconds: number): void {
  bytes[at] = seconds >>> 24;
  bytes[at + 1] = seconds >>> 16;
  bytes[at + 2] = seconds >>> 8;
  bytes[at + 3] = seconds;
}

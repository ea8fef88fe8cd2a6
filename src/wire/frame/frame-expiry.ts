import { PROPERTY } from './constants.js';
import { behindTopicOf } from './frame.js';

/* The Message Expiry Interval of MQTT 5 PUBLISH frames that were checked or built by the broker, and have no Subscription Identifier. */

/** Returns where the four bytes of the interval are in `bytes`, or -1 if the frame at `offset` has none. */
export function expiryOffsetOf(bytes: Uint8Array, offset: number): number {
  return propertyOffsetOf(bytes, offset, PROPERTY.messageExpiryInterval);
}

export function hasTopicAlias(bytes: Uint8Array, offset: number): boolean {
  return propertyOffsetOf(bytes, offset, PROPERTY.topicAlias) >= 0;
}

function propertyOffsetOf(bytes: Uint8Array, offset: number, wanted: number): number {
  let at = behindTopicOf(bytes, offset) + (((bytes[offset] >> 1) & 3) > 0 ? 2 : 0);
  let length = bytes[at] & 0x7f;
  for (let shift = 7; bytes[at] >= 0x80; shift += 7) {
    at += 1;
    length |= (bytes[at] & 0x7f) << shift;
  }
  at += 1;
  for (const end = at + length; at < end; ) {
    const identifier = bytes[at];
    at += 1;
    if (identifier === wanted) return at;
    if (identifier === PROPERTY.payloadFormatIndicator) at += 1;
    else if (identifier === PROPERTY.messageExpiryInterval) at += 4;
    else if (identifier === PROPERTY.topicAlias) at += 2;
    else if (identifier === PROPERTY.userProperty) at = fieldEnd(bytes, fieldEnd(bytes, at));
    else at = fieldEnd(bytes, at);
  }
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

function fieldEnd(bytes: Uint8Array, at: number): number {
  return at + 2 + ((bytes[at] << 8) | bytes[at + 1]);
}

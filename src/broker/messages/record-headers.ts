import { assert } from '../../base/assert.js';
import { PROPERTY } from '../../wire/frame/constants.js';
import type { PublishView } from '../../wire/frame/frame-view.js';
import { CHECKSUM_DIGITS, fingerprintOf, isDeliveryHeader, writeChecksum } from './delivery-headers.js';
import { HEADER } from './header-names.js';

/*
  Headers are encoded as in a Kafka record: count, then name length, name, value length, value; numbers are zig-zag varints, so that lengths
  count twice. header-names.ts has the names and their meanings.
*/

export const USER_PREFIX = 'mq:user:';
const USER_PREFIX_BYTES: Uint8Array = new TextEncoder().encode(USER_PREFIX);
const RESERVED = /^(?:mqtt:|amqp:|rmq:|mq:|content-type$)/;
/** The longest packet has 53 million user properties: 5 bytes each. */
const COUNT_BYTES_MAX = 4;
const WROTE_NAME: Uint8Array = Buffer.from(HEADER.wrote);
const ORDER_NAME: Uint8Array = Buffer.from(HEADER.order);
/** Length of the name, the name, length of the value (one byte: it has few digits). */
const ORDER_HEAD_BYTES: number = 1 + ORDER_NAME.length + 1;
/** A safe integer with its sign. */
const ORDER_BYTES_MAX = 17;
const MINUS = 0x2d;
const ZERO = 0x30;
const START_BYTES = 1024;

/** The first letters of names that are not a client's; most user properties begin with others, or are told apart by the text. */
const LETTERS = new Set(['m', 'a', 'r', 'c'].map((letter) => letter.charCodeAt(0)));

/** The name at that place if it is reserved; empty: it is a user property. */
export function reservedHeader(bytes: Uint8Array, at: number, length: number): string {
  if (length === 0 || !LETTERS.has(bytes[at])) return '';
  const name = Buffer.from(bytes.buffer, bytes.byteOffset + at, length).toString();
  return RESERVED.test(name) ? name : '';
}

export function isReservedName(name: string): boolean {
  return RESERVED.test(name);
}

/** Builds the header block of one record. Reused: what it gives is good until the next `begin`. */
export class RecordHeaders {
  bytes: Uint8Array = new Uint8Array(START_BYTES);
  /** The block: from `start` to before `end`, after `finish`. */
  start = 0;
  end: number = COUNT_BYTES_MAX;
  #count = 0;
  /** Fingerprints of the delivery headers that were added. */
  readonly #fingerprints: number[] = [];

  begin(): void {
    this.end = COUNT_BYTES_MAX;
    this.#count = 0;
    this.#fingerprints.length = 0;
  }

  addText(name: string, value: string): void {
    const bytes = Buffer.from(value);
    this.add(name, bytes, 0, bytes.length);
  }

  /** When the message came, from the timestamp of its record on. Without any string: each run that somebody may wait for has it. */
  addOrder(microseconds: number): void {
    this.#reserve(ORDER_HEAD_BYTES + ORDER_BYTES_MAX);
    const { bytes } = this;
    bytes[this.end] = ORDER_NAME.length * 2;
    bytes.set(ORDER_NAME, this.end + 1);
    const lengthAt = this.end + ORDER_HEAD_BYTES - 1;
    let at = lengthAt + 1;
    let rest = Math.abs(microseconds);
    if (microseconds < 0) {
      bytes[at] = MINUS;
      at += 1;
    }
    let digits = 1;
    for (let power = 10; power <= rest; power *= 10) digits += 1;
    for (let place = at + digits - 1; place >= at; place -= 1) {
      bytes[place] = ZERO + (rest % 10);
      rest = Math.floor(rest / 10);
    }
    this.end = at + digits;
    bytes[lengthAt] = (this.end - lengthAt - 1) * 2;
    this.#count += 1;
  }

  add(name: string, value: Uint8Array, offset: number, length: number): void {
    const nameBytes = Buffer.from(name);
    this.#reserve(nameBytes.length + length + 10);
    this.#writeLength(nameBytes.length);
    this.#copy(nameBytes, 0, nameBytes.length);
    this.#writeLength(length);
    this.#copy(value, offset, length);
    this.#count += 1;
    if (isDeliveryHeader(name)) this.#fingerprints.push(fingerprintOf(name, value, offset, length));
  }

  /**
   * Adds `mqtt:wrote`, if there are delivery headers. It is the last header.
   * @returns where in `bytes` the caller writes the checksum of the message; -1 if the header is not needed.
   */
  addWrote(): number {
    const fingerprints = this.#fingerprints;
    if (fingerprints.length === 0) return -1;
    const length = (1 + fingerprints.length) * CHECKSUM_DIGITS;
    this.#reserve(WROTE_NAME.length + length + 10);
    this.#writeLength(WROTE_NAME.length);
    this.#copy(WROTE_NAME, 0, WROTE_NAME.length);
    this.#writeLength(length);
    const checksumAt = this.end;
    for (let i = 0; i < fingerprints.length; i += 1) writeChecksum(this.bytes, checksumAt + (1 + i) * CHECKSUM_DIGITS, fingerprints[i]);
    this.end += length;
    this.#count += 1;
    return checksumAt;
  }

  /** The properties of a PUBLISH that was read into `view` from `bytes`. Its topic alias and the expiry interval stay behind: neither is of the message. */
  addProperties(view: PublishView, bytes: Uint8Array, nowMs: number): void {
    if (view.propertiesLength === 0) return;
    if (view.payloadFormat >= 0) this.addText(HEADER.payloadFormat, String(view.payloadFormat));
    if (view.expirySeconds >= 0) this.addText(HEADER.expiresAt, String(nowMs + view.expirySeconds * 1000));
    this.#addValue(HEADER.contentType, view, bytes, PROPERTY.contentType);
    this.#addValue(HEADER.responseTopic, view, bytes, PROPERTY.responseTopic);
    this.#addValue(HEADER.correlationData, view, bytes, PROPERTY.correlationData);
    forEachUserProperty(bytes, view.propertiesOffset, view.propertiesOffset + view.propertiesLength, this.#addUserProperty);
  }

  /** There may be hundreds of thousands in a packet: nothing is made for each. */
  readonly #addUserProperty = (bytes: Uint8Array, nameAt: number, nameLength: number, valueAt: number, valueLength: number): void => {
    const isTaken = reservedHeader(bytes, nameAt, nameLength) !== '';
    this.#reserve(USER_PREFIX.length + nameLength + valueLength + 10);
    this.#writeLength((isTaken ? USER_PREFIX.length : 0) + nameLength);
    if (isTaken) this.#copy(USER_PREFIX_BYTES, 0, USER_PREFIX_BYTES.length);
    this.#copy(bytes, nameAt, nameLength);
    this.#writeLength(valueLength);
    this.#copy(bytes, valueAt, valueLength);
    this.#count += 1;
  };

  /** Puts the count in front. */
  finish(): void {
    const double = this.#count * 2;
    assert(double < 0x1000_0000, 'a PUBLISH is not that long');
    const length = double < 0x80 ? 1 : double < 0x4000 ? 2 : double < 0x20_0000 ? 3 : 4;
    this.start = COUNT_BYTES_MAX - length;
    writeVarint(this.bytes, this.start, double);
  }

  #addValue(name: string, view: PublishView, bytes: Uint8Array, property: number): void {
    const offset = view.properties.offsetOf(property);
    if (offset >= 0) this.add(name, bytes, offset, view.properties.lengthOf(property));
  }

  #copy(source: Uint8Array, offset: number, length: number): void {
    const target = this.bytes;
    const at = this.end;
    if (length <= 64) for (let i = 0; i < length; i += 1) target[at + i] = source[offset + i];
    else target.set(source.subarray(offset, offset + length), at);
    this.end = at + length;
  }

  #writeLength(length: number): void {
    this.end = writeVarint(this.bytes, this.end, length * 2);
  }

  #reserve(more: number): void {
    if (this.end + more <= this.bytes.length) return;
    const grown = new Uint8Array(Math.max(this.bytes.length * 2, this.end + more));
    grown.set(this.bytes);
    this.bytes = grown;
  }
}

/** Whether the header that begins here says when the message came. */
export function isOrderHeader(bytes: Uint8Array, at: number): boolean {
  if (bytes[at] !== ORDER_NAME.length * 2) return false;
  for (let i = 0; i < ORDER_NAME.length; i += 1) if (bytes[at + 1 + i] !== ORDER_NAME[i]) return false;
  return true;
}

/** The value of such a header: microseconds from the timestamp of its record on. */
export function readOrder(bytes: Uint8Array, at: number): number {
  const lengthAt = at + ORDER_HEAD_BYTES - 1;
  const end = lengthAt + 1 + bytes[lengthAt] / 2;
  let position = lengthAt + 1;
  const isNegative = bytes[position] === MINUS;
  if (isNegative) position += 1;
  let value = 0;
  for (; position < end; position += 1) value = value * 10 + bytes[position] - ZERO;
  if (!Number.isSafeInteger(value)) return 0; // A producer of another protocol wrote it.
  return isNegative ? -value : value;
}

/** @returns where the next byte goes. */
function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  let position = at;
  let rest = value;
  while (rest >= 0x80) {
    bytes[position] = (rest & 0x7f) | 0x80;
    position += 1;
    rest = Math.floor(rest / 128);
  }
  bytes[position] = rest;
  return position + 1;
}

/** Walks over properties of a PUBLISH that were checked. */
export function forEachUserProperty(
  bytes: Uint8Array,
  from: number,
  to: number,
  visit: (bytes: Uint8Array, nameAt: number, nameLength: number, valueAt: number, valueLength: number) => void,
): void {
  let at = from;
  const u16 = (position: number): number => (bytes[position] << 8) | bytes[position + 1];
  while (at < to) {
    const identifier = bytes[at];
    at += 1;
    switch (identifier) {
      case PROPERTY.payloadFormatIndicator:
        at += 1;
        break;
      case PROPERTY.messageExpiryInterval:
        at += 4;
        break;
      case PROPERTY.topicAlias:
        at += 2;
        break;
      case PROPERTY.userProperty: {
        const nameLength = u16(at);
        const value = at + 2 + nameLength;
        visit(bytes, at + 2, nameLength, value + 2, u16(value));
        at = value + 2 + u16(value);
        break;
      }
      default:
        assert(
          identifier === PROPERTY.contentType || identifier === PROPERTY.responseTopic || identifier === PROPERTY.correlationData,
          'the properties of a PUBLISH were checked',
        );
        at += 2 + u16(at);
    }
  }
}

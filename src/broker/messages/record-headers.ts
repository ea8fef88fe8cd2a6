import { assert } from '../../base/assert.js';
import { PROPERTY } from '../../wire/frame/constants.js';
import type { PublishView } from '../../wire/frame/frame-view.js';

/*
  What a PUBLISH has beside topic and payload, as headers of its record; the names are the same for every protocol.

    mqtt:qos        '0' or '2'; 1 is not said             mq:expires-at         milliseconds since the epoch, decimal
    mqtt:retain     '1'; 0 is not said                    mqtt:payload-format   '0' or '1'
    mqtt:topic      where the key is not the topic        content-type, mqtt:reply-to, mqtt:corr
    mqtt:not-for    number of the session that published it and does not get it, by No Local, decimal
    mqtt:own        likewise, of one that gets it all the same, by its other subscriptions
    mq:order        when it came, in microseconds from the record's timestamp on, decimal. Always the first; there where a session may wait for it
    mq:deliver-at   of a delayed message: when it is due, milliseconds since the epoch; mq:publisher and
                    mq:tenant: the client that sent it, and its tenant (not said: default)
    any other name  a user property, in order. One whose name is taken or reserved is written behind `mq:user:`

  Encoded as in a Kafka record: count, then name length, name, value length, value; numbers are zig-zag varints, so that lengths count twice.
*/
export const HEADER = {
  qos: 'mqtt:qos',
  retain: 'mqtt:retain',
  topic: 'mqtt:topic',
  notFor: 'mqtt:not-for',
  own: 'mqtt:own',
  order: 'mq:order',
  payloadFormat: 'mqtt:payload-format',
  expiresAt: 'mq:expires-at',
  contentType: 'content-type',
  responseTopic: 'mqtt:reply-to',
  correlationData: 'mqtt:corr',
  deliverAt: 'mq:deliver-at',
  publisher: 'mq:publisher',
  tenant: 'mq:tenant',
} as const;

export const USER_PREFIX = 'mq:user:';
const USER_PREFIX_BYTES: Uint8Array = new TextEncoder().encode(USER_PREFIX);
const RESERVED = /^(?:mqtt:|amqp:|rmq:|mq:|content-type$)/;
/** The longest packet has 53 million user properties: 5 bytes each. */
const COUNT_BYTES_MAX = 4;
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

/** Builds the header block of one record. Reused: what it gives is good until the next `begin`. */
export class RecordHeaders {
  bytes: Uint8Array = new Uint8Array(START_BYTES);
  /** The block: from `start` to before `end`, after `finish`. */
  start = 0;
  end: number = COUNT_BYTES_MAX;
  #count = 0;

  begin(): void {
    this.end = COUNT_BYTES_MAX;
    this.#count = 0;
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
function forEachUserProperty(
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

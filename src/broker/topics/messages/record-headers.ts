import { assert } from '../../../base/assert.js';
import { ShortCopier, wordsOf } from '../../../base/short-copier.js';
import { CHECKSUM_DIGITS, writeChecksum } from '../../../journal/record-checksum.js';
import { crc32c } from '../../../wire/crc32c.js';
import { PROPERTY } from '../../../wire/frame/constants.js';
import type { PublishView } from '../../../wire/frame/frame-view.js';
import { behindProperty } from '../../../wire/frame/property-walk.js';
import { HEADER } from './header-names.js';
import { type HeaderName, headerNameOf, isReservedNameAt, RESERVED_PREFIXES } from './known-headers.js';
import { USER_PREFIX } from './ports.js';

/*
  Headers are encoded as in a Kafka record: count, then name length, name, value length, value; numbers are zig-zag varints, so that lengths
  count twice. header-names.ts has the names and their meanings.
*/

export const USER_PREFIX_BYTES: Uint8Array = new TextEncoder().encode(USER_PREFIX);
/** The longest packet has 53 million user properties: 5 bytes each. */
const COUNT_BYTES_MAX = 4;
const WROTE: HeaderName = headerNameOf(HEADER.wrote);
const ORDER: HeaderName = headerNameOf(HEADER.order);
const PAYLOAD_FORMAT: HeaderName = headerNameOf(HEADER.payloadFormat);
const EXPIRES_AT: HeaderName = headerNameOf(HEADER.expiresAt);
const CONTENT_TYPE: HeaderName = headerNameOf(HEADER.contentType);
const RESPONSE_TOPIC: HeaderName = headerNameOf(HEADER.responseTopic);
const CORRELATION_DATA: HeaderName = headerNameOf(HEADER.correlationData);
const ORDER_NAME: Uint8Array = ORDER.bytes;
/** Length of the name, the name, length of the value (one byte: it has few digits). */
const ORDER_HEAD_BYTES: number = 1 + ORDER_NAME.length + 1;
/** The value has a sign and the digits of a safe integer. */
export const ORDER_BYTES_MAX: number = ORDER_HEAD_BYTES + 17;
/** The two lengths of a header take at most five bytes each. */
const LENGTHS_BYTES_MAX = 10;
const MINUS = 0x2d;
const ZERO = 0x30;
const START_BYTES = 1024;

export function isReservedName(name: string): boolean {
  return name === HEADER.contentType || RESERVED_PREFIXES.some((prefix) => name.startsWith(prefix));
}

/** Encoded headers that several records share. */
export interface KeptHeaders {
  readonly bytes: Uint8Array;
  length: number;
  count: number;
  readonly fingerprints: number[];
  fingerprintCount: number;
}

/** Builds the header block of one record. Reused: what it gives is good until the next `begin`. */
export class RecordHeaders {
  bytes: Uint8Array = new Uint8Array(START_BYTES);
  /** The block: from `start` to before `end`, after `finish`. */
  start = 0;
  end: number = COUNT_BYTES_MAX;
  #count = 0;
  /** Fingerprints of the delivery headers that were added. The array never shrinks, because growing it again would allocate. */
  readonly #fingerprints: number[] = [];
  #fingerprintCount = 0;
  #words: DataView = wordsOf(this.bytes);
  readonly #copier = new ShortCopier();
  readonly #keptCopier = new ShortCopier();

  begin(): void {
    this.end = COUNT_BYTES_MAX;
    this.#count = 0;
    this.#fingerprintCount = 0;
  }

  addText(name: string, value: string): void {
    if (!isAscii(value)) {
      const encoded = Buffer.from(value);
      this.add(name, encoded, 0, encoded.length);
      return;
    }
    const header = headerNameOf(name);
    const at = this.#open(header, value.length);
    for (let i = 0; i < value.length; i += 1) this.bytes[at + i] = value.charCodeAt(i);
    this.#close(header, at, value.length);
  }

  /** Writes the same bytes as `addText(name, String(value))`. An integer needs no string. */
  addNumber(name: string, value: number): void {
    this.#addNumber(headerNameOf(name), value);
  }

  /** Adds the time of arrival, in whole microseconds after the timestamp of the record. */
  addOrder(microseconds: number): void {
    this.#addInteger(ORDER, microseconds);
  }

  add(name: string, value: Uint8Array, offset: number, length: number): void {
    this.#addBytes(headerNameOf(name), value, offset, length);
  }

  /**
   * Adds `mqtt:wrote`, if there are delivery headers. It is the last header.
   * @returns where in `bytes` the caller writes the checksum of the message; -1 if the header is not needed.
   */
  addWrote(): number {
    const fingerprints = this.#fingerprints;
    const count = this.#fingerprintCount;
    if (count === 0) return -1;
    const length = (1 + count) * CHECKSUM_DIGITS;
    const checksumAt = this.#open(WROTE, length);
    for (let i = 0; i < count; i += 1) writeChecksum(this.bytes, checksumAt + (1 + i) * CHECKSUM_DIGITS, fingerprints[i]);
    this.#close(WROTE, checksumAt, length);
    return checksumAt;
  }

  /** The properties of a PUBLISH that was read into `view` from `bytes`. Its topic alias and the expiry interval stay behind: neither is of the message. */
  addProperties(view: PublishView, bytes: Uint8Array, nowMs: number): void {
    this.addKnownProperties(view, bytes, nowMs);
    forEachUserProperty(bytes, view.propertiesOffset, view.propertiesOffset + view.propertiesLength, this.addUser);
  }

  /** Like `addProperties`, without the user properties. */
  addKnownProperties(view: PublishView, bytes: Uint8Array, nowMs: number): void {
    if (view.propertiesLength === 0) return;
    if (view.payloadFormat >= 0) this.#addInteger(PAYLOAD_FORMAT, view.payloadFormat);
    if (view.expirySeconds >= 0) this.#addNumber(EXPIRES_AT, nowMs + view.expirySeconds * 1000);
    this.#addValue(CONTENT_TYPE, view, bytes, PROPERTY.contentType);
    this.#addValue(RESPONSE_TOPIC, view, bytes, PROPERTY.responseTopic);
    this.#addValue(CORRELATION_DATA, view, bytes, PROPERTY.correlationData);
  }

  /** Saves all headers so far for `addKept`. They must fit into the memory of `kept`. */
  keep(kept: KeptHeaders): void {
    kept.length = this.end - COUNT_BYTES_MAX;
    kept.count = this.#count;
    kept.fingerprintCount = this.#fingerprintCount;
    for (let i = 0; i < kept.length; i += 1) kept.bytes[i] = this.bytes[COUNT_BYTES_MAX + i];
    for (let i = 0; i < kept.fingerprintCount; i += 1) kept.fingerprints[i] = this.#fingerprints[i];
  }

  addKept({ bytes, length, count, fingerprints, fingerprintCount }: KeptHeaders): void {
    this.#reserve(length);
    this.#keptCopier.copy(this.bytes, this.#words, this.end, bytes, 0, length);
    this.end += length;
    this.#count += count;
    for (let i = 0; i < fingerprintCount; i += 1) this.#fingerprints[this.#fingerprintCount + i] = fingerprints[i];
    this.#fingerprintCount += fingerprintCount;
  }

  /** Adds a header that is not in `HEADER`, and whose name is already encoded. */
  addOwn(name: Uint8Array, value: Uint8Array, valueAt: number, valueLength: number): void {
    this.#reserve(name.length + valueLength + LENGTHS_BYTES_MAX);
    this.#writeLength(name.length);
    this.#copy(name, 0, name.length);
    this.#writeLength(valueLength);
    this.#copy(value, valueAt, valueLength);
    this.#count += 1;
  }

  /** There may be hundreds of thousands in a packet: nothing is made for each. */
  readonly addUser = (bytes: Uint8Array, nameAt: number, nameLength: number, valueAt: number, valueLength: number): void => {
    const isTaken = isReservedNameAt(bytes, nameAt, nameLength);
    this.#reserve(USER_PREFIX.length + nameLength + valueLength + LENGTHS_BYTES_MAX);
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

  #addValue(name: HeaderName, view: PublishView, bytes: Uint8Array, property: number): void {
    const offset = view.properties.offsetOf(property);
    if (offset >= 0) this.#addBytes(name, bytes, offset, view.properties.lengthOf(property));
  }

  #addBytes(name: HeaderName, value: Uint8Array, offset: number, length: number): void {
    const at = this.#open(name, length);
    this.#copy(value, offset, length);
    this.#close(name, at, length);
  }

  #addNumber(name: HeaderName, value: number): void {
    if (Number.isSafeInteger(value)) this.#addInteger(name, value);
    else this.addText(name.text, String(value));
  }

  #addInteger(name: HeaderName, value: number): void {
    const length = integerLength(value);
    const at = this.#open(name, length);
    writeInteger(this.bytes, at, length, value);
    this.#close(name, at, length);
  }

  /** Writes a header up to its value, and makes room for the value. @returns the offset of the value. */
  #open({ bytes: name }: HeaderName, valueLength: number): number {
    this.#reserve(name.length + valueLength + LENGTHS_BYTES_MAX);
    const nameAt = writeVarint(this.bytes, this.end, name.length * 2);
    const { bytes } = this;
    for (let i = 0; i < name.length; i += 1) bytes[nameAt + i] = name[i];
    this.end = writeVarint(bytes, nameAt + name.length, valueLength * 2);
    return this.end;
  }

  /** Completes a header whose value has been written. */
  #close({ seed }: HeaderName, valueAt: number, valueLength: number): void {
    this.end = valueAt + valueLength;
    this.#count += 1;
    if (seed === null) return;
    this.#fingerprints[this.#fingerprintCount] = crc32c(this.bytes, valueAt, this.end, seed);
    this.#fingerprintCount += 1;
  }

  #copy(source: Uint8Array, offset: number, length: number): void {
    this.#copier.copy(this.bytes, this.#words, this.end, source, offset, length);
    this.end += length;
  }

  #writeLength(length: number): void {
    this.end = writeVarint(this.bytes, this.end, length * 2);
  }

  #reserve(more: number): void {
    if (this.end + more <= this.bytes.length) return;
    const grown = new Uint8Array(Math.max(this.bytes.length * 2, this.end + more));
    grown.set(this.bytes);
    this.bytes = grown;
    this.#words = wordsOf(grown);
  }
}

/** Writes the header of `addOrder` so that it ends at `end`. @returns where it begins. */
export function writeOrderBefore(bytes: Uint8Array, end: number, microseconds: number): number {
  const length = integerLength(microseconds);
  const start = end - length - ORDER_HEAD_BYTES;
  bytes[start] = ORDER_NAME.length * 2;
  for (let i = 0; i < ORDER_NAME.length; i += 1) bytes[start + 1 + i] = ORDER_NAME[i];
  bytes[end - length - 1] = length * 2;
  writeInteger(bytes, end - length, length, microseconds);
  return start;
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

function isAscii(text: string): boolean {
  for (let i = 0; i < text.length; i += 1) if (text.charCodeAt(i) >= 0x80) return false;
  return true;
}

function integerLength(value: number): number {
  const magnitude = Math.abs(value);
  let length = value < 0 ? 2 : 1;
  for (let power = 10; power <= magnitude; power *= 10) length += 1;
  return length;
}

/** Writes a decimal number of `length` bytes. It takes nine digits at a time, because 32-bit division is much faster than that of floats. */
function writeInteger(bytes: Uint8Array, at: number, length: number, signed: number): void {
  const value = Math.abs(signed);
  const high = Math.floor(value / 1e9);
  let rest = (value - high * 1e9) | 0;
  for (let digit = 0; digit < length; digit += 1) {
    if (digit === 9) rest = high | 0;
    const next = (rest / 10) | 0;
    bytes[at + length - 1 - digit] = ZERO + rest - next * 10;
    rest = next;
  }
  if (signed < 0) bytes[at] = MINUS;
}

function readU16(bytes: Uint8Array, at: number): number {
  return (bytes[at] << 8) | bytes[at + 1];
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
  for (let at = from; at < to; at = behindProperty(bytes, at)) {
    if (bytes[at] !== PROPERTY.userProperty) continue;
    const nameLength = readU16(bytes, at + 1);
    const value = at + 3 + nameLength;
    visit(bytes, at + 3, nameLength, value + 2, readU16(bytes, value));
  }
}

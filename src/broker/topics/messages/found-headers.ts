import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import type { RecordBatch } from '../../../journal/ports.js';
import { addressChecksumAt, CHECKSUM_DIGITS, hasChecksum, messageChecksum } from '../../../journal/record-checksum.js';
import { crc32c } from '../../../wire/crc32c.js';
import { FIELD_BYTES_MAX, PROPERTY } from '../../../wire/frame/constants.js';
import { isTopicNameBytes } from '../../../wire/frame/properties.js';
import { isDeliverableText } from '../../../wire/utf8.js';
import type { WireWriter } from '../../../wire/writer.js';
import { FINGERPRINTS_MAX } from './delivery-headers.js';
import { HEADER } from './header-names.js';
import { type HeaderName, hasPrefix, isReservedNameAt, knownHeaderAt } from './known-headers.js';
import { USER_PREFIX } from './ports.js';
import { USER_PREFIX_BYTES } from './record-headers.js';

/*
  Headers of a record as properties of a PUBLISH. Producers of other protocols write what they like, so nothing is taken for granted:

    a value that is no text     also one with a control character or a non-character: base64, followed by a user property `mq:b64` with its name
    what else does not fit      left out: a name that is no text, no value, more than a property can have
*/
const BASE64_NOTE: Uint8Array = Buffer.from('mq:b64');
/** Of a user property beside its texts. */
const PAIR_BYTES = 5;
const EXPIRY_SECONDS_MAX = 0xffff_ffff;
const ZERO = 0x30;
/** Any number with this many digits is a safe integer. */
const SAFE_DIGITS = 15;
/** Lists that a record has grown beyond this length are not kept for later records. */
const LIST_KEPT_MAX = 1024;
const ABSENT = -1;

/** The place of a header's value in the bytes of its record. */
class Value {
  offset = 0;
  length: number = ABSENT;

  set(offset: number, length: number): void {
    this.offset = offset;
    this.length = length;
  }
}

/** The headers of one record. An instance is reused: its fields are valid until the next `read`, which allocates nothing. */
export class FoundHeaders {
  qos: 0 | 1 | 2 = 1;
  retain: 0 | 1 = 0;
  expiresAtMs = 0;
  notFor = 0;
  own = 0;
  /** The value of `mq:source`, or 0. */
  sourceMark = 0;
  tenantNumber = 0;
  /** The place of the topic in the record's bytes: the header `mqtt:topic`, or else the key. The length is 0 without either. */
  topicOffset = 0;
  topicLength = 0;
  #hasTopicHeader = false;
  #payloadFormat: number = ABSENT;
  readonly #publisher = new Value();
  readonly #origin = new Value();
  readonly #tenant = new Value();
  readonly #contentType = new Value();
  readonly #responseTopic = new Value();
  readonly #correlationData = new Value();
  readonly #wrote = new Value();
  /** User properties, four numbers each: place and length of the name, then of the value, negative if it is no text. There may be very many. */
  readonly #user: number[] = [];
  #userEnd = 0;
  #userBytes = 0;
  /** Delivery headers in their order, kept because `mqtt:wrote` may cancel some. Each has two numbers in `#deliveryValues`. */
  readonly #deliveryNames: HeaderName[] = [];
  readonly #deliveryValues: number[] = [];
  #deliveryCount = 0;
  #deliveryBeforeWrote = 0;
  #source: Uint8Array = new Uint8Array(0);
  #position = 0;

  /**
   * Reads the headers of the record that a batch is positioned at.
   * @param named the topic under which the record is delivered; null: the one that it names.
   */
  read(record: RecordBatch, named: Uint8Array | null = null): this {
    const { recordsBytes: bytes, headersCount: count } = record;
    this.#source = bytes;
    this.#position = record.headersOffset;
    this.#reset();
    this.#resetDelivery(record);
    for (let i = 0; i < count && this.#position < bytes.length; i += 1) {
      const nameLength = this.#readLength();
      const nameAt = this.#position;
      this.#position += nameLength;
      const valueLength = this.#readLength();
      if (valueLength < 0) continue;
      if (valueLength <= FIELD_BYTES_MAX && nameLength <= USER_PREFIX.length + FIELD_BYTES_MAX)
        this.#take(nameAt, nameLength, this.#position, valueLength);
      this.#position += valueLength;
    }
    if (this.#wrote.length !== ABSENT && !this.#isSameMessage(record, named)) this.#cancelCopied(record);
    return this;
  }

  /** A view of the header `mqtt:topic`, or null if none applies. */
  get topic(): Uint8Array | null {
    return this.#hasTopicHeader ? this.#source.subarray(this.topicOffset, this.topicOffset + this.topicLength) : null;
  }

  get origin(): Uint8Array | null {
    const { offset, length } = this.#origin;
    return length === ABSENT ? null : this.#source.subarray(offset, offset + length);
  }

  get publisher(): string {
    const { offset, length } = this.#publisher;
    return length === ABSENT ? '' : textOf(this.#source, offset, length);
  }

  get tenant(): string {
    const { offset, length } = this.#tenant;
    return length === ABSENT ? DEFAULT_TENANT : textOf(this.#source, offset, length);
  }

  get propertiesLength(): number {
    const values = propertyLength(this.#contentType) + propertyLength(this.#responseTopic) + propertyLength(this.#correlationData);
    return values + this.#userBytes + (this.#payloadFormat >= 0 ? 2 : 0) + (this.expiresAtMs > 0 ? 5 : 0);
  }

  isExpired(nowMs: number): boolean {
    return this.expiresAtMs > 0 && this.expiresAtMs <= nowMs;
  }

  /** Writes `propertiesLength` bytes. */
  writeProperties(writer: WireWriter, nowMs: number): void {
    const user = this.#user;
    const source = this.#source;
    if (this.#payloadFormat >= 0) {
      writer.writeU8(PROPERTY.payloadFormatIndicator);
      writer.writeU8(this.#payloadFormat);
    }
    if (this.expiresAtMs > 0) {
      writer.writeU8(PROPERTY.messageExpiryInterval);
      writer.writeU32(Math.min(EXPIRY_SECONDS_MAX, Math.max(1, Math.ceil((this.expiresAtMs - nowMs) / 1000))));
    }
    writeValue(writer, PROPERTY.contentType, source, this.#contentType);
    writeValue(writer, PROPERTY.responseTopic, source, this.#responseTopic);
    writeValue(writer, PROPERTY.correlationData, source, this.#correlationData);
    for (let i = 0; i < this.#userEnd; i += 4) {
      writer.writeU8(PROPERTY.userProperty);
      writeField(writer, source, user[i], user[i + 1]);
      if (user[i + 3] >= 0) {
        writeField(writer, source, user[i + 2], user[i + 3]);
        continue;
      }
      const text = Buffer.from(Buffer.from(source.buffer, source.byteOffset + user[i + 2], -user[i + 3]).toString('base64'));
      writeField(writer, text, 0, text.length);
      writer.writeU8(PROPERTY.userProperty);
      writeField(writer, BASE64_NOTE, 0, BASE64_NOTE.length);
      writeField(writer, source, user[i], user[i + 1]);
    }
  }

  #reset(): void {
    this.sourceMark = 0;
    this.tenantNumber = 0;
    this.#publisher.length = ABSENT;
    this.#origin.length = ABSENT;
    this.#tenant.length = ABSENT;
    this.#contentType.length = ABSENT;
    this.#responseTopic.length = ABSENT;
    this.#correlationData.length = ABSENT;
    this.#wrote.length = ABSENT;
    if (this.#userEnd + this.#deliveryCount > LIST_KEPT_MAX) {
      this.#user.length = 0;
      this.#deliveryNames.length = 0;
      this.#deliveryValues.length = 0;
    }
    this.#userEnd = 0;
    this.#userBytes = 0;
    this.#deliveryCount = 0;
  }

  #resetDelivery({ keyOffset, keyLength }: RecordBatch): void {
    this.qos = 1;
    this.retain = 0;
    this.expiresAtMs = 0;
    this.notFor = 0;
    this.own = 0;
    this.topicOffset = keyOffset;
    this.topicLength = Math.max(0, keyLength);
    this.#hasTopicHeader = false;
    this.#payloadFormat = ABSENT;
  }

  /** Reads a zig-zag varint. Every negative number becomes ABSENT. */
  #readLength(): number {
    const bytes = this.#source;
    // Most lengths have one byte, which needs no floating-point arithmetic.
    if (this.#position < bytes.length && (bytes[this.#position] & 0x81) === 0) {
      this.#position += 1;
      return bytes[this.#position - 1] >> 1;
    }
    let value = 0;
    for (let scale = 1; this.#position < bytes.length; scale *= 128) {
      const byte = bytes[this.#position];
      this.#position += 1;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) break;
    }
    return value % 2 === 0 ? value / 2 : ABSENT;
  }

  #take(nameAt: number, nameLength: number, at: number, length: number): void {
    const bytes = this.#source;
    const name = knownHeaderAt(bytes, nameAt, nameLength);
    if (name !== null) this.#takeKnown(name, at, length);
    else if (!isReservedNameAt(bytes, nameAt, nameLength)) this.#takeUser(nameAt, nameLength, at, length);
    else if (hasPrefix(bytes, nameAt, nameLength, USER_PREFIX_BYTES))
      this.#takeUser(nameAt + USER_PREFIX.length, nameLength - USER_PREFIX.length, at, length);
  }

  #takeKnown(name: HeaderName, at: number, length: number): void {
    if (name.seed !== null) {
      const index = this.#deliveryCount;
      this.#deliveryNames[index] = name;
      this.#deliveryValues[2 * index] = at;
      this.#deliveryValues[2 * index + 1] = length;
      this.#deliveryCount += 1;
      this.#apply(name.text, at, length);
      return;
    }
    switch (name.text) {
      case HEADER.wrote:
        this.#wrote.set(at, length);
        this.#deliveryBeforeWrote = this.#deliveryCount;
        break;
      case HEADER.contentType:
        if (isDeliverableText(this.#source, at, length)) this.#contentType.set(at, length);
        break;
      case HEADER.responseTopic:
        if (isTopicNameBytes(this.#source, at, length)) this.#responseTopic.set(at, length);
        break;
      case HEADER.source:
        this.sourceMark = decimalOf(this.#source, at, length);
        break;
      case HEADER.publisher:
        this.#publisher.set(at, length);
        break;
      case HEADER.origin:
        this.#origin.set(at, length);
        break;
      case HEADER.tenant:
        this.#tenant.set(at, length);
        break;
      case HEADER.tenantNumber:
        this.tenantNumber = decimalOf(this.#source, at, length);
        break;
      case HEADER.correlationData:
        this.#correlationData.set(at, length);
        break;
    }
  }

  /** Tells whether `mqtt:wrote` was written for this topic, key and value. */
  #isSameMessage(record: RecordBatch, named: Uint8Array | null): boolean {
    const { keyOffset, valueOffset, valueLength } = record;
    if (valueLength < 0 || this.#wrote.length < CHECKSUM_DIGITS) return false;
    const bytes = this.#source;
    const keyLength = Math.max(0, record.keyLength);
    const address =
      named === null
        ? addressChecksumAt(bytes, this.topicOffset, this.topicLength, bytes, keyOffset, keyLength)
        : addressChecksumAt(named, 0, named.length, bytes, keyOffset, keyLength);
    return hasChecksum(bytes, this.#wrote.offset, messageChecksum(address, bytes, valueOffset, valueLength));
  }

  /** Applies the delivery headers again, without those that the broker wrote for another message. Each fingerprint cancels one header. */
  #cancelCopied(record: RecordBatch): void {
    this.#resetDelivery(record);
    let used = 0;
    for (let i = 0; i < this.#deliveryCount; i += 1) {
      const { text, seed } = this.#deliveryNames[i];
      const at = this.#deliveryValues[2 * i];
      const length = this.#deliveryValues[2 * i + 1];
      const bit = i < this.#deliveryBeforeWrote ? this.#findFingerprint(crc32c(this.#source, at, at + length, seed ?? 0), used) : 0;
      if (bit === 0) this.#apply(text, at, length);
      used |= bit;
    }
  }

  /** Looks for a fingerprint in `mqtt:wrote`, skipping the places whose bits are set in `used`. @returns the bit of its place, or 0. */
  #findFingerprint(fingerprint: number, used: number): number {
    const { offset, length } = this.#wrote;
    for (let place = 1; place <= FINGERPRINTS_MAX && (place + 1) * CHECKSUM_DIGITS <= length; place += 1) {
      const bit = 1 << place;
      if ((used & bit) === 0 && hasChecksum(this.#source, offset + place * CHECKSUM_DIGITS, fingerprint)) return bit;
    }
    return 0;
  }

  #apply(name: string, at: number, length: number): void {
    const digit = length === 1 ? this.#source[at] - ZERO : -1;
    switch (name) {
      case HEADER.qos:
        if (digit === 0 || digit === 1 || digit === 2) this.qos = digit;
        break;
      case HEADER.retain:
        this.retain = digit === 1 ? 1 : 0;
        break;
      case HEADER.topic:
        this.topicOffset = at;
        this.topicLength = length;
        this.#hasTopicHeader = true;
        break;
      case HEADER.payloadFormat:
        if (digit === 0 || digit === 1) this.#payloadFormat = digit;
        break;
      case HEADER.expiresAt:
        this.expiresAtMs = decimalOf(this.#source, at, length);
        break;
      case HEADER.notFor:
        this.notFor = decimalOf(this.#source, at, length);
        break;
      case HEADER.own:
        this.own = decimalOf(this.#source, at, length);
        break;
    }
  }

  #takeUser(nameAt: number, nameLength: number, at: number, length: number): void {
    if (nameLength > FIELD_BYTES_MAX || !isDeliverableText(this.#source, nameAt, nameLength)) return;
    const isText = isDeliverableText(this.#source, at, length);
    const textLength = isText ? length : 4 * Math.ceil(length / 3);
    if (textLength > FIELD_BYTES_MAX) return;
    const end = this.#userEnd;
    this.#user[end] = nameAt;
    this.#user[end + 1] = nameLength;
    this.#user[end + 2] = at;
    this.#user[end + 3] = isText ? length : -length;
    this.#userEnd = end + 4;
    this.#userBytes += PAIR_BYTES + nameLength + textLength + (isText ? 0 : PAIR_BYTES + BASE64_NOTE.length + nameLength);
  }
}

function propertyLength({ length }: Value): number {
  return length === ABSENT ? 0 : 3 + length;
}

function writeValue(writer: WireWriter, property: number, source: Uint8Array, { offset, length }: Value): void {
  if (length === ABSENT) return;
  writer.writeU8(property);
  writeField(writer, source, offset, length);
}

function writeField(writer: WireWriter, bytes: Uint8Array, offset: number, length: number): void {
  writer.writeU16(length);
  writer.writeBytes(bytes, offset, length);
}

function textOf(bytes: Uint8Array, at: number, length: number): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset + at, length).toString();
}

/** Parses a positive integer, and returns 0 for anything else. Only a form other than plain digits, such as `1e3`, needs a string. */
function decimalOf(bytes: Uint8Array, at: number, length: number): number {
  let number = 0;
  for (let i = 0; i < length; i += 1) {
    const digit = bytes[at + i] - ZERO;
    if (digit < 0 || digit > 9 || i === SAFE_DIGITS) {
      number = Number(textOf(bytes, at, length));
      break;
    }
    number = number * 10 + digit;
  }
  return Number.isSafeInteger(number) && number > 0 ? number : 0;
}

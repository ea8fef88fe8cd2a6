import { DEFAULT_TENANT } from '../../base/tenant-names.js';
import type { RecordBatch } from '../../journal/ports.js';
import { addressChecksum, messageChecksum } from '../../journal/record-checksum.js';
import { FIELD_BYTES_MAX, PROPERTY } from '../../wire/frame/constants.js';
import { isTopicNameBytes } from '../../wire/frame/properties.js';
import { isDeliverableText } from '../../wire/utf8.js';
import { WireWriter } from '../../wire/writer.js';
import { type DeliveryHeader, hasChecksum, isDeliveryHeader, withoutCopied } from './delivery-headers.js';
import { HEADER } from './header-names.js';
import { reservedHeader, USER_PREFIX } from './record-headers.js';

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

/** Headers of one record, read. */
export class FoundHeaders {
  topic: Uint8Array | null = null;
  qos: 0 | 1 | 2 = 1;
  retain: 0 | 1 = 0;
  expiresAtMs = 0;
  notFor = 0;
  own = 0;
  publisher = '';
  origin: Uint8Array | null = null;
  tenant: string = DEFAULT_TENANT;
  #payloadFormat = -1;
  #contentType: Uint8Array | null = null;
  #responseTopic: Uint8Array | null = null;
  #correlationData: Uint8Array | null = null;
  /** User properties, four numbers each: place and length of the name, then of the value, negative if it is no text. There may be very many. */
  readonly #user: number[] = [];
  #userBytes = 0;
  readonly #source: Uint8Array;
  /** Delivery headers in their order. They apply when all headers are read, since `mqtt:wrote` may cancel some. */
  readonly #delivery: DeliveryHeader[] = [];
  #wrote: Uint8Array | null = null;
  #deliveryBeforeWrote = 0;

  /**
   * Reads the headers of the record that a batch is positioned at.
   * @param named the topic under which the record is delivered; null: the one that it names.
   */
  constructor(record: RecordBatch, named: Uint8Array | null = null) {
    const { recordsBytes: bytes, headersCount: count } = record;
    this.#source = bytes;
    let at = record.headersOffset;
    const readLength = (): number => {
      let value = 0;
      for (let scale = 1; at < bytes.length; scale *= 128) {
        const byte = bytes[at];
        at += 1;
        value += (byte & 0x7f) * scale;
        if (byte < 0x80) break;
      }
      return value % 2 === 0 ? value / 2 : -1;
    };
    for (let i = 0; i < count && at < bytes.length; i += 1) {
      const nameLength = readLength();
      const nameAt = at;
      at += nameLength;
      const valueLength = readLength();
      if (valueLength < 0) continue;
      if (valueLength <= FIELD_BYTES_MAX && nameLength <= USER_PREFIX.length + FIELD_BYTES_MAX)
        this.#take(nameAt, nameLength, at, valueLength);
      at += valueLength;
    }
    for (const { name, value } of this.#applicable(record, named)) this.#apply(name, value);
  }

  get propertiesLength(): number {
    let length = this.#userBytes + (this.#payloadFormat >= 0 ? 2 : 0) + (this.expiresAtMs > 0 ? 5 : 0);
    for (const value of [this.#contentType, this.#responseTopic, this.#correlationData]) if (value !== null) length += 3 + value.length;
    return length;
  }

  encodeProperties(nowMs: number): Uint8Array {
    const writer = new WireWriter(new Uint8Array(this.propertiesLength));
    if (this.#payloadFormat >= 0) {
      writer.writeU8(PROPERTY.payloadFormatIndicator);
      writer.writeU8(this.#payloadFormat);
    }
    if (this.expiresAtMs > 0) {
      writer.writeU8(PROPERTY.messageExpiryInterval);
      writer.writeU32(Math.min(EXPIRY_SECONDS_MAX, Math.max(1, Math.ceil((this.expiresAtMs - nowMs) / 1000))));
    }
    writeValue(writer, PROPERTY.contentType, this.#contentType);
    writeValue(writer, PROPERTY.responseTopic, this.#responseTopic);
    writeValue(writer, PROPERTY.correlationData, this.#correlationData);
    const [user, source] = [this.#user, this.#source];
    for (let i = 0; i < user.length; i += 4) {
      writer.writeU8(PROPERTY.userProperty);
      writeField(writer, source, user[i], user[i + 1]);
      if (user[i + 3] >= 0) {
        writeField(writer, source, user[i + 2], user[i + 3]);
        continue;
      }
      const text = Buffer.from(Buffer.from(source.buffer, source.byteOffset + user[i + 2], -user[i + 3]).toString('base64'));
      writeField(writer, text, 0, text.length);
      writeValue(writer, PROPERTY.userProperty, BASE64_NOTE);
      writeField(writer, source, user[i], user[i + 1]);
    }
    return writer.bytes;
  }

  #take(nameAt: number, nameLength: number, at: number, length: number): void {
    const bytes = this.#source;
    const name = reservedHeader(bytes, nameAt, nameLength);
    if (name === '') {
      this.#takeUser(nameAt, nameLength, at, length);
      return;
    }
    const value = bytes.subarray(at, at + length);
    switch (name) {
      case HEADER.wrote:
        this.#wrote = value;
        this.#deliveryBeforeWrote = this.#delivery.length;
        break;
      case HEADER.contentType:
        if (isDeliverableText(bytes, at, length)) this.#contentType = value;
        break;
      case HEADER.responseTopic:
        if (isTopicNameBytes(bytes, at, length)) this.#responseTopic = value;
        break;
      case HEADER.publisher:
        this.publisher = textOf(value);
        break;
      case HEADER.origin:
        this.origin = value;
        break;
      case HEADER.tenant:
        this.tenant = textOf(value);
        break;
      case HEADER.correlationData:
        this.#correlationData = value;
        break;
      default:
        if (isDeliveryHeader(name)) this.#delivery.push({ name, value });
        else if (name.startsWith(USER_PREFIX)) this.#takeUser(nameAt + USER_PREFIX.length, nameLength - USER_PREFIX.length, at, length);
    }
  }

  /** The delivery headers, without those that the broker wrote for another message. */
  #applicable({ keyOffset, keyLength, valueOffset, valueLength }: RecordBatch, named: Uint8Array | null): readonly DeliveryHeader[] {
    const headers = this.#delivery;
    const wrote = this.#wrote;
    if (wrote === null) return headers;
    const key = this.#source.subarray(keyOffset, keyOffset + Math.max(0, keyLength));
    const address = addressChecksum(named ?? headers.findLast(({ name }) => name === HEADER.topic)?.value ?? key, key);
    const isSameMessage = valueLength >= 0 && hasChecksum(wrote, 0, messageChecksum(address, this.#source, valueOffset, valueLength));
    return isSameMessage ? headers : withoutCopied(headers, this.#deliveryBeforeWrote, wrote);
  }

  #apply(name: string, value: Uint8Array): void {
    const digit = value.length === 1 ? value[0] - ZERO : -1;
    switch (name) {
      case HEADER.qos:
        if (digit === 0 || digit === 1 || digit === 2) this.qos = digit;
        break;
      case HEADER.retain:
        this.retain = digit === 1 ? 1 : 0;
        break;
      case HEADER.topic:
        this.topic = value;
        break;
      case HEADER.payloadFormat:
        if (digit === 0 || digit === 1) this.#payloadFormat = digit;
        break;
      case HEADER.expiresAt:
        this.expiresAtMs = decimalOf(value);
        break;
      case HEADER.notFor:
        this.notFor = decimalOf(value);
        break;
      case HEADER.own:
        this.own = decimalOf(value);
        break;
    }
  }

  #takeUser(nameAt: number, nameLength: number, at: number, length: number): void {
    if (nameLength > FIELD_BYTES_MAX || !isDeliverableText(this.#source, nameAt, nameLength)) return;
    const isText = isDeliverableText(this.#source, at, length);
    const textLength = isText ? length : 4 * Math.ceil(length / 3);
    if (textLength > FIELD_BYTES_MAX) return;
    this.#user.push(nameAt, nameLength, at, isText ? length : -length);
    this.#userBytes += PAIR_BYTES + nameLength + textLength + (isText ? 0 : PAIR_BYTES + BASE64_NOTE.length + nameLength);
  }
}

function writeValue(writer: WireWriter, property: number, value: Uint8Array | null): void {
  if (value === null) return;
  writer.writeU8(property);
  writeField(writer, value, 0, value.length);
}

function writeField(writer: WireWriter, bytes: Uint8Array, offset: number, length: number): void {
  writer.writeU16(length);
  writer.writeBytes(bytes, offset, length);
}

function textOf(value: Uint8Array): string {
  return Buffer.from(value.buffer, value.byteOffset, value.length).toString();
}

/** 0 where it is none above it. */
function decimalOf(value: Uint8Array): number {
  const number = Number(textOf(value));
  return Number.isSafeInteger(number) && number > 0 ? number : 0;
}

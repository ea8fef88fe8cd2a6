import { WireReader } from '../../../wire/reader.js';
import { WireViolation } from '../../../wire/violation.js';
import { FieldWriter } from './field-writer.js';
import type { FieldTable, Properties } from './fields.js';
import { decodeTable, readShortText, skipValue, writeFields, writeTable } from './tables.js';
import { asBuffer, isAsciiText } from './text.js';

/*
  properties => flags:u16 value*          One value for each flag that is set, from the highest bit down. AMQP 0-9-1 §4.2.6.1
*/
const FLAG = {
  contentType: 0x8000,
  contentEncoding: 0x4000,
  headers: 0x2000,
  deliveryMode: 0x1000,
  priority: 0x0800,
  correlationId: 0x0400,
  replyTo: 0x0200,
  expiration: 0x0100,
  messageId: 0x0080,
  timestamp: 0x0040,
  type: 0x0020,
  userId: 0x0010,
  appId: 0x0008,
  clusterId: 0x0004,
} as const satisfies Record<keyof Properties, number>;
const NAMES = Object.keys(FLAG) as readonly (keyof Properties)[];
const UNUSED_FLAGS = 0x0003;
const NO_BYTES = new Uint8Array(0);

/** The result has only the properties that are there, and does not refer to the bytes. */
export function decodeProperties(bytes: Uint8Array): Properties {
  const reader = new WireReader(asBuffer(bytes), 0, bytes.length);
  const flags = readFlags(reader);
  const properties: { -readonly [Name in keyof Properties]: Properties[Name] } = {};
  for (const name of NAMES) {
    if ((flags & FLAG[name]) === 0) continue;
    if (name === 'headers') properties[name] = decodeTable(bytes.subarray(reader.skip(reader.readU32()), reader.position));
    else if (name === 'deliveryMode' || name === 'priority') properties[name] = reader.readU8();
    else if (name === 'timestamp') properties[name] = asBuffer(bytes).readBigUInt64BE(reader.skip(8));
    else properties[name] = readShortText(reader);
  }
  checkEnd(reader);
  return properties;
}

/** A text of more than 255 bytes throws `WireViolation`. */
export function encodeProperties(properties: Properties): Uint8Array {
  const writer = new FieldWriter();
  let flags = 0;
  for (const name of NAMES) if (properties[name] !== undefined) flags |= FLAG[name];
  writer.writeU16(flags);
  for (const name of NAMES) {
    const value = properties[name];
    if (typeof value === 'string') writer.writeShortText(value);
    else if (typeof value === 'number') writer.writeU8(value);
    else if (typeof value === 'bigint') writer.writeBigInt(value);
    else if (value !== undefined) writeTable(writer, value);
  }
  return writer.written;
}

/** Writes valid properties with these headers added, in place of any of the same name. The names must be ASCII. */
export function writeWithHeaders(writer: FieldWriter, bytes: Uint8Array, added: FieldTable): void {
  const reader = new WireReader(bytes, 0, bytes.length);
  const flags = reader.readU16();
  if (flags & FLAG.contentType) reader.skip(reader.readU8());
  if (flags & FLAG.contentEncoding) reader.skip(reader.readU8());
  writer.writeU16(flags | FLAG.headers);
  writer.writeBytes(bytes, 2, reader.position);
  const length = writer.beginLength();
  const headersEnd = flags & FLAG.headers ? reader.readU32() + reader.position : reader.position;
  while (reader.position < headersEnd) {
    const nameLength = reader.readU8();
    const at = reader.skip(nameLength);
    skipValue(reader, 1);
    if (!added.some(([name]) => isAsciiText(bytes, at, nameLength, name))) writer.writeBytes(bytes, at - 1, reader.position);
  }
  writeFields(writer, added, 1);
  writer.endLength(length);
  writer.writeBytes(bytes, headersEnd);
}

/** What routing needs of the properties. One view is used for many messages, and `read` allocates only the three strings. */
export class PropertiesView {
  /** -1 if the message has none. */
  priority = -1;
  /** 0 if the message has none. */
  deliveryMode = 0;
  expiration: string | null = null;
  userId: string | null = null;
  replyTo: string | null = null;
  hasHeaders = false;
  /** There is a header CC or BCC. */
  hasCopies = false;
  /** There is a header x-delay. */
  hasDelay = false;
  readonly #reader = new WireReader(NO_BYTES, 0, 0);

  /** Checks all of the bytes: if it does not throw `WireViolation`, `decodeProperties` does not either. */
  read(bytes: Uint8Array): void {
    const reader = this.#reader;
    reader.reset(bytes, 0, bytes.length);
    const flags = readFlags(reader);
    if (flags & FLAG.contentType) reader.skip(reader.readU8());
    if (flags & FLAG.contentEncoding) reader.skip(reader.readU8());
    this.hasHeaders = (flags & FLAG.headers) !== 0;
    this.hasCopies = false;
    this.hasDelay = false;
    if (this.hasHeaders) this.#readHeaders(reader);
    this.deliveryMode = flags & FLAG.deliveryMode ? reader.readU8() : 0;
    this.priority = flags & FLAG.priority ? reader.readU8() : -1;
    if (flags & FLAG.correlationId) reader.skip(reader.readU8());
    this.replyTo = flags & FLAG.replyTo ? readShortText(reader) : null;
    this.expiration = flags & FLAG.expiration ? readShortText(reader) : null;
    if (flags & FLAG.messageId) reader.skip(reader.readU8());
    if (flags & FLAG.timestamp) reader.skip(8);
    if (flags & FLAG.type) reader.skip(reader.readU8());
    this.userId = flags & FLAG.userId ? readShortText(reader) : null;
    if (flags & FLAG.appId) reader.skip(reader.readU8());
    if (flags & FLAG.clusterId) reader.skip(reader.readU8());
    checkEnd(reader);
    reader.reset(NO_BYTES, 0, 0);
  }

  #readHeaders(reader: WireReader): void {
    const { bytes, end } = reader;
    const from = reader.skip(reader.readU32());
    reader.reset(bytes, from, reader.position);
    while (reader.remaining > 0) {
      const length = reader.readU8();
      const at = reader.skip(length);
      if (isAsciiText(bytes, at, length, 'CC') || isAsciiText(bytes, at, length, 'BCC')) this.hasCopies = true;
      else if (isAsciiText(bytes, at, length, 'x-delay')) this.hasDelay = true;
      skipValue(reader, 1);
    }
    reader.end = end;
  }
}

function readFlags(reader: WireReader): number {
  const flags = reader.readU16();
  if (flags & UNUSED_FLAGS) throw new WireViolation('the property flags name a property that does not exist');
  return flags;
}

function checkEnd(reader: WireReader): void {
  if (reader.remaining > 0) throw new WireViolation('bytes follow the last property');
}

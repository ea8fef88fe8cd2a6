import { WireReader } from '../../../wire/reader.js';
import { WireViolation } from '../../../wire/violation.js';
import { FieldWriter } from './field-writer.js';
import type { FieldTable, FieldValue } from './fields.js';
import { asBuffer, decodeText } from './text.js';

/*
  table => (name:shortstr tag:u8 value)*          The tags are RabbitMQ's, which differ from those of the specification.
  array => (tag:u8 value)*
*/

/** How deeply tables and arrays may be nested. */
export const TABLE_DEPTH_MAX = 64;

const TAG_ARRAY = 0x41;
const TAG_TABLE = 0x46;
const UNKNOWN = -1;
const PREFIXED = -2;
const FIXED_BYTES = { V: 0, t: 1, b: 1, B: 1, s: 2, u: 2, I: 4, i: 4, f: 4, D: 5, l: 8, L: 8, T: 8, d: 8 };
const BYTES_BY_TAG = new Int8Array(256).fill(UNKNOWN);
for (const [tag, length] of Object.entries(FIXED_BYTES)) BYTES_BY_TAG[tag.charCodeAt(0)] = length;
for (const tag of 'SxAF') BYTES_BY_TAG[tag.charCodeAt(0)] = PREFIXED;

/** @param bytes the contents, without the length in front. The result does not refer to them. */
export function decodeTable(bytes: Uint8Array): FieldTable {
  if (bytes.length === 0) return [];
  // The copy is not taken from Node's pool, of which a table that is kept would hold 8 KiB.
  return readFields(new WireReader(asBuffer(new Uint8Array(bytes)), 0, bytes.length), 1);
}

/** Returns the contents, without the length in front. A name of more than 255 bytes, or nesting beyond the limit, throws `WireViolation`. */
export function encodeTable(table: FieldTable): Uint8Array {
  const writer = new FieldWriter();
  writeFields(writer, table, 1);
  return writer.written;
}

/** Writes the length and the contents. */
export function writeTable(writer: FieldWriter, table: FieldTable): void {
  const length = writer.beginLength();
  writeFields(writer, table, 1);
  writer.endLength(length);
}

/** Checks the tag and the value at the reader's position, and moves over them. It allocates nothing. @param depth that of their table. */
export function skipValue(reader: WireReader, depth: number): void {
  const tag = reader.readU8();
  const length = lengthOf(reader, tag);
  const from = reader.skip(length);
  if (tag !== TAG_ARRAY && tag !== TAG_TABLE) return;
  checkDepth(depth + 1);
  const { end } = reader;
  reader.position = from;
  reader.end = from + length;
  while (reader.remaining > 0) {
    if (tag === TAG_TABLE) reader.skip(reader.readU8());
    skipValue(reader, depth + 1);
  }
  reader.end = end;
}

export function readShortText(reader: WireReader): string {
  const from = reader.skip(reader.readU8());
  return decodeText(reader.bytes, from, reader.position);
}

/** Integers of different width are equal, and so are the two kinds of float. The order of the fields of a table does not count. */
export function fieldsEqual(a: FieldValue | undefined, b: FieldValue | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  switch (a.type) {
    case 't':
    case 'T':
    case 'V':
      return b.type === a.type && a.value === b.value;
    case 'f':
    case 'd':
      return (b.type === 'f' || b.type === 'd') && (a.value === b.value || Object.is(a.value, b.value));
    case 'S':
    case 'x':
      return b.type === a.type && Buffer.compare(a.value, b.value) === 0;
    case 'D':
      return b.type === 'D' && a.value.scale === b.value.scale && a.value.digits === b.value.digits;
    case 'A':
      return b.type === 'A' && a.value.length === b.value.length && a.value.every((item, index) => fieldsEqual(item, b.value[index]));
    case 'F':
      return b.type === 'F' && tablesEqual(a.value, b.value);
    default:
      return 'bBsuIil'.includes(b.type) && (a.type === b.type ? a.value === b.value : Number(a.value) === Number(b.value));
  }
}

export function tablesEqual(a: FieldTable, b: FieldTable): boolean {
  const left = new Map([...a].reverse());
  const right = new Map([...b].reverse());
  return left.size === right.size && [...left].every(([name, value]) => fieldsEqual(value, right.get(name)));
}

function checkDepth(depth: number): void {
  if (depth > TABLE_DEPTH_MAX) throw new WireViolation('a field table is nested too deeply');
}

function lengthOf(reader: WireReader, tag: number): number {
  const length = BYTES_BY_TAG[tag];
  if (length === UNKNOWN) throw new WireViolation('a field has an unknown type');
  return length === PREFIXED ? reader.readU32() : length;
}

function readFields(reader: WireReader, depth: number): FieldTable {
  checkDepth(depth);
  const fields: [string, FieldValue][] = [];
  while (reader.remaining > 0) fields.push([readShortText(reader), readValue(reader, depth)]);
  return fields;
}

function readItems(reader: WireReader, depth: number): FieldValue[] {
  checkDepth(depth);
  const items: FieldValue[] = [];
  while (reader.remaining > 0) items.push(readValue(reader, depth));
  return items;
}

function readValue(reader: WireReader, depth: number): FieldValue {
  const tag = reader.readU8();
  const at = reader.skip(lengthOf(reader, tag));
  const end = reader.position;
  const bytes = asBuffer(reader.bytes);
  const type = String.fromCharCode(tag);
  switch (type) {
    case 't':
      return bytes[at] <= 1 ? { type, value: bytes[at] === 1 } : { type, value: true, original: bytes.subarray(at - 1, end) };
    case 'b':
    case 's':
    case 'I':
      return { type, value: bytes.readIntBE(at, end - at) };
    case 'B':
    case 'u':
    case 'i':
      return { type, value: bytes.readUIntBE(at, end - at) };
    case 'f':
    case 'd': {
      const value = type === 'f' ? bytes.readFloatBE(at) : bytes.readDoubleBE(at);
      return Number.isNaN(value) ? { type, value, original: bytes.subarray(at - 1, end) } : { type, value };
    }
    case 'l':
      return { type, value: bytes.readBigInt64BE(at) };
    case 'L':
      return { type: 'l', value: bytes.readBigInt64BE(at), original: bytes.subarray(at - 1, end) };
    case 'T':
      return { type, value: bytes.readBigUInt64BE(at) };
    case 'S':
    case 'x':
      return { type, value: bytes.subarray(at, end) };
    case 'D':
      return { type, value: { scale: bytes[at], digits: bytes.readInt32BE(at + 1) } };
    case 'A':
      return { type, value: readItems(new WireReader(bytes, at, end), depth + 1) };
    case 'F':
      return { type, value: readFields(new WireReader(bytes, at, end), depth + 1) };
    default:
      return { type: 'V', value: null };
  }
}

export function writeFields(writer: FieldWriter, table: FieldTable, depth: number): void {
  checkDepth(depth);
  for (const [name, value] of table) {
    writer.writeShortText(name);
    writeValue(writer, value, depth);
  }
}

function writeValue(writer: FieldWriter, field: FieldValue, depth: number): void {
  if ('original' in field && field.original !== undefined) {
    writer.writeBytes(field.original);
    return;
  }
  writer.writeU8(field.type.charCodeAt(0));
  switch (field.type) {
    case 't':
    case 'b':
    case 'B':
      writer.writeU8(Number(field.value));
      break;
    case 's':
    case 'u':
      writer.writeU16(field.value);
      break;
    case 'I':
    case 'i':
      writer.writeU32(field.value);
      break;
    case 'f':
    case 'd': {
      const at = writer.take(FIXED_BYTES[field.type]);
      if (field.type === 'f') writer.bytes.writeFloatBE(field.value, at);
      else writer.bytes.writeDoubleBE(field.value, at);
      break;
    }
    case 'l':
    case 'T':
      writer.writeBigInt(field.value);
      break;
    case 'S':
    case 'x':
      writer.writeLongBytes(field.value);
      break;
    case 'D':
      writer.writeU8(field.value.scale);
      writer.writeU32(field.value.digits);
      break;
    case 'A':
    case 'F': {
      checkDepth(depth + 1);
      const length = writer.beginLength();
      if (field.type === 'F') writeFields(writer, field.value, depth + 1);
      else for (const item of field.value) writeValue(writer, item, depth + 1);
      writer.endLength(length);
      break;
    }
    case 'V':
      break;
  }
}

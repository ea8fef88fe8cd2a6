import { WireReader } from '../../../wire/reader.js';
import { WireViolation } from '../../../wire/violation.js';
import type { FieldWriter } from './field-writer.js';
import type { FieldTable } from './fields.js';
import { METHODS } from './method-table.js';
import { decodeTable, readShortText, writeTable } from './tables.js';
import { asBuffer, isUtf8 } from './text.js';

/*
  method => class:u16 number:u16 field*          Consecutive bits share an octet, from its lowest bit up. AMQP 0-9-1 §4.2.4
*/

interface Values {
  bit: boolean;
  octet: number;
  short: number;
  long: number;
  longlong: bigint;
  shortstr: string;
  longstr: Uint8Array;
  table: FieldTable;
}

export type MethodName = keyof typeof METHODS;
type Layout<Name extends MethodName> = (typeof METHODS)[Name][2];

/** A method with its fields. Without an argument it is the union of all methods. */
export type Method<Name extends MethodName = MethodName> = Name extends MethodName
  ? { readonly name: Name } & { readonly [Field in keyof Layout<Name>]: Values[Layout<Name>[Field] & keyof Values] }
  : never;

interface Shape {
  readonly name: MethodName;
  readonly fields: readonly (readonly [string, keyof Values])[];
}

const SHAPES: ReadonlyMap<number, Shape> = new Map(
  (Object.keys(METHODS) as MethodName[]).map((name) => [idOf(name), { name, fields: Object.entries(METHODS[name][2]) }]),
);
/** RabbitMQ does not check the texts of the methods that have content. */
const WITH_CONTENT: readonly MethodName[] = ['basic.publish', 'basic.return', 'basic.deliver', 'basic.get-ok'];
const NO_BIT_LEFT = 0x100;

/** The class in the upper 16 bits and the number in the lower, as the first four bytes of a method frame have them. */
export function idOf(name: MethodName): number {
  return (METHODS[name][0] << 16) | METHODS[name][1];
}

/** Decodes the payload of a method frame. The result does not refer to the bytes. */
export function decodeMethod(bytes: Uint8Array, from: number, to: number): Method {
  const reader = new WireReader(bytes, from, to);
  const shape = SHAPES.get(reader.readU32());
  if (shape === undefined) throw new WireViolation('unknown method');
  const method: Record<string, unknown> = { name: shape.name };
  let bits = 0;
  let bit = NO_BIT_LEFT;
  for (const [field, type] of shape.fields) {
    if (type !== 'bit') {
      const value = readField(reader, type);
      if (typeof value === 'string' && !isUtf8(value) && !WITH_CONTENT.includes(shape.name)) {
        throw new WireViolation('Malformed UTF-8 in shortstr');
      }
      method[field] = value;
      bit = NO_BIT_LEFT;
      continue;
    }
    if (bit === NO_BIT_LEFT) {
      bits = reader.readU8();
      bit = 1;
    }
    method[field] = (bits & bit) !== 0;
    bit <<= 1;
  }
  if (reader.remaining > 0) throw new WireViolation('bytes follow the last field of a method');
  return method as Method;
}

/** Writes the payload of a method frame. */
export function writeMethod(writer: FieldWriter, method: Method): void {
  const id = idOf(method.name);
  const values: Readonly<Record<string, unknown>> = method;
  writer.writeU32(id);
  let bit = NO_BIT_LEFT;
  for (const [field, type] of SHAPES.get(id)?.fields ?? []) {
    if (type !== 'bit') {
      writeField(writer, type, values[field]);
      bit = NO_BIT_LEFT;
      continue;
    }
    if (bit === NO_BIT_LEFT) {
      writer.writeU8(0);
      bit = 1;
    }
    if (values[field] === true) writer.bytes[writer.position - 1] |= bit;
    bit <<= 1;
  }
}

function readField(reader: WireReader, type: Exclude<keyof Values, 'bit'>): Values[keyof Values] {
  switch (type) {
    case 'octet':
      return reader.readU8();
    case 'short':
      return reader.readU16();
    case 'long':
      return reader.readU32();
    case 'longlong':
      return asBuffer(reader.bytes).readBigUInt64BE(reader.skip(8));
    case 'shortstr':
      return readShortText(reader);
    case 'longstr':
      return Buffer.from(reader.bytes.subarray(reader.skip(reader.readU32()), reader.position));
    case 'table':
      return decodeTable(reader.bytes.subarray(reader.skip(reader.readU32()), reader.position));
  }
}

/** The type `Method` guarantees that the value is of the type. */
function writeField(writer: FieldWriter, type: Exclude<keyof Values, 'bit'>, value: unknown): void {
  if (type === 'octet') writer.writeU8(value as number);
  else if (type === 'short') writer.writeU16(value as number);
  else if (type === 'long') writer.writeU32(value as number);
  else if (type === 'longlong') writer.writeBigInt(value as bigint);
  else if (type === 'shortstr') writer.writeShortText(value as string);
  else if (type === 'longstr') writer.writeLongBytes(value as Uint8Array);
  else writeTable(writer, value as FieldTable);
}

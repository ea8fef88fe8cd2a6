import { isUtf8 } from 'node:buffer';
import { type FieldTable, type FieldValue, textField } from '../../wire/fields.js';
import { SHORT_TEXT_BYTES_MAX } from '../../wire/text.js';
import { booleanValue, bufferOf, mapValue, NULL, type Pairs, stringValue, textIn, type Value } from '../codec/values.js';

/* Converts single values between the type systems of AMQP 1.0 and AMQP 0-9-1, as RabbitMQ does. */

const TAG_BY_TYPE = { ubyte: 'B', ushort: 'u', uint: 'i', byte: 'b', short: 's', int: 'I', float: 'f', double: 'd' } as const;
const TYPE_BY_TAG = { B: 'ubyte', u: 'ushort', i: 'uint', b: 'byte', s: 'short', I: 'int', f: 'float', d: 'double' } as const;

export function isShortText(text: string): boolean {
  return text.length * 3 <= SHORT_TEXT_BYTES_MAX || Buffer.byteLength(text) <= SHORT_TEXT_BYTES_MAX;
}

export function uuidToUrn(uuid: Uint8Array): string {
  return `urn:uuid:${bufferOf(uuid)
    .toString('hex')
    .replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')}`;
}

/** The timestamps of AMQP 0-9-1 have seconds and no sign. */
export function toSeconds(timestampMs: bigint): bigint {
  return timestampMs < 0n ? 0n : timestampMs / 1000n;
}

export function toMilliseconds(seconds: bigint): bigint {
  return BigInt.asIntN(64, seconds * 1000n);
}

/** Returns undefined for decimals and described values, which AMQP 0-9-1 cannot express. */
export function toField(value: Value): FieldValue | undefined {
  switch (value.type) {
    case 'null':
      return { type: 'V', value: null };
    case 'boolean':
      return { type: 't', value: value.value };
    case 'ubyte':
    case 'ushort':
    case 'uint':
    case 'byte':
    case 'short':
    case 'int':
    case 'float':
    case 'double':
      return { type: TAG_BY_TYPE[value.type], value: value.value };
    case 'ulong':
    case 'long':
      return { type: 'l', value: BigInt.asIntN(64, value.value) };
    case 'timestamp':
      return { type: 'T', value: toSeconds(value.value) };
    case 'string':
    case 'symbol':
      return textField(value.value);
    case 'char':
      return value.value <= 0x10ffff ? textField(String.fromCodePoint(value.value)) : undefined;
    case 'uuid':
      return textField(uuidToUrn(value.value));
    case 'binary':
      return { type: 'S', value: Buffer.from(value.value) };
    case 'list':
    case 'array':
      return { type: 'A', value: value.value.flatMap((element) => toField(element) ?? []) };
    case 'map':
      return { type: 'F', value: toTable(value.value) };
    default:
      return undefined;
  }
}

/** Leaves out the pairs that a field table cannot hold. */
export function toTable(pairs: Pairs): FieldTable {
  const table: [string, FieldValue][] = [];
  for (const [key, value] of pairs) {
    const name = textIn(key);
    if (name === undefined || !isShortText(name)) continue;
    const field = toField(value);
    if (field !== undefined) table.push([name, field]);
  }
  return table;
}

export function fromField(field: FieldValue): Value {
  switch (field.type) {
    case 'V':
      return NULL;
    case 't':
      return booleanValue(field.value);
    case 'l':
      return { type: 'long', value: field.value };
    case 'T':
      return { type: 'timestamp', value: toMilliseconds(field.value) };
    case 'S':
      if (isUtf8(field.value) && !field.value.includes(0)) return stringValue(bufferOf(field.value).toString());
      return { type: 'binary', value: field.value };
    case 'x':
      return { type: 'binary', value: field.value };
    case 'D':
      return { type: 'double', value: field.value.digits / 10 ** field.value.scale };
    case 'A':
      return { type: 'list', value: field.value.map(fromField) };
    case 'F':
      return mapValue(fromTable(field.value, 'symbol'));
    default:
      return { type: TYPE_BY_TAG[field.type], value: field.value };
  }
}

export function fromTable(table: FieldTable, keyType: 'string' | 'symbol'): Pairs {
  return table.map(([name, field]) => [{ type: keyType, value: name }, fromField(field)]);
}

/** The size of a value in a field table, with its tag. Numbers count with the size of the widest. */
export function fieldBytesMax(field: FieldValue): number {
  switch (field.type) {
    case 'S':
    case 'x':
      return 5 + field.value.length;
    case 'A':
      return field.value.reduce((sum, element) => sum + fieldBytesMax(element), 5);
    case 'F':
      return field.value.reduce((sum, [name, value]) => sum + 1 + Buffer.byteLength(name) + fieldBytesMax(value), 5);
    default:
      return 9;
  }
}

import { isUtf8 } from 'node:buffer';
import { BadValue, type Value } from '../../base/values.js';

/* The data types of Sparkplug 3.0 §6.4.16 and §6.4.17. */

export type Message = Record<string, Value>;

const INT8 = 1;
const INT64 = 4;
const UINT64 = 8;
const BOOLEAN_ARRAY = 32;
const STRING_ARRAY = 33;

/** Arrays are packed into `bytes_value` in little-endian order. */
const NUMBER_ARRAYS = new Map<Value, readonly [width: number, read: (bytes: Buffer, at: number) => Value]>([
  [22, [1, (bytes, at) => bytes.readInt8(at)]],
  [23, [2, (bytes, at) => bytes.readInt16LE(at)]],
  [24, [4, (bytes, at) => bytes.readInt32LE(at)]],
  [25, [8, (bytes, at) => integerOf(bytes.readBigInt64LE(at))]],
  [26, [1, (bytes, at) => bytes.readUInt8(at)]],
  [27, [2, (bytes, at) => bytes.readUInt16LE(at)]],
  [28, [4, (bytes, at) => bytes.readUInt32LE(at)]],
  [29, [8, (bytes, at) => integerOf(bytes.readBigUInt64LE(at))]],
  [30, [4, (bytes, at) => shortFloat(bytes.readFloatLE(at))]],
  [31, [8, (bytes, at) => bytes.readDoubleLE(at)]],
  [34, [8, (bytes, at) => integerOf(bytes.readBigInt64LE(at))]],
]);

export function integerOf(integer: bigint): number | bigint {
  return Number.isSafeInteger(Number(integer)) ? Number(integer) : integer;
}

/** The shortest decimal that denotes the same 32-bit float: 21.7 and not 21.700000762939453. */
export function shortFloat(float: number): number {
  if (Number.isSafeInteger(float)) return float;
  for (let digits = 6; digits <= 9; digits += 1) {
    const short = Number(float.toPrecision(digits));
    if (Math.fround(short) === float) return short;
  }
  return float;
}

/** What an integer on the wire, where all are unsigned, means in a data type. */
export function wrapped(integer: bigint, type: Value): bigint {
  if (typeof type !== 'number' || type < INT8 || type > UINT64) return integer;
  const bits = 8 << ((type - INT8) % 4);
  return type <= INT64 ? BigInt.asIntN(bits, integer) : BigInt.asUintN(bits, integer);
}

/** The two's complement of a signed integer in the width of its own type, which is the form that all readers accept. */
export function withoutSign(integer: bigint, type: Value): bigint {
  return typeof type === 'number' && type >= INT8 && type <= INT64 ? wrapped(integer, type + INT64) : integer;
}

/** Publishers write an Int8 of -12 either as 244 or as 4294967284. @throws BadValue for an integer that the type cannot hold. */
export function restoreSign(message: Message, type: Value): void {
  const [name, wireBits] = message.int_value === undefined ? ['long_value', 64] : ['int_value', 32];
  const sent = message[name];
  if ((typeof sent !== 'number' && typeof sent !== 'bigint') || typeof type !== 'number' || type < INT8 || type > INT64) return;
  const unsigned = BigInt(sent);
  const signed = wrapped(unsigned, type);
  if (unsigned !== BigInt.asUintN(wireBits, signed) && unsigned !== withoutSign(signed, type)) {
    throw new BadValue(`${sent} does not fit Sparkplug's data type ${type}`);
  }
  message[name] = integerOf(signed);
}

export function textOf(bytes: Uint8Array): string {
  if (!isUtf8(bytes)) throw new BadValue('a string is not UTF-8');
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}

/** @param count is told the number of items before they are made. @returns the bytes themselves unless the type is an array. */
export function unpack(packed: Uint8Array, type: Value, count: (items: number) => void): Value {
  const bytes = Buffer.from(packed.buffer, packed.byteOffset, packed.length);
  const items = (length: number, item: (index: number) => Value): Value => {
    if (!Number.isInteger(length)) throw new BadValue(`${bytes.length} bytes are not an array of Sparkplug's data type ${type}`);
    count(length);
    return Array.from({ length }, (_, index) => item(index));
  };
  if (type === STRING_ARRAY) {
    count(bytes.reduce((ends, byte) => (byte === 0 ? ends + 1 : ends), 0));
    return bytes.length === 0 ? [] : textOf(bytes).replace(/\0$/, '').split('\0');
  }
  if (type === BOOLEAN_ARRAY) {
    const isWhole = bytes.length >= 4 && bytes.readUInt32LE() <= (bytes.length - 4) * 8;
    return items(isWhole ? bytes.readUInt32LE() : Number.NaN, (index) => (bytes[4 + (index >> 3)] & (0x80 >> (index % 8))) !== 0);
  }
  const layout = NUMBER_ARRAYS.get(type);
  if (layout === undefined) return packed;
  const [width, read] = layout;
  return items(bytes.length / width, (index) => read(bytes, index * width));
}

/** The items of a repeated field that the reader has made. */
export function messagesOf(value: Value): readonly Message[] {
  return Array.isArray(value) ? value : [];
}

import { isIPv4 } from 'node:net';
import { BadValue, isFields, type Value } from '../../base/values.js';
import { misfit } from '../columns/misfit.js';
import { integerConversion, toDecimal, toFloat } from '../columns/numbers.js';
import { toBoolean, toBytes, toJson, toText, toUuid } from '../columns/scalars.js';
import { type TimeUnit, toDate, toInstantOfRow } from '../columns/times.js';
import type { Row } from '../ports.js';

/*
  Values in ClickHouse's RowBinary: numbers are little-endian, and texts, arrays and maps begin with their length in LEB128. The server's
  text formats would wrap integers, clamp times, and in many versions read floats inexactly.
*/

/** @throws BadValue. */
export type Encode = (value: Value, row: Row) => Uint8Array;

export const ZERO: Uint8Array = Uint8Array.of(0);
export const ONE: Uint8Array = Uint8Array.of(1);

const DAY_MS = 86_400_000;
/** Date32 and DateTime64 cover the years 1900 to 2299. */
const WIDE_MS_MIN = Date.UTC(1900, 0);
const WIDE_MS_END = Date.UTC(2300, 0);
const ESCAPES: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', 0: '\0' };

/** @param type as DESCRIBE prints it. @returns null if the sink cannot write the type. */
export function encoderOf(type: string, unit: TimeUnit): Encode | null {
  const [, name = '', inner = ''] = /^(\w+)(?:\((.*)\))?$/s.exec(type) ?? [];
  if (name === 'LowCardinality') return encoderOf(inner, unit);
  if (name === 'Nullable') {
    const encode = encoderOf(inner, unit);
    return encode && ((value, row) => (value === null || value === undefined ? ONE : Buffer.concat([ZERO, encode(value, row)])));
  }
  const encode = numberEncoder(name, inner) ?? textEncoder(name, inner) ?? timeEncoder(name, inner, unit) ?? listEncoder(name, inner, unit);
  if (encode === null) return null;
  return (value, row) => {
    if (value === null || value === undefined) throw new BadValue(`${name} cannot hold null`);
    return encode(value, row);
  };
}

function numberEncoder(name: string, inner: string): Encode | null {
  const integer = /^(U?)Int(\d+)$/.exec(name);
  if (integer !== null) {
    const bits = Number(integer[2]);
    const convert = integerConversion(bits, integer[1] === '');
    return (value) => littleEndian(convert(value), bits / 8);
  }
  if (name === 'Bool') return (value) => (toBoolean(value) ? ONE : ZERO);
  if (name === 'Float32' || name === 'Float64') {
    return (value) => {
      const bytes = Buffer.allocUnsafe(name === 'Float32' ? 4 : 8);
      if (name === 'Float32') bytes.writeFloatLE(toFloat(value, 32));
      else bytes.writeDoubleLE(toFloat(value, 64));
      return bytes;
    };
  }
  if (name !== 'Decimal') return null;
  const [precision, scale] = inner.split(',').map(Number);
  const size = 4 << [9, 18, 38, 76].findIndex((digitsMax) => precision <= digitsMax);
  return (value) => {
    const [whole, fraction = ''] = toDecimal(value, precision, scale).split('.');
    return littleEndian(BigInt(whole + fraction.padEnd(scale, '0')), size);
  };
}

function textEncoder(name: string, inner: string): Encode | null {
  switch (name) {
    case 'String':
      return (value) => withLength(toBytes(value));
    case 'FixedString':
      return (value) => Buffer.concat([toBytes(value, Number(inner))], Number(inner));
    case 'UUID':
      return (value) => Buffer.from(toUuid(value).replaceAll('-', ''), 'hex').swap64();
    case 'IPv4':
      return (value) => {
        if (typeof value !== 'string' || !isIPv4(value)) throw misfit(value, 'is not an IPv4 address');
        return Uint8Array.from(value.split('.').reverse(), Number);
      };
    case 'Enum8':
    case 'Enum16':
      return enumEncoder(inner, name === 'Enum8' ? 1 : 2);
    case 'JSON':
      return (value) => {
        const text = toJson(value);
        if (!text.startsWith('{')) throw misfit(value, 'is not a JSON object');
        return withLength(Buffer.from(text));
      };
    default:
      return null;
  }
}

function enumEncoder(members: string, size: number): Encode {
  const numbers = new Map<string, number>();
  for (const [, label, number] of members.matchAll(/'((?:[^'\\]|\\.)*)' = (-?\d+)/gs)) {
    numbers.set(
      label.replace(/\\(.)/gs, (_, letter: string) => ESCAPES[letter] ?? letter),
      Number(number),
    );
  }
  const known = new Set(numbers.values());
  return (value) => {
    const number = numbers.get(toText(value)) ?? value;
    if (typeof number !== 'number' || !known.has(number)) throw misfit(value, 'is not a member of the enum');
    return littleEndian(number, size);
  };
}

function timeEncoder(name: string, inner: string, unit: TimeUnit): Encode | null {
  const outside = (value: Value): BadValue => misfit(value, `is outside the range of ${name} (time_unit is ${unit})`);
  if (name === 'Date' || name === 'Date32') {
    const [minMs, endMs, size] = name === 'Date' ? [0, 2 ** 16 * DAY_MS, 2] : [WIDE_MS_MIN, WIDE_MS_END, 4];
    return (value, row) => {
      const ms = Date.parse(toDate(value, row, unit));
      if (ms < minMs || ms >= endMs) throw outside(value);
      return littleEndian(ms / DAY_MS, size);
    };
  }
  if (name !== 'DateTime' && name !== 'DateTime64') return null;
  const [minMs, endMs, size] = name === 'DateTime' ? [0, 2 ** 32 * 1000, 4] : [WIDE_MS_MIN, WIDE_MS_END, 8];
  const places = name === 'DateTime' ? 0 : Number.parseInt(inner, 10);
  return (value, row) => {
    const { seconds, nanos } = toInstantOfRow(value, row, unit, places);
    const ticks = BigInt(seconds) * BigInt(10 ** places) + BigInt(nanos / 10 ** (9 - places));
    if (seconds * 1000 < minMs || seconds * 1000 >= endMs || BigInt.asIntN(64, ticks) !== ticks) throw outside(value);
    return littleEndian(ticks, size);
  };
}

function listEncoder(name: string, inner: string, unit: TimeUnit): Encode | null {
  if (name === 'Array') {
    const encode = encoderOf(inner, unit);
    if (encode === null) return null;
    return (value, row) => {
      if (!Array.isArray(value)) throw misfit(value, 'is not an array');
      return Buffer.concat([leb128(value.length), ...value.map((item) => encode(item, row))]);
    };
  }
  const types = name === 'Map' ? /^([\w()]+), (.*)$/s.exec(inner) : null;
  const [encodeKey, encodeItem] = types?.slice(1).map((type) => encoderOf(type, unit)) ?? [];
  if (!encodeKey || !encodeItem) return null;
  return (value, row) => {
    if (!isFields(value)) throw misfit(value, 'is not an object');
    const entries = Object.entries(value).filter(([, item]) => item !== undefined);
    return Buffer.concat([leb128(entries.length), ...entries.flatMap(([key, item]) => [encodeKey(key, row), encodeItem(item, row)])]);
  };
}

/** Negative numbers are in two's complement. */
function littleEndian(integer: number | bigint, size: number): Uint8Array {
  const bytes = Buffer.allocUnsafe(size);
  if (size < 8) {
    for (let at = 0; at < size; at += 1) bytes[at] = Number(integer) >> (8 * at);
  } else {
    for (let at = 0; at < size; at += 8) bytes.writeBigUInt64LE(BigInt.asUintN(64, BigInt(integer) >> BigInt(8 * at)), at);
  }
  return bytes;
}

function withLength(bytes: Uint8Array): Uint8Array {
  return Buffer.concat([leb128(bytes.length), bytes]);
}

function leb128(count: number): Uint8Array {
  return count < 0x80 ? Uint8Array.of(count) : Uint8Array.of(count | 0x80, ...leb128(count >>> 7));
}

import { WireReader } from '../../../../wire/reader.js';
import { WireViolation } from '../../../../wire/violation.js';
import { bufferOf, FALSE, FORMAT_CODES, NULL, type Pair, type PlainType, TRUE, type Value } from './values.js';

export const DEPTH_MAX = 32;
export const VALUES_MAX = 65_536;
/** Array elements such as null take no bytes, so the size of the input does not bound their number. The input may have this many more. */
const VALUES_BEYOND_BYTES_MAX = 256;

const TYPE_BY_CODE: ReadonlyMap<number, PlainType> = new Map(
  (Object.keys(FORMAT_CODES) as PlainType[]).flatMap((type) => FORMAT_CODES[type].map((code) => [code, type] as const)),
);
/** The widths of the fixed-width subcategories 0x4 to 0x9 (§1.2). */
const FIXED_WIDTHS = [0, 1, 2, 4, 8, 16];
const EMPTY_LIST: Value = { type: 'list', value: [] };

/*
  value       => constructor untyped-bytes                       AMQP 1.0 §1.2
  constructor => format-code | 0x00 descriptor:value constructor
  list, map   => size count value*
  array       => size count constructor untyped-bytes*
*/

/** Reads values between two bounds. Time and memory are linear in the input. Anything malformed throws `WireViolation`. */
export class Decoder extends WireReader {
  readonly #buffer: Buffer;
  #valuesLeft: number;

  constructor(bytes: Uint8Array, from = 0, to: number = bytes.length) {
    super(bytes, from, to);
    this.#buffer = bufferOf(bytes);
    this.#valuesLeft = Math.min(VALUES_MAX, to - from + VALUES_BEYOND_BYTES_MAX);
  }

  readValue(depth = 0): Value {
    const code = this.readU8();
    if (code !== 0) return this.#readUntyped(code, depth);
    this.#enter(depth, 2);
    const descriptor = this.readValue(depth + 1);
    return { type: 'described', value: this.readValue(depth + 1), descriptor };
  }

  /** Moves over a value by its size, without looking into it. */
  skipValue(): void {
    let code = this.readU8();
    for (let depth = 0; code === 0; depth += 1) {
      this.#enter(depth, 1);
      this.readValue(depth + 1);
      code = this.readU8();
    }
    if (!TYPE_BY_CODE.has(code)) throw unknownCode(code);
    this.skip(code < 0xa0 ? FIXED_WIDTHS[(code >> 4) - 4] : this.readSize(code));
  }

  /** Reads a size or a count, whose width the format code gives. */
  readSize(code: number): number {
    return (code & 0x10) === 0 ? this.readU8() : this.readU32();
  }

  #readUntyped(code: number, depth: number): Value {
    const buffer = this.#buffer;
    switch (code) {
      case 0x40:
        return NULL;
      case 0x41:
        return TRUE;
      case 0x42:
        return FALSE;
      case 0x56: {
        const octet = this.readU8();
        if (octet > 1) throw new WireViolation('a boolean is neither 0 nor 1');
        return octet === 1 ? TRUE : FALSE;
      }
      case 0x50:
        return { type: 'ubyte', value: this.readU8() };
      case 0x60:
        return { type: 'ushort', value: this.readU16() };
      case 0x43:
        return { type: 'uint', value: 0 };
      case 0x52:
        return { type: 'uint', value: this.readU8() };
      case 0x70:
        return { type: 'uint', value: this.readU32() };
      case 0x44:
        return { type: 'ulong', value: 0n };
      case 0x53:
        return { type: 'ulong', value: BigInt(this.readU8()) };
      case 0x80:
        return { type: 'ulong', value: buffer.readBigUInt64BE(this.skip(8)) };
      case 0x51:
        return { type: 'byte', value: buffer.readInt8(this.skip(1)) };
      case 0x61:
        return { type: 'short', value: buffer.readInt16BE(this.skip(2)) };
      case 0x54:
        return { type: 'int', value: buffer.readInt8(this.skip(1)) };
      case 0x71:
        return { type: 'int', value: this.readU32() | 0 };
      case 0x55:
        return { type: 'long', value: BigInt(buffer.readInt8(this.skip(1))) };
      case 0x81:
        return { type: 'long', value: buffer.readBigInt64BE(this.skip(8)) };
      case 0x83:
        return { type: 'timestamp', value: buffer.readBigInt64BE(this.skip(8)) };
      case 0x72:
        return { type: 'float', value: buffer.readFloatBE(this.skip(4)) };
      case 0x82:
        return { type: 'double', value: buffer.readDoubleBE(this.skip(8)) };
      case 0x73:
        return { type: 'char', value: this.readU32() };
      case 0x74:
        return { type: 'decimal32', value: this.#readBytes(4) };
      case 0x84:
        return { type: 'decimal64', value: this.#readBytes(8) };
      case 0x94:
        return { type: 'decimal128', value: this.#readBytes(16) };
      case 0x98:
        return { type: 'uuid', value: this.#readBytes(16) };
      case 0xa0:
      case 0xb0:
        return { type: 'binary', value: this.#readBytes(this.readSize(code)) };
      case 0xa1:
      case 0xb1:
        return { type: 'string', value: this.#readText(this.readSize(code)) };
      case 0xa3:
      case 0xb3:
        return { type: 'symbol', value: this.#readText(this.readSize(code)) };
      case 0x45:
        return EMPTY_LIST;
      default:
        return this.#readCompound(code, depth);
    }
  }

  #readCompound(code: number, depth: number): Value {
    const type = TYPE_BY_CODE.get(code);
    if (type === undefined) throw unknownCode(code);
    const size = this.readSize(code);
    if (size > this.remaining) throw new WireViolation('a list, map or array is longer than what contains it');
    const outerEnd = this.end;
    this.end = this.position + size;
    const count = this.readSize(code);
    this.#enter(depth, count);
    const value =
      type === 'list' ? this.#readList(count, depth) : type === 'map' ? this.#readMap(count, depth) : this.#readArray(count, depth);
    if (this.remaining > 0) throw new WireViolation('a list, map or array has bytes after its last element');
    this.end = outerEnd;
    return value;
  }

  #readList(count: number, depth: number): Value {
    const value: Value[] = [];
    for (let i = 0; i < count; i += 1) value.push(this.readValue(depth + 1));
    return { type: 'list', value };
  }

  #readMap(count: number, depth: number): Value {
    if (count % 2 !== 0) throw new WireViolation('a map has a key without a value');
    const value: Pair[] = [];
    for (let i = 0; i < count; i += 2) value.push([this.readValue(depth + 1), this.readValue(depth + 1)]);
    return { type: 'map', value };
  }

  #readArray(count: number, depth: number): Value {
    // Some encoders leave out the constructor of an empty array.
    if (count === 0 && this.remaining === 0) return { type: 'array', value: [], of: 'null', descriptors: [] };
    const descriptors: Value[] = [];
    let code = this.readU8();
    for (; code === 0; code = this.readU8()) {
      this.#enter(depth + descriptors.length + 1, 1);
      descriptors.push(this.readValue(depth + descriptors.length + 2));
    }
    const of = TYPE_BY_CODE.get(code);
    if (of === undefined) throw unknownCode(code);
    const value: Value[] = [];
    for (let i = 0; i < count; i += 1) value.push(this.#readUntyped(code, depth + descriptors.length + 1));
    return { type: 'array', value, of, descriptors };
  }

  #enter(depth: number, values: number): void {
    if (depth >= DEPTH_MAX) throw new WireViolation('values are nested too deeply');
    this.#valuesLeft -= values;
    if (this.#valuesLeft < 0) throw new WireViolation('there are too many values');
  }

  #readBytes(length: number): Uint8Array {
    return this.#buffer.subarray(this.skip(length), this.position);
  }

  #readText(length: number): string {
    return this.#buffer.toString('utf8', this.skip(length), this.position);
  }
}

function unknownCode(code: number): WireViolation {
  return new WireViolation(`0x${code.toString(16)} is not a format code`);
}

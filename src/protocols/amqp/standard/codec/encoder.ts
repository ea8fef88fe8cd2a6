import { FORMAT_CODES, type Pairs, type Value } from './values.js';

const INITIAL_BYTES = 512;
/** A buffer that has grown beyond this is not kept, so that idle connections stay small. */
const KEPT_BYTES_MAX = 8192;
/** The size and the count of a list32, map32 or array32. */
const WIDE_HEAD_BYTES = 8;

/** Writes values in their shortest form into a buffer that grows. */
export class Encoder {
  #bytes: Buffer = Buffer.allocUnsafeSlow(INITIAL_BYTES);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** The view is valid until the next write or `reset`. */
  view(): Buffer {
    return this.#bytes.subarray(0, this.#length);
  }

  reset(): this {
    if (this.#bytes.length > KEPT_BYTES_MAX) this.#bytes = Buffer.allocUnsafeSlow(INITIAL_BYTES);
    this.#length = 0;
    return this;
  }

  u8(value: number): void {
    const at = this.#take(1);
    this.#bytes[at] = value;
  }

  u16(value: number): void {
    this.u8(value >>> 8);
    this.u8(value);
  }

  u32(value: number): void {
    this.setU32(this.#take(4), value);
  }

  setU32(at: number, value: number): void {
    const bytes = this.#bytes;
    bytes[at] = value >>> 24;
    bytes[at + 1] = value >>> 16;
    bytes[at + 2] = value >>> 8;
    bytes[at + 3] = value;
  }

  raw(bytes: Uint8Array): void {
    const at = this.#take(bytes.length);
    this.#bytes.set(bytes, at);
  }

  /** Begins a described value whose descriptor is a code below 256. */
  descriptor(code: number): void {
    this.u16(0x0053);
    this.u8(code);
  }

  boolean(value: boolean): void {
    this.u8(value ? 0x41 : 0x42);
  }

  uint(value: number): void {
    if (value === 0) this.u8(0x43);
    else if (value < 256) this.u16(0x5200 | value);
    else {
      this.u8(0x70);
      this.u32(value);
    }
  }

  text(type: 'string' | 'symbol', value: string): void {
    const length = Buffer.byteLength(value);
    this.sized(type === 'string' ? 0xa1 : 0xa3, length);
    const at = this.#take(length);
    this.#bytes.write(value, at);
  }

  /** Writes the constructor and the size of a binary, string or symbol. */
  sized(narrowCode: number, length: number): void {
    if (length < 256) this.u16((narrowCode << 8) | length);
    else {
      this.u8(narrowCode | 0x10);
      this.u32(length);
    }
  }

  /** Begins a list, map or array. @returns what `endCompound` needs. */
  beginCompound(type: 'list' | 'map' | 'array'): number {
    this.u8(FORMAT_CODES[type][0]);
    return this.#take(WIDE_HEAD_BYTES);
  }

  /** @param count the number of elements, which is twice the number of a map's pairs. */
  endCompound(at: number, count: number): void {
    const bytes = this.#bytes;
    const contents = this.#length - at - WIDE_HEAD_BYTES;
    if (count === 0 && bytes[at - 1] === 0xd0) {
      bytes[at - 1] = 0x45;
      this.#length = at;
    } else if (contents < 255 && count < 256) {
      bytes[at - 1] &= ~0x10;
      bytes[at] = contents + 1;
      bytes[at + 1] = count;
      bytes.copyWithin(at + 2, at + WIDE_HEAD_BYTES, this.#length);
      this.#length = at + 2 + contents;
    } else this.#endWide(at, count);
  }

  map(pairs: Pairs): void {
    this.value({ type: 'map', value: pairs });
  }

  value(value: Value): void {
    switch (value.type) {
      case 'described':
        this.u8(0);
        this.value(value.descriptor);
        this.value(value.value);
        return;
      case 'boolean':
        this.boolean(value.value);
        return;
      case 'uint':
        this.uint(value.value);
        return;
      case 'ulong':
        if (value.value >= 256n) break;
        if (value.value === 0n) this.u8(0x44);
        else this.u16(0x5300 | Number(value.value));
        return;
      case 'int':
      case 'long':
        if (value.value < -128 || value.value > 127) break;
        this.u16((value.type === 'int' ? 0x5400 : 0x5500) | (Number(value.value) & 0xff));
        return;
      case 'binary':
        this.sized(0xa0, value.value.length);
        this.raw(value.value);
        return;
      case 'string':
      case 'symbol':
        this.text(value.type, value.value);
        return;
      case 'list':
      case 'map':
      case 'array': {
        const at = this.beginCompound(value.type);
        this.endCompound(at, this.#elements(value));
        return;
      }
    }
    this.u8(FORMAT_CODES[value.type][0]);
    this.#untyped(value);
  }

  /** @returns their count. */
  #elements(compound: Extract<Value, { type: 'list' | 'map' | 'array' }>): number {
    if (compound.type === 'map') {
      for (const [key, value] of compound.value) {
        this.value(key);
        this.value(value);
      }
      return compound.value.length * 2;
    }
    if (compound.type === 'list') {
      for (const element of compound.value) this.value(element);
      return compound.value.length;
    }
    for (const descriptor of compound.descriptors) {
      this.u8(0);
      this.value(descriptor);
    }
    this.u8(FORMAT_CODES[compound.of][0]);
    for (const element of compound.value) this.#untyped(element);
    return compound.value.length;
  }

  /** Writes what follows the widest format code of the value's type. */
  #untyped(value: Value): void {
    switch (value.type) {
      case 'boolean':
      case 'ubyte':
      case 'byte':
        this.u8(Number(value.value));
        return;
      case 'ushort':
      case 'short':
        this.u16(value.value);
        return;
      case 'uint':
      case 'int':
      case 'char':
        this.u32(value.value);
        return;
      case 'ulong':
      case 'long':
      case 'timestamp': {
        const at = this.#take(8);
        this.#bytes.writeBigUInt64BE(BigInt.asUintN(64, value.value), at);
        return;
      }
      case 'float':
      case 'double': {
        const at = this.#take(value.type === 'float' ? 4 : 8);
        if (value.type === 'float') this.#bytes.writeFloatBE(value.value, at);
        else this.#bytes.writeDoubleBE(value.value, at);
        return;
      }
      case 'binary':
      case 'string':
      case 'symbol': {
        const bytes = typeof value.value === 'string' ? Buffer.from(value.value) : value.value;
        this.u32(bytes.length);
        this.raw(bytes);
        return;
      }
      case 'uuid':
      case 'decimal32':
      case 'decimal64':
      case 'decimal128':
        this.raw(value.value);
        return;
      case 'list':
      case 'map':
      case 'array': {
        const at = this.#take(WIDE_HEAD_BYTES);
        this.#endWide(at, this.#elements(value));
      }
    }
  }

  #endWide(at: number, count: number): void {
    this.setU32(at, this.#length - at - 4);
    this.setU32(at + 4, count);
  }

  /** It may replace the buffer, so call it before `#bytes` is read. */
  #take(length: number): number {
    const at = this.#length;
    this.#length = at + length;
    if (this.#length > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(this.#length + INITIAL_BYTES, this.#bytes.length * 2));
      this.#bytes.copy(larger, 0, 0, at);
      this.#bytes = larger;
    }
    return at;
  }
}

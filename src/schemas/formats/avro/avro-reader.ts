import type { Value } from '../../../base/values.js';
import type { ValueTools } from '../codec.js';
import { integerOf, shortestFloat } from '../numbers.js';
import { listOf } from '../plain-json.js';
import { checkDepth, WorkMeter } from '../work-meter.js';
import type { AvroNode } from './avro-schema.js';
import { fromUnderlying } from './logical-types.js';

const DECODER = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Reads one datum. avsc's reader trusts counts and accepts invalid text and booleans, and a pass that checks them is already a reader. */
export class AvroReader {
  readonly #bytes: Buffer;
  readonly #tools: ValueTools | null;
  readonly #meter: WorkMeter;
  #at = 0;
  #field = '';

  /** @param tools is null if the datum is only checked; logical types and floats are then not converted. */
  constructor(bytes: Uint8Array, tools: ValueTools | null) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#tools = tools;
    this.#meter = new WorkMeter().begin(bytes.length);
  }

  readAll(node: AvroNode): Value {
    const value = this.#read(node, 0);
    if (this.#at < this.#bytes.length) throw new Error(`${this.#bytes.length - this.#at} bytes follow the Avro datum`);
    return value;
  }

  #read(node: AvroNode, depth: number): Value {
    this.#meter.spend(4);
    checkDepth(depth);
    const value = this.#underlying(node, depth + 1);
    return this.#tools === null || typeof node.attributes.logicalType !== 'string' ? value : fromUnderlying(node, value, this.#tools);
  }

  #underlying(node: AvroNode, depth: number): Value {
    const bytes = this.#bytes;
    switch (node.kind) {
      case 'null':
        return null;
      case 'boolean':
        return [false, true][bytes[this.#take(1)]] ?? this.#fail('a boolean is neither 0 nor 1');
      case 'int':
        return this.#int();
      case 'long':
        return this.#long();
      case 'float': {
        const value = bytes.readFloatLE(this.#take(4));
        return this.#tools === null ? value : shortestFloat(value);
      }
      case 'double':
        return bytes.readDoubleLE(this.#take(8));
      case 'string':
        return this.#text();
      case 'bytes':
        return this.#slice(this.#int());
      case 'fixed':
        return this.#slice(Number(node.attributes.size));
      case 'enum':
        return String(listOf(node.attributes.symbols)[this.#int()] ?? this.#fail('the enum has no such symbol'));
      case 'union':
        return this.#read(node.inner[this.#int()] ?? this.#fail('the union has no such branch'), depth);
      case 'array':
        return this.#blocks(() => this.#read(node.inner[0], depth));
      case 'map':
        return Object.fromEntries(this.#blocks(() => [this.#text(), this.#read(node.inner[0], depth)]));
      default: {
        const fields: Record<string, Value> = {};
        for (const { name, type } of node.fields) {
          this.#field = name;
          fields[name] = this.#read(type, depth);
        }
        return fields;
      }
    }
  }

  /** Nothing is allocated for a count: each item must find its bytes, and the meter limits items that have none. */
  #blocks<T>(readItem: () => T): T[] {
    const items: T[] = [];
    for (let count = this.#int(); count !== 0; count = this.#int()) {
      const end = count < 0 ? this.#int() + this.#at : null;
      for (let left = Math.abs(count); left > 0; left -= 1) items.push(readItem());
      if (end !== null && end !== this.#at) this.#fail('a block has the wrong size');
    }
    return items;
  }

  #int(): number {
    const value = this.#long();
    return typeof value === 'number' && value === (value | 0) ? value : this.#fail('an int has more than 32 bits');
  }

  /** A zigzag varint. Seven bytes fit into a double. */
  #long(): number | bigint {
    let low = 0;
    for (let factor = 1; factor < 2 ** 49; factor *= 128) {
      const byte = this.#bytes[this.#take(1)];
      low += (byte & 127) * factor;
      if (byte < 128) return low % 2 === 0 ? low / 2 : -(low + 1) / 2;
    }
    let value = BigInt(low);
    for (let shift = 49n; ; shift += 7n) {
      const byte = this.#bytes[this.#take(1)];
      if (shift === 63n && byte > 1) this.#fail('a long has more than 64 bits');
      value |= BigInt(byte & 127) << shift;
      if (byte < 128) return integerOf((value >> 1n) ^ -(value & 1n));
    }
  }

  #text(): string {
    const bytes = this.#slice(this.#int());
    try {
      return DECODER.decode(bytes);
    } catch {
      return this.#fail('a string is not UTF-8');
    }
  }

  #slice(length: number): Buffer {
    return this.#bytes.subarray(this.#take(length), this.#at);
  }

  /** @returns where the bytes begin. */
  #take(length: number): number {
    if (length < 0) this.#fail('a length is negative');
    if (length > this.#bytes.length - this.#at) this.#fail('the payload ends too early');
    this.#at += length;
    return this.#at - length;
  }

  #fail(what: string): never {
    throw new Error(`invalid Avro at byte ${this.#at}${this.#field === '' ? '' : ` (field "${this.#field}")`}: ${what}`);
  }
}

import { WireReader } from '../../../wire/reader.js';
import { WireViolation } from '../../../wire/violation.js';
import { BudgetExceeded, LONG_TEXT_BYTES, LONG_TEXT_COST, NAME_BYTES_PER_COST, TEXT_BYTES_PER_COST } from './budget.js';

/** In any version: each can be written in each. */
const TEXT_BYTES_MAX = 0x7fff;

const TWO_TO_32 = 2 ** 32;
const UVARINT_BYTES_MAX = 5;
const UUID_BYTES = 16;

/** Reads Kafka's primitive types. Whatever has a length is refused where the frame is shorter, before anything is made of it. */
export class KafkaReader extends WireReader {
  /** The cost of what was read since `beginBudget`; see budget.ts. */
  cost = 0;
  /** The cost of one list element at this position. It rises with the longest text of the enclosing structures. */
  elementCost = 1;
  /** `readBytes` was called since `beginBudget`, so what was read does not outlast its frame. */
  hasViews = false;
  #costMax = Number.POSITIVE_INFINITY;
  /** Of the whole memory that frames lie in: made when there is another, and not for each text. */
  #memory: Buffer = Buffer.alloc(0);
  #of: Uint8Array | null = null;

  /** Limits the cost of what is read from now on. A reader without a budget reads everything. */
  beginBudget(costMax: number): void {
    this.cost = 0;
    this.elementCost = 1;
    this.hasViews = false;
    this.#costMax = costMax;
  }

  /** @throws BudgetExceeded. */
  charge(cost: number): void {
    this.cost += cost;
    if (this.cost > this.#costMax) throw new BudgetExceeded('the request has too many elements or too much text');
  }

  readI8(): number {
    return (this.readU8() << 24) >> 24;
  }

  readI16(): number {
    return (this.readU16() << 16) >> 16;
  }

  readI32(): number {
    return this.readU32() | 0;
  }

  /** Exact up to 2^53: offsets, times and ids of producers are less. */
  readI64(): number {
    const high = this.readI32();
    return high * TWO_TO_32 + this.readU32();
  }

  readF64(): number {
    const at = this.skip(8);
    return new DataView(this.bytes.buffer, this.bytes.byteOffset + at, 8).getFloat64(0);
  }

  /** Seven bits a byte, low bits first, of a u32. */
  readUvarint(): number {
    let value = 0;
    let scale = 1;
    for (let i = 0; i < UVARINT_BYTES_MAX; i += 1) {
      const byte = this.readU8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (value >= TWO_TO_32) break;
        return value;
      }
      scale *= 0x80;
    }
    throw new WireViolation('a varint is longer than 32 bits');
  }

  /** As 32 hexadecimal digits. */
  readUuid(): string {
    const at = this.skip(UUID_BYTES);
    return this.#buffer().toString('hex', at, at + UUID_BYTES);
  }

  readText(length: number): string {
    const at = this.skip(length);
    if (length >= TEXT_BYTES_PER_COST) this.#chargeText(length);
    const text = this.#buffer().toString('utf8', at, at + length);
    // A byte that is no UTF-8 becomes three.
    if (3 * length > TEXT_BYTES_MAX && Buffer.byteLength(text) > TEXT_BYTES_MAX) throw new WireViolation('a text is too long');
    return text;
  }

  /** A view: good as long as the frame is. */
  readBytes(length: number): Uint8Array {
    const at = this.skip(length);
    this.hasViews = true;
    return this.bytes.subarray(at, at + length);
  }

  #chargeText(length: number): void {
    this.charge(length >= LONG_TEXT_BYTES ? LONG_TEXT_COST : Math.floor(length / TEXT_BYTES_PER_COST));
    this.elementCost = Math.max(this.elementCost, Math.ceil(length / NAME_BYTES_PER_COST));
  }

  #buffer(): Buffer {
    if (this.#of !== this.bytes) {
      this.#of = this.bytes;
      this.#memory = Buffer.from(this.bytes.buffer, this.bytes.byteOffset, this.bytes.length);
    }
    return this.#memory;
  }
}

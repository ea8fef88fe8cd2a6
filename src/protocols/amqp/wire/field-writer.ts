import { WireViolation } from '../../../wire/violation.js';
import { encodeText, SHORT_TEXT_BYTES_MAX } from './text.js';

const COPY_LOOP_BYTES_MAX = 32;

/** Writes the types of AMQP 0-9-1. Unlike `WireWriter` it grows, and a length is filled in after what it measures. */
export class FieldWriter {
  bytes: Buffer;
  position = 0;

  constructor(capacity = 256) {
    this.bytes = Buffer.allocUnsafe(capacity);
  }

  /** A view of what was written. */
  get written(): Buffer {
    return this.bytes.subarray(0, this.position);
  }

  /** Moves over `length` bytes and returns where they begin. It may replace `bytes`. */
  take(length: number): number {
    const at = this.position;
    if (at + length > this.bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(2 * this.bytes.length, at + length));
      this.bytes.copy(larger, 0, 0, at);
      this.bytes = larger;
    }
    this.position = at + length;
    return at;
  }

  writeU8(value: number): void {
    const at = this.take(1);
    this.bytes[at] = value;
  }

  /** Like the wider ones, it writes a negative number as its two's complement. */
  writeU16(value: number): void {
    const at = this.take(2);
    this.bytes[at] = value >>> 8;
    this.bytes[at + 1] = value;
  }

  writeU32(value: number): void {
    this.#putU32(this.take(4), value);
  }

  /** For a whole number from 0 to 2^53. */
  writeU64(value: number): void {
    this.writeU32(Math.floor(value / 2 ** 32));
    this.writeU32(value);
  }

  writeBigInt(value: bigint): void {
    const at = this.take(8);
    this.bytes.writeBigUInt64BE(BigInt.asUintN(64, value), at);
  }

  writeBytes(source: Uint8Array, from = 0, to: number = source.length): void {
    const length = to - from;
    const at = this.take(length);
    const target = this.bytes;
    if (length <= COPY_LOOP_BYTES_MAX) for (let i = 0; i < length; i += 1) target[at + i] = source[from + i];
    else target.set(length === source.length ? source : source.subarray(from, to), at);
  }

  writeLongBytes(source: Uint8Array): void {
    this.writeU32(source.length);
    this.writeBytes(source);
  }

  /** Throws `WireViolation` if the text has more than 255 bytes. */
  writeShortText(text: string): void {
    if (text.length <= SHORT_TEXT_BYTES_MAX && this.#tryWriteAscii(text)) return;
    const encoded = encodeText(text);
    if (encoded.length > SHORT_TEXT_BYTES_MAX) throw new WireViolation('a short string has more than 255 bytes');
    this.writeU8(encoded.length);
    this.writeBytes(encoded);
  }

  /** Leaves room for a 32-bit length. Give the result to `endLength`. */
  beginLength(): number {
    return this.take(4);
  }

  endLength(at: number): void {
    this.#putU32(at, this.position - at - 4);
  }

  #tryWriteAscii(text: string): boolean {
    const at = this.take(1 + text.length);
    const target = this.bytes;
    let seen = 0;
    target[at] = text.length;
    for (let i = 0; i < text.length; i += 1) {
      const code = text.charCodeAt(i);
      seen |= code;
      target[at + 1 + i] = code;
    }
    if (seen >= 0x80) this.position = at;
    return seen < 0x80;
  }

  #putU32(at: number, value: number): void {
    const target = this.bytes;
    target[at] = value >>> 24;
    target[at + 1] = value >>> 16;
    target[at + 2] = value >>> 8;
    target[at + 3] = value;
  }
}

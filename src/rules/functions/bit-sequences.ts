import { BadValue } from '../../base/values.js';
import { type Budget, COST } from '../values/budget.js';
import { finite, narrow } from '../values/numbers.js';
import { BYTES, COUNT, type FunctionTable, oneOf, optional, POSITION, takes } from './signature.js';

const INTEGER_BITS_MAX = 1024;

const TYPE = optional(oneOf('integer', 'float', 'bits'), 'integer');
const SIGN = optional(oneOf('unsigned', 'signed'), 'unsigned');
const ORDER = optional(oneOf('big', 'little'), 'big');
const BYTE_SIZE = takes([BYTES], ([bytes]) => bytes.length);

export const BIT_SEQUENCE_FUNCTIONS: FunctionTable = {
  bitsize: takes([BYTES], ([bytes]) => bytes.length * 8),
  bytesize: BYTE_SIZE,
  // EMQX's manual spells it this way.
  byteszie: BYTE_SIZE,
  subbits: [
    takes([BYTES, COUNT], ([bytes, count], budget) => narrow(unsignedOf(bitsAt(bytes, 0, count, budget), count, false))),
    takes([BYTES, POSITION, COUNT, TYPE, SIGN, ORDER], ([bytes, start, count, type, sign, order], budget) => {
      const bits = bitsAt(bytes, start - 1, count, budget);
      if (type === 'float') return finite(floatOf(order === 'little' ? bits.reverse() : bits, count));
      if (type === 'integer') {
        const unsigned = unsignedOf(bits, count, order === 'little');
        return narrow(sign === 'signed' ? BigInt.asIntN(count, unsigned) : unsigned);
      }
      if (count % 8 !== 0) throw new BadValue("'bits' needs a multiple of 8 bits; read fewer as 'integer'");
      return bits;
    }),
  ],
};

/** Copies bits, so that the first of them is the highest bit of the first byte. */
function bitsAt(bytes: Buffer, first: number, count: number, budget: Budget): Buffer {
  if (first + count > bytes.length * 8) throw new BadValue(`it needs ${first + count} bits, but the data has only ${bytes.length * 8}`);
  budget.spend(COST.call + count);
  const bits = Buffer.alloc(Math.ceil(count / 8));
  const shift = first % 8;
  for (let to = 0, from = Math.floor(first / 8); to < bits.length; to += 1, from += 1) {
    bits[to] = (bytes[from] << shift) | ((bytes[from + 1] ?? 0) >> (8 - shift));
  }
  return bits;
}

/** In little-endian order, an incomplete last byte holds the highest bits, as in Erlang. */
function unsignedOf(bits: Buffer, count: number, isLittleEndian: boolean): bigint {
  if (count > INTEGER_BITS_MAX) throw new BadValue(`an integer has at most ${INTEGER_BITS_MAX} bits`);
  let integer = 0n;
  for (let done = 0; done < count; done += 8) {
    const width = Math.min(count - done, 8);
    const part = BigInt(bits[done / 8] >> (8 - width));
    integer = isLittleEndian ? integer | (part << BigInt(done)) : (integer << BigInt(width)) | part;
  }
  return integer;
}

function floatOf(bits: Buffer, count: number): number {
  if (count === 64) return bits.readDoubleBE();
  if (count === 32) return bits.readFloatBE();
  if (count !== 16) throw new BadValue('a float has 16, 32 or 64 bits');
  // IEEE 754 binary16 has a sign, 5 bits of exponent and 10 bits of fraction.
  const half = bits.readUInt16BE();
  const exponent = (half >> 10) & 0x1f;
  const fraction = (half & 0x3ff) / 0x400;
  if (exponent === 0x1f) return Number.NaN;
  return (half & 0x8000 ? -1 : 1) * (exponent === 0 ? fraction * 2 ** -14 : (1 + fraction) * 2 ** (exponent - 15));
}

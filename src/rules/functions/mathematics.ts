import type { Evaluation } from '../evaluation.js';
import { COST } from '../values/budget.js';
import { mismatch } from '../values/conversions.js';
import {
  compareNumbers,
  finite,
  floor,
  integerPower,
  isInteger,
  multiply,
  type Numeric,
  narrow,
  remainder,
  round,
} from '../values/numbers.js';
import { between, type FunctionTable, INTEGER, NUMBER, optional, type Signature, takes } from './signature.js';

const OF_DOUBLES = [
  'acos',
  'acosh',
  'asin',
  'asinh',
  'atan',
  'atanh',
  'cos',
  'cosh',
  'exp',
  'log',
  'log10',
  'log2',
  'sin',
  'sinh',
  'sqrt',
  'tan',
  'tanh',
] as const;
const SHIFT = between(-1024, 1024);

export const MATHEMATICAL_FUNCTIONS: FunctionTable = {
  ...Object.fromEntries(OF_DOUBLES.map((name) => [name, takes([NUMBER], ([x]) => finite(Math[name](asDouble(x))))])),
  abs: takes([NUMBER], ([x]) => (compareNumbers(x, 0) < 0 ? multiply(x, -1) : x)),
  ceil: takes([NUMBER], ([x]) => multiply(floor(multiply(x, -1)), -1)),
  floor: takes([NUMBER], ([x]) => floor(x)),
  round: takes([NUMBER, optional(between(0, 253), 0)], ([x, places], budget) => {
    if (places > 0) budget.spend(COST.conversion);
    return round(x, places);
  }),
  fmod: takes([NUMBER, NUMBER], ([x, y]) => remainder(x, y)),
  power: takes([NUMBER, NUMBER], ([x, y]) => {
    const exponent = asDouble(y);
    return isInteger(x) && isInteger(exponent) && exponent >= 0 ? integerPower(floor(x), exponent) : finite(asDouble(x) ** exponent);
  }),

  bitand: bitwise((a, b) => a & b),
  bitor: bitwise((a, b) => a | b),
  bitxor: bitwise((a, b) => a ^ b),
  bitnot: takes([INTEGER], ([x]) => narrow(~BigInt(x))),
  bitsl: takes([INTEGER, SHIFT], ([x, shift]) => narrow(BigInt(x) << BigInt(shift))),
  bitsr: takes([INTEGER, SHIFT], ([x, shift]) => narrow(BigInt(x) >> BigInt(shift))),

  random: takes([], (_, evaluation) => evaluation.draw().readUIntBE(0, 6) / 2 ** 48),
  uuid_v4: takes([], (_, evaluation) => uuidDigits(evaluation).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')),
  uuid_v4_no_hyphen: takes([], (_, evaluation) => uuidDigits(evaluation)),
};

function asDouble(number: Numeric): number {
  return typeof number === 'number' ? number : mismatch('a number that a double holds (float() rounds to one)', number);
}

function bitwise(combine: (a: bigint, b: bigint) => bigint): Signature {
  return takes([INTEGER, INTEGER], ([a, b]) => narrow(combine(BigInt(a), BigInt(b))));
}

/** Version and variant are set as in RFC 9562 §5.4. */
function uuidDigits(evaluation: Evaluation): string {
  const bytes = evaluation.draw();
  bytes[6] = (bytes[6] & 0x0f) | 0x40;
  bytes[8] = (bytes[8] & 0x3f) | 0x80;
  return bytes.toString('hex', 0, 16);
}

import { ExactNumber, type Value } from '../../base/values.js';
import { misfit } from './misfit.js';
import { TooPrecise } from './rounding.js';

/* Conversions to numeric columns. They take numbers, numerals in text, and booleans as 1 and 0. They throw BadValue rather than round. */

/** The number `digits` x 10^`exponent`. The digits neither begin nor end with 0, so zero has none. */
export interface Decimal {
  readonly sign: '' | '-';
  readonly digits: string;
  readonly exponent: number;
}

const NUMERAL = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,9}))?$/;

/** Bounds the text that a short numeral such as 1e999999 expands to. */
const DIGITS_MAX = 1000;

/** The limit of `toPrecision`. */
const FLOAT_DIGITS_MAX = 100;

export function isNumeral(text: string): boolean {
  return NUMERAL.test(text);
}

export function decimalOf(value: Value): Decimal {
  const match = NUMERAL.exec(numeralOf(value));
  if (match === null) throw misfit(value, 'is not a number');
  const [, sign, whole, fraction = '', power = '0'] = match;
  const all = whole + fraction;
  const start = all.search(/[1-9]/);
  if (start < 0) return { sign: '', digits: '', exponent: 0 };
  let end = all.length;
  while (all[end - 1] === '0') end -= 1;
  return { sign: sign === '-' ? '-' : '', digits: all.slice(start, end), exponent: Number(power) + whole.length - end };
}

function numeralOf(value: Value): string {
  if (typeof value === 'number' || typeof value === 'bigint') return String(value);
  if (typeof value === 'boolean') return value ? '1' : '0';
  if (typeof value === 'string') return value.trim();
  return value instanceof ExactNumber ? value.text : '';
}

function withoutExponent({ sign, digits, exponent }: Decimal): string {
  if (digits === '') return '0';
  if (exponent >= 0) return sign + digits + '0'.repeat(exponent);
  const padded = digits.padStart(1 - exponent, '0');
  return `${sign}${padded.slice(0, exponent)}.${padded.slice(exponent)}`;
}

/** The conversion returns a bigint only beyond 2^53. */
export function integerConversion(bits: number, isSigned: boolean): (value: Value) => number | bigint {
  const max = 2n ** BigInt(isSigned ? bits - 1 : bits) - 1n;
  const min = isSigned ? -max - 1n : 0n;
  const [low, high] = [Number(min), Number(max)];
  return (value) => {
    if (typeof value === 'number' && Number.isSafeInteger(value) && value >= low && value <= high) return value;
    if (typeof value === 'bigint' && value > Number.MAX_SAFE_INTEGER && value <= max) return value;
    const decimal = decimalOf(value);
    if (decimal.exponent < 0) throw misfit(value, 'is not an integer');
    const integer = decimal.digits.length + decimal.exponent > DIGITS_MAX ? null : BigInt(withoutExponent(decimal));
    if (integer === null || integer < min || integer > max) throw misfit(value, `is outside the range from ${min} to ${max}`);
    return Number.isSafeInteger(Number(integer)) ? Number(integer) : integer;
  };
}

/** @returns a numeral without an exponent. The defaults are for a column without limits of its own. */
export function toDecimal(value: Value, precision: number = 2 * DIGITS_MAX, scale: number = DIGITS_MAX): string {
  const decimal = decimalOf(value);
  if (decimal.digits === '') return '0';
  if (decimal.digits.length + decimal.exponent > precision - scale) {
    throw misfit(value, `has more than ${precision - scale} digits before the decimal point`);
  }
  if (-decimal.exponent > scale) throw new TooPrecise(value, `would be rounded to ${scale} decimal places`, nearestDecimal(decimal, scale));
  return withoutExponent(decimal);
}

/** Rounds a half away from zero, as SQL does. */
function nearestDecimal({ sign, digits, exponent }: Decimal, scale: number): string {
  const kept = digits.length + exponent + scale;
  return kept < 0 ? '0' : `${sign}${BigInt(digits.slice(0, kept)) + (digits[kept] >= '5' ? 1n : 0n)}e${-scale}`;
}

/** A number fits if the nearest float has all the digits that were given: 21.1 fits 32 bits, and 16777217 does not. */
export function toFloat(value: Value, bits: 32 | 64): number {
  if (typeof value === 'number' && Number.isFinite(value) && (bits === 64 || Math.fround(value) === value)) return value;
  // Six digits always fit, and most readings have no more.
  if (typeof value === 'number' && Math.abs(value) < 1e4 && Math.round(value * 100) / 100 === value) return value;
  const { digits } = decimalOf(value);
  if (digits === '') return 0;
  const double = Number(numeralOf(value));
  const nearest = bits === 32 ? Math.fround(double) : double;
  if (!Number.isFinite(nearest)) throw misfit(value, `is too large for a float of ${bits} bits`);
  if (digits.length <= FLOAT_DIGITS_MAX) {
    if (decimalOf(nearest.toPrecision(digits.length)).digits === digits || decimalOf(nearest).digits === digits) return double;
  }
  throw new TooPrecise(value, `would be rounded in a float of ${bits} bits`, nearest);
}

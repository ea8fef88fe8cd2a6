import { numberOf } from '../../base/exact-json.js';
import { BadValue, ExactNumber, type Value } from '../../base/values.js';

/* Arithmetic. Fractions that doubles hold are computed as doubles. Integers and all wider numbers are computed exactly, or refused. */

export type Integer = number | bigint;
export type Numeric = Integer | ExactNumber;

/** The number `units / 10^scale`. The scale is not negative. */
interface Decimal {
  readonly units: bigint;
  readonly scale: number;
}

const DIGITS_MAX = 400;
const INTEGER_LIMIT = 10n ** BigInt(DIGITS_MAX);
const TOO_LONG = `a number in a calculation has more than ${DIGITS_MAX} digits`;
/** A quotient by any 64-bit divisor that ends at all ends within this many places. */
const QUOTIENT_PLACES = 64;
const NUMBER = /^([+-]?)(\d+)(\.\d+)?([eE][+-]?\d+)?$/;

export function isNumeric(value: Value): value is Numeric {
  return typeof value === 'number' || typeof value === 'bigint' || value instanceof ExactNumber;
}

export function isInteger(value: Value): boolean {
  return Number.isSafeInteger(value) || typeof value === 'bigint';
}

/** Unlike JSON, it allows a plus sign and leading zeros. @returns undefined if the text is not a number. */
export function parseNumber(text: string): Numeric | undefined {
  const match = NUMBER.exec(text);
  if (match === null) return undefined;
  const [, sign, whole, fraction = '', exponent = ''] = match;
  return numberOf(`${sign === '-' ? '-' : ''}${whole.replace(/^0+(?=\d)/, '')}${fraction}${exponent}`);
}

export function numberText(number: Numeric): string {
  return number instanceof ExactNumber ? number.text : String(number);
}

/** An integer is a bigint only if it has to be. */
export function narrow(integer: bigint): Integer {
  const number = Number(integer);
  if (Number.isSafeInteger(number)) return number;
  if (integer >= INTEGER_LIMIT || -integer >= INTEGER_LIMIT) throw new BadValue(TOO_LONG);
  return integer;
}

/** It also turns -0 into 0. */
export function finite(number: number): number {
  if (!Number.isFinite(number)) throw new BadValue('the result is not a finite number');
  return number + 0;
}

export function nearestDouble(number: Numeric): number {
  return finite(typeof number === 'number' ? number : Number(numberText(number)));
}

export function add(left: Numeric, right: Numeric): Numeric {
  if (typeof left === 'number' && typeof right === 'number' && !overflows(left, right, left + right)) return finite(left + right);
  const [a, b, scale] = aligned(left, right);
  return fromDecimal(a + b, scale);
}

export function subtract(left: Numeric, right: Numeric): Numeric {
  return add(left, multiply(right, -1));
}

export function multiply(left: Numeric, right: Numeric): Numeric {
  if (typeof left === 'number' && typeof right === 'number' && !overflows(left, right, left * right)) return finite(left * right);
  const [a, b] = [decimalOf(left), decimalOf(right)];
  return fromDecimal(a.units * b.units, a.scale + b.scale);
}

export function divide(left: Numeric, right: Numeric): Numeric {
  checkDivisor(right);
  if (typeof left === 'number' && typeof right === 'number') return finite(left / right);
  const [a, b] = aligned(left, right);
  const scaled = a * tenTo(QUOTIENT_PLACES);
  if (scaled % b !== 0n) throw new BadValue('the quotient would lose digits; use div, or float() to allow rounding');
  return fromDecimal(scaled / b, QUOTIENT_PLACES);
}

/** Rounds towards zero. */
export function quotient(left: Integer, right: Integer): Integer {
  checkDivisor(right);
  if (typeof left === 'number' && typeof right === 'number') return finite((left - (left % right)) / right);
  return narrow(BigInt(left) / BigInt(right));
}

/** The result has the sign of `left`. */
export function remainder(left: Numeric, right: Numeric): Numeric {
  checkDivisor(right);
  if (typeof left === 'number' && typeof right === 'number') return finite(left % right);
  const [a, b, scale] = aligned(left, right);
  return fromDecimal(a % b, scale);
}

export function integerPower(base: Integer, exponent: number): Integer {
  if (Math.log10(Math.abs(Number(base))) * exponent > DIGITS_MAX) throw new BadValue(TOO_LONG);
  return Math.abs(Number(base)) <= 1 ? Number(base) ** exponent : narrow(BigInt(base) ** BigInt(exponent));
}

/** @returns a negative number, zero or a positive number; NaN if one of them is NaN. */
export function compareNumbers(left: Numeric, right: Numeric): number {
  if (typeof left === 'number' && typeof right === 'number') return left === right ? 0 : left - right;
  const [a, b] = aligned(left, right);
  return Number(a - b);
}

export function floor(number: Numeric): Integer {
  if (typeof number === 'number' && Math.abs(number) <= Number.MAX_SAFE_INTEGER) return finite(Math.floor(number));
  const { units, scale } = decimalOf(number);
  return narrow(floorDivide(units, tenTo(scale)));
}

export function floorDivide(dividend: bigint, positiveDivisor: bigint): bigint {
  return dividend / positiveDivisor - (dividend % positiveDivisor < 0n ? 1n : 0n);
}

/** Halves go away from zero. */
export function round(number: Numeric, places: number): Numeric {
  if (typeof number === 'number' && places === 0) return floor(Math.sign(number) * Math.round(Math.abs(number)));
  const { units, scale } = decimalOf(number);
  if (scale <= places) return number;
  const step = tenTo(scale - places);
  return fromDecimal((units + (units < 0n ? -step : step) / 2n) / step, places);
}

function checkDivisor(divisor: Numeric): void {
  if (compareNumbers(divisor, 0) === 0) throw new BadValue('division by zero');
}

function overflows(left: number, right: number, result: number): boolean {
  return Math.abs(result) > Number.MAX_SAFE_INTEGER && Number.isSafeInteger(left) && Number.isSafeInteger(right);
}

function tenTo(exponent: number): bigint {
  return 10n ** BigInt(exponent);
}

function decimalOf(number: Numeric): Decimal {
  const match = NUMBER.exec(numberText(number));
  if (match === null) throw new BadValue(`${numberText(number)} is not a finite number`);
  const [, sign, whole, fraction = '.', exponent = 'e0'] = match;
  const digits = whole + fraction.slice(1);
  const scale = fraction.length - 1 - Number(exponent.slice(1));
  if (digits.length > DIGITS_MAX || Math.abs(scale) > DIGITS_MAX) throw new BadValue(TOO_LONG);
  const units = BigInt(sign + digits);
  return scale < 0 ? { units: units * tenTo(-scale), scale: 0 } : { units, scale };
}

function aligned(left: Numeric, right: Numeric): [left: bigint, right: bigint, scale: number] {
  const [a, b] = [decimalOf(left), decimalOf(right)];
  const scale = Math.max(a.scale, b.scale);
  return [a.units * tenTo(scale - a.scale), b.units * tenTo(scale - b.scale), scale];
}

function fromDecimal(units: bigint, scale: number): Numeric {
  const one = tenTo(scale);
  if (units % one === 0n) return narrow(units / one);
  const text = withoutTrailingZeros(decimalText(units, scale));
  return String(Number(text)) === text ? Number(text) : new ExactNumber(text);
}

/** One digit stays after the point. */
export function withoutTrailingZeros(text: string): string {
  return /^-?\d+\.\d(?:\d*[1-9])?(?=0*$)/.exec(text)?.[0] ?? text;
}

/** Writes exactly this many decimal places, and no exponent. */
export function fixedText(number: Numeric, places: number): string {
  // These are the limits of toFixed.
  if (typeof number === 'number' && Math.abs(number) < 1e21 && places <= 100) return number.toFixed(places);
  const { units, scale } = decimalOf(round(number, places));
  return decimalText((units * tenTo(places)) / tenTo(scale), places);
}

function decimalText(units: bigint, scale: number): string {
  if (scale === 0) return String(units);
  const digits = String(units < 0n ? -units : units).padStart(scale + 1, '0');
  return `${units < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
}

import { isUtf8 } from 'node:buffer';
import { jsonOf, parseJson } from '../../base/exact-json.js';
import { BadValue, isFields, type Value } from '../../base/values.js';
import { type Budget, COST } from './budget.js';
import { type Integer, isNumeric, type Numeric, numberText } from './numbers.js';

/* Checks of types. EMQX has one type for text and bytes, so each stands in for the other where nothing is lost. All throw BadValue. */

export function isAbsent(value: Value): value is null | undefined {
  return value === undefined || value === null;
}

export function isTextual(value: Value): value is string | Uint8Array {
  return typeof value === 'string' || value instanceof Uint8Array;
}

export function mismatch(expected: string, value: Value): never {
  throw new BadValue(`expected ${expected}, but got ${describe(value)}`);
}

export function describe(value: Value): string {
  if (value === undefined) return 'a missing value';
  if (typeof value === 'string') return `the string ${JSON.stringify(shortened(value))}`;
  if (isNumeric(value)) return `the number ${shortened(numberText(value))}`;
  if (value instanceof Uint8Array) return 'bytes';
  if (Array.isArray(value)) return `an array of length ${value.length}`;
  return isFields(value) ? 'a map' : String(value);
}

function shortened(text: string): string {
  return text.length > 40 ? `${text.slice(0, 40)}...` : text;
}

export function textOrBytes(bytes: Uint8Array): string | Uint8Array {
  return isUtf8(bytes) ? asBytes(bytes).toString() : bytes;
}

export function asText(value: Value): string {
  const text = value instanceof Uint8Array ? textOrBytes(value) : value;
  return typeof text === 'string' ? text : mismatch('a string', value);
}

export function asBytes(value: Value): Buffer {
  if (value instanceof Uint8Array) return Buffer.from(value.buffer, value.byteOffset, value.length);
  if (typeof value !== 'string') return mismatch('a string or bytes', value);
  return /\p{Surrogate}/u.test(value) ? mismatch('valid Unicode', value) : Buffer.from(value);
}

export function asNumber(value: Value): Numeric {
  return isNumeric(value) ? value : mismatch('a number', value);
}

export function asInteger(value: Value): Integer {
  return typeof value === 'bigint' || (typeof value === 'number' && Number.isSafeInteger(value)) ? value : mismatch('an integer', value);
}

/** Any value as text, with all its digits. A missing value is refused, so that "undefined" never reaches a target. */
export function printed(value: Value, budget: Budget): string {
  if (value === undefined) return mismatch('a value', value);
  return isTextual(value) ? asText(value) : encodeJson(value, budget);
}

export function encodeJson(value: Value, budget: Budget): string {
  budget.spend(budget.weigh(value));
  return jsonOf(value);
}

export function decodeJson(json: string | Uint8Array, budget: Budget): Value {
  budget.spend(COST.call + json.length * COST.character);
  return parseJson(json, 'the text');
}

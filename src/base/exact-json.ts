import { PAYLOAD_VALUES_MAX } from './bounded-json.js';
import { BadValue, ExactNumber, type Fields, isFields, type Value } from './values.js';

/*
  JSON whose numbers are never rounded. `JSON.parse` does all parsing, so errors, `__proto__` and duplicate keys (the last one counts)
  are treated alike in every payload. A payload with numbers that no double holds is parsed a second time with those numbers in quotes.
*/

export const JSON_DEPTH_MAX = 128;
/** The time to convert digits grows faster than their count. */
const NUMBER_LENGTH_MAX = 1000;
/** A double holds every number of this many digits. */
const SAFE_DIGITS = 15;
/** This many digits identify a double. */
const DOUBLE_DIGITS = 17;

const QUOTE = 0x22;
const PLUS = 0x2b;
const COMMA = 0x2c;
const MINUS = 0x2d;
const DOT = 0x2e;
const ZERO = 0x30;
const NINE = 0x39;
const BACKSLASH = 0x5c;
const LETTER_E = 0x65;
const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;
/** Setting this bit turns `E` into `e`, and brackets into braces. */
const LOWER_CASE = 0x20;
const BYTE_ORDER_MARK = 0xfeff;

const DECODER = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** Written out in full, this lets V8 skip through the text. With `{16}` it looks at every character. */
const LONG_NUMBER = new RegExp('[\\d.]'.repeat(SAFE_DIGITS + 1));
const EXPONENT = /\d[eE]/;
const INTEGER = /^-?\d+$/;

/** Parses JSON without rounding any number. @param subject names the text in messages. @throws BadValue. */
export function parseJson(json: string | Uint8Array, subject = 'the payload'): Value {
  try {
    const whole = typeof json === 'string' ? json : DECODER.decode(json);
    const text = whole.charCodeAt(0) === BYTE_ORDER_MARK ? whole.slice(1) : whole;
    // A text this short cannot exceed a limit.
    if (text.length <= 2 * JSON_DEPTH_MAX && !LONG_NUMBER.test(text) && !EXPONENT.test(text)) return JSON.parse(text);
    const quoted = quoteWideNumbers(text, subject);
    const rounded: Value = JSON.parse(text);
    return quoted === null ? rounded : restoreNumbers(rounded, JSON.parse(quoted));
  } catch (error) {
    if (error instanceof BadValue) throw error;
    throw new BadValue(`${subject} is not JSON: ${reasonOf(json, error)}`);
  }
}

function reasonOf(json: string | Uint8Array, error: unknown): string {
  if (json.length === 0) return 'it is empty';
  const hasZeros = typeof json === 'string' ? json.includes('\0') : json.includes(0);
  return error instanceof SyntaxError && !hasZeros ? error.message : 'it is not UTF-8 text';
}

/** Also checks the limits. @returns null if doubles hold all numbers. */
function quoteWideNumbers(text: string, subject: string): string | null {
  const end = text.length;
  let quoted = '';
  let copied = 0;
  let depth = 0;
  let values = 0;
  for (let at = 0; at < end; at += 1) {
    const unit = text.charCodeAt(at);
    if (unit === QUOTE) {
      for (at += 1; at < end; at += 1) {
        const inner = text.charCodeAt(at);
        if (inner === QUOTE) break;
        if (inner === BACKSLASH) at += 1;
      }
    } else if ((unit >= ZERO && unit <= NINE) || unit === MINUS) {
      const start = at;
      let hasExponent = false;
      for (; at + 1 < end; at += 1) {
        const next = text.charCodeAt(at + 1);
        if ((next >= ZERO && next <= NINE) || next === DOT || next === MINUS || next === PLUS) continue;
        if ((next | LOWER_CASE) !== LETTER_E) break;
        hasExponent = true;
      }
      if (at - start < SAFE_DIGITS && !hasExponent) continue;
      const number = text.slice(start, at + 1);
      if (fitsDouble(number)) continue;
      quoted += `${text.slice(copied, start)}"${number}"`;
      copied = at + 1;
    } else if ((unit | LOWER_CASE) === CLOSING_BRACE) {
      depth -= 1;
    } else if (unit === COMMA || (unit | LOWER_CASE) === OPENING_BRACE) {
      values += 1;
      if (unit !== COMMA) depth += 1;
      if (depth > JSON_DEPTH_MAX) throw new BadValue(`${subject} is nested more than ${JSON_DEPTH_MAX} levels deep`);
      if (values > PAYLOAD_VALUES_MAX) throw new BadValue(`${subject} has more than ${PAYLOAD_VALUES_MAX} values`);
    }
  }
  return copied === 0 ? null : quoted + text.slice(copied);
}

/** Both values have the same shape. Where one has a number and the other a string, the string has the exact digits. */
function restoreNumbers(rounded: Value, quoted: Value): Value {
  if (typeof rounded === 'number') return typeof quoted === 'string' ? wideNumberOf(quoted) : rounded;
  if (Array.isArray(rounded)) return rounded.map((item, index) => restoreNumbers(item, (quoted as Value[])[index]));
  if (!isFields(rounded)) return rounded;
  const fields: Record<string, Value> = rounded;
  for (const name of Object.keys(fields)) fields[name] = restoreNumbers(fields[name], (quoted as Fields)[name]);
  return fields;
}

/** @param text has the syntax of a JSON number. @throws BadValue if it is too long. */
export function numberOf(text: string): number | bigint | ExactNumber {
  return fitsDouble(text) ? Number(text) : wideNumberOf(text);
}

function wideNumberOf(text: string): bigint | ExactNumber {
  return INTEGER.test(text) ? BigInt(text) : new ExactNumber(text);
}

/** A fraction fits if it is how a double is printed, either in its shortest form or as C's `%.17g` does. */
function fitsDouble(text: string): boolean {
  if (text.length > NUMBER_LENGTH_MAX) throw new BadValue(`a number has more than ${NUMBER_LENGTH_MAX} digits`);
  const number = Number(text);
  if (INTEGER.test(text)) return Number.isSafeInteger(number);
  if (!Number.isFinite(number)) return false;
  const shortest = String(number);
  if (shortest === text) return true;
  const digits = significantDigits(text);
  if (digits === significantDigits(shortest)) return true;
  return Math.abs(number) <= Number.MAX_SAFE_INTEGER && digits === significantDigits(number.toPrecision(DOUBLE_DIGITS));
}

function significantDigits(text: string): string {
  return /^[-0.]*([\d.]*[1-9])?/.exec(text)?.[1]?.replace('.', '') ?? '';
}

/** Missing fields are left out, and bytes become base64. @throws BadValue for a number that is not finite, and for too deep nesting. */
export function jsonOf(value: Value): string {
  return isOrdinary(value, 0) ? JSON.stringify(value ?? null) : exactJsonOf(value, 0);
}

/** Whether `JSON.stringify` writes the value correctly. */
function isOrdinary(value: Value, depth: number): boolean {
  if (typeof value === 'number') return Number.isFinite(value);
  if (typeof value !== 'object' || value === null) return typeof value !== 'bigint';
  if (depth > JSON_DEPTH_MAX) return false;
  if (Array.isArray(value)) return value.every((item) => isOrdinary(item, depth + 1));
  if (!isFields(value)) return false;
  for (const name in value) if (!isOrdinary(value[name], depth + 1)) return false;
  return true;
}

function exactJsonOf(value: Value, depth: number): string {
  if (typeof value === 'number' && !Number.isFinite(value)) throw new BadValue(`JSON cannot hold ${value}`);
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return String(value ?? null);
  if (value instanceof ExactNumber) return value.text;
  if (value instanceof Uint8Array) return `"${Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64')}"`;
  // Rules and sinks wrap payloads in further levels.
  if (depth > 2 * JSON_DEPTH_MAX) throw new BadValue(`a value is nested more than ${2 * JSON_DEPTH_MAX} levels deep`);
  if (!isFields(value)) return `[${value.map((item) => exactJsonOf(item, depth + 1)).join(',')}]`;
  let members = '';
  for (const name of Object.keys(value)) {
    if (value[name] !== undefined) members += `${members === '' ? '' : ','}${JSON.stringify(name)}:${exactJsonOf(value[name], depth + 1)}`;
  }
  return `{${members}}`;
}

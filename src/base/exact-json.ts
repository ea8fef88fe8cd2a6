import { isInteger, isSafeNumber, parse } from 'lossless-json';
import { BadValue, ExactNumber, isFields, type Value } from './values.js';

const DECODER = new TextDecoder('utf-8', { fatal: true });
const LONG_NUMBER = /[\d.]{16}|\d[eE][+-]?\d{3}/;

/** Parses JSON without rounding any number. @throws BadValue. */
export function parseJson(json: string | Uint8Array): Value {
  try {
    const text = typeof json === 'string' ? json : DECODER.decode(json);
    return LONG_NUMBER.test(text) ? (parse(text, null, numberOf) as Value) : JSON.parse(text);
  } catch (error) {
    throw new BadValue(`the payload is not JSON: ${(error as Error).message}`);
  }
}

function numberOf(text: string): Value {
  if (isSafeNumber(text)) return Number(text);
  return isInteger(text) ? BigInt(text) : new ExactNumber(text);
}

/** Missing fields are left out, and bytes become base64. @throws BadValue for a number that is not finite. */
export function jsonOf(value: Value): string {
  if (typeof value === 'bigint') return String(value);
  if (typeof value === 'number' && !Number.isFinite(value)) throw new BadValue(`JSON cannot hold ${value}`);
  if (value instanceof ExactNumber) return value.text;
  if (value instanceof Uint8Array) return `"${Buffer.from(value).toString('base64')}"`;
  if (Array.isArray(value)) return `[${value.map(jsonOf).join(',')}]`;
  if (!isFields(value)) return JSON.stringify(value ?? null);
  const present = Object.entries(value).filter(([, field]) => field !== undefined);
  return `{${present.map(([name, field]) => `${JSON.stringify(name)}:${jsonOf(field)}`).join(',')}}`;
}

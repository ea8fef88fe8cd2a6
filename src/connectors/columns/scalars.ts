import { isUtf8 } from 'node:buffer';
import { jsonOf, parseJson } from '../../base/exact-json.js';
import { BadValue, type Value } from '../../base/values.js';
import { misfit } from './misfit.js';

/* Conversions to columns that hold neither numbers nor times. They throw BadValue rather than cut. The caller handles missing values. */

const LONE_SURROGATE = /\p{Surrogate}/u;
const UUID = /^([\da-f]{8})-?([\da-f]{4})-?([\da-f]{4})-?([\da-f]{4})-?([\da-f]{12})$/;
const DOCUMENT_START = /^\s*[[{]/;

export function toBoolean(value: Value): boolean {
  if (typeof value === 'boolean') return value;
  const word = typeof value === 'string' ? value.toLowerCase() : value;
  if (word === 1 || word === '1' || word === 'true') return true;
  if (word === 0 || word === '0' || word === 'false') return false;
  throw misfit(value, 'is not true, false, 1 or 0');
}

/** Bytes must be UTF-8, and other values become their JSON. @param charactersMax counts code points. */
export function toText(value: Value, charactersMax: number = Number.POSITIVE_INFINITY): string {
  const text = typeof value === 'string' ? value : nonStringText(value);
  if (LONE_SURROGATE.test(text)) throw misfit(value, 'has half of a surrogate pair, which UTF-8 cannot hold');
  if (text.length > charactersMax && (text.length > 2 * charactersMax || [...text].length > charactersMax)) {
    throw misfit(value, `is longer than ${charactersMax} characters`);
  }
  return text;
}

function nonStringText(value: Value): string {
  if (!(value instanceof Uint8Array)) return jsonOf(value);
  if (!isUtf8(value)) throw misfit(value, 'is not text in UTF-8');
  return toBytes(value).toString();
}

/** Text becomes its UTF-8. It is never taken for base64 or hexadecimal. */
export function toBytes(value: Value, bytesMax: number = Number.POSITIVE_INFINITY): Buffer {
  const bytes = value instanceof Uint8Array ? Buffer.from(value.buffer, value.byteOffset, value.length) : Buffer.from(toText(value));
  if (bytes.length > bytesMax) throw misfit(value, `is longer than ${bytesMax} bytes`);
  return bytes;
}

/** A text that holds a JSON object or array, such as the field `payload`, stands for that document. Any other text is a JSON string. */
export function toJson(value: Value): string {
  if (typeof value === 'string' && DOCUMENT_START.test(value)) {
    try {
      parseJson(value);
      return toText(value).trim();
    } catch (error) {
      if (!(error instanceof BadValue)) throw error;
    }
  }
  return jsonOf(value);
}

/** Takes 16 bytes, or text with or without hyphens. @returns the usual form in lower case. */
export function toUuid(value: Value): string {
  const text = value instanceof Uint8Array && value.length === 16 ? toBytes(value).toString('hex') : value;
  const match = typeof text === 'string' ? UUID.exec(text.toLowerCase()) : null;
  if (match === null) throw misfit(value, 'is not a UUID');
  return match.slice(1).join('-');
}

import { isUtf8 } from 'node:buffer';
import { jsonOf, parseJson } from '../../base/exact-json.js';
import { BadValue, type Value } from '../../base/values.js';
import type { Row } from '../ports.js';
import { isWholePayload } from '../rows/plain-payload.js';
import { misfit } from './misfit.js';

/* Conversions to columns that hold neither numbers nor times. They throw BadValue rather than cut. The caller handles missing values. */

const LONE_SURROGATE = /\p{Surrogate}/u;
const UUID = /^([\da-f]{8})-?([\da-f]{4})-?([\da-f]{4})-?([\da-f]{4})-?([\da-f]{12})$/;
const DOCUMENT_START = /^\s*[[{]/;

const TRUE_WORDS: ReadonlySet<Value> = new Set([1, '1', 'true', 't', 'on', 'yes', 'y']);
const FALSE_WORDS: ReadonlySet<Value> = new Set([0, '0', 'false', 'f', 'off', 'no', 'n']);

export function toBoolean(value: Value): boolean {
  if (typeof value === 'boolean') return value;
  const word = typeof value === 'string' ? value.trim().toLowerCase() : value;
  if (TRUE_WORDS.has(word)) return true;
  if (FALSE_WORDS.has(word)) return false;
  throw misfit(value, 'is not true, false, on, off, yes, no, 1 or 0');
}

/** Whether the value is a word such as ON, for a target whose booleans are integers. */
export function isBooleanWord(value: Value): boolean {
  const word = typeof value === 'string' ? value.trim().toLowerCase() : null;
  return TRUE_WORDS.has(word) || FALSE_WORDS.has(word);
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

/** A text stands for the JSON in it if that is an object, an array or the row's whole payload. Any other text is a JSON string. */
export function toJson(value: Value, row?: Row): string {
  if (typeof value === 'string' && (DOCUMENT_START.test(value) || (row !== undefined && isWholePayload(value, row)))) {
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

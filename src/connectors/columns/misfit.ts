import { jsonOf } from '../../base/exact-json.js';
import { BadValue, type Value } from '../../base/values.js';

const SHOWN_CHARACTERS_MAX = 60;

/** The error for a value that its column cannot hold. @param complaint such as `is not a number`. */
export function misfit(value: Value, complaint: string): BadValue {
  if (value instanceof Uint8Array) return new BadValue(`a value of ${value.length} bytes ${complaint}`);
  const text = typeof value === 'number' ? String(value) : jsonOf(value);
  return new BadValue(`${text.length > SHOWN_CHARACTERS_MAX ? `${text.slice(0, SHOWN_CHARACTERS_MAX)}...` : text} ${complaint}`);
}

/** Adds the name of the column to a BadValue. Other errors are returned unchanged. */
export function inColumn(name: string, error: unknown): unknown {
  return error instanceof BadValue ? new BadValue(`column "${name}": ${error.message}`) : error;
}

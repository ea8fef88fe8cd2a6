/* The values that payloads are decoded to, that rules compute, and that sinks write. */

/** A decimal number that a double cannot hold exactly. `text` has JSON's syntax. */
export class ExactNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** `undefined` is a missing field. A bigint is an integer beyond 2^53. Bytes are never decoded implicitly. */
export type Value = undefined | null | boolean | number | bigint | ExactNumber | string | Uint8Array | readonly Value[] | Fields;

/** The names come from users, so read them with `ownField`. */
export interface Fields {
  readonly [name: string]: Value;
}

export function isFields(value: Value): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  return !Array.isArray(value) && !(value instanceof Uint8Array) && !(value instanceof ExactNumber);
}

export function ownField(fields: Fields, name: string): Value {
  return Object.hasOwn(fields, name) ? fields[name] : undefined;
}

/** One message cannot be decoded, computed or converted. It would fail again, and it says nothing about other messages. */
export class BadValue extends Error {}

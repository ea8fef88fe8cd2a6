import { isUtf8 } from 'node:buffer';
import { parseJson } from '../../base/exact-json.js';
import { BadValue, ExactNumber, type Value } from '../../base/values.js';
import type { Row } from '../ports.js';

/* A payload that is not an object, such as 21.5 or ON, is the one field of its row. */

export const PLAIN_FIELD = 'value';

const OPENING_BRACE = 0x7b;
const QUOTE = 0x22;
const JSON_START = /^\s*(?:[[{"\d-]|true|false|null|$)/;
const DOCUMENT_START = /^\s*(?:\{|\[\s*[[{"]|$)/;
const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

/** Reads JSON, or else text, or else bytes. @throws BadValue for an empty payload and for a damaged JSON document. */
export function valueOfPayload(payload: string | Uint8Array): Value {
  if (typeof payload !== 'string') {
    if (payload[0] === OPENING_BRACE && payload[1] === QUOTE) return parseJson(payload);
    return isUtf8(payload) ? valueOfPayload(textOf(payload)) : payload;
  }
  if (!JSON_START.test(payload)) return payload;
  try {
    return parseJson(payload);
  } catch (error) {
    if (!(error instanceof BadValue) || DOCUMENT_START.test(payload)) throw error;
    return payload;
  }
}

/** A number that is the whole payload keeps its spelling, so that the version 1.10 does not become the text 1.1. */
export function asSpelled(value: Value, { record }: Row): Value {
  if (typeof value !== 'number' || record.value === null || record.value[0] === OPENING_BRACE) return value;
  const text = textOf(record.value);
  return text !== String(value) && Number(text) === value && JSON_NUMBER.test(text) ? new ExactNumber(text) : value;
}

export function isWholePayload(text: string, { record }: Row): boolean {
  return record.value?.length === Buffer.byteLength(text) && textOf(record.value) === text;
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}

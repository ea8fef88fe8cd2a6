import { jsonOf, parseJson } from '../../base/exact-json.js';
import { BadValue, isFields, ownField, type Value } from '../../base/values.js';
import type { Row } from '../ports.js';
import { fieldReader, UNPARSED } from './row.js';

const PLACEHOLDER = /\$\{([^{}]*)\}/;

/** Compiles a topic, key or routing key with placeholders for fields. The result throws BadValue if a row lacks one of them. */
export function compileTemplate(template: string): (row: Row) => string {
  const parts = template.split(PLACEHOLDER).map((part, place) => (place % 2 === 0 ? (): string => part : placeholderOf(part)));
  return (row) => {
    let text = '';
    for (const part of parts) text += part(row);
    return text;
  };
}

/** Reads a path with dots, such as `site.name`. A raw payload is parsed only if the record itself has no such field. */
export function pathReader(path: string): (row: Row) => Value {
  const [name, ...steps] = path.split('.');
  const readField = fieldReader(name);
  const read = (row: Row): Value => {
    const value = readField(row);
    if (value !== undefined || row.fields !== UNPARSED || row.record.value === null) return value;
    const fields = parseJson(row.record.value);
    return isFields(fields) ? readField({ ...row, fields }) : undefined;
  };
  return (row) => steps.reduce((value, step) => (isFields(value) ? ownField(value, step) : undefined), read(row));
}

function placeholderOf(path: string): (row: Row) => string {
  const read = pathReader(path);
  return (row) => {
    const value = read(row);
    if (value === undefined || value === null) throw new BadValue(`the field "${path}" is missing`);
    if (value instanceof Uint8Array) throw new BadValue(`the field "${path}" is not text`);
    return typeof value === 'string' ? value : jsonOf(value);
  };
}

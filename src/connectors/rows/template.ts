import { jsonOf, parseJson } from '../../base/exact-json.js';
import { BadValue, isFields, ownField, type Value } from '../../base/values.js';
import type { Row } from '../ports.js';
import { fieldReader, isVouched, UNPARSED } from './row.js';

const PLACEHOLDER = /\$\{([^{}]*)\}/;
const JSON_OBJECT = /^\s*\{/;
const readPayload = fieldReader('payload');

/** Compiles a topic, key or routing key with placeholders for fields. The result throws BadValue if a row lacks one of them. */
export function compileTemplate(template: string): (row: Row) => string {
  const parts = template.split(PLACEHOLDER).map((part, place) => (place % 2 === 0 ? (): string => part : placeholderOf(part)));
  return (row) => {
    let text = '';
    for (const part of parts) text += part(row);
    return text;
  };
}

/** Reads a path as EMQX writes it: `site.name`, `.site.name`, `payload.site.name`, or `.` for the whole row. */
export function pathReader(path: string): (row: Row) => Value {
  if (path === '.') return (row) => (row.fields === UNPARSED ? readPayload(row) : row.fields);
  const [name, ...steps] = path.replace(/^\./, '').split('.');
  const read = name === 'payload' && steps.length > 0 ? payloadStructureOf : firstStepReader(name);
  return (row) => steps.reduce(fieldOf, read(row));
}

/** A raw payload is parsed only if the record itself has no such field. */
function firstStepReader(name: string): (row: Row) => Value {
  const readField = fieldReader(name, true);
  return (row) => {
    const value = readField(row);
    if (value !== undefined || row.fields !== UNPARSED || row.record.value === null || isVouched(name, row, true)) return value;
    const fields = parseJson(row.record.value);
    return isFields(fields) ? readField({ ...row, fields }) : undefined;
  };
}

/** Without a rule, the fields of a parsed row are the decoded payload. */
function payloadStructureOf(row: Row): Value {
  return row.isPlain && row.fields !== UNPARSED && !isFields(ownField(row.fields, 'payload')) ? row.fields : readPayload(row);
}

function fieldOf(parent: Value, name: string): Value {
  const fields = typeof parent === 'string' && JSON_OBJECT.test(parent) ? parseJson(parent) : parent;
  return isFields(fields) ? ownField(fields, name) : undefined;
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

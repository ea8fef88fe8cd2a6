import { Refusal } from '../message/refusal.js';
import { type FieldTable, type FieldValue, fieldOf, textOf } from '../wire/fields.js';

/** The names that RabbitMQ's errors give to the types of fields. */
export const TYPE_NAMES: Readonly<Record<FieldValue['type'], string>> = {
  t: 'bool',
  b: 'byte',
  B: 'unsignedbyte',
  s: 'short',
  u: 'unsignedshort',
  I: 'signedint',
  i: 'unsignedint',
  l: 'long',
  f: 'float',
  d: 'double',
  D: 'decimal',
  S: 'longstr',
  x: 'binary',
  T: 'timestamp',
  A: 'array',
  F: 'table',
  V: 'void',
};

/** A text that is the same for equal values. As in RabbitMQ, the width of a number does not count, and a byte array equals a string. */
export function valueKey(field: FieldValue): string {
  switch (field.type) {
    case 'S':
    case 'x':
      return `s${field.value.length}:${Buffer.from(field.value.buffer, field.value.byteOffset, field.value.length).toString('latin1')}`;
    case 'f':
    case 'd':
      return `f${field.value};`;
    case 'D':
      return `d${field.value.scale},${field.value.digits};`;
    case 'A':
      return `[${field.value.map(valueKey).join('')}]`;
    case 'F':
      return `{${tableKey(field.value)}}`;
    default:
      return `=${field.value};`;
  }
}

/** Like `valueKey`. The order of the fields does not count. */
export function tableKey(table: FieldTable): string {
  return table
    .map(([name, value]) => `${name.length}:${name}${valueKey(value)}`)
    .sort()
    .join('');
}

/** Writes a value for the text of an error. */
export function showValue(field: FieldValue): string {
  switch (field.type) {
    case 'S':
    case 'x':
      return Buffer.from(field.value).toString();
    case 'f':
    case 'd':
      return Number.isInteger(field.value) ? field.value.toFixed(1) : String(field.value);
    case 'D':
      return `{${field.value.scale},${field.value.digits}}`;
    case 'A':
      return `[${field.value.map((item) => `{${showNested(item)}}`)}]`;
    case 'F':
      return `[${field.value.map(([name, value]) => `{<<"${name}">>,${showNested(value)}}`)}]`;
    case 'V':
      return 'undefined';
    default:
      return String(field.value);
  }
}

function showNested(field: FieldValue): string {
  return `${TYPE_NAMES[field.type]},${field.type === 'S' || field.type === 'x' ? `<<"${showValue(field)}">>` : showValue(field)}`;
}

export function textIn(table: FieldTable, name: string): string | undefined {
  return textOf(fieldOf(table, name));
}

export function failed(text: string): Refusal {
  return new Refusal('PRECONDITION_FAILED', text);
}

/** Compares a property of a declaration with the current one. @param resource as `resourceText` gives it. */
export function compareProperty<Value>(resource: string, name: string, received: Value, current: Value): Refusal | null {
  return received === current ? null : inequivalent(resource, name, `'${received}'`, `'${current}'`);
}

/** Compares the named arguments of a declaration with the current ones. */
export function compareArguments(resource: string, names: Iterable<string>, received: FieldTable, current: FieldTable): Refusal | null {
  const showAlone = (field: FieldValue | undefined): string =>
    field === undefined ? 'none' : `the value '${showValue(field)}' of type '${TYPE_NAMES[field.type]}'`;
  for (const name of names) {
    const mine = fieldOf(received, name);
    const theirs = fieldOf(current, name);
    if (mine === undefined || theirs === undefined) {
      if (mine !== theirs) return inequivalent(resource, name, showAlone(mine), showAlone(theirs));
    } else if (valueKey(mine) !== valueKey(theirs)) return inequivalent(resource, name, `'${showValue(mine)}'`, `'${showValue(theirs)}'`);
  }
  return null;
}

function inequivalent(resource: string, name: string, received: string, current: string): Refusal {
  return failed(`inequivalent arg '${name}' for ${resource}: received ${received} but current is ${current}`);
}

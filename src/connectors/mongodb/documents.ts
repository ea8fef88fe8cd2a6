import { BSON, Decimal128 } from 'mongodb';
import { BadValue, ExactNumber, isFields, ownField, type Value } from '../../base/values.js';
import { inColumn, misfit } from '../columns/misfit.js';
import { withRounding } from '../columns/rounding.js';
import { toText } from '../columns/scalars.js';
import { dateOfInstant, toInstant, toInstantOfRow } from '../columns/times.js';
import { entriesOfRow } from '../databases/row-entries.js';
import type { Row } from '../ports.js';
import { fieldReader, keyOfRow } from '../rows/row.js';
import type { MongodbOptions } from './mongodb-sink.js';

export interface RowDocument {
  _id: string;
  [name: string]: unknown;
}

const DEPTH_MAX = 100;
const DOCUMENT_BYTES_MAX = 16 * 1024 * 1024;

/**
 * @param sink is part of `_id`, so that two sinks can write rows of the same record to one collection.
 * @param seriesField the `timeField` of a time series, or null.
 */
export function documentConversion(sink: string, options: MongodbOptions, seriesField: string | null): (row: Row) => RowDocument {
  const times = [...options.time_fields, ...(seriesField === null ? [] : [seriesField])].map((name) => ({ name, read: fieldReader(name) }));
  const dateOf = withRounding((value, row) => dateOfInstant(toInstantOfRow(value, row, options, 3)), options.rounding);
  return (row) => {
    const { timestampMs, topic } = row.record;
    const entries = entriesOfRow(row);
    if (entries.length === 0) throw new BadValue('the message has no fields');
    const document = objectOf(entries, 1);
    if ('_id' in document) throw new BadValue('the field "_id" is reserved for the key of the row; rename it in a rule');
    if (row.isPlain && !('topic' in document) && topic !== null) document.topic = topic;
    if (row.isPlain && !('time' in document) && seriesField === null) document.time = new Date(timestampMs);
    for (const { name, read } of times) {
      const value = read(row) ?? (name === seriesField ? timestampMs : null);
      try {
        if (value !== null) document[name] = taggedDateOf(value) ?? dateOf(value, row);
        else if (name.includes('.')) convertWithin(document, row.fields, name.split('.'), (inner) => dateOf(inner, row));
      } catch (error) {
        throw inColumn(name, error);
      }
    }
    const keyed = Object.assign(document, { _id: `${sink}-${keyOfRow(row)}` });
    if (BSON.calculateObjectSize(keyed) >= DOCUMENT_BYTES_MAX) throw new BadValue('the document is larger than 16 MiB');
    return keyed;
  };
}

/** Replaces a nested value by its date. @param object is what `objectOf` made of `fields`. */
function convertWithin(object: unknown, fields: Value, [name, ...rest]: readonly string[], dateOf: (value: Value) => Date): void {
  const value = isFields(fields) ? ownField(fields, name) : undefined;
  if (value === undefined || value === null || typeof object !== 'object' || object instanceof Date) return;
  const members = object as Record<string, unknown>;
  if (rest.length > 0) convertWithin(members[name], value, rest, dateOf);
  else members[name] = taggedDateOf(value) ?? dateOf(value);
}

function objectOf(entries: readonly (readonly [string, Value])[], depth: number): Record<string, unknown> {
  const object: Record<string, unknown> = Object.create(null);
  for (const [name, value] of entries) {
    // The driver takes an object with `_bsontype` for one of its own.
    if (name.includes('\0') || name === '_bsontype') throw misfit(name, 'cannot be the name of a field');
    if (value !== undefined) object[toText(name)] = bsonOf(value, depth);
  }
  return object;
}

function bsonOf(value: Value, depth: number): unknown {
  if (depth > DEPTH_MAX) throw new BadValue(`the document is nested more than ${DEPTH_MAX} levels deep`);
  if (typeof value === 'string') return toText(value);
  if (typeof value === 'number') return Number.isSafeInteger(value) && value !== (value | 0) ? BigInt(value) : value;
  if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) return value;
  if (typeof value === 'bigint' || value instanceof ExactNumber) return decimalOf(value);
  if (Array.isArray(value)) return value.map((item) => bsonOf(item, depth + 1));
  return isFields(value) ? (taggedDateOf(value) ?? objectOf(Object.entries(value), depth + 1)) : (value ?? null);
}

/** Reads a date of Extended JSON, which a rule's `mongo_date()` gives. */
function taggedDateOf(value: Value): Date | null {
  const isDate = isFields(value) && typeof value.$date === 'string' && Object.keys(value).length === 1;
  return isDate ? dateOfInstant(toInstant(value.$date, 'ms', 3)) : null;
}

function decimalOf(value: Value): Decimal128 {
  try {
    return Decimal128.fromString(toText(value));
  } catch {
    throw misfit(value, 'would be rounded in a Decimal128');
  }
}

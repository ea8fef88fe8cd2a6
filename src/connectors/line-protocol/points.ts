import { BadValue, type Fields, isFields, type Value } from '../../base/values.js';
import { inColumn } from '../columns/misfit.js';
import { toText } from '../columns/scalars.js';
import { type Instant, TIME_UNIT_OPTION, type TimeUnit, toInstantOfRow } from '../columns/times.js';
import { vouchedFields } from '../http/envelope.js';
import { listOption, type OptionForms, textOption } from '../options/forms.js';
import type { Row } from '../ports.js';
import { fieldReader } from '../rows/row.js';

/* How a row becomes a point of a time series, for the line protocol and for OpenTSDB. */

export interface PointOptions {
  readonly tags: readonly string[];
  readonly fields: readonly string[];
  readonly time_field: string;
  readonly time_unit: TimeUnit;
}

export interface Point {
  /** Sorted by name. No value is empty. */
  readonly tags: readonly (readonly [name: string, value: string])[];
  /** At least one. No value is null or missing. */
  readonly fields: readonly (readonly [name: string, value: Value])[];
  readonly time: Instant;
}

export const POINT_FORMS: OptionForms<PointOptions> = {
  tags: listOption(['topic'], 'The fields that become tags and so identify the series'),
  fields: listOption([], 'The fields that become values; the default is all but the tags and the time'),
  time_field: textOption('time', "The field that has the point's time; the record's time stands in for time, timestamp and the empty name"),
  time_unit: TIME_UNIT_OPTION,
};

/** It also bounds the depth of objects, and the growth of a payload whose names are repeated in each path. */
const PATH_LENGTH_MAX = 256;

/** @param places the decimal places of a second that the target keeps. The result throws BadValue. */
export function pointReader(options: PointOptions, places: number): (row: Row) => Point {
  const readersOf = (names: readonly string[]) => [...new Set(names)].map((name) => ({ name, standIn: fieldReader(name) }));
  const tagReaders = readersOf(options.tags.toSorted());
  const fieldReaders = readersOf(options.fields);
  const timeStandIn = options.time_field === '' ? (row: Row): Value => row.record.timestampMs : fieldReader(options.time_field);
  const taken = new Set([...options.tags, options.time_field]);
  taken.delete('');
  return (row) => {
    const leaves = new Map<string, Value>();
    flatten(vouchedFields(row), '', leaves);
    const tags = tagReaders.map(({ name, standIn }) => [name, toText(leaves.get(name) ?? standIn(row) ?? '')] as const);
    const chosen =
      fieldReaders.length === 0
        ? [...leaves].filter(([name]) => !taken.has(name))
        : fieldReaders.map(({ name, standIn }) => [name, leaves.get(name) ?? standIn(row)] as const);
    const fields = chosen.filter(([, value]) => value !== undefined && value !== null);
    if (fields.length === 0) throw new BadValue('a point needs a value besides its tags and its time');
    const time = timeStandIn(row) ?? leaves.get(options.time_field) ?? null;
    if (time === null) throw new BadValue(`the time field "${options.time_field}" is missing`);
    try {
      return { tags: tags.filter(([, value]) => value !== ''), fields, time: toInstantOfRow(time, row, options.time_unit, places) };
    } catch (error) {
      throw inColumn(options.time_field, error);
    }
  };
}

function flatten(fields: Fields, prefix: string, leaves: Map<string, Value>): void {
  for (const [name, value] of Object.entries(fields)) {
    const path = prefix + name;
    if (path.length > PATH_LENGTH_MAX) throw new BadValue(`the name of a field is longer than ${PATH_LENGTH_MAX} characters`);
    if (isFields(value)) flatten(value, `${path}.`, leaves);
    else if (leaves.has(path)) throw new BadValue(`two fields have the name ${JSON.stringify(path)}`);
    else leaves.set(path, value);
  }
}

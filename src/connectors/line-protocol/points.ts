import { BadValue, type Fields, isFields, type Value } from '../../base/values.js';
import { inColumn } from '../columns/misfit.js';
import { isNumeral } from '../columns/numbers.js';
import { isReadingName } from '../columns/readings.js';
import { toText } from '../columns/scalars.js';
import { isLocalTime } from '../columns/time-texts.js';
import { type Instant, TIME_FORMS, type TimeOptions, toInstantOfRow } from '../columns/times.js';
import { listOption, type OptionForms, textOption } from '../options/forms.js';
import type { Row } from '../ports.js';
import { fieldReader, isVouched, vouchedFields } from '../rows/row.js';

/* How a row becomes a point of a time series, for the line protocol and for OpenTSDB. */

export interface PointOptions extends TimeOptions {
  readonly tags: readonly string[];
  readonly fields: readonly string[];
  readonly time_field: string;
}

export interface Point {
  /** Sorted by name. No value is empty. */
  readonly tags: readonly (readonly [name: string, value: string])[];
  /** At least one. No value is null or missing. */
  readonly fields: readonly (readonly [name: string, value: Value])[];
  readonly time: Instant;
  /** The time as the message has it, or undefined if the record's time stands in. */
  readonly ownTime: Value;
  /** The name under which the time was found. */
  readonly timeField: string;
}

export interface PointTarget {
  /** The decimal places of a second that the target keeps. */
  readonly places: number;
  readonly holdsTexts: boolean;
  /** A preview also shows a point that has no value. */
  readonly takesEmptyPoints?: boolean;
}

interface FoundTime extends Pick<Point, 'time' | 'ownTime'> {
  readonly name: string;
}

export const POINT_FORMS: OptionForms<PointOptions> = {
  tags: listOption(['topic'], 'The fields that become tags and so identify the series'),
  fields: listOption([], 'The fields that become values; the default is all but the tags and the time'),
  time_field: textOption(
    'time',
    "The field that has the point's time; the default also finds Time and timestamp, and an empty name means arrival",
  ),
  ...TIME_FORMS,
};

/** It also bounds the depth of objects, and the growth of a payload whose names are repeated in each path. */
const PATH_LENGTH_MAX = 256;

const OTHER_TIME_NAMES = ['timestamp', 'Time', 'Timestamp', 'timeStamp', 'TIME', 'TIMESTAMP'];
/** A device whose clock is not set counts from 1970 or 2000. */
const GUESSED_SECONDS_MIN = Date.UTC(2001, 0) / 1000;
const GUESSED_SECONDS_AHEAD_MAX = 366 * 86_400;

/** The result throws BadValue. */
export function pointReader(options: PointOptions, { places, holdsTexts, takesEmptyPoints }: PointTarget): (row: Row) => Point {
  const readersOf = (names: readonly string[], meansLog = false) =>
    [...new Set(names)].map((name) => ({ name, standIn: fieldReader(name, meansLog) }));
  const tagReaders = readersOf(options.tags.toSorted(), true);
  const fieldReaders = readersOf(options.fields);
  const timeOf = timeReader(options, places);
  const taken = new Set([...options.tags, options.time_field]);
  taken.delete('');
  return (row) => {
    const leaves = new Map<string, Value>();
    flatten(vouchedFields(row), '', leaves);
    const tags = tagReaders.map(({ name, standIn }) => {
      const leaf = isVouched(name, row, true) ? undefined : leaves.get(name);
      return [name, toText(leaf ?? standIn(row) ?? '')] as const;
    });
    const { name: timeName, time, ownTime } = timeOf(row, leaves);
    if (!holdsTexts && typeof ownTime === 'string' && !isNumeral(ownTime)) leaves.delete(timeName);
    const chosen =
      fieldReaders.length === 0
        ? [...leaves].filter(([name]) => !taken.has(name))
        : fieldReaders.map(({ name, standIn }) => [name, leaves.get(name) ?? standIn(row)] as const);
    const fields = chosen.filter(([, value]) => value !== undefined && value !== null);
    if (fields.length === 0 && !takesEmptyPoints) throw new BadValue('a point needs a value besides its tags and its time');
    if (fields.length < chosen.length && !row.record.isEvent && !fields.some(([name]) => isReadingName(name))) {
      const empty = chosen.map(([name]) => name).filter(isReadingName);
      if (empty.length > 0) row.emptyColumns = empty;
    }
    return { tags: tags.filter(([, value]) => value !== ''), fields, time, ownTime, timeField: timeName };
  };
}

function timeReader(options: PointOptions, places: number): (row: Row, leaves: ReadonlyMap<string, Value>) => FoundTime {
  const { time_field: field } = options;
  const standIn = field === '' ? (row: Row): Value => row.record.timestampMs : fieldReader(field);
  const read = (name: string, value: Value, row: Row): FoundTime => {
    // A rule may have renamed the record's time, but a payload equals it only by chance.
    const isOwn = value !== row.record.timestampMs || (row.isPlain && Object.hasOwn(row.fields, name));
    return { name, time: toInstantOfRow(value, row, options, places), ownTime: isOwn ? value : undefined };
  };
  /** The user has not named these fields, so one that is no plausible time, such as an uptime, is only a value. */
  const guess = (row: Row, leaves: ReadonlyMap<string, Value>): FoundTime | null => {
    for (const name of OTHER_TIME_NAMES) {
      const value = leaves.get(name);
      if (value === undefined) continue;
      // A local time in an unknown zone could be wrong by hours, so the time of arrival is the better guess.
      if (options.time_zone === '' && typeof value === 'string' && isLocalTime(value)) continue;
      try {
        const found = read(name, value, row);
        const { seconds } = found.time;
        if (seconds >= GUESSED_SECONDS_MIN && seconds < row.record.timestampMs / 1000 + GUESSED_SECONDS_AHEAD_MAX) return found;
      } catch (error) {
        if (!(error instanceof BadValue)) throw error;
      }
    }
    return null;
  };
  return (row, leaves) => {
    const guessed = field === 'time' && !leaves.has(field) ? guess(row, leaves) : null;
    if (guessed !== null) return guessed;
    const value = standIn(row) ?? leaves.get(field) ?? null;
    if (value === null) throw new BadValue(`the time field "${field}" is missing`);
    try {
      return read(field, value, row);
    } catch (error) {
      throw inColumn(field, error);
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

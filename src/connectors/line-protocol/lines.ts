import { murmur2 } from '../../base/murmur2.js';
import { BadValue, ExactNumber, type Value } from '../../base/values.js';
import { inColumn, misfit } from '../columns/misfit.js';
import { integerConversion, toFloat } from '../columns/numbers.js';
import { toText } from '../columns/scalars.js';
import { unitBySize } from '../columns/times.js';
import type { Row } from '../ports.js';
import type { LineOptions } from './line-type.js';
import { type Point, type PointTarget, pointReader } from './points.js';

/*
  line => measurement [, tag = text]... SPACE field = value [, field = value]... SPACE nanoseconds
*/

export interface Line {
  /** The measurement and the tags. */
  readonly series: string;
  readonly fields: readonly (readonly [name: string, value: string])[];
  readonly time: string;
  /** Another time within the millisecond, for when a different reading already has the first. */
  readonly spareTime?: string;
}

/** Outside quotes there is no escape for control characters, and the servers differ on a backslash before a special character. */
const UNWRITABLE = /\p{Cc}|\\(?:[\\,=" ]|$)/u;
/** InfluxDB drops a field named `time` without an error. */
const RESERVED_NAMES = new Set(['', 'time', '_field', '_measurement']);
const SECONDS_MAX = 9_223_372_035;
/** Their product is the nanoseconds of a millisecond. */
const PARTITION_SLOTS = 64;
const OFFSET_SLOTS = 15_625;
/** It has no common factor with OFFSET_SLOTS, so the rows of one record all get different slots. */
const ROW_STRIDE = 251;

export const LINE_TARGET: PointTarget = { places: 9, holdsTexts: true };

const toInt64 = integerConversion(64, true);

/** @param places the decimal places of a second that the server keeps. The result throws BadValue. */
export function lineReader(options: LineOptions, places = 9): (row: Row) => Line {
  if (/^#|[\p{Cc}\\]/u.test(options.table))
    throw new Error('A measurement must not begin with #, or have a backslash or control character.');
  const badTag = options.tags.find((name) => RESERVED_NAMES.has(name) || UNWRITABLE.test(name));
  if (badTag !== undefined) throw new Error(`The line protocol does not allow a tag with the name ${JSON.stringify(badTag)}.`);
  const measurement = options.table.replace(/[, ]/g, '\\$&');
  const pointOf = pointReader(options, LINE_TARGET);
  const integers = new Set(options.integers);
  const stepNanos = 10 ** (9 - places);
  const separates = (options.same_time === 'separate' || options.same_time === 'merge-equal') && places > 3;
  return (row) => {
    const point = pointOf(row);
    const { tags, time } = point;
    if (Math.abs(time.seconds) > SECONDS_MAX)
      throw new BadValue(`the time is outside the years 1678 to 2261 (time_unit is ${options.time_unit})`);
    const series = measurement + tags.map(([name, value]) => `,${unquoted(name)}=${unquoted(value)}`).join('');
    const fields = point.fields.map(([name, value]) => [fieldName(name), fieldValue(name, value, integers.has(name))] as const);
    const start = BigInt(time.seconds) * 1_000_000_000n + BigInt(time.nanos - (time.nanos % stepNanos));
    if (!separates || !isCoarse(point, options)) return { series, fields, time: String(start) };
    const timeOfPlace = timeInSlot(start, slotOf(row), stepNanos);
    if (point.ownTime === undefined || options.same_time !== 'merge-equal') return { series, fields, time: timeOfPlace };
    // A reading that a device sends twice has two places in the stream, so its values choose the slot.
    const slot = murmur2(Buffer.from(fields.toSorted(([one], [other]) => (one < other ? -1 : 1)).join())) >>> 0;
    return { series, fields, time: timeInSlot(start, slot, stepNanos), spareTime: timeOfPlace };
  };
}

/** Whether the source of the time counts nothing finer than milliseconds. */
function isCoarse({ time, ownTime }: Point, { time_unit: declared }: LineOptions): boolean {
  if (ownTime === undefined) return true;
  const unit = declared === 'auto' ? unitBySize(Number(ownTime)) : declared;
  return time.nanos % 1e6 === 0 && unit !== 'us' && unit !== 'ns';
}

function timeInSlot(start: bigint, slot: number, stepNanos: number): string {
  // An odd count has no common factor with PARTITION_SLOTS, so consecutive offsets use all slots.
  const slots = stepNanos === 1 ? 1e6 : 1e6 / stepNanos - 1;
  return String(start + BigInt((slot % slots) * stepNanos));
}

export function textOfLine({ series, fields, time }: Line): string {
  return `${series} ${fields.map(([name, value]) => `${name}=${value}`).join(',')} ${time}\n`;
}

/** Nanoseconds within a millisecond. They depend only on the row's place in its stream, so a repeated point replaces itself. */
function slotOf({ record, index }: Row): number {
  let start = 0;
  for (let at = 0; at < record.topicId.length; at += 1) start = (start * 31 + record.topicId.charCodeAt(at)) % OFFSET_SLOTS;
  return ((start + record.offset + index * ROW_STRIDE) % OFFSET_SLOTS) * PARTITION_SLOTS + (record.partition % PARTITION_SLOTS);
}

function unquoted(text: string): string {
  if (UNWRITABLE.test(text))
    throw misfit(text, 'has a control character or a backslash that a tag or name of the line protocol cannot hold');
  return text.replace(/[,= ]/g, '\\$&');
}

function fieldName(name: string): string {
  if (RESERVED_NAMES.has(name)) throw misfit(name, 'is not allowed as the name of a field; rename it in a rule, or set the option fields');
  return unquoted(toText(name));
}

/** A whole number is a float unless it is declared, because the first value fixes the type of a field. */
function fieldValue(name: string, value: Value, isInteger: boolean): string {
  try {
    if (isInteger) return `${toInt64(value)}i`;
    if (typeof value === 'bigint') throw misfit(value, 'would be rounded in a float; name the field in the option integers');
    if (typeof value === 'number' || value instanceof ExactNumber) return String(toFloat(value, 64));
    return typeof value === 'boolean' ? String(value) : `"${toText(value).replace(/["\\]/g, '\\$&')}"`;
  } catch (error) {
    throw inColumn(name, error);
  }
}

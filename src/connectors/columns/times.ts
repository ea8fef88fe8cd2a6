import type { ZodType } from 'zod';
import type { Value } from '../../base/values.js';
import { choiceOption } from '../options/forms.js';
import type { Row } from '../ports.js';
import { misfit } from './misfit.js';
import { decimalOf, isNumeral } from './numbers.js';
import { TooPrecise } from './rounding.js';

/* Conversions to columns of time. A number counts a declared unit from 1970. A text is ISO 8601, and in UTC unless it has an offset. */

export type TimeUnit = 's' | 'ms' | 'us' | 'ns';

/** The form of the option `time_unit`. */
export const TIME_UNIT_OPTION: ZodType<TimeUnit> = choiceOption(
  ['s', 'ms', 'us', 'ns'],
  'ms',
  'Unit of numbers that are written as times: s, ms, us or ns',
);

/** A time in the years 1 to 9999. */
export interface Instant {
  /** Whole seconds since 1970, rounded down. */
  readonly seconds: number;
  /** From 0 to 999,999,999. */
  readonly nanos: number;
}

const NANO_DIGITS = { s: 9, ms: 6, us: 3, ns: 0 } as const;
/** The smallest step of a column in nanoseconds, by its decimal places. */
const STEP_NANOS = [1e9, 1e8, 1e7, 1e6, 1e5, 1e4, 1e3, 100, 10, 1];
const SECONDS_MIN = -62_135_596_800;
const SECONDS_MAX = 253_402_300_799;
const DAY_SECONDS = 86_400;
const BILLION = 1_000_000_000n;
const ISO_8601 =
  /^(\d{4}-\d\d-(\d\d))(?:[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d{1,9})0*)?)? ?(?:Z|UTC|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?)?)?$/i;

/** @param places the decimal places of a second that the column keeps, from 0 to 9. @throws BadValue for a finer time. */
export function toInstant(value: Value, unit: TimeUnit, places: number): Instant {
  const instant = typeof value === 'string' && !isNumeral(value) ? instantOfText(value) : instantOfNumber(value, unit);
  if (instant.seconds < SECONDS_MIN || instant.seconds > SECONDS_MAX) throw outsideCalendar(value, unit);
  const step = STEP_NANOS[places];
  if (instant.nanos % step === 0) return instant;
  const nearestNanos = BigInt(instant.seconds) * BILLION + BigInt(Math.round(instant.nanos / step) * step);
  throw new TooPrecise(value, `would be rounded to ${places} decimal places of a second`, `${nearestNanos}e-${NANO_DIGITS[unit]}`);
}

/**
 * As `toInstant`, for a value of this row. The record's own time is in milliseconds whatever the unit, also if a rule has renamed it.
 * That time is the broker's and no measurement, so a column gets it in the precision that it has.
 */
export function toInstantOfRow(value: Value, row: Row, unit: TimeUnit, places: number): Instant {
  if (value !== row.record.timestampMs) return toInstant(value, unit, places);
  const { seconds, nanos } = toInstant(value, 'ms', 9);
  return { seconds, nanos: nanos - (nanos % STEP_NANOS[places]) };
}

/** @returns `2026-01-31`. @throws BadValue for a value with a time of day, unless it is the record's own time. */
export function toDate(value: Value, row: Row, unit: TimeUnit): string {
  const { seconds, nanos } = toInstantOfRow(value, row, unit, 9);
  const isMidnight = nanos === 0 && seconds % DAY_SECONDS === 0;
  if (!isMidnight && value !== row.record.timestampMs) throw misfit(value, 'has a time of day in UTC, which a date cannot hold');
  return new Date(seconds * 1000).toISOString().slice(0, 10);
}

/** Checks a time of day or a duration, whose syntax is the server's. Servers round the fraction of its seconds silently. */
export function toClockText(value: Value, places: number): string {
  if (typeof value !== 'string' || !/^-?\d+:\d\d/.test(value)) throw misfit(value, 'is not a time such as 12:30:00');
  const fraction = /\.(\d+)/.exec(value)?.[1] ?? '';
  if (/[1-9]/.test(fraction.slice(places))) throw misfit(value, `would be rounded to ${places} decimal places of a second`);
  return value;
}

/** The result writes `2026-01-31 12:00:00.250` in UTC. It remembers the last second, because formatting a Date is slow. */
export function instantFormatter(places: number): (instant: Instant) => string {
  let lastSeconds = Number.NaN;
  let lastText = '';
  return ({ seconds, nanos }) => {
    if (seconds !== lastSeconds) {
      lastSeconds = seconds;
      lastText = new Date(seconds * 1000).toISOString().slice(0, 19).replace('T', ' ');
    }
    return places === 0 ? lastText : `${lastText}.${String(1e9 + nanos).slice(1, 1 + places)}`;
  };
}

/** @param instant has at most three decimal places. */
export function dateOfInstant({ seconds, nanos }: Instant): Date {
  return new Date(seconds * 1000 + nanos / 1e6);
}

function instantOfNumber(value: Value, unit: TimeUnit): Instant {
  if (typeof value === 'boolean') throw misfit(value, 'is not a time');
  if (typeof value === 'number' && Number.isSafeInteger(value)) {
    const perSecond = STEP_NANOS[NANO_DIGITS[unit]];
    const rest = ((value % perSecond) + perSecond) % perSecond;
    return { seconds: (value - rest) / perSecond, nanos: rest * (1e9 / perSecond) };
  }
  const { sign, digits, exponent } = decimalOf(value);
  const zeros = exponent + NANO_DIGITS[unit];
  if (zeros < 0) throw misfit(value, 'is finer than a nanosecond');
  if (digits.length + zeros > String(SECONDS_MAX).length + 9) throw outsideCalendar(value, unit);
  const total = BigInt(sign + digits + '0'.repeat(zeros));
  const nanos = ((total % BILLION) + BILLION) % BILLION;
  return { seconds: Number((total - nanos) / BILLION), nanos: Number(nanos) };
}

/** Readings come in the order of their times, so most are of the same minute as the one before. Parsing a Date is slow. */
const lastMinute = { date: '', minute: '', seconds: 0 };

function instantOfText(text: string): Instant {
  const match = ISO_8601.exec(text);
  if (match === null) throw misfit(text, 'is not a time such as 2026-01-31T12:00:00Z');
  const [, date, day, minute = '00:00', second = '00', fraction = '', sign, offsetHours = '0', offsetMinutes = '0'] = match;
  if (date !== lastMinute.date || minute !== lastMinute.minute) {
    const local = new Date(`${date}T${minute}Z`);
    // Date turns February 30 into a day of March.
    if (local.getUTCDate() !== Number(day)) throw misfit(text, 'is not in the calendar');
    lastMinute.date = date;
    lastMinute.minute = minute;
    lastMinute.seconds = local.getTime() / 1000;
  }
  if (Number(second) > 59) throw misfit(text, 'is not in the calendar');
  const offset = (Number(offsetHours) * 60 + Number(offsetMinutes)) * (sign === '-' ? -60 : 60);
  return { seconds: lastMinute.seconds + Number(second) - offset, nanos: Number(fraction) * STEP_NANOS[fraction.length] };
}

function outsideCalendar(value: Value, unit: TimeUnit): Error {
  return misfit(value, `is outside the years 1 to 9999 (time_unit is ${unit})`);
}

import type { Value } from '../../../base/values.js';
import type { ValueTools } from '../codec.js';
import { DECIMAL_SCALE_MAX, decimalBytes, decimalText } from '../numbers.js';
import type { AvroNode } from './avro-schema.js';

/* Avro's logical types. Times become ISO 8601 text, which keeps their unit. An unknown or invalid logical type is ignored, as specified. */

const DAY_MS = 86_400_000;
const TIME_TYPE = /^(time|timestamp|local-timestamp)-(millis|micros|nanos)$/;
const DIGITS: Readonly<Record<string, number>> = { millis: 3, micros: 6, nanos: 9 };
const ISO_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)?$/;

/** Null unless the node is a valid decimal. */
export function scaleOf({ kind, attributes: { logicalType, scale = 0, precision } }: AvroNode): number | null {
  if (logicalType !== 'decimal' || (kind !== 'bytes' && kind !== 'fixed') || typeof scale !== 'number' || typeof precision !== 'number')
    return null;
  return Number.isInteger(scale) && scale >= 0 && scale <= Math.min(precision, DECIMAL_SCALE_MAX) ? scale : null;
}

export function fromUnderlying(node: AvroNode, value: Value, tools: ValueTools): Value {
  const { logicalType } = node.attributes;
  if (value instanceof Uint8Array) {
    const scale = scaleOf(node);
    if (scale !== null) return tools.parseJson(decimalText(value, scale));
    if (logicalType !== 'uuid' || node.attributes.size !== 16) return value;
    return Buffer.from(value)
      .toString('hex')
      .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  }
  if (node.kind !== 'int' && node.kind !== 'long') return value;
  if (logicalType === 'date') return secondsText(Number(value) * DAY_MS)?.split('T')[0] ?? value;
  const [, kind, unit] = TIME_TYPE.exec(String(logicalType)) ?? [];
  if (kind === undefined) return value;
  const ticks = BigInt(String(value));
  const perSecond = 10n ** BigInt(DIGITS[unit]);
  const fraction = ((ticks % perSecond) + perSecond) % perSecond;
  const ms = Number((ticks - fraction) / perSecond) * 1000;
  const seconds = secondsText(ms);
  if (seconds === null || (kind === 'time' && (ms < 0 || ms >= DAY_MS))) return value;
  const text = `${seconds}.${String(fraction).padStart(DIGITS[unit], '0')}`;
  if (kind === 'time') return text.split('T')[1];
  return kind === 'timestamp' ? `${text}Z` : text;
}

/** A value that cannot be converted exactly stays as it is, and then the underlying type refuses it. */
export function toUnderlying(node: AvroNode, value: Value, tools: ValueTools): Value {
  const { logicalType, precision, size = 0 } = node.attributes;
  const scale = scaleOf(node);
  if (scale !== null && !(value instanceof Uint8Array)) {
    if (Array.isArray(value) || tools.isFields(value)) return value;
    return decimalBytes(typeof value === 'string' ? value : tools.jsonOf(value), Number(precision), scale, Number(size));
  }
  if (typeof value !== 'string') return value;
  if (logicalType === 'uuid' && size === 16)
    return /^[\da-f-]{36}$/i.test(value) ? Buffer.from(value.replaceAll('-', ''), 'hex') : undefined;
  if (node.kind !== 'int' && node.kind !== 'long') return value;
  if (logicalType === 'date') return isDate(value) ? Date.parse(value) / DAY_MS : value;
  const [, kind, unit] = TIME_TYPE.exec(String(logicalType)) ?? [];
  const [, date = '', time, fraction = '', zone = 'Z'] = ISO_TIME.exec(kind === 'time' ? `1970-01-01T${value}` : value) ?? [];
  const ms = Date.parse(`${date}T${time}${zone}`);
  const digits = DIGITS[unit];
  if (kind === undefined || !isDate(date) || Number.isNaN(ms) || /[1-9]/.test(fraction.slice(digits))) return value;
  return BigInt(ms / 1000) * 10n ** BigInt(digits) + BigInt(fraction.slice(0, digits).padEnd(digits, '0'));
}

function isDate(text: string): boolean {
  return text.length === 10 && secondsText(Date.parse(text)) === `${text}T00:00:00`;
}

/** Null beyond the range of Date. */
function secondsText(ms: number): string | null {
  const date = new Date(ms);
  return Number.isNaN(date.getTime()) ? null : date.toISOString().slice(0, -5);
}

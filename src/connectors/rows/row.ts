import { isUtf8 } from 'node:buffer';
import { jsonOf } from '../../base/exact-json.js';
import type { Fields } from '../../base/values.js';
import { BadValue, ownField, type Value } from '../../base/values.js';
import type { StoredRecord } from '../../rules/ports.js';
import { type Refusal, Refused, type Row } from '../ports.js';

/* How every sink reads a row. */

export type RecordField = (record: StoredRecord) => Value;

/** The fields of a row whose writer takes raw payloads. */
export const UNPARSED: Fields = {};

const EMPTY = new Uint8Array(0);

const ORIGIN_FIELDS = new Map<string, RecordField>([
  ['clientid', ({ origin }) => origin?.clientId || undefined],
  ['username', ({ origin }) => origin?.userName || undefined],
  ['peerhost', ({ origin }) => origin?.address || undefined],
]);

const RECORD_FIELDS = new Map<string, RecordField>([
  ...ORIGIN_FIELDS,
  ['topic', ({ topic }) => topic ?? undefined],
  ['payload', ({ value }) => textOrBytes(value)],
  ['key', ({ key }) => textOrBytes(key)],
  ['qos', ({ qos }) => qos],
  ['timestamp', ({ timestampMs }) => timestampMs],
  ['time', ({ timestampMs }) => timestampMs],
  ['stream', ({ stream }) => stream],
  ['partition', ({ partition }) => partition],
  ['offset', ({ offset }) => offset],
]);

/** These say where a record is stored, but they are also ordinary words in the payloads of devices. */
const LOG_NAMES: ReadonlySet<string> = new Set(['stream', 'partition', 'offset', 'key']);
const VOUCHED_NAMES: readonly string[] = ['topic', 'qos', ...ORIGIN_FIELDS.keys()];

export function isLogName(name: string): boolean {
  return LOG_NAMES.has(name);
}

export function isOriginName(name: string): boolean {
  return ORIGIN_FIELDS.has(name);
}

export function isRecordName(name: string): boolean {
  return RECORD_FIELDS.has(name);
}

export function recordFieldOf(name: string): RecordField | undefined {
  return RECORD_FIELDS.get(name);
}

/**
 * Whether the field with this name is the record's fact, whatever the payload says. Otherwise a device could pose as another one, and
 * overwrite its row. A rule chooses its fields itself, and the broker has written the fields of an event. A time is left to the payload,
 * because the broker knows only when a message arrived.
 * @param meansLog the names of `isLogName` mean the record's place here, as they do where they identify a row.
 */
export function isVouched(name: string, { isPlain, record }: Row, meansLog = false): boolean {
  if (!isPlain || record.isEvent) return false;
  return name === 'topic' || name === 'qos' || (meansLog && LOG_NAMES.has(name)) || (record.origin !== null && ORIGIN_FIELDS.has(name));
}

/** Reads a field. If the row lacks it, the record's own fact of that name stands in. @param meansLog see `isVouched`. */
export function fieldReader(name: string, meansLog = false): (row: Row) => Value {
  const ofRecord = RECORD_FIELDS.get(name);
  if (ofRecord === undefined) return (row) => ownField(row.fields, name);
  return (row) => (Object.hasOwn(row.fields, name) && !isVouched(name, row, meansLog) ? row.fields[name] : ofRecord(row.record));
}

/** All fields of a row, for targets without fixed columns. The record's facts replace what a payload claims about them. */
export function vouchedFields(row: Row): Fields {
  let { fields } = row;
  for (const name of VOUCHED_NAMES)
    if (Object.hasOwn(fields, name) && isVouched(name, row)) fields = { ...fields, [name]: RECORD_FIELDS.get(name)?.(row.record) };
  return fields;
}

/** Names a row for good. The timestamp tells it from a later record that gets the same offset after a restore. */
export function keyOfRow({ record, index }: Row): string {
  return `${record.topicId}-${record.partition}-${record.offset}-${index}-${record.timestampMs}`;
}

/** The row as a message: the payload itself without a rule, and otherwise the fields as JSON. */
export function bodyOfRow({ isPlain, record, fields }: Row): Uint8Array {
  return isPlain ? (record.value ?? EMPTY) : Buffer.from(jsonOf(fields));
}

/** Converts all rows before any is sent. @throws Refused, which names each row for which `convert` threw BadValue. */
export function convertRows<T>(rows: readonly Row[], convert: (row: Row) => T): T[] {
  const converted: T[] = [];
  const refusals: Refusal[] = [];
  for (let row = 0; row < rows.length; row += 1) {
    try {
      converted.push(convert(rows[row]));
    } catch (error) {
      if (!(error instanceof BadValue)) throw error;
      refusals.push({ row, reason: error.message });
    }
  }
  if (refusals.length > 0) throw new Refused(refusals[0].reason, refusals);
  return converted;
}

function textOrBytes(bytes: Uint8Array | null): Value {
  if (bytes === null) return undefined;
  return isUtf8(bytes) ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString() : bytes;
}

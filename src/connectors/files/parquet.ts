import { gzipSync } from 'node:zlib';
import { parquetWriteBuffer, type SchemaElement } from 'hyparquet-writer';
import { jsonOf } from '../../base/exact-json.js';
import { BadValue, type Fields, ownField, type Value } from '../../base/values.js';
import { inColumn } from '../columns/misfit.js';
import { integerConversion, toFloat } from '../columns/numbers.js';
import { withRounding } from '../columns/rounding.js';
import { toBoolean, toBytes, toJson, toText } from '../columns/scalars.js';
import { type Column, cellsReader } from '../columns/table-columns.js';
import { toInstantOfRow } from '../columns/times.js';
import { encodePayload, factsOf } from '../http/envelope.js';
import { Refused, type Row, type RowMapping } from '../ports.js';
import { shownTime, shownValue } from '../preview/shown-text.js';
import { faultOf, tableMapping } from '../preview/table-mapping.js';
import { convertRows, vouchedFields } from '../rows/row.js';
import type { FileOptions, ParquetType } from './file-types.js';

/** `mixed` is only inferred. Unlike `json`, it keeps a text that looks like a document apart from that document. */
type ColumnType = ParquetType | 'mixed';
type Columns = readonly (readonly [name: string, type: ColumnType])[];

interface Encoding {
  readonly element: Omit<SchemaElement, 'name'>;
  readonly convert: (value: Value, row: Row, options: FileOptions) => unknown;
}

/** Messages choose the names of inferred columns, so these limits bound the memory of a sparse table. */
const COLUMNS_MAX = 1000;
const CELLS_MAX = 2_000_000;

const TEXT = { type: 'BYTE_ARRAY', converted_type: 'UTF8' } as const;
const toInt64 = integerConversion(64, true);

const ENCODINGS: Readonly<Record<ColumnType, Encoding>> = {
  string: { element: TEXT, convert: (value) => toText(value) },
  json: { element: TEXT, convert: toJson },
  mixed: { element: TEXT, convert: (value) => jsonOf(value) },
  bytes: { element: { type: 'BYTE_ARRAY' }, convert: (value) => toBytes(value) },
  boolean: { element: { type: 'BOOLEAN' }, convert: toBoolean },
  int32: { element: { type: 'INT32' }, convert: integerConversion(32, true) },
  int64: { element: { type: 'INT64' }, convert: (value) => BigInt(toInt64(value)) },
  float: { element: { type: 'FLOAT' }, convert: (value) => Math.fround(toFloat(value, 32)) },
  double: { element: { type: 'DOUBLE' }, convert: (value) => toFloat(value, 64) },
  timestamp: {
    element: { type: 'INT64', converted_type: 'TIMESTAMP_MICROS' },
    convert: (value, row, options) => {
      const { seconds, nanos } = toInstantOfRow(value, row, options, 6);
      return BigInt(seconds) * 1_000_000n + BigInt(nanos / 1000);
    },
  },
};

const ENVELOPE_COLUMNS: Columns = Object.entries({
  id: 'string',
  topic: 'string',
  timestamp: 'timestamp',
  stream: 'string',
  partition: 'int32',
  offset: 'int64',
  qos: 'int32',
  clientid: 'string',
  username: 'string',
  headers: 'json',
  key: 'string',
  key_base64: 'string',
  content_type: 'string',
  content_type_base64: 'string',
  payload_encoding: 'string',
  payload: 'string',
} as const);

/** @throws Refused. */
export function parquetOf(rows: readonly Row[], options: FileOptions): Uint8Array {
  const { columns, cellsOf } = layoutOf(rows, options);
  const table = convertRows(rows, cellsOf);
  const elements = columns.map(([name, type]): SchemaElement => ({ name, repetition_type: 'OPTIONAL', ...ENCODINGS[type].element }));
  const file = parquetWriteBuffer({
    schema: [{ name: 'root', num_children: columns.length }, ...elements],
    columnData: columns.map(([name], place) => ({ name, data: table.map((cells) => cells[place] ?? null) })),
    rowGroupSize: rows.length,
    ...(options.gzip && { codec: 'GZIP', compressors: { GZIP: (page: Uint8Array) => gzipSync(page) } }),
  });
  return new Uint8Array(file);
}

/** Without the option `columns`, each field has a column of its own. */
export function parquetMapping(options: FileOptions): RowMapping {
  const columns = declaredColumns(options);
  if (columns.length > 0) {
    return tableMapping({ columns, keyPlaces: [] }, (cell, place) => {
      if (columns[place].isTime && typeof cell === 'bigint') return shownTime(cell, 6);
      return typeof cell === 'object' ? null : String(cell);
    });
  }
  return {
    cautions: new Map(),
    map: (row) => ({
      fault: faultOf(() => layoutOf([row], options).cellsOf(row)),
      cells: Object.entries(vouchedFields(row)).map(([name, value]) => ({
        column: name,
        source: 'field',
        field: name,
        value: value === undefined || value === null ? null : shownValue(value),
      })),
    }),
  };
}

function declaredColumns(options: FileOptions): Column<unknown>[] {
  const converterOf = (type: ParquetType) => withRounding((value, row) => ENCODINGS[type].convert(value, row, options), options.rounding);
  return [...options.columns].map(([name, type]) => ({
    name,
    isRequired: false,
    isTime: type === 'timestamp',
    isFloat: type === 'float' || type === 'double',
    convert: converterOf(type),
  }));
}

function layoutOf(rows: readonly Row[], options: FileOptions): { columns: Columns; cellsOf: (row: Row) => unknown[] } {
  if (options.columns.size > 0) {
    const columns = [...options.columns];
    return { columns, cellsOf: cellsReader(declaredColumns(options)) };
  }
  const hasEnvelope = options.envelope && rows[0].isPlain;
  const columns = hasEnvelope ? ENVELOPE_COLUMNS : inferColumns(rows);
  const cellsOf = (row: Row): unknown[] => {
    const fields = hasEnvelope ? envelopeOf(row) : vouchedFields(row);
    return columns.map(([name, type]) => {
      const value = ownField(fields, name) ?? null;
      try {
        return value === null ? null : ENCODINGS[type].convert(value, row, options);
      } catch (error) {
        throw inColumn(name, error);
      }
    });
  };
  return { columns, cellsOf };
}

function envelopeOf(row: Row): Fields {
  const { encoding, text } = encodePayload(row.record.value);
  return { ...factsOf(row), payload_encoding: encoding, payload: text };
}

/** A field without any value gets no column, because a guessed type would conflict with other files. */
function inferColumns(rows: readonly Row[]): Columns {
  const valuesByName = new Map<string, Value[]>();
  convertRows(rows, (row) => {
    const present = Object.entries(vouchedFields(row)).filter(([, value]) => value !== undefined && value !== null);
    if (present.length === 0) throw new BadValue('the row has no field with a value');
    for (const [name, value] of present) {
      if (name === '') throw new BadValue('a column of Parquet cannot have an empty name');
      if (!valuesByName.has(name)) valuesByName.set(toText(name), []);
      valuesByName.get(name)?.push(value);
    }
  });
  if (valuesByName.size > COLUMNS_MAX || valuesByName.size * rows.length > CELLS_MAX) {
    throw new Refused(`a Parquet file may have ${COLUMNS_MAX} columns and ${CELLS_MAX} cells; choose the columns with the option columns`);
  }
  return [...valuesByName].map(([name, values]) => [name, typeOf(values)]);
}

/** Whole numbers are doubles too, so that the type does not change with the first fraction. */
function typeOf(values: readonly Value[]): ColumnType {
  if (values.every((value) => typeof value === 'number')) return 'double';
  if (values.every((value) => typeof value === 'string')) return 'string';
  if (values.every((value) => typeof value === 'boolean')) return 'boolean';
  if (values.every((value) => value instanceof Uint8Array)) return 'bytes';
  const isInt64 = (value: Value): boolean => (typeof value === 'bigint' ? BigInt.asIntN(64, value) === value : Number.isSafeInteger(value));
  return values.every(isInt64) ? 'int64' : 'mixed';
}

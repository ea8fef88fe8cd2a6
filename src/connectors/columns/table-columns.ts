import { BadValue, type Value } from '../../base/values.js';
import type { Row } from '../ports.js';
import { PLAIN_FIELD } from '../rows/plain-payload.js';
import { isLogName, isOriginName, isVouched, type RecordField, recordFieldOf } from '../rows/row.js';
import { FieldMatcher, selectsAll } from './field-matcher.js';
import { inColumn } from './misfit.js';
import { readingCheck } from './readings.js';

/* Matches the fields of rows to the columns of a table. Every sink with typed columns does it in this way. */

export interface Column<Cell> {
  readonly name: string;
  /** It takes no NULL and has no default. */
  readonly isRequired: boolean;
  /** A required column of time gets the record's time if the row has no field for it. */
  readonly isTime: boolean;
  /** It holds fractions, so under the name `offset` it is a measurement and not a position in the log. */
  readonly isFloat?: boolean;
  /** It is never given null or undefined. @throws BadValue. */
  readonly convert: (value: Value, row: Row) => Cell;
}

/** One cell for each column. It is undefined where the row has no field, and null where the field is null. */
export type Cells<Cell> = (Cell | null | undefined)[];

/** Where a column's value comes from. */
export interface ColumnSource {
  /** `record` is a fact of the record, such as its topic or time. */
  readonly kind: 'field' | 'record' | 'none';
  /** The dotted path of the field, such as `ENERGY.Power`. It begins with `payload.` within `payloadFieldsOf`. Empty for other kinds. */
  readonly path: string;
  /** The value before its conversion. */
  readonly value: Value;
}

type ColumnShape = Omit<Column<unknown>, 'convert'>;

const SHOWN_FIELDS_MAX = 8;

const UPDATE_WORDS = 'updated?|modified|changed|seen|received|recorded|measured|reported|observed|sampled|ingested|event|reading|message';
/** Names of a column for the time of a row's latest message, unlike `installed` or `created_at`. */
const UPDATE_TIME_NAME = new RegExp(`^(?:ts|at|date_?time|(?:last_?)?(?:${UPDATE_WORDS})(?:_?(?:at|on|ts|time|timestamp))?)$`, 'i');

/** Decides what fills each column, without converting it. */
class ColumnFiller {
  readonly matcher: FieldMatcher;
  readonly #standIns: readonly (RecordField | undefined)[];
  /** The facts of the record that a column of their name does not mean. */
  readonly #unwanted: readonly (RecordField | undefined)[];
  /** The name of the record's fact that each column means, or the empty text. */
  readonly #factNames: readonly string[];
  readonly #meansLog: readonly boolean[];
  readonly #takesRecordTime: readonly boolean[];

  constructor(columns: readonly ColumnShape[], keyPlaces: readonly number[]) {
    const names = columns.map(({ name }) => name);
    const folded = names.map((name) => name.toLowerCase());
    const tracksLog = folded.includes('partition') && folded.includes('offset');
    this.matcher = new FieldMatcher(names);
    this.#unwanted = folded.map((name, place) =>
      isLogName(name) && !tracksLog && (isUpdated(place, keyPlaces) || columns[place].isFloat) ? recordFieldOf(name) : undefined,
    );
    this.#standIns = folded.map((name, place) => {
      if (this.#unwanted[place] !== undefined) return undefined;
      return recordFieldOf(names.includes(name) ? names[place] : name);
    });
    this.#factNames = folded.map((name, place) => (this.#standIns[place] !== undefined || isOriginName(name) ? name : ''));
    this.#meansLog = folded.map((_, place) => tracksLog || keyPlaces.includes(place));
    this.#takesRecordTime = columns.map(
      ({ name, isRequired, isTime }, place) => isRequired && isTime && (!isUpdated(place, keyPlaces) || UPDATE_TIME_NAME.test(name)),
    );
  }

  /** A payload must not fill a column by any spelling if the broker vouches for its value. */
  usesField(place: number, row: Row): boolean {
    const unwanted = this.#unwanted[place];
    if (unwanted !== undefined && selectsAll(row) && this.matcher.values[place] === unwanted(row.record)) return false;
    return this.matcher.paths[place] !== null && !isVouched(this.#factNames[place], row, this.#meansLog[place]);
  }

  /** @param row the one that the matcher saw last. */
  valueAt(place: number, row: Row): Value {
    const value = this.usesField(place, row) ? this.matcher.values[place] : this.#standIns[place]?.(row.record);
    return value === undefined && this.#takesRecordTime[place] ? row.record.timestampMs : value;
  }
}

function isUpdated(place: number, keyPlaces: readonly number[]): boolean {
  return keyPlaces.length > 0 && !keyPlaces.includes(place);
}

/**
 * The result throws BadValue.
 * @param keyPlaces the key of an upsert. Then even a required column may stay undefined, because the stored row may have its value.
 */
export function cellsReader<Cell>(columns: readonly Column<Cell>[], keyPlaces: readonly number[] = []): (row: Row) => Cells<Cell> {
  const filler = new ColumnFiller(columns, keyPlaces);
  const checkReading = readingCheck(columns, keyPlaces);
  return (row) => {
    if (!filler.matcher.match(row) && !filler.matcher.keepsPayload) throw withoutColumn(row);
    const cells: Cells<Cell> = new Array(columns.length);
    for (let place = 0; place < columns.length; place += 1) {
      const value = filler.valueAt(place, row);
      cells[place] = value === undefined && isUpdated(place, keyPlaces) ? undefined : cellOf(columns[place], value, row);
    }
    checkReading(row, cells);
    return cells;
  };
}

/** Explains what `cellsReader` does with a row: one source for each column. The result does not throw. */
export function sourcesReader(columns: readonly ColumnShape[], keyPlaces: readonly number[] = []): (row: Row) => ColumnSource[] {
  const filler = new ColumnFiller(columns, keyPlaces);
  return (row) => {
    const { matcher } = filler;
    matcher.match(row);
    return matcher.paths.map((path, place): ColumnSource => {
      const value = filler.valueAt(place, row);
      if (path !== null && filler.usesField(place, row) && matcher.values[place] !== undefined) return { kind: 'field', path, value };
      return { kind: value === undefined ? 'none' : 'record', path: '', value };
    });
  };
}

function cellOf<Cell>(column: Column<Cell>, value: Value, row: Row): Cell | null | undefined {
  try {
    if (value !== undefined && value !== null) return column.convert(value, row);
    if (!column.isRequired) return value;
    throw new BadValue(`it needs a value, but the field is ${value === null ? 'null' : 'missing'}`);
  } catch (error) {
    throw inColumn(column.name, error);
  }
}

function withoutColumn({ fields }: Row): BadValue {
  const names = Object.keys(fields).slice(0, SHOWN_FIELDS_MAX);
  if (names.length === 0) return new BadValue('the message has no fields, and the table has no column "payload"');
  if (names.join() === PLAIN_FIELD) {
    const what = fields[PLAIN_FIELD] instanceof Uint8Array ? 'is not UTF-8 text' : 'is a single value';
    return new BadValue(`the message ${what}, and the table has no column "value" or "payload"`);
  }
  return new BadValue(`the table has no column for any of the fields ${names.map((name) => JSON.stringify(name.slice(0, 64))).join(', ')}`);
}

/** Tells the user of a connection test what is written. */
export function noteOfColumns(columns: readonly Column<unknown>[]): string {
  const names = columns.map(({ name, isRequired, isTime }) => (isRequired && !isTime ? `${name} (required)` : name));
  return `Fields are written to the columns ${names.join(', ')}. Other fields are left out.`;
}

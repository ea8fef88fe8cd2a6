import { BadValue, type Value } from '../../base/values.js';
import type { Row } from '../ports.js';
import { fieldReader } from '../rows/row.js';
import { inColumn } from './misfit.js';

/* Matches the fields of rows to the columns of a table. Every sink with typed columns does it in this way. */

export interface Column<Cell> {
  readonly name: string;
  /** It takes no NULL and has no default. */
  readonly isRequired: boolean;
  /** A required column of time gets the record's time if the row has no field for it. */
  readonly isTime: boolean;
  /** It is never given null or undefined. @throws BadValue. */
  readonly convert: (value: Value, row: Row) => Cell;
}

/** One cell for each column. It is undefined where the row has no field, and null where the field is null. */
export type Cells<Cell> = (Cell | null | undefined)[];

const SHOWN_FIELDS_MAX = 8;

/** A payload must not fill these by another spelling, because the broker vouches for them. */
const ORIGIN_NAMES = new Set(['clientid', 'username', 'peerhost']);

/** A field goes to the column of its exact name, or else to one whose name differs only in case. The result throws BadValue. */
export function cellsReader<Cell>(columns: readonly Column<Cell>[]): (row: Row) => Cells<Cell> {
  const folded = columns.map(({ name }) => name.toLowerCase());
  const exactPlaces = new Map(columns.map(({ name }, place) => [name, place]));
  const foldedPlaces = new Map(folded.map((name, place) => [name, place]));
  const standIns = folded.map((name, place) => fieldReader(exactPlaces.has(name) ? columns[place].name : name));
  const isOrigin = folded.map((name) => ORIGIN_NAMES.has(name));
  const keepsPayload = foldedPlaces.has('payload');
  const fieldNames: (string | null)[] = columns.map(() => null);
  return (row) => {
    const { fields, record } = row;
    fieldNames.fill(null);
    let hasMatch = keepsPayload;
    for (const name of Object.keys(fields)) {
      const exact = exactPlaces.get(name);
      const place = exact ?? foldedPlaces.get(name.toLowerCase());
      if (place === undefined) continue;
      hasMatch = true;
      if (exact !== undefined || fieldNames[place] === null) fieldNames[place] = name;
    }
    if (!hasMatch) throw withoutColumn(row);
    const hasOrigin = row.isPlain && record.origin !== null && !record.isEvent;
    const cells: Cells<Cell> = new Array(columns.length);
    for (let place = 0; place < columns.length; place += 1) {
      const name = fieldNames[place];
      cells[place] = cellOf(columns[place], name === null || (hasOrigin && isOrigin[place]) ? standIns[place](row) : fields[name], row);
    }
    return cells;
  };
}

function cellOf<Cell>(column: Column<Cell>, value: Value, row: Row): Cell | null | undefined {
  try {
    if (value !== undefined && value !== null) return column.convert(value, row);
    if (!column.isRequired) return value;
    if (value === undefined && column.isTime) return column.convert(row.record.timestampMs, row);
    throw new BadValue(`it needs a value, but the field is ${value === null ? 'null' : 'missing'}`);
  } catch (error) {
    throw inColumn(column.name, error);
  }
}

function withoutColumn({ fields }: Row): BadValue {
  const names = Object.keys(fields).slice(0, SHOWN_FIELDS_MAX);
  if (names.length === 0) return new BadValue('the message has no fields, and the table has no column "payload"');
  return new BadValue(`the table has no column for any of the fields ${names.map((name) => JSON.stringify(name.slice(0, 64))).join(', ')}`);
}

/** Tells the user of a connection test what is written. */
export function noteOfColumns(columns: readonly Column<unknown>[]): string {
  const names = columns.map(({ name, isRequired, isTime }) => (isRequired && !isTime ? `${name} (required)` : name));
  return `Fields are written to the columns ${names.join(', ')}. Other fields are left out.`;
}

import { type Cells, type Column, cellsReader } from '../columns/table-columns.js';
import type { Row } from '../ports.js';
import { convertRows } from '../rows/row.js';

export interface SqlColumn extends Column<string> {
  readonly hasDefault: boolean;
}

/** Rows that one statement can write, because they leave out the same columns. */
export interface RowGroup {
  /** Indexes of the columns that the statement names. */
  readonly places: readonly number[];
  readonly cells: Cells<string>[];
  /** The index of each row in its batch. It is empty for an upsert, where one row can stand for several. */
  readonly rows: number[];
}

/** The writable columns of a table in PostgreSQL or MySQL. It turns a batch into the rows of statements. */
export class SqlTable<C extends SqlColumn = SqlColumn> {
  readonly columns: readonly C[];
  /** Indexes of the columns in `upsert_key`. */
  readonly keyPlaces: readonly number[];
  readonly #read: (row: Row) => Cells<string>;
  /** The columns for which a missing field is not the same as NULL. An upsert keeps the stored value of any column. */
  readonly #omissible: readonly number[];

  constructor(columns: readonly C[], upsertKey: readonly string[]) {
    if (columns.length === 0) throw new Error('The table has no column that can be written.');
    this.keyPlaces = upsertKey.map((name) => placeOf(name, columns));
    this.columns = columns.map((column, place) => (this.keyPlaces.includes(place) ? { ...column, isRequired: true } : column));
    this.#read = cellsReader(this.columns);
    this.#omissible = columns.flatMap(({ hasDefault }, place) => (hasDefault || this.isUpsert ? [place] : []));
  }

  get isUpsert(): boolean {
    return this.keyPlaces.length > 0;
  }

  /** @throws Refused. */
  groupsOf(rows: readonly Row[]): RowGroup[] {
    const { isUpsert } = this;
    const converted = convertRows(rows, this.#read);
    const groups = new Map<string, RowGroup>();
    (isUpsert ? this.#mergeByKey(converted) : converted).forEach((cells, row) => {
      let shape = '';
      for (const place of this.#omissible) shape += cells[place] === undefined ? '-' : '+';
      let group = groups.get(shape);
      if (group === undefined) {
        const places = [...cells.keys()].filter((place) => cells[place] !== undefined || !this.#omissible.includes(place));
        group = { places, cells: [], rows: [] };
        groups.set(shape, group);
      }
      group.cells.push(cells);
      if (!isUpsert) group.rows.push(row);
    });
    return [...groups.values()];
  }

  /** A statement may change a row only once, and groups are not in the order of the log, so later fields replace earlier ones here. */
  #mergeByKey(rows: readonly Cells<string>[]): Cells<string>[] {
    const byKey = new Map<string, Cells<string>>();
    for (const cells of rows) {
      const key = JSON.stringify(this.keyPlaces.map((place) => cells[place]));
      const earlier = byKey.get(key);
      byKey.delete(key);
      byKey.set(key, earlier === undefined ? cells : cells.map((cell, place) => (cell === undefined ? earlier[place] : cell)));
    }
    return [...byKey.values()];
  }
}

function placeOf(key: string, columns: readonly SqlColumn[]): number {
  const exact = columns.findIndex(({ name }) => name === key);
  const place = exact >= 0 ? exact : columns.findIndex(({ name }) => name.toLowerCase() === key.toLowerCase());
  if (place < 0) throw new Error(`The option upsert_key names "${key}", but the table has no such column that can be written.`);
  return place;
}

import { BadValue, isFields } from '../../base/values.js';
import { inColumn, misfit } from '../columns/misfit.js';
import { type Rounding, withRounding } from '../columns/rounding.js';
import { type Column, cellsReader } from '../columns/table-columns.js';
import type { TimeReading } from '../columns/times.js';
import type { Row } from '../ports.js';
import { encoderOf, memberOf, ONE, ZERO } from './row-binary.js';

/** A row of DESCRIBE TABLE. */
export interface DescribedColumn {
  readonly name: string;
  readonly type: string;
  readonly default_type: string;
  readonly default_expression?: string;
}

/** The cells that a list of objects gives to the members of a Nested column, by their places. */
type MemberCells = Map<number, Uint8Array>;

const NULLABLE = /^(?:LowCardinality\()?Nullable\(/;
const NULL_CELL = Uint8Array.of(0, 1);

export function isWritable({ default_type: kind }: DescribedColumn): boolean {
  return kind !== 'MATERIALIZED' && kind !== 'ALIAS';
}

/** The result writes a row of RowBinaryWithDefaults, where a byte before each cell says whether the default applies. It throws BadValue. */
export function rowEncoder(
  columns: readonly DescribedColumn[],
  reading: TimeReading,
  rounding: Rounding = 'refuse',
): (row: Row) => Uint8Array {
  const cellsOf = cellsReader(columnsOf(columns, reading, rounding));
  const nulls = columns.map(({ type }) => (NULLABLE.test(type) ? NULL_CELL : ONE));
  return (row) => {
    const pieces: Uint8Array[] = [];
    const cells = cellsOf(row);
    for (const members of cells) {
      if (members instanceof Map) for (const [place, cell] of members) cells[place] ??= cell;
    }
    for (let place = 0; place < columns.length; place += 1) {
      const cell = cells[place];
      if (cell instanceof Uint8Array) pieces.push(ZERO, cell);
      else pieces.push(cell === null ? nulls[place] : ONE);
    }
    return Buffer.concat(pieces);
  };
}

/** The described columns in their order, followed by one for each Nested column as a whole. */
export function columnsOf(
  columns: readonly DescribedColumn[],
  reading: TimeReading,
  rounding: Rounding,
): Column<Uint8Array | MemberCells>[] {
  const own = columns.map((column) => columnOf(column, reading, rounding));
  return [...own, ...nestedColumnsOf(columns, own)];
}

/** ClickHouse would store 0 for a missing number, so a column without a declared default is required. An empty list invents nothing. */
function columnOf({ name, type, default_type: kind }: DescribedColumn, reading: TimeReading, rounding: Rounding): Column<Uint8Array> {
  const isRequired = kind === '' && !NULLABLE.test(type) && !/^(?:Array|Map|Nested|JSON)\b/.test(type);
  const encode = encoderOf(type, reading);
  if (encode === null && isRequired)
    throw new Error(`The sink cannot write the type ${type}. Give the column "${name}" a default or another type.`);
  const refuse = (): never => {
    throw new BadValue(`the sink cannot write the type ${type}`);
  };
  const isTime = /^(?:LowCardinality\(|Nullable\()*Date/.test(type);
  return { name, isRequired, isTime, isFloat: /\bFloat(?:32|64)\b/.test(type), convert: withRounding(encode ?? refuse, rounding) };
}

/** The server shows `n Nested(a T, b U)` as the arrays `n.a` and `n.b`. Each result stands for such an `n`. */
function nestedColumnsOf(described: readonly DescribedColumn[], own: readonly Column<Uint8Array>[]): Column<MemberCells>[] {
  const places = [...described.keys()].filter((place) => described[place].type.startsWith('Array(') && own[place].name.includes('.'));
  const groups = [...Map.groupBy(places, (place) => own[place].name.split('.')[0])].filter(([name]) =>
    own.every((column) => column.name !== name),
  );
  return groups.map(([name, members]) => ({
    name,
    isRequired: false,
    isTime: false,
    convert: (value, row) => {
      const cells: MemberCells = new Map();
      if (isFields(value)) return cells; // The arrays within an object are matched by their paths.
      if (!Array.isArray(value) || !value.every(isFields)) throw misfit(value, 'is not a list of objects');
      for (const place of members) {
        const member = own[place].name.slice(name.length + 1);
        const items = value.map((item) => memberOf(item, member));
        if (described[place].default_type !== '' && items.every((item) => item === undefined)) continue;
        try {
          cells.set(place, own[place].convert(items, row));
        } catch (error) {
          throw inColumn(member, error);
        }
      }
      return cells;
    },
  }));
}

/** Servers that are older than the type JSON do not know its setting. */
export function formatSettingsOf(columns: readonly DescribedColumn[]): Record<string, string> {
  return columns.some(({ type }) => /(?:^|[( ])JSON\b/.test(type)) ? { input_format_binary_read_json_as_string: '1' } : {};
}

/** @param mark a backtick for a name, and an apostrophe for a text. */
export function quoted(text: string, mark: '`' | "'"): string {
  return mark + text.replaceAll('\\', '\\\\').replaceAll(mark, `\\${mark}`) + mark;
}

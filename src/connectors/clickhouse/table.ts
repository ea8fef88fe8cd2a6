import { BadValue } from '../../base/values.js';
import { type Rounding, withRounding } from '../columns/rounding.js';
import { type Column, cellsReader } from '../columns/table-columns.js';
import type { TimeUnit } from '../columns/times.js';
import type { Row } from '../ports.js';
import { encoderOf, ONE, ZERO } from './row-binary.js';

/** A row of DESCRIBE TABLE. */
export interface DescribedColumn {
  readonly name: string;
  readonly type: string;
  readonly default_type: string;
}

const NULLABLE = /^(?:LowCardinality\()?Nullable\(/;
const NULL_CELL = Uint8Array.of(0, 1);

export function isWritable({ default_type: kind }: DescribedColumn): boolean {
  return kind !== 'MATERIALIZED' && kind !== 'ALIAS';
}

/** The result writes a row of RowBinaryWithDefaults, where a byte before each cell says whether the default applies. It throws BadValue. */
export function rowEncoder(columns: readonly DescribedColumn[], unit: TimeUnit, rounding: Rounding = 'refuse'): (row: Row) => Uint8Array {
  const cellsOf = cellsReader(columns.map((column) => columnOf(column, unit, rounding)));
  const nulls = columns.map(({ type }) => (NULLABLE.test(type) ? NULL_CELL : ONE));
  return (row) => {
    const pieces: Uint8Array[] = [];
    cellsOf(row).forEach((cell, place) => {
      if (cell === undefined) pieces.push(ONE);
      else if (cell === null) pieces.push(nulls[place]);
      else pieces.push(ZERO, cell);
    });
    return Buffer.concat(pieces);
  };
}

/** ClickHouse would store 0 for a missing number, so a column without a declared default is required. An empty list invents nothing. */
function columnOf({ name, type, default_type: kind }: DescribedColumn, unit: TimeUnit, rounding: Rounding): Column<Uint8Array> {
  const isRequired = kind === '' && !NULLABLE.test(type) && !/^(?:Array|Map|JSON)\b/.test(type);
  const encode = encoderOf(type, unit);
  if (encode === null && isRequired)
    throw new Error(`The sink cannot write the type ${type}. Give the column "${name}" a default or another type.`);
  const refuse = (): never => {
    throw new BadValue(`the sink cannot write the type ${type}`);
  };
  return { name, isRequired, isTime: type.startsWith('Date'), convert: withRounding(encode ?? refuse, rounding) };
}

/** @returns the setting that says how many batches a table of this engine recognizes, or null if it recognizes none. */
export function windowSettingOf(engine: string): string | null {
  if (!engine.endsWith('MergeTree')) return null;
  return /^(?:Replicated|Shared)/.test(engine) ? 'replicated_deduplication_window' : 'non_replicated_deduplication_window';
}

/** @param mark a backtick for a name, and an apostrophe for a text. */
export function quoted(text: string, mark: '`' | "'"): string {
  return mark + text.replaceAll('\\', '\\\\').replaceAll(mark, `\\${mark}`) + mark;
}

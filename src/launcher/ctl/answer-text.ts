import { bytesText, columns, durationText, facts, numberText, rateText, secondText } from './columns.js';
import { wordsOf } from './question-fields.js';

/* Renders any answer as text. The name of a field gives its heading and its unit. */

/** A field, or a heading with the field or the function that fills the cell. A heading that begins with `>` is aligned to the right. */
export type Column<Row> = (keyof Row & string) | readonly [heading: string, cell: (keyof Row & string) | ((row: Row) => string)];

type Fields = Readonly<Record<string, unknown>>;

/** Numbers that name something and are typed back in, so they have no thousands separators. */
const IDENTIFIER = /(?:^|-)(?:id|identifier|partition|offset|start|end|port|shard|order|epoch|revision|seq)$/;
/** Fields for programs: paging, and the shards that did not answer, which get a warning instead. */
const NOT_SHOWN: ReadonlySet<string> = new Set(['silent', 'silentNames', 'next', 'previous']);

/** Without a layout the table has every field of the rows. With one it also has the node of each row, which rows name in a cluster. */
export function tableText<Row>(rows: readonly Row[], layout: readonly Column<Row>[] | undefined): string {
  const names = [...new Set(rows.flatMap((row) => Object.keys(fieldsOf(row))))];
  if (layout === undefined && names.length === 0) return 'No entries.\n';
  const shown = (layout ?? names).map((column) => (typeof column === 'string' ? ([headingOf(column, rows), column] as const) : column));
  const nodeField = names.find((name) => name === 'node' || name === 'nodes');
  if (nodeField !== undefined && !shown.some(([heading, cell]) => heading === 'NODE' || cell === nodeField))
    shown.push(['NODE', nodeField]);
  const cells = rows.map((row) => shown.map(([, cell]) => (typeof cell === 'string' ? valueText(cell, fieldsOf(row)[cell]) : cell(row))));
  return columns(
    shown.map(([heading]) => heading),
    cells,
  );
}

/** A line for each simple field, then a table for each list of rows. An answer that only reports a change is its sentence. */
export function answerText(answer: object): string {
  const entries = Object.entries(answer).filter(([name]) => !NOT_SHOWN.has(name));
  const [first] = entries;
  if (entries.length === 1 && first[0] === 'text') return `${first[1]}\n`;
  if (entries.length === 1 && isFields(first[1])) return answerText(first[1]);
  const lines = entries.flatMap(([name, value]) => (isTable(value) ? [] : linesOf(name, value)));
  const tables = entries.flatMap(([, value]) => (isTable(value) ? [tableText(value, undefined)] : []));
  return sections(lines.length > 0 && facts(lines), ...tables);
}

/** Joins the parts of a page with empty lines, and leaves out those that are empty or false. */
export function sections(...parts: readonly (string | false)[]): string {
  return parts.filter(Boolean).join('\n');
}

export function valueText(name: string, value: unknown): string {
  if (value === null || value === undefined || value === '') return '-';
  if (typeof value === 'boolean') return value ? 'yes' : 'no';
  if (Array.isArray(value)) return value.map((part) => valueText(name, part)).join(',') || '-';
  if (typeof value !== 'number') return typeof value === 'string' ? value : JSON.stringify(value);
  const words = wordsOf(name);
  if (/(?:^|-)(?:at|since|until|timestamp)-ms$/.test(words)) return value === 0 ? '-' : secondText(value);
  if (/(?:^|-)ms$/.test(words)) return durationText(value);
  if (/(?:^|-)bytes\b/.test(words)) return `${bytesText(value)}${words.endsWith('-rate') ? '/s' : ''}`;
  if (/(?:^|-)rate$/.test(words) || !Number.isInteger(value)) return rateText(value);
  return IDENTIFIER.test(words) ? String(value) : numberText(value);
}

function linesOf(name: string, value: unknown, above = ''): (readonly [string, string])[] {
  const label = `${above}${labelOf(name)}`;
  if (isFields(value)) return Object.entries(value).flatMap(([inner, part]) => linesOf(inner, part, `${label} `));
  return [[label[0].toUpperCase() + label.slice(1), valueText(name, value)]];
}

/** The cells show the unit, so the label leaves it out. */
function labelOf(name: string): string {
  return wordsOf(name)
    .replace(/(?:-at)?-ms$/, '')
    .replaceAll('-', ' ');
}

function headingOf(name: string, rows: readonly unknown[]): string {
  const isNumber = !/(?:At|since|until|timestamp)Ms$/.test(name) && rows.some((row) => typeof fieldsOf(row)[name] === 'number');
  return `${isNumber ? '>' : ''}${labelOf(name).toUpperCase()}`;
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function fieldsOf(row: unknown): Fields {
  return isFields(row) ? row : {};
}

function isTable(value: unknown): value is readonly Fields[] {
  return Array.isArray(value) && value.length > 0 && value.every(isFields);
}

import { ExpressionFault } from '../../base/expression-syntax.js';
import { NamePattern } from '../../base/name-pattern.js';
import { badRequest, type ManagementCall, ManagementError } from './route.js';

/* The query parameters that RabbitMQ applies to every list: name, use_regex, sort, sort_reverse, page, page_size and columns. */

type Query = ManagementCall['query'];

const PAGE_SIZE_DEFAULT = 100;
const PAGE_SIZE_MAX = 500;
const COLUMNS_MAX = 100;
/** Filtering lets other work of the main thread run after this long. */
const SLICE_MS = 10;

export async function shapeBody(body: unknown, query: Query): Promise<unknown> {
  const paths = columnsOf(query);
  if (!Array.isArray(body)) return pick(body, paths);
  if (query.page === undefined) return sorted(body, query).map((row) => pick(row, paths));
  const page = wholeOf(query.page);
  const size = query.page_size === undefined ? PAGE_SIZE_DEFAULT : wholeOf(query.page_size);
  if (page < 1 || size < 1 || size > PAGE_SIZE_MAX)
    throw badRequest(`Invalid pagination parameters: page must be at least 1, and page_size from 1 to ${PAGE_SIZE_MAX}`);
  const rows = sorted(await filtered(body, query), query);
  const pages = Math.ceil(rows.length / size);
  if (page > Math.max(1, pages)) throw new ManagementError(400, 'bad_request', 'page_out_of_range');
  const items = rows.slice((page - 1) * size, page * size).map((row) => pick(row, paths));
  return {
    filtered_count: rows.length,
    item_count: items.length,
    items,
    page,
    page_count: pages,
    page_size: size,
    total_count: body.length,
  };
}

function wholeOf(text: string): number {
  return /^\d{1,9}$/.test(text) ? Number(text) : 0;
}

/** Like RabbitMQ, it ignores case. */
async function filtered(rows: readonly unknown[], { name = '', use_regex: isExpression }: Query): Promise<readonly unknown[]> {
  if (name === '') return rows;
  const part = name.toLowerCase();
  const pattern = isExpression === 'true' ? patternOf(name) : { test: (text: string) => text.toLowerCase().includes(part) };
  const found: unknown[] = [];
  let sliceEndMs = performance.now() + SLICE_MS;
  for (const row of rows) {
    if (pattern.test(String(valueAt(row, ['name']) ?? ''))) found.push(row);
    if (performance.now() < sliceEndMs) continue;
    await new Promise((resolve) => setImmediate(resolve));
    sliceEndMs = performance.now() + SLICE_MS;
  }
  return found;
}

function patternOf(expression: string): NamePattern {
  try {
    return new NamePattern(`(?i)${expression}`);
  } catch (error) {
    throw error instanceof ExpressionFault ? badRequest(`name is not a valid regular expression: ${error.message}`) : error;
  }
}

function sorted(rows: readonly unknown[], { sort, sort_reverse: isReversed }: Query): readonly unknown[] {
  const path = sort?.split('.');
  const ordered =
    path === undefined
      ? rows
      : rows
          .map((row) => ({ row, value: valueAt(row, path) }))
          .sort((left, right) => compare(left.value, right.value))
          .map(({ row }) => row);
  return isReversed === 'true' ? [...ordered].reverse() : ordered;
}

/** A missing value counts as 0, and numbers come before texts. */
function compare(left: unknown = 0, right: unknown = 0): number {
  if (typeof left === 'number' && typeof right === 'number') return left - right;
  if (typeof left === 'number' || typeof right === 'number') return typeof left === 'number' ? -1 : 1;
  const [a, b] = [left, right].map((value) => (typeof value === 'string' ? value : JSON.stringify(value)));
  return a < b ? -1 : a > b ? 1 : 0;
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function valueAt(row: unknown, path: readonly string[]): unknown {
  let value = row;
  for (const name of path) {
    if (!isObject(value) || !Object.hasOwn(value, name)) return undefined;
    value = value[name];
  }
  return value;
}

/** `columns=name,message_stats.publish` names paths into the rows. Null: all fields. */
function columnsOf({ columns = '' }: Query): readonly (readonly string[])[] | null {
  if (columns === '') return null;
  const paths = columns.split(',');
  if (paths.length > COLUMNS_MAX) throw badRequest(`columns may name ${COLUMNS_MAX} fields`);
  return paths.map((path) => path.split('.'));
}

function pick(value: unknown, paths: readonly (readonly string[])[] | null): unknown {
  if (paths === null || paths.some((path) => path.length === 0)) return value;
  if (Array.isArray(value)) return value.map((item) => pick(item, paths));
  if (!isObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, field]) => {
      const below = paths.filter(([first]) => first === name).map((path) => path.slice(1));
      return below.length === 0 ? [] : [[name, pick(field, below)]];
    }),
  );
}

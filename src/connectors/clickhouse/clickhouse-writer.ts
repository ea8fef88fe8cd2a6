import * as z from 'zod';
import type { HttpResponse } from '../../storage/objects/http-client.js';
import { Endpoint, jsonOfAnswer } from '../http/endpoint.js';
import { databaseOf, originOf } from '../http/server-url.js';
import { type Batch, type Refusal, Refused, type SinkWriter, type Target, Unavailable } from '../ports.js';
import { convertRows } from '../rows/row.js';
import type { ClickHouseOptions } from './clickhouse-type.js';
import { type DescribedColumn, isWritable, quoted, rowEncoder, windowSettingOf } from './table.js';

const COLUMNS = z.object({ data: z.array(z.object({ name: z.string(), type: z.string(), default_type: z.string() })).min(1) });
const ENGINES = z.object({ data: z.array(z.object({ engine: z.string(), engine_full: z.string() })).min(1) });
const SETTINGS = z.object({ data: z.array(z.object({ value: z.string() })).min(1) });

/* ClickHouse answers most errors with the status 500, so its own codes decide. */
const CONTENT_CODES = new Set(
  Object.values({
    CANNOT_PARSE_TEXT: 6,
    CANNOT_PARSE_DATE: 38,
    CANNOT_PARSE_DATETIME: 41,
    CANNOT_PARSE_NUMBER: 72,
    INCORRECT_DATA: 117,
    ILLEGAL_DIVISION: 153,
    SIZES_OF_ARRAYS_DONT_MATCH: 190,
    CANNOT_INSERT_NULL_IN_ORDINARY_COLUMN: 349,
    CANNOT_PARSE_UUID: 376,
    FUNCTION_THROW_IF_VALUE_IS_NON_ZERO: 395,
    DECIMAL_OVERFLOW: 407,
    VIOLATED_CONSTRAINT: 469,
    CANNOT_PARSE_IPV4: 675,
    CANNOT_PARSE_IPV6: 676,
  }),
);
const TOO_MANY_PARTS = 252;
const BUSY_CODES = new Set(
  Object.values({
    TIMEOUT_EXCEEDED: 159,
    QUOTA_EXCEEDED: 201,
    TOO_MANY_SIMULTANEOUS_QUERIES: 202,
    SOCKET_TIMEOUT: 209,
    NETWORK_ERROR: 210,
    MEMORY_LIMIT_EXCEEDED: 241,
    TABLE_IS_READ_ONLY: 242,
    NOT_ENOUGH_SPACE: 243,
    TOO_MANY_PARTS,
    TOO_FEW_LIVE_REPLICAS: 285,
    UNKNOWN_STATUS_OF_INSERT: 319,
    QUERY_WAS_CANCELLED: 394,
    KEEPER_EXCEPTION: 999,
  }),
);

/** The answer must come after the rows are stored, whatever the user's profile says. */
const INSERT_SETTINGS = { async_insert: '0', insert_deduplicate: '1', insert_distributed_sync: '1' };
const ANSWER_BYTES_MAX = 4 * 1024 * 1024;

export class ClickHouseWriter implements SinkWriter {
  readonly #endpoint: Endpoint;
  readonly #options: ClickHouseOptions;
  readonly #positionKey: string;
  readonly #path: string;
  readonly #table: string;

  constructor(target: Target<ClickHouseOptions>) {
    const { url, options, user, password } = target;
    const { prefix, database } = databaseOf(url);
    this.#options = options;
    this.#positionKey = target.positionKey;
    this.#path = `${prefix}/?${new URLSearchParams({ wait_end_of_query: '1', ...(database !== '' && { database }) })}`;
    this.#table = quoted(options.table, '`');
    this.#endpoint = new Endpoint(originOf(url, 8123, 8443), user === '' && password !== '' ? { ...target, user: 'default' } : target);
  }

  /** An insert without rows tests the right to insert and the settings. */
  async check(): Promise<readonly string[]> {
    const columns = await this.#readTable();
    rowEncoder(columns, this.#options.time_unit);
    await this.#insert(columns, 'check', new Uint8Array(0));
    return this.#options.allow_duplicates ? ['A batch that is repeated after a fault may be stored twice (allow_duplicates).'] : [];
  }

  async write({ name, rows }: Batch): Promise<readonly Refusal[]> {
    const columns = await this.#readTable(); // The binary format has no types, so an altered table must be noticed first.
    await this.#insert(
      columns,
      name,
      Buffer.concat(convertRows(rows, rowEncoder(columns, this.#options.time_unit, this.#options.rounding))),
    );
    return [];
  }

  close(): Promise<void> {
    return this.#endpoint.close();
  }

  async #readTable(): Promise<DescribedColumn[]> {
    const { data } = await this.#select(`DESCRIBE TABLE ${this.#table}`, COLUMNS);
    if (!this.#options.allow_duplicates) await this.#requireWindow();
    return data.filter(isWritable);
  }

  /** Without a window, the server ignores the token of a batch and says nothing. */
  async #requireWindow(): Promise<void> {
    const where = `database = currentDatabase() AND name = ${quoted(this.#options.table, "'")}`;
    const [{ engine, engine_full: definition }] = (
      await this.#select(`SELECT engine, engine_full FROM system.tables WHERE ${where}`, ENGINES)
    ).data;
    const setting = windowSettingOf(engine);
    const fault = `The table ${this.#table} would store a repeated batch twice.`;
    if (setting === null) throw new Error(`${fault} Use a MergeTree instead of ${engine}, or set the option allow_duplicates=true.`);
    const window =
      new RegExp(`\\b${setting} = '?(\\d+)`).exec(definition)?.[1] ??
      (await this.#select(`SELECT value FROM system.merge_tree_settings WHERE name = '${setting}'`, SETTINGS)).data[0].value;
    if (Number(window) > 0) return;
    throw new Error(`${fault} Run ALTER TABLE ${this.#table} MODIFY SETTING ${setting} = 1000, or set the option allow_duplicates=true.`);
  }

  async #select<Result>(sql: string, form: z.ZodType<Result>): Promise<Result> {
    const answer = await this.#endpoint.send({
      method: 'POST',
      path: this.#path,
      body: `${sql} FORMAT JSON`,
      answerBytesMax: ANSWER_BYTES_MAX,
    });
    const result = answer.status === 200 ? form.safeParse(jsonOfAnswer(answer)).data : undefined;
    if (result === undefined) throw this.#faultOf(answer);
    return result;
  }

  async #insert(columns: readonly DescribedColumn[], batch: string, body: Uint8Array): Promise<void> {
    const query = new URLSearchParams({
      ...INSERT_SETTINGS,
      ...(body.length === 0 && { throw_if_no_data_to_insert: '0' }),
      // Servers that are older than the type do not know the setting.
      ...(columns.some(({ type }) => /(?:^|\(|, )JSON\b/.test(type)) && { input_format_binary_read_json_as_string: '1' }),
      insert_deduplication_token: `${this.#positionKey}-${batch}`,
      query: `INSERT INTO ${this.#table} (${columns.map(({ name }) => quoted(name, '`')).join(', ')}) FORMAT RowBinaryWithDefaults`,
    });
    const answer = await this.#endpoint.send({ method: 'POST', path: `${this.#path}&${query}`, body });
    if (answer.status === 200 && answer.text.trim() === '') return;
    throw blamesRows(answer) ? new Refused(this.#endpoint.describe(answer)) : this.#faultOf(answer);
  }

  #faultOf(answer: HttpResponse): Error {
    const code = codeOf(answer);
    if (Number.isNaN(code)) return this.#endpoint.faultOf(answer);
    const Fault = BUSY_CODES.has(code) ? Unavailable : Error;
    return new Fault(this.#endpoint.describe(answer));
  }
}

function codeOf({ headers, text }: HttpResponse): number {
  return Number(headers['x-clickhouse-exception-code'] ?? /\bCode: (\d+)/.exec(text)?.[1]);
}

/** When a materialized view fails, the table may have the rows already. Halves of the batch would have new tokens, and double them. */
function blamesRows(answer: HttpResponse): boolean {
  if (/while pushing to view [^']*$/.test(answer.text)) return false;
  const code = codeOf(answer);
  return CONTENT_CODES.has(code) || (code === TOO_MANY_PARTS && answer.text.includes('Too many partitions'));
}

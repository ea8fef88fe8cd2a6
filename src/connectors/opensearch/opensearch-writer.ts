import * as z from 'zod';
import { jsonOf } from '../../base/exact-json.js';
import { BadValue, type Fields } from '../../base/values.js';
import { dateOfInstant, toInstant } from '../columns/times.js';
import { Endpoint, isSuccess, jsonOfAnswer } from '../http/endpoint.js';
import { originOf, prefixOf } from '../http/server-url.js';
import { type Batch, type Refusal, Refused, type Row, type SinkWriter, type Target, Unavailable } from '../ports.js';
import { convertRows, keyOfRow, vouchedFields } from '../rows/row.js';
import { dateConversion } from './dates.js';
import { Mapping } from './mapping.js';
import type { OpenSearchOptions } from './opensearch-type.js';

const CAUSE = z.object({ type: z.string(), reason: z.string().nullish() });
const ITEM = z.object({ status: z.number(), error: CAUSE.extend({ caused_by: CAUSE.optional() }).optional() });
const BULK_ANSWER = z.object({ items: z.array(z.object({ create: ITEM })) });

type Item = z.infer<typeof ITEM>;

const MAPPING_BYTES_MAX = 16 * 1024 * 1024;
/** These come with the status 400 like the faults of a document. */
const SETUP_FAULT = /^(?:index_closed|invalid_index_name|routing_missing|validation)_exception|^\w+: (?:no write index|pipeline with id)/;
/** An index in Elasticsearch's time series mode computes each ID from the dimensions and the time. */
const COMPUTES_IDS = /^_id must be unset or set to /;

export class OpenSearchWriter implements SinkWriter {
  readonly #endpoint: Endpoint;
  readonly #index: string;
  readonly #path: string;
  /** Two sinks may write different rows of one record to the same index. */
  readonly #idPrefix: string;
  readonly #options: OpenSearchOptions;
  /** The index that has refused the sink's IDs. Learning this from the answer needs no right to read the settings. */
  #timeSeriesIndex: string | null = null;

  constructor(target: Target<OpenSearchOptions>) {
    const { url, options } = target;
    const key = options.api_key.trim();
    this.#options = options;
    this.#index = options.table;
    this.#idPrefix = `${target.name}-`;
    this.#path = `${prefixOf(url)}/${encodeURIComponent(options.table)}`;
    this.#endpoint = new Endpoint(originOf(url, 9200), target, key === '' ? {} : { authorization: `ApiKey ${key}` });
  }

  async check(): Promise<readonly string[]> {
    if (!(await this.#readMapping()).hasNumberTemplates) return [];
    return [
      "The index's dynamic templates map new numeric fields. The sink cannot check the first batch that has such a field for rounding.",
    ];
  }

  async write({ rows, isRepeat = false }: Batch): Promise<readonly Refusal[]> {
    const mapping = await this.#readMapping(); // Other writers and rollovers change it.
    const withDates = dateConversion(mapping, this.#options);
    const documents = convertRows(rows, (row) => withDates(documentOf(row, mapping), row));
    const additions = mapping.additionsFor(documents);
    const extended = additions === null ? null : await this.#extendMapping(JSON.stringify(additions));
    let next = 0;
    const texts = convertRows(rows, () => {
      const document = documents[next++];
      extended?.check(document);
      return jsonOf(document);
    });
    const refusals: Refusal[] = [];
    let withoutId = [...rows.keys()];
    if (this.#timeSeriesIndex !== mapping.index) {
      const items = await this.#bulk(
        rows.map((row, at) => `{"create":{"_id":${JSON.stringify(this.#idPrefix + keyOfRow(row))}}}\n${texts[at]}\n`),
      );
      withoutId = [];
      for (const [row, item] of items.entries()) {
        if (COMPUTES_IDS.test(item.error?.caused_by?.reason ?? item.error?.reason ?? '')) withoutId.push(row);
        else refusals.push(...this.#refusalsOf(item, row));
      }
      if (withoutId.length === 0) return refusals;
      this.#timeSeriesIndex = mapping.index;
    }
    const items = await this.#bulk(withoutId.map((row) => `{"create":{}}\n${texts[row]}\n`));
    for (const [at, row] of withoutId.entries()) {
      const isTaken = items[at].status === 409 && !isRepeat;
      if (isTaken) refusals.push({ row, reason: 'the time series already has a document with the same dimensions and @timestamp' });
      else refusals.push(...this.#refusalsOf(items[at], row));
    }
    return refusals.sort((one, other) => one.row - other.row);
  }

  close(): Promise<void> {
    return this.#endpoint.close();
  }

  async #bulk(lines: readonly string[]): Promise<Item[]> {
    const body = Buffer.from(lines.join(''));
    const answer = await this.#endpoint.send({
      method: 'POST',
      path: `${this.#path}/_bulk?filter_path=items.*.status,items.*.error,error`,
      headers: { 'content-type': 'application/x-ndjson' },
      body,
      answerBytesMax: 65_536 + 2048 * lines.length + 6 * body.length, // An error and its causes quote the value.
    });
    const items = isSuccess(answer) ? BULK_ANSWER.safeParse(jsonOfAnswer(answer)).data?.items : undefined;
    if (items?.length !== lines.length) throw this.#endpoint.faultOf(answer);
    return items.map(({ create }) => create);
  }

  /** `_bulk` answers 200 whatever became of its items. The status 409 means that an earlier attempt has written the document. */
  #refusalsOf({ status, error }: Item, row: number): Refusal[] {
    if (status < 300 || status === 409) return [];
    const reason = this.#endpoint.quote([error?.type, error?.reason, error?.caused_by?.reason].filter(Boolean).join(': '));
    if (status === 400 && !SETUP_FAULT.test(reason)) return [{ row, reason }];
    // An ingest pipeline that rejects a document on purpose answers 500.
    if (error?.type === 'fail_processor_exception') return [{ row, reason }];
    const Fault = status === 429 || status >= 500 ? Unavailable : Error;
    throw new Fault(`The index "${this.#index}" did not take a document (${status}): ${reason}.`);
  }

  async #readMapping(): Promise<Mapping> {
    const answer = await this.#endpoint.send({ method: 'GET', path: `${this.#path}/_mapping`, answerBytesMax: MAPPING_BYTES_MAX });
    if (answer.status === 404 && answer.text.includes('index_not_found')) {
      throw new Error(`The index "${this.#index}" does not exist. Create it with PUT /${this.#index}.`);
    }
    const mapping = isSuccess(answer) ? Mapping.parse(jsonOfAnswer(answer)) : null;
    if (mapping === null) throw this.#endpoint.faultOf(answer);
    return mapping;
  }

  async #extendMapping(body: string): Promise<Mapping> {
    const path = `${this.#path}/_mapping?write_index_only=true`;
    const answer = await this.#endpoint.send({ method: 'PUT', path, headers: { 'content-type': 'application/json' }, body });
    if (isSuccess(answer)) return this.#readMapping();
    const error = z.object({ error: CAUSE }).safeParse(jsonOfAnswer(answer)).data?.error;
    const reason = this.#endpoint.quote(`${error?.type}: ${error?.reason}`);
    if (answer.status !== 400 || error === undefined || SETUP_FAULT.test(reason)) throw this.#endpoint.faultOf(answer);
    throw new Refused(`its new fields cannot be mapped: ${reason}`);
  }
}

function documentOf(row: Row, mapping: Mapping): Fields {
  const { timestampMs, topic } = row.record;
  if (row.isPlain && Object.keys(row.fields).length === 0) throw new BadValue('the payload has no fields; name its value in a rule');
  const document = {
    '@timestamp': dateOfInstant(toInstant(timestampMs, 'ms', 3)).toISOString(),
    ...(row.isPlain && topic !== null && { topic }),
    ...vouchedFields(row),
  };
  mapping.check(document);
  return document;
}

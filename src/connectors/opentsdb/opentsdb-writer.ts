import * as z from 'zod';
import { BadValue, type Value } from '../../base/values.js';
import type { HttpResponse } from '../../storage/objects/http-client.js';
import { inColumn, misfit } from '../columns/misfit.js';
import { integerConversion, toFloat } from '../columns/numbers.js';
import { Endpoint, jsonOfAnswer } from '../http/endpoint.js';
import { originOf, prefixOf } from '../http/server-url.js';
import { type Point, pointReader } from '../line-protocol/points.js';
import { claimsOf, RecentPoints, type WrittenFields } from '../line-protocol/recent-points.js';
import { type Batch, type Refusal, Refused, type Row, type RowMapping, type SinkWriter, type Target, Unavailable } from '../ports.js';
import { pointMapping } from '../preview/point-mapping.js';
import { convertRows } from '../rows/row.js';
import type { OpenTsdbOptions } from './opentsdb-type.js';

/** OpenTSDB tests each UTF-16 unit, so letters beyond U+FFFF are not letters to it. */
const FORBIDDEN = /[^\w./\p{L}-]|[\u{10000}-\u{10ffff}]/u;
const ESCAPED = /[^A-Za-z0-9./-]+/gu;
/** Servers take a number of up to ten digits for seconds, and store the seconds in 32 bits. */
const TIME_MS_MIN = 1e10;
const TIME_MS_MAX = 2 ** 32 * 1000 - 1;
/** Each point repeats the tags, so a small message with many fields can grow a great deal. */
const REQUEST_CHARACTERS_MAX = 8 * 1024 * 1024;
/** HBase's limit for a row key, which the value of a tag becomes. */
const TAGS_BYTES_MAX = 32_767;
const BUSY = /^(?:Storage exception|Write timedout|Please throttle|Unexpected exception)/i;
const BAD_POINT =
  /^(?:Unknown metric|No such name|Too many tags|Missing tags|Invalid|Unable to parse|Empty value)|(?:bad|negative) +timestamp|NaN or Inf/i;

const DETAILS = z.object({ success: z.number(), errors: z.array(z.object({ error: z.string() })).default([]) });

const STATES = new Map(Object.entries({ on: 1, off: 0, true: 1, false: 0 }));

const POINT_TARGET = { places: 3, holdsTexts: false } as const;

const toInt64 = integerConversion(64, true);

export class OpenTsdbWriter implements SinkWriter {
  readonly #endpoint: Endpoint;
  readonly #path: string;
  readonly #options: OpenTsdbOptions;
  readonly #pointOf: (row: Row) => Point;
  readonly #recent = new RecentPoints();

  constructor(target: Target<OpenTsdbOptions>) {
    const { url, options } = target;
    const unescapedFields = options.tag_characters === 'escape' ? [] : options.fields;
    const badName = [options.table, ...options.tags, ...unescapedFields].find((name) => FORBIDDEN.test(name));
    if (badName !== undefined) throw new Error(`OpenTSDB allows only letters, digits and - _ . / in the name ${JSON.stringify(badName)}.`);
    if (options.tags.length === 0) throw new Error('OpenTSDB needs at least one tag. Set the option tags.');
    this.#options = options;
    this.#pointOf = pointReader(options, POINT_TARGET);
    // Without `sync`, the server answers before it has stored the points.
    this.#path = `${prefixOf(url)}/api/put?details&sync`;
    this.#endpoint = new Endpoint(originOf(url, 4242), target);
  }

  async check(): Promise<readonly string[]> {
    const answer = await this.#put([]);
    const isUnderstood = answer.status === 204 || /No datapoints/i.test(answer.text) || DETAILS.safeParse(jsonOfAnswer(answer)).success;
    if (!isUnderstood) throw this.#endpoint.faultOf(answer);
    return ['OpenTSDB holds one value for each series and millisecond. The sink notices a second value only among its recent points.'];
  }

  async readMapping(): Promise<RowMapping> {
    return pointMapping(this.#options, POINT_TARGET, (row) => this.#valuesOf(row));
  }

  get readKeys(): SinkWriter['readKeys'] {
    return this.#options.same_time === 'overwrite' ? async () => (row) => this.#valuesOf(row).place : undefined;
  }

  async write({ rows }: Batch): Promise<readonly Refusal[]> {
    this.#recent.beginBatch();
    let characters = 0;
    const points = convertRows(rows, (row) => {
      const { place, metrics } = this.#valuesOf(row);
      for (const [metric] of metrics) characters += place.length + metric.length;
      if (characters > REQUEST_CHARACTERS_MAX) throw new Refused(`the points take more than ${REQUEST_CHARACTERS_MAX} characters`);
      const { same_time: sameTime } = this.#options;
      if (sameTime !== 'overwrite') this.#recent.claim(place, claimsOf(metrics, row, sameTime));
      return metrics.map(([metric, value]) => `{"metric":"${metric}",${place},"value":${value}}`);
    }).flat();
    const answer = await this.#put(points);
    const details = DETAILS.safeParse(jsonOfAnswer(answer)).data;
    // Compatible servers ignore `details`, and answer 204.
    const isWritten = answer.status === 204 || (answer.status === 200 && details?.success === points.length);
    if (!isWritten) throw this.#faultOf(answer, details?.errors.map(({ error }) => error) ?? []);
    this.#recent.noteWritten();
    return [];
  }

  close(): Promise<void> {
    return this.#endpoint.close();
  }

  #valuesOf(row: Row): { readonly place: string; readonly metrics: WrittenFields } {
    const { table, time_unit: unit, tag_characters: characters } = this.#options;
    const { tags, fields, time } = this.#pointOf(row);
    const ms = time.seconds * 1000 + time.nanos / 1e6;
    if (ms < TIME_MS_MIN || ms > TIME_MS_MAX) throw new BadValue(`the time is outside May 1970 to 2105 (time_unit is ${unit})`);
    if (tags.length === 0) throw new BadValue('OpenTSDB needs at least one tag, and the row has a value for none');
    const tagText = tags.map(([name, value]) => `"${name}":"${characters === 'escape' ? escaped(value) : allowed(value)}"`).join(',');
    if (Buffer.byteLength(tagText) > TAGS_BYTES_MAX) throw new BadValue(`the tags are longer than ${TAGS_BYTES_MAX} bytes`);
    return {
      place: `"timestamp":${ms},"tags":{${tagText}}`,
      metrics: fields.map(([name, value]) => [
        `${table}.${characters === 'escape' && FORBIDDEN.test(name) ? escaped(name) : allowed(name)}`,
        numeralOf(name, value),
      ]),
    };
  }

  #faultOf(answer: HttpResponse, reasons: readonly string[]): Error {
    if (reasons.length === 0) return this.#endpoint.faultOf(answer);
    const busy = reasons.find((reason) => BUSY.test(reason));
    if (busy !== undefined) return new Unavailable(`OpenTSDB could not store a point: ${this.#endpoint.quote(busy)}.`);
    // If messages choose the metrics, one stray field must not stop the sink.
    if (this.#options.fields.length > 0 && reasons.includes('Unknown metric')) {
      return new Error('OpenTSDB does not know a metric. Create it with tsdb mkmetric, or set tsd.core.auto_create_metrics.');
    }
    const unknown = reasons.find((reason) => !BAD_POINT.test(reason));
    if (unknown !== undefined) return new Error(`OpenTSDB did not store a point: ${this.#endpoint.quote(unknown)}.`);
    return new Refused(`OpenTSDB refused a point: ${this.#endpoint.quote(reasons[0])}`);
  }

  /** The answer repeats each point that failed. */
  #put(points: readonly string[]): Promise<HttpResponse> {
    const body = Buffer.from(`[${points.join(',')}]`);
    const headers = { 'content-type': 'application/json' };
    return this.#endpoint.send({ method: 'POST', path: this.#path, headers, body, answerBytesMax: 65_536 + 4 * body.length });
  }
}

function allowed(text: string): string {
  if (FORBIDDEN.test(text)) throw misfit(text, 'has a character that OpenTSDB does not allow; it takes letters, digits and - _ . /');
  return text;
}

/** Percent-encoding with an underscore for the percent sign. The underscore is escaped too, so different texts stay different. */
function escaped(text: string): string {
  return text.replace(ESCAPED, (run) => Buffer.from(run).toString('hex').replace(/../g, '_$&'));
}

/** OpenTSDB reads a numeral without a point or an exponent as an integer of 64 bits. */
function numeralOf(name: string, value: Value): string {
  try {
    if (typeof value === 'bigint') return String(toInt64(value));
    const number = toFloat(typeof value === 'string' ? (STATES.get(value.toLowerCase()) ?? value) : value, 64);
    return Math.abs(number) > Number.MAX_SAFE_INTEGER ? number.toExponential() : String(number);
  } catch (error) {
    throw inColumn(name, error);
  }
}

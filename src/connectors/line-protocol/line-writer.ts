import type { HttpResponse } from '../../storage/objects/http-client.js';
import { Endpoint } from '../http/endpoint.js';
import { databaseOf, originOf } from '../http/server-url.js';
import { type Batch, type Refusal, Refused, type Row, type SinkWriter, type Target } from '../ports.js';
import { convertRows } from '../rows/row.js';
import type { LineOptions } from './line-type.js';
import { type Line, lineReader, textOfLine } from './lines.js';
import { RecentPoints } from './recent-points.js';

/** These come with the status 400 too, but are mended at the server. The first match counts, because the rest may quote a line. */
const VERDICT =
  /(max-series-per-database|max-values-per-tag|not found|not exist|HTTPS (?:server|port))|type conflict|pars(?:e|ing)|column|line/i;

export class LineWriter implements SinkWriter {
  readonly #endpoint: Endpoint;
  readonly #path: string;
  readonly #sameTime: LineOptions['same_time'];
  readonly #lineOf: (row: Row) => Line;
  readonly #recent = new RecentPoints();

  constructor(target: Target<LineOptions>) {
    const { url, options, user, password } = target;
    const isGreptime = url.protocol.startsWith('greptimedb');
    const hasLoginToken = isGreptime && user !== '';
    const token = hasLoginToken ? `${user}:${password}` : options.token.trim();
    const headers = token === '' ? {} : { authorization: `${isGreptime ? 'token' : 'Token'} ${token}` };
    this.#path = pathOf(url, options, isGreptime);
    this.#sameTime = options.same_time;
    this.#lineOf = lineReader(options);
    this.#endpoint = new Endpoint(
      originOf(url, isGreptime ? 4000 : 8086),
      hasLoginToken ? { ...target, user: '', password: '' } : target,
      headers,
    );
  }

  /** The servers check login and database before the body. Some of them then refuse an empty one. */
  async check(): Promise<readonly string[]> {
    const answer = await this.#post('');
    const wantsPoints = answer.status === 400 && /empty|requires points/i.test(answer.text);
    if (answer.status !== 204 && !wantsPoints) throw this.#endpoint.faultOf(answer);
    if (this.#sameTime !== 'separate') return [];
    return ['Less than a millisecond is added to each time, so that points of one millisecond do not overwrite each other (same_time).'];
  }

  async write({ rows }: Batch): Promise<readonly Refusal[]> {
    this.#recent.beginBatch();
    const lines = convertRows(rows, (row) => {
      const line = this.#lineOf(row);
      if (this.#sameTime !== 'overwrite') this.#recent.claim(`${line.time} ${line.series}`, line.fields);
      return textOfLine(line);
    });
    const answer = await this.#post(lines.join(''));
    // The server may have written the other lines. They replace themselves when the halves of the batch are sent.
    if (blamesLines(answer)) throw new Refused(this.#endpoint.describe(answer));
    if (answer.status !== 204) throw this.#endpoint.faultOf(answer);
    this.#recent.noteWritten();
    return [];
  }

  close(): Promise<void> {
    return this.#endpoint.close();
  }

  #post(body: string): Promise<HttpResponse> {
    return this.#endpoint.send({ method: 'POST', path: this.#path, headers: { 'content-type': 'text/plain; charset=utf-8' }, body });
  }
}

function blamesLines({ status, text }: HttpResponse): boolean {
  return (status === 400 || status === 422) && VERDICT.exec(text)?.[1] === undefined;
}

/** InfluxDB 3 serves the paths of both earlier versions. */
function pathOf(url: URL, { token, org, retention_policy: rp }: LineOptions, isGreptime: boolean): string {
  const { prefix, database: db } = databaseOf(url);
  const precision = 'ns';
  if (isGreptime) return `${prefix}/v1/influxdb/api/v2/write?${new URLSearchParams({ db: db || 'public', precision })}`;
  if (db === '') throw new Error('The URL must name the database or bucket, as in influxdb://host:8086/fleet.');
  if (token === '' && org === '') return `${prefix}/write?${new URLSearchParams({ db, ...(rp !== '' && { rp }), precision })}`;
  return `${prefix}/api/v2/write?${new URLSearchParams({ bucket: rp === '' ? db : `${db}/${rp}`, ...(org !== '' && { org }), precision })}`;
}

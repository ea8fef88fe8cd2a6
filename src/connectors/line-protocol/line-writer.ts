import type { HttpResponse } from '../../storage/objects/http-client.js';
import { Endpoint } from '../http/endpoint.js';
import { databaseOf, originOf } from '../http/server-url.js';
import type { Batch, Refusal, Row, RowMapping, SinkWriter, Target } from '../ports.js';
import { pointMapping } from '../preview/point-mapping.js';
import { convertRows } from '../rows/row.js';
import { GreptimeTable } from './greptime-table.js';
import type { LineOptions } from './line-type.js';
import { LINE_TARGET, type Line, lineReader, textOfLine } from './lines.js';
import { claimsOf, RecentPoints } from './recent-points.js';
import { faultOfWrite } from './write-errors.js';

export class LineWriter implements SinkWriter {
  readonly #endpoint: Endpoint;
  readonly #path: string;
  readonly #options: LineOptions;
  readonly #greptime: GreptimeTable | null;
  readonly #recent = new RecentPoints();
  #lineOf: (row: Row) => Line;

  constructor(target: Target<LineOptions>) {
    const { url, options, user, password } = target;
    const isGreptime = url.protocol.startsWith('greptimedb');
    const hasLoginToken = isGreptime && user !== '';
    const token = hasLoginToken ? `${user}:${password}` : options.token.trim();
    const headers = token === '' ? {} : { authorization: `${isGreptime ? 'token' : 'Token'} ${token}` };
    this.#path = pathOf(url, options, isGreptime);
    this.#options = options;
    this.#lineOf = lineReader(options);
    this.#endpoint = new Endpoint(
      originOf(url, isGreptime ? 4000 : 8086),
      hasLoginToken ? { ...target, user: '', password: '' } : target,
      headers,
    );
    this.#greptime = isGreptime && options.same_time !== 'overwrite' ? new GreptimeTable(target) : null;
  }

  /** The servers check login and database before the body. Some of them then refuse an empty one. */
  async check(): Promise<readonly string[]> {
    const answer = await this.#post('');
    const wantsPoints = answer.status === 400 && /empty|requires points/i.test(answer.text);
    if (answer.status !== 204 && !wantsPoints) throw this.#endpoint.faultOf(answer);
    const places = await this.#readPlaces();
    if (places === null)
      return ["The unit of the table's time could not be read. Unless it is nanoseconds, points can overwrite each other unnoticed."];
    if (places <= 3) {
      const unit = places === 0 ? 'second' : 'millisecond';
      return [`The table keeps one point for each series and ${unit}, so a different one becomes a dead letter. TIMESTAMP(9) keeps all.`];
    }
    if (this.#options.same_time !== 'separate') return [];
    return ['Less than a millisecond is added to each time, so that points of one millisecond do not overwrite each other (same_time).'];
  }

  async readMapping(): Promise<RowMapping> {
    return pointMapping(this.#options, LINE_TARGET, this.#lineOf);
  }

  get readKeys(): SinkWriter['readKeys'] {
    if (this.#options.same_time !== 'overwrite') return undefined;
    return async () => (row) => {
      const { time, series } = this.#lineOf(row);
      return `${time} ${series}`;
    };
  }

  async write({ rows }: Batch): Promise<readonly Refusal[]> {
    await this.#readPlaces();
    this.#recent.beginBatch();
    const lines = convertRows(rows, (row) => this.#claim(this.#lineOf(row), row));
    const answer = await this.#post(lines.map(textOfLine).join(''));
    // The server may have written some lines. They replace themselves when they are sent again.
    if (answer.status !== 204) throw faultOfWrite(this.#endpoint, answer, lines);
    this.#recent.noteWritten();
    return [];
  }

  async close(): Promise<void> {
    await Promise.all([this.#endpoint.close(), this.#greptime?.close()]);
  }

  /** Adapts the lines to the precision of the table. @returns its decimal places of a second, or null if they are unknown. */
  async #readPlaces(): Promise<number | null> {
    if (this.#greptime === null) return 9;
    const places = await this.#greptime.readPlaces();
    if (places !== null) this.#lineOf = lineReader(this.#options, places);
    return places;
  }

  #claim(line: Line, row: Row): Line {
    const { series, fields, time, spareTime = time } = line;
    const { same_time: sameTime } = this.#options;
    if (sameTime === 'overwrite') return line;
    const claims = claimsOf(fields, row, sameTime);
    if (this.#recent.maybeClaim(`${time} ${series}`, claims)) return line;
    this.#recent.claim(`${spareTime} ${series}`, claims);
    return { series, fields, time: spareTime };
  }

  #post(body: string): Promise<HttpResponse> {
    return this.#endpoint.send({ method: 'POST', path: this.#path, headers: { 'content-type': 'text/plain; charset=utf-8' }, body });
  }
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

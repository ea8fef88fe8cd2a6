import { setMaxListeners } from 'node:events';
import { HttpClient, type HttpRequest, type HttpResponse, quotable } from '../../storage/objects/http-client.js';
import type { TlsOptions } from '../options/tls.js';
import { Refused, type Target, Unavailable } from '../ports.js';
import { dialThrough, faultOfRequest } from './dial.js';

export type RequestHeaders = Readonly<Record<string, string>>;

export interface EndpointRequest {
  readonly method: HttpRequest['method'];
  /** It begins with a slash, and may have a query. */
  readonly path: string;
  readonly headers?: RequestHeaders;
  readonly body?: Uint8Array | string;
  /** The rest of a longer answer is not read. */
  readonly answerBytesMax?: number;
}

const ANSWER_BYTES_MAX = 64 * 1024;
/** Hiding a shorter text would garble every message. */
const SECRET_LENGTH_MIN = 4;
const RETRY_AFTER_MS_MAX = 3_600_000;
/** A receiver answers 409 while it still processes an earlier request with the same idempotency key. */
const BUSY_STATUSES = [408, 409, 425, 429];

/** The server of a sink that speaks HTTP. It follows no redirect and uses no proxy. */
export class Endpoint {
  readonly #origin: URL;
  readonly #headers: RequestHeaders;
  readonly #secrets: readonly string[];
  readonly #closing = new AbortController();
  readonly #client: HttpClient;

  /** @param secretHeaders go with every request. Their names are in lower case. */
  constructor(origin: string, target: Target<TlsOptions>, secretHeaders: RequestHeaders = {}) {
    const { user, password } = target;
    const login = user + password === '' ? '' : Buffer.from(`${user}:${password}`).toString('base64');
    if (user.includes(':')) throw new Error('HTTP basic authentication does not allow a colon in the user name.');
    if (login !== '' && secretHeaders.authorization !== undefined) {
      throw new Error('The sink has both a user and a token or Authorization header. Remove one of them.');
    }
    this.#origin = new URL(origin);
    this.#headers = { 'user-agent': 'RobustMQ', ...(login !== '' && { authorization: `Basic ${login}` }), ...secretHeaders };
    // A server may echo a token without its scheme.
    const tokens = Object.values(secretHeaders).map((value) => value.replace(/^\w+ /, ''));
    this.#secrets = [login, password, ...tokens].filter((text) => text.length >= SECRET_LENGTH_MIN).sort((a, b) => b.length - a.length);
    this.#client = new HttpClient('', dialThrough(target.reach, target.options, this.#closing.signal));
    setMaxListeners(0, this.#closing.signal); // Each request in flight listens, and the caller limits them.
  }

  /** Resolves with an answer of any status. */
  async send({ method, path, headers, body, answerBytesMax = ANSWER_BYTES_MAX }: EndpointRequest): Promise<HttpResponse> {
    const request = {
      method,
      url: new URL(this.#origin.origin + path),
      headers: { ...headers, ...this.#headers },
      body: body === undefined ? undefined : [typeof body === 'string' ? Buffer.from(body) : body],
      cutAtBytes: answerBytesMax,
    };
    try {
      return await this.#client.send(request, this.#closing.signal);
    } catch (error) {
      throw this.#closing.signal.aborted ? new Unavailable('The connection was closed.') : faultOfRequest(error);
    }
  }

  /** Shortens a server's text to one line. Secrets are removed first, because a part of one would not be recognized later. */
  quote(text: string): string {
    return quotable(text.replace(/[\r\n]+/g, ' '), this.#secrets);
  }

  /** Only the host is named, because the path may contain a token. */
  describe({ status, text }: HttpResponse): string {
    const quoted = status >= 300 && status < 400 ? 'redirects are not followed, so give the final URL' : this.quote(text);
    return `${this.#origin.host} answered ${status}${quoted === '' ? '' : `: ${quoted}`}.`;
  }

  /** The error for a failed request whose answer blames no row. A request that is too large is refused, so that its batch is halved. */
  faultOf(answer: HttpResponse): Error {
    const { status, headers } = answer;
    if (status === 413 && headers['retry-after'] === undefined) return new Refused(`The request is too large: ${this.describe(answer)}`);
    if (status < 500 && status !== 413 && !BUSY_STATUSES.includes(status)) return new Error(this.describe(answer));
    const fault = new Unavailable(this.describe(answer));
    fault.retryAfterMs = retryAfterMsOf(answer);
    return fault;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#client.close();
  }
}

export function isSuccess({ status }: HttpResponse): boolean {
  return status >= 200 && status < 300;
}

/** Undefined if the text is not JSON, as when a proxy answers. */
export function jsonOfAnswer({ text }: HttpResponse): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** RFC 9110, section 10.2.3: seconds, or a date by the server's clock. */
function retryAfterMsOf({ headers }: HttpResponse): number {
  const text = headers['retry-after'] ?? '';
  const ms = /^\d+(?:\.\d+)?$/.test(text) ? Number(text) * 1000 : Date.parse(text) - (Date.parse(headers.date ?? '') || Date.now());
  return ms > 0 ? Math.min(Math.ceil(ms), RETRY_AFTER_MS_MAX) : 0;
}

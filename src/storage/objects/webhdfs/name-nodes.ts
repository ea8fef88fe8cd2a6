import { systemCodeOf } from '../../../base/errors.js';
import { HttpClient, type HttpRequest, type HttpResponse } from '../http-client.js';
import { ObjectError, type ObjectStoreOptions } from '../ports.js';
import { isFromStandby } from './responses.js';

export interface Operation extends Pick<HttpRequest, 'method' | 'body' | 'onSent' | 'sinkFor'> {
  /** An absolute path in HDFS. */
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
}

/** A cluster with CSRF protection wants the first header, and HttpFS wants the second. */
const HEADERS = { 'x-xsrf-header': 'robustmq', 'content-type': 'application/octet-stream' };
/** After these errors the request has certainly not arrived. */
const NOT_CONNECTED = ['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN'];
/** A proxy answers with these statuses when the name node is down. */
const GATEWAY_FAILURES = [502, 503, 504];

/** Sends an operation to the active name node, and follows its redirect to a data node. */
export class NameNodes {
  readonly #origins: readonly string[];
  readonly #identity: Readonly<Record<string, string>>;
  readonly #http: HttpClient;
  /** The index of the name node that is asked first. */
  #active = 0;

  constructor(origins: readonly string[], { user, token, authorities, proxy }: ObjectStoreOptions) {
    this.#origins = origins;
    if (token !== '') this.#identity = { delegation: token };
    else this.#identity = user === '' ? {} : { 'user.name': user };
    this.#http = new HttpClient(authorities, undefined, proxy);
  }

  /** The body goes only to the address that the name node redirects to. */
  async send(operation: Operation, signal: AbortSignal): Promise<HttpResponse> {
    const { method, body, onSent, sinkFor } = operation;
    const response = await this.#askActive(operation, signal);
    if (response.status !== 307) {
      if (body !== undefined && response.status < 300) throw new ObjectError('unavailable', 'The name node did not name a data node.');
      return response;
    }
    const location = response.headers.location ?? '';
    const url = URL.canParse(location) ? new URL(location) : null;
    const allowed = this.#origins[0].startsWith('https:') ? ['https:'] : ['http:', 'https:'];
    if (url === null || !allowed.includes(url.protocol)) {
      throw new ObjectError('unavailable', `The name node redirected to an address that does not begin with ${allowed.join(' or ')}.`);
    }
    return this.#http.send({ method, url, headers: HEADERS, body, onSent, sinkFor }, signal);
  }

  close(): void {
    this.#http.close();
  }

  /** It goes on to the next name node only if the operation cannot have run. After other failures, the next call begins there. */
  async #askActive({ method, path, query, sinkFor }: Operation, signal: AbortSignal): Promise<HttpResponse> {
    const target = `/webhdfs/v1${path}?${new URLSearchParams({ ...query, ...this.#identity })}`;
    const first = this.#active;
    for (let tried = 1; ; tried += 1) {
      const at = (first + tried - 1) % this.#origins.length;
      const isLast = tried === this.#origins.length;
      try {
        const response = await this.#http.send({ method, url: new URL(this.#origins[at] + target), headers: HEADERS, sinkFor }, signal);
        if (isFromStandby(response) && !isLast) continue;
        this.#active = GATEWAY_FAILURES.includes(response.status) ? (at + 1) % this.#origins.length : at;
        return response;
      } catch (error) {
        this.#active = (at + 1) % this.#origins.length;
        if (isLast || !(error instanceof ObjectError) || !NOT_CONNECTED.includes(systemCodeOf(error.cause))) throw error;
      }
    }
  }
}

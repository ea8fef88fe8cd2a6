import http, { type ClientRequest, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import https from 'node:https';
import type { Socket } from 'node:net';
import { slicesOf } from '../../base/byte-pieces.js';
import { describeError, systemCodeOf } from '../../base/errors.js';
import { sharedLookup } from '../../base/host-lookups.js';
import { HttpProxy } from './http-proxy.js';
import { type Dial, ObjectError } from './ports.js';

/*
  HTTP for the engines and sinks. It uses node:http, because undici cannot send `Expect`, and fails at the `100 Continue` that an HDFS data
  node sends without being asked. The caller limits how many requests are in flight.
*/

export interface HttpHead {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
}

export interface HttpResponse extends HttpHead {
  /** The body, unless it went to a sink. */
  readonly text: string;
}

export type Sink = (piece: Uint8Array) => void;

export interface HttpRequest {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: readonly Uint8Array[] | undefined;
  /** Called whenever the kernel has taken more of the body. */
  readonly onSent?: (() => void) | undefined;
  /** Chooses where the body goes; null collects it as text. It and the sink may throw an ObjectError to end the request. */
  readonly sinkFor?: ((head: HttpHead) => Sink | null) | undefined;
  /** Text beyond this size is not read, and the response counts as complete. Without it, a text that is too long is an error. */
  readonly cutAtBytes?: number;
}

/** A page of 1,000 objects with the longest names takes less than half of this. */
const TEXT_BYTES_MAX = 4 * 1024 * 1024;
/** Servers close idle connections after five seconds or more. Closing first avoids sending a request into a closing connection. */
const IDLE_MS_MAX = 4000;
const IDLE_CONNECTIONS_MAX = 64;
/** From this size on, the server may refuse a body before it is sent. Otherwise its refusal can be lost in a connection reset. */
const EXPECT_BYTES_MIN = 1024 * 1024;
/** A server that ignores `Expect` gets the body after this time (RFC 9110, section 10.1.1). */
const CONTINUE_MS_MAX = 1000;
/** A body is written in slices of this size, so that its progress can be seen. */
const SLICE_BYTES = 64 * 1024;
const QUOTED_LENGTH_MAX = 300;

export class HttpClient {
  readonly #plain: http.Agent;
  readonly #secure: https.Agent;
  readonly #proxy: HttpProxy | null;

  /** @param authorities PEM text, or the empty text for Node's own authorities. @param proxy a URL, or the empty text. */
  constructor(authorities: string, dial?: Dial, proxy = '') {
    const options = { keepAlive: true, timeout: IDLE_MS_MAX, maxFreeSockets: IDLE_CONNECTIONS_MAX, lookup: sharedLookup };
    this.#plain = new http.Agent(options);
    this.#secure = new https.Agent(authorities === '' ? options : { ...options, ca: authorities });
    this.#proxy = proxy === '' || dial !== undefined ? null : new HttpProxy(proxy);
    if (this.#proxy !== null) tunnelThrough(this.#proxy, this.#secure, authorities);
    if (dial === undefined) return;
    connectBy(dial, this.#plain, false);
    connectBy(dial, this.#secure, true);
  }

  /** Resolves with any complete response, and rejects with an ObjectError. It settles only when the body is no longer being sent. */
  async send(request: HttpRequest, signal: AbortSignal): Promise<HttpResponse> {
    const { method, url, body } = request;
    try {
      signal.throwIfAborted();
      const bytes = body?.reduce((sum, piece) => sum + piece.length, 0) ?? 0;
      const expects = bytes >= EXPECT_BYTES_MIN;
      const headers = {
        ...request.headers,
        ...((method === 'PUT' || body !== undefined) && { 'content-length': bytes }),
        ...(expects && { expect: '100-continue' }),
      };
      const outgoing =
        url.protocol === 'https:'
          ? https.request(url, { method, headers, agent: this.#secure })
          : (this.#proxy?.request(url, method, headers, this.#plain) ?? http.request(url, { method, headers, agent: this.#plain }));
      return await complete(outgoing, request, expects, signal);
    } catch (cause) {
      if (cause instanceof ObjectError) throw cause;
      // Only the host is named, because the query may contain a token.
      if (signal.aborted) throw new ObjectError('timeout', `The store at ${url.host} did not answer in time.`);
      throw new ObjectError('unavailable', `The request to ${url.host} failed: ${describeError(cause) || systemCodeOf(cause)}.`, { cause });
    }
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }
}

/** Makes the agent open all its connections through the proxy. @returns the agent. */
export function tunnelThrough(proxy: HttpProxy, agent: https.Agent, authorities: string): https.Agent {
  connectBy((host, port) => proxy.connectTls(host, port, authorities), agent, true);
  return agent;
}

function connectBy(dial: Dial, agent: http.Agent, isSecure: boolean): void {
  const createConnection = (to: { host: string; port: number | string }, done: (error: unknown, socket?: Socket) => void): void => {
    dial(to.host, Number(to.port), isSecure).then((socket) => done(null, socket), done);
  };
  Object.assign(agent, { createConnection });
}

function complete(outgoing: ClientRequest, request: HttpRequest, expects: boolean, signal: AbortSignal): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    let response: HttpResponse | null = null;
    let failure: unknown = null;
    const fail = (error: unknown): void => {
      failure ??= error;
      outgoing.destroy();
    };
    const abort = (): void => fail(signal.reason);
    let isSending = false;
    const sendBody = (): void => {
      clearTimeout(timer);
      if (isSending || outgoing.destroyed) return;
      isSending = true;
      writeBody(outgoing, request);
    };
    const timer = expects ? setTimeout(sendBody, CONTINUE_MS_MAX) : undefined;
    signal.addEventListener('abort', abort);
    outgoing.on('error', (error) => {
      failure ??= error;
    });
    const closed = new Promise((done) => outgoing.once('close', done));
    let received: Promise<void> = Promise.resolve();
    outgoing.once('response', (incoming) => {
      clearTimeout(timer);
      received = receive(incoming, request).then((whole) => {
        response = whole;
        if (!outgoing.writableFinished) outgoing.destroy(); // The server answered before it had the whole body.
      }, fail);
    });
    void closed
      .then(() => received)
      .then(() => {
        clearTimeout(timer);
        signal.removeEventListener('abort', abort);
        if (response !== null) resolve(response);
        else reject(failure ?? new Error('the connection closed without an answer'));
      });
    if (expects) outgoing.on('continue', sendBody).flushHeaders();
    else sendBody();
  });
}

function writeBody(outgoing: ClientRequest, { body = [], onSent }: HttpRequest): void {
  const slices = slicesOf(body, SLICE_BYTES);
  let next = 0;
  const writeMore = (): void => {
    for (let hasRoom = true; hasRoom && next < slices.length; next += 1) hasRoom = outgoing.write(slices[next]);
    if (next === slices.length) outgoing.end();
  };
  outgoing.on('drain', () => {
    if (outgoing.destroyed || outgoing.writableEnded) return;
    onSent?.();
    writeMore();
  });
  writeMore();
}

function receive(incoming: IncomingMessage, request: HttpRequest): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const head = { status: incoming.statusCode ?? 0, headers: incoming.headers };
    const cutShort = (): void => reject(new Error('the answer was cut short'));
    incoming.on('error', cutShort).on('close', cutShort);
    const sink = request.sinkFor?.(head) ?? null;
    if (sink !== null && head.headers['content-length'] === undefined && head.headers['transfer-encoding'] === undefined) {
      throw new Error('the answer has no length, so it may be incomplete');
    }
    const pieces: Buffer[] = [];
    let textBytes = 0;
    const collect = (piece: Buffer): void => {
      textBytes += piece.length;
      pieces.push(piece);
      if (textBytes <= (request.cutAtBytes ?? TEXT_BYTES_MAX)) return;
      if (request.cutAtBytes === undefined) throw new Error(`the answer is longer than ${TEXT_BYTES_MAX} bytes`);
      resolve({ ...head, text: Buffer.concat(pieces, request.cutAtBytes).toString() });
      incoming.destroy();
    };
    const take = sink ?? collect;
    incoming.on('data', (piece: Buffer) => {
      try {
        if (!incoming.destroyed) take(piece);
      } catch (error) {
        reject(error);
        incoming.destroy();
      }
    });
    incoming.on('end', () => resolve({ ...head, text: Buffer.concat(pieces).toString() }));
  });
}

/** Makes a server's text fit for a log: one short line without the given secrets. */
export function quotable(text: string, secrets: readonly (string | undefined)[]): string {
  let safe = text;
  for (const secret of secrets) if (secret) safe = safe.replaceAll(secret, '[secret]');
  const [line] = safe.trim().split('\n', 1);
  return line
    .slice(0, QUOTED_LENGTH_MAX)
    .replace(/\p{Cc}/gu, ' ')
    .replace(/[.\s]+$/, '');
}

import { once } from 'node:events';
import http, { type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

/*
  An HTTP proxy on loopback in front of a plain-HTTP S3 endpoint. It passes the Host header on, so signatures stay valid.
  It holds each request and each response whole in memory.
*/

/**
 * unavailable: 503 SlowDown. slow: the store works at once, and its answer is held for `delayMs`. truncated-get: the connection ends in the
 * middle of each successful GET. flipped-put, flipped-get: one bit of an object's body is changed. lost-put: 200, and nothing is stored.
 */
export type ProxyMode =
  'pass' | 'unavailable' | 'slow' | 'truncated-get' | 'flipped-put' | 'flipped-get' | 'lost-put' | 'expired-token' | 'no-bucket';

export interface ProxiedRequest {
  readonly method: string;
  /** `/bucket/key`, without the query. */
  readonly path: string;
  readonly isList: boolean;
  readonly range: string | null;
  /** The size of the request's body. */
  readonly bytes: number;
}

export interface ProxyCounts {
  /** Lists are counted as LIST, not as GET. Requests that the proxy answered by itself are included. */
  readonly requests: Record<string, number>;
  /** The bytes of bodies from clients, and to clients. */
  bytesIn: number;
  bytesOut: number;
}

/** The request waits for a hook. If it returns 'drop', the connection ends: before forwarding, the store never sees the request. */
export type ProxyHook = (request: ProxiedRequest) => unknown;

interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

const REFUSALS: Partial<Record<ProxyMode, readonly [status: number, code: string, message: string]>> = {
  unavailable: [503, 'SlowDown', 'Please reduce your request rate.'],
  'expired-token': [400, 'ExpiredToken', 'The provided token has expired.'],
  'no-bucket': [404, 'NoSuchBucket', 'The specified bucket does not exist'],
};

export class FaultyProxy {
  /** A request keeps the mode in which it was when `before` returned, so that hook can choose it. */
  mode: ProxyMode = 'pass';
  delayMs = 30_000;
  /** The mode affects only the requests that this accepts. */
  affects: (request: ProxiedRequest) => boolean = () => true;
  /** It is called for every request, when its body has arrived. */
  before: ProxyHook = () => undefined;
  /** It is called when the store has answered, before the client learns of that. */
  after: (request: ProxiedRequest, status: number) => unknown = () => undefined;
  counts: ProxyCounts = { requests: {}, bytesIn: 0, bytesOut: 0 };
  readonly #target: string;
  readonly #server = http.createServer((request, response) => this.#onRequest(request, response));
  /** A new connection for each request cannot meet one that the store is closing, which would be a fault that no test asked for. */
  readonly #agent = new http.Agent({ keepAlive: false });
  readonly #hookErrors: unknown[] = [];

  private constructor(target: string) {
    this.#target = target;
    this.#server.keepAliveTimeout = 0;
  }

  static async start(target: string): Promise<FaultyProxy> {
    const proxy = new FaultyProxy(target);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get endpoint(): string {
    const address = this.#server.address();
    if (address === null || typeof address === 'string') throw new Error('the proxy does not listen');
    return `http://127.0.0.1:${address.port}`;
  }

  resetCounts(): void {
    this.counts = { requests: {}, bytesIn: 0, bytesOut: 0 };
  }

  /** It rejects with the first error that a hook threw. */
  async stop(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    this.#agent.destroy();
    await closed;
    if (this.#hookErrors.length > 0) throw this.#hookErrors[0];
  }

  #onRequest(incoming: IncomingMessage, response: ServerResponse): void {
    // If either side goes away, the client sees a broken connection.
    this.#serve(incoming, response).catch(() => response.destroy());
  }

  async #serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const gone = new AbortController();
    response.once('close', () => gone.abort());
    const body = await buffer(incoming);
    const url = new URL(incoming.url ?? '/', this.#target);
    const request: ProxiedRequest = {
      method: incoming.method ?? '',
      path: url.pathname,
      isList: url.searchParams.has('list-type'),
      range: incoming.headers.range ?? null,
      bytes: body.length,
    };
    const kind = request.isList ? 'LIST' : request.method;
    this.counts.requests[kind] = (this.counts.requests[kind] ?? 0) + 1;
    this.counts.bytesIn += body.length;

    await this.#runHook(() => this.before(request));
    const mode = this.affects(request) ? this.mode : 'pass';
    let reply = ownReply(mode, request);
    if (reply === null) {
      if (mode === 'flipped-put' && kind === 'PUT') flipBit(body);
      reply = await this.#forward(incoming, body);
      const { status } = reply;
      await this.#runHook(() => this.after(request, status));
    }
    if (mode === 'slow') await delay(this.delayMs, undefined, { signal: gone.signal });

    const isRead = request.method === 'GET' && reply.status < 300 && reply.body.length > 0;
    if (mode === 'flipped-get' && isRead && !request.isList) flipBit(reply.body);
    const isCut = mode === 'truncated-get' && isRead;
    const sent = isCut ? reply.body.subarray(0, reply.body.length >> 1) : reply.body;
    this.counts.bytesOut += sent.length;
    response.writeHead(reply.status, { ...reply.headers, ...(request.method !== 'HEAD' && { 'content-length': reply.body.length }) });
    if (isCut) response.write(sent, () => response.destroy());
    else response.end(sent);
  }

  /** It throws if the connection is to end. */
  async #runHook(hook: () => unknown): Promise<void> {
    let verdict: unknown = 'drop';
    try {
      verdict = await hook();
    } catch (error) {
      this.#hookErrors.push(error);
    }
    if (verdict === 'drop') throw new Error('a hook dropped the request');
  }

  async #forward(incoming: IncomingMessage, body: Buffer): Promise<Reply> {
    const options = { method: incoming.method, path: incoming.url, headers: endToEnd(incoming.headers), agent: this.#agent };
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      http.request(this.#target, options, resolve).on('error', reject).end(body);
    });
    return { status: answer.statusCode ?? 502, headers: endToEnd(answer.headers), body: await buffer(answer) };
  }
}

/** @returns null if the request goes to the store. */
function ownReply(mode: ProxyMode, { method }: ProxiedRequest): Reply | null {
  if (mode === 'lost-put' && method === 'PUT') return { status: 200, headers: { etag: '"0"' }, body: Buffer.alloc(0) };
  const refusal = REFUSALS[mode];
  if (refusal === undefined) return null;
  const [status, code, message] = refusal;
  const text = `<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>${code}</Code><Message>${message}</Message></Error>`;
  return { status, headers: { 'content-type': 'application/xml' }, body: Buffer.from(method === 'HEAD' ? '' : text) };
}

function endToEnd(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  const hopByHop = ['connection', 'keep-alive', 'transfer-encoding', 'expect'];
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !hopByHop.includes(name)));
}

function flipBit(bytes: Buffer): void {
  if (bytes.length > 0) bytes[bytes.length >> 1] ^= 0x10;
}

import assert from 'node:assert/strict';
import { once } from 'node:events';
import http, { type IncomingHttpHeaders, type RequestListener, type ServerResponse } from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

export interface Received {
  readonly method: string;
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export type Respond = (request: Received, response: ServerResponse) => void;

/** A web server on the loopback address that keeps the requests it gets. It can be started again on the same port. */
export class Receiver {
  readonly requests: Received[] = [];
  port = 0;
  respond: Respond = (_, response) => response.writeHead(204).end();
  readonly #server: http.Server | https.Server;

  constructor(tls?: https.ServerOptions) {
    const listener: RequestListener = async (incoming, response) => {
      const body = await buffer(incoming).catch(() => null);
      if (body === null) return;
      const request = { method: incoming.method ?? '', path: incoming.url ?? '', headers: incoming.headers, body };
      this.requests.push(request);
      this.respond(request, response);
    };
    this.#server = tls === undefined ? http.createServer(listener) : https.createServer(tls, listener);
  }

  get last(): Received {
    return this.requests.at(-1) ?? assert.fail('no request has arrived');
  }

  answer(status: number, body: string | object = '', headers: Record<string, string> = {}): void {
    this.respond = (_, response) => response.writeHead(status, headers).end(typeof body === 'string' ? body : JSON.stringify(body));
  }

  async start(port: number = this.port): Promise<void> {
    await once(this.#server.listen(port, '127.0.0.1'), 'listening');
    this.port = (this.#server.address() as AddressInfo).port;
  }

  async stop(): Promise<void> {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}

/** A request of a test to its server, which must succeed. */
export async function askServer(port: number, method: string, path: string, body?: string | object): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, {
    method,
    headers: { 'content-type': 'application/json', connection: 'close' },
    body: typeof body === 'object' ? JSON.stringify(body) : (body ?? null),
  });
  const text = await response.text();
  assert.ok(response.ok, `${response.status} ${text}`);
  return text;
}

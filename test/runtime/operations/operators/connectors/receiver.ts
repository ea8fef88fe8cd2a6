import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { eventually } from '../../../../resilience/deadline.js';

/** A web service on loopback. When it refuses a request, it repeats the path and headers, as careless servers do. */
export class Receiver {
  port = 0;
  status = 200;
  connections = 0;
  /** The last request, which may be a connection test. */
  last: { readonly path: string; readonly headers: IncomingHttpHeaders } = { path: '', headers: {} };
  /** The items of the accepted batches. */
  readonly rows: Record<string, unknown>[] = [];

  static async start(context: TestContext): Promise<Receiver> {
    const receiver = new Receiver();
    const server = createServer(async (request, response) => {
      const body = await text(request).catch(() => '');
      receiver.last = { path: request.url ?? '', headers: request.headers };
      if (receiver.status === 200 && body !== '') receiver.rows.push(...JSON.parse(body));
      const { authorization, 'x-key': key } = request.headers;
      response.writeHead(receiver.status, { connection: 'close' }).end(`${request.url} ${key} ${authorization}`);
    });
    server.on('connection', () => {
      receiver.connections += 1;
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    context.after(() => server.close().closeAllConnections());
    receiver.port = (server.address() as AddressInfo).port;
    return receiver;
  }

  get host(): string {
    return `127.0.0.1:${this.port}`;
  }

  get url(): string {
    return `http://${this.host}/in`;
  }

  async until(count: number): Promise<Record<string, unknown>[]> {
    await eventually(`the receiver has ${count} rows`, () => this.rows.length >= count, 60_000);
    return this.rows;
  }
}

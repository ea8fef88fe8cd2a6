import { Agent, request } from 'node:http';
import { type ClientHttp2Session, connect, constants } from 'node:http2';
import type { FuzzedBroker } from '../../protocols/fuzzed-broker.js';
import { grpcFrameOf } from '../../protocols/rocketmq/grpc-client.js';
import type { GrpcRoute } from './grpc-requests.js';
import type { HttpRoute } from './http-routes.js';

export const TOKEN = 'the-token-of-the-fuzzer';
export const ADMIN = 'root';

/** A watch may have nothing to say. It is left after this time. */
const WATCH_MS = 200;

/** Sends bytes as they are to the ports of the fuzzed broker. */
export class ApiClient {
  readonly #ports: Readonly<Record<string, number>>;
  readonly #agent = new Agent({ keepAlive: true, timeout: 2000 });
  readonly #sessions = new Map<string, ClientHttp2Session>();

  constructor(broker: FuzzedBroker) {
    this.#ports = Object.fromEntries(['http', 'amqp.management', 'grpc', 'rocketmq.grpc'].map((name) => [name, broker.portOf(name)]));
  }

  /** @returns the status, or 0 if the broker closed the connection, as it may when a request is too long. */
  http(listener: HttpRoute['listener'], method: string, path: string, body: string | Buffer = ''): Promise<number> {
    const authorization = listener === 'http' ? `Bearer ${TOKEN}` : `Basic ${btoa(`${ADMIN}:${TOKEN}`)}`;
    const headers = { authorization, 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) };
    const options = { host: '127.0.0.1', port: this.#ports[listener], method, path, headers, agent: this.#agent };
    return new Promise((resolve, reject) => {
      const sent = request(options, (response) => {
        response.resume().once('close', () => resolve(response.statusCode ?? 0));
        if (response.headers['content-type']?.startsWith('text/event-stream')) response.destroy();
      });
      sent.on('error', (error: NodeJS.ErrnoException) => (error.code === 'ECONNREFUSED' ? reject(error) : resolve(0))).end(body);
    });
  }

  /** @returns the status, or -1 if the call ended without one. */
  grpc({ listener, path }: Pick<GrpcRoute, 'listener' | 'path'>, message: Uint8Array): Promise<number> {
    // The session is never opened again, so the end of the server's thread makes the next call throw.
    const session =
      this.#sessions.get(listener) ?? connect(`http://127.0.0.1:${this.#ports[listener]}`, { maxSessionMemory: 256 }).on('error', () => {});
    this.#sessions.set(listener, session);
    const login = listener === 'grpc' ? { authorization: `Bearer ${TOKEN}` } : {};
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      'x-mq-client-id': ADMIN,
      ...login,
    });
    return new Promise((resolve) => {
      const finish = (status: number): void => {
        resolve(status);
        stream.close(constants.NGHTTP2_CANCEL);
      };
      const onHeaders = (headers: Readonly<Record<string, unknown>>): void => {
        if ('grpc-status' in headers) finish(Number(headers['grpc-status']));
      };
      stream.on('response', onHeaders).on('trailers', onHeaders);
      stream.on('error', () => {}).on('close', () => resolve(-1));
      stream.resume().end(grpcFrameOf(message), () => {
        if (path.endsWith('/Watch')) setTimeout(finish, WATCH_MS, -1);
      });
    });
  }

  close(): void {
    this.#agent.destroy();
    for (const session of this.#sessions.values()) session.destroy();
  }
}

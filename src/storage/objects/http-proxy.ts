import http, { type ClientRequest, type OutgoingHttpHeaders } from 'node:http';
import { isIP, type Socket } from 'node:net';
import { unescape as percentDecoded } from 'node:querystring';
import tls from 'node:tls';
import { authorityOf } from '../../base/authority.js';
import { sharedLookup } from '../../base/host-lookups.js';

/** A request cannot be aborted before it has a connection, so opening a tunnel has a limit of its own. */
const TUNNEL_MS_MAX = 15_000;

/**
 * A forward proxy. Plain requests go to it with their whole URL (RFC 9112, section 3.2.2), and TLS goes through a CONNECT tunnel. The tunnel
 * of Node's own agents cannot be aborted during its TLS handshake, and leaves a socket open when the proxy refuses.
 */
export class HttpProxy {
  readonly #origin: string;
  readonly #headers: OutgoingHttpHeaders;

  /** @param url `http://host:port`, with an optional user and password. The settings have checked it. */
  constructor(url: string) {
    const { origin, username, password } = new URL(url);
    const credentials = Buffer.from(percentDecoded(`${username}:${password}`)).toString('base64');
    this.#origin = origin;
    this.#headers = username + password === '' ? {} : { 'proxy-authorization': `Basic ${credentials}` };
  }

  request(url: URL, method: string, headers: OutgoingHttpHeaders, agent: http.Agent): ClientRequest {
    return http.request(this.#origin, { method, path: url.href, headers: { ...headers, ...this.#headers, host: url.host }, agent });
  }

  /** Starts TLS with the host behind the proxy. @param authorities PEM text, or the empty text for Node's own authorities. */
  async connectTls(host: string, port: number, authorities: string): Promise<Socket> {
    const socket = await this.#openTunnel(authorityOf(host, port));
    return tls.connect({ socket, host, ...(isIP(host) === 0 && { servername: host }), ...(authorities !== '' && { ca: authorities }) });
  }

  #openTunnel(target: string): Promise<Socket> {
    return new Promise((resolve, reject) => {
      const headers = { ...this.#headers, host: target };
      const request = http.request(this.#origin, { method: 'CONNECT', path: target, headers, agent: false, lookup: sharedLookup });
      const timer = setTimeout(() => request.destroy(new Error('it did not answer in time')), TUNNEL_MS_MAX);
      const fail = (why: string): void => {
        clearTimeout(timer);
        reject(new Error(`the proxy ${this.#origin} opened no tunnel: ${why}`));
      };
      request.on('error', (error: NodeJS.ErrnoException) => fail(error.code ?? error.message));
      request.on('connect', ({ statusCode = 0 }, socket) => {
        clearTimeout(timer);
        if (statusCode >= 200 && statusCode < 300) resolve(socket);
        else {
          socket.destroy();
          fail(`it answered ${statusCode}`);
        }
      });
      request.end();
    });
  }
}

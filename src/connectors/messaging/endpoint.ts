import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { authorityOf } from '../../base/authority.js';
import { hasCertificates, hostOf, type TlsOptions, tlsOptionsFor } from '../options/tls.js';
import { type Target, Unavailable } from '../ports.js';

/* Connections to other message brokers. Their URL schemes end in "s" for TLS. */

export const CONNECT_MS_MAX = 10_000;

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export function usesTls({ url, options }: Target<TlsOptions>): boolean {
  const isSecure = url.protocol.endsWith('s:');
  if (!isSecure && hasCertificates(options)) throw new Error(`certificates need a URL that begins with ${url.protocol.slice(0, -1)}s://`);
  return isSecure;
}

export function endpointOf(url: URL, defaultPort: number): Endpoint {
  if (url.hostname === '') throw new Error('the URL has no host');
  if (url.search !== '') throw new Error('the URL must have no query: give its parameters as options');
  return { host: hostOf(url), port: url.port === '' ? defaultPort : Number(url.port) };
}

export function refusePath(url: URL): void {
  if (url.pathname.length > 1) throw new Error('the URL must have no path: give the topic as the option "topic"');
}

/** Connects to the address that the reach allows, and verifies the certificate against the name. */
export async function dial(target: Target<TlsOptions>, { host, port }: Endpoint): Promise<Socket> {
  const tls = usesTls(target) ? tlsOptionsFor(host, target.options) : null;
  const place = { host: await target.reach.resolve(host, port), port };
  const socket = tls === null ? connect(place) : connectTls({ ...place, ...tls });
  const timer = setTimeout(() => socket.destroy(new Unavailable(`${authorityOf(host, port)} does not answer`)), CONNECT_MS_MAX);
  try {
    await new Promise((resolve, reject) => socket.once(tls === null ? 'connect' : 'secureConnect', resolve).on('error', reject));
    return socket.setNoDelay();
  } catch (error) {
    socket.destroy();
    throw isNetworkError(error) ? new Unavailable(error.message, { cause: error }) : error;
  } finally {
    clearTimeout(timer);
  }
}

/** A refused certificate is not one of these. */
export function isNetworkError(error: unknown): error is Error {
  return error instanceof Error && ('syscall' in error || ('code' in error && error.code === 'ECONNRESET'));
}

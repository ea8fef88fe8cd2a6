import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { isForwarded } from '../../base/forwarded-request.js';

/** Whether a program on this machine sent the request itself, and not a proxy for another client. */
export function isLocalRequest({ socket, headers }: IncomingMessage): boolean {
  return isLoopback(socket.remoteAddress) && !isForwarded((name) => headers[name]);
}

/**
 * Whether the header `Host` is one that no stranger can point at this machine. A web page whose own name resolves to 127.0.0.1 could
 * otherwise use what is open to local programs.
 */
export function hasLocalName({ headers }: IncomingMessage): boolean {
  const name = (headers.host ?? 'localhost')
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1');
  return isIP(name) !== 0 || name === 'localhost' || name.endsWith('.localhost') || name === hostname().toLowerCase();
}

/** Whether a request may go without a credential where local programs may. A proxy need not mark the requests that it forwards. */
export function isFromLocalProgram(request: IncomingMessage, isBehindProxy: boolean): boolean {
  return !isBehindProxy && isLocalRequest(request) && hasLocalName(request);
}

/** Whether a proxy on this machine says that its client uses TLS. A client that forges this exposes only its own secrets. */
export function isFromLocalTlsProxy({ socket, headers }: IncomingMessage): boolean {
  const saysTls = /^https\b/i.test(String(headers['x-forwarded-proto'])) || /^[^,]*\bproto="?https\b/i.test(headers.forwarded ?? '');
  return saysTls && isLoopback(socket.remoteAddress);
}

function isLoopback(address: string | undefined): boolean {
  return address !== undefined && (address === '::1' || /^(::ffff:)?127\./.test(address));
}

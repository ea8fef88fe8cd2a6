import type { Server, ServerOptions, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { LOGIN_MS_MAX } from '../../../base/before-login.js';

/** Sockets of one HTTP port, so that it cannot use up the descriptors of clients. */
const CONNECTIONS_MAX = 1024;

/** Every request carries its own credentials, so it must arrive within the time for a login. */
export const HTTP_DEADLINES: ServerOptions = {
  headersTimeout: LOGIN_MS_MAX,
  requestTimeout: LOGIN_MS_MAX,
  connectionsCheckingInterval: 5000,
};

interface HttpConnection {
  readonly socket: Socket;
  response: ServerResponse | null;
}

/**
 * At the limit, a new connection replaces the least recently used one that is not waiting for the server. With `maxConnections`, idle
 * sockets could lock out the health probes, and the node would be restarted.
 */
export function limitConnections(server: Server, connectionsMax: number = CONNECTIONS_MAX): void {
  /** In the order of their last requests. */
  const connections = new Map<string, HttpConnection>();
  const closeIdlest = (): void => {
    for (const [key, { socket, response }] of connections) {
      if (response?.req.complete === true && !response.writableEnded) continue;
      connections.delete(key);
      socket.destroy();
      return;
    }
  };
  server.on('connection', (socket: Socket) => {
    const key = keyOf(socket);
    connections.set(key, { socket, response: null });
    socket.once('close', () => {
      if (connections.get(key)?.socket === socket) connections.delete(key);
    });
    if (connections.size > connectionsMax) closeIdlest();
  });
  server.on('request', (request, response) => {
    const key = keyOf(request.socket);
    const connection = connections.get(key);
    if (connection === undefined) return;
    connections.delete(key);
    connections.set(key, connection);
    connection.response = response;
    response.once('close', () => {
      if (connection.response === response) connection.response = null;
    });
  });
}

/** With TLS, a request has another socket object than its connection, but the same addresses. */
function keyOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}

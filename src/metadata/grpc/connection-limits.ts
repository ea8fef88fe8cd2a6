import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { LoginDeadlines } from '../../base/before-login.js';
import type { Clock } from '../../base/clock.js';

/** Sockets of the gRPC port, so that it cannot use up the descriptors of clients. */
const CONNECTIONS_MAX = 4096;
const CHECK_MS = 1000;
/** The gRPC library does not expose its listeners. Node.js publishes each socket that this thread accepts on this channel. */
const ACCEPTED_SOCKETS = 'net.server.socket';

interface Addresses {
  readonly localAddress?: string | undefined;
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}

interface Connection {
  close(): void;
}

/**
 * Closes connections that make no admitted call in time. At the limit, a new connection replaces the oldest one that has shown no
 * credentials, so idle sockets cannot lock out other nodes. If all have shown credentials, the new one is closed.
 */
export class ConnectionLimits {
  readonly #clock: Clock;
  readonly #connectionsMax: number;
  readonly #connections = new Map<string, Connection>();
  /** The connections that have shown no credentials, oldest first. */
  readonly #anonymous = new Set<Connection>();
  readonly #deadlines = new LoginDeadlines<Connection>();

  constructor(clock: Clock, connectionsMax: number = CONNECTIONS_MAX) {
    this.#clock = clock;
    this.#connectionsMax = connectionsMax;
  }

  /** Applies the limits to a port of this thread. @returns a function that ends that. */
  watch(port: number): () => void {
    const onAccepted = (message: unknown): void => {
      const { socket } = message as { readonly socket: Socket };
      if (socket.localPort === port) this.#add(socket);
    };
    subscribe(ACCEPTED_SOCKETS, onAccepted);
    const timer = setInterval(() => this.#deadlines.closeLate(this.#clock.monotonicMs()), CHECK_MS).unref();
    return () => {
      unsubscribe(ACCEPTED_SOCKETS, onAccepted);
      clearInterval(timer);
    };
  }

  /** Any admitted call ends the deadline, because a health watch needs no credentials and stays open. */
  onAdmitted(addresses: Addresses, hasCredentials: boolean): void {
    const connection = this.#connections.get(keyOf(addresses));
    if (connection === undefined) return;
    this.#deadlines.delete(connection);
    if (hasCredentials) this.#anonymous.delete(connection);
  }

  #add(socket: Socket): void {
    const key = keyOf(socket);
    const connection: Connection = {
      close: () => {
        if (this.#connections.get(key) === connection) this.#connections.delete(key);
        this.#anonymous.delete(connection);
        this.#deadlines.delete(connection);
        socket.destroy();
      },
    };
    socket.once('close', connection.close);
    this.#connections.set(key, connection);
    this.#anonymous.add(connection);
    this.#deadlines.add(connection, true, this.#clock.monotonicMs());
    const [oldest] = this.#anonymous;
    if (this.#connections.size > this.#connectionsMax) oldest.close();
  }
}

function keyOf({ localAddress, remoteAddress, remotePort }: Addresses): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}

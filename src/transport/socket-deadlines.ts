import type { Socket } from 'node:net';

/** What a late socket is destroyed with, where that was asked for. */
export const NOT_IN_TIME: Error = new Error('the handshake timed out');

interface Deadline {
  readonly atMs: number;
  readonly saysWhy: boolean;
}

/**
 * Sockets that are not connections of a protocol, or not any more: on their way through a proxy's header or a handshake, or told to
 * end. One that is not through in time is destroyed. One timer for all of a shard: the shard's tick.
 */
export class SocketDeadlines {
  readonly #bySocket: Map<Socket, Deadline> = new Map();

  get size(): number {
    return this.#bySocket.size;
  }

  /**
   * Also gives one that is here another time. It leaves by itself when it closes.
   * @param saysWhy it is destroyed with NOT_IN_TIME. Somebody must listen to its errors then, or the thread ends.
   */
  set(socket: Socket, atMs: number, saysWhy = false): void {
    if (socket.destroyed) return;
    if (!this.#bySocket.has(socket)) socket.once('close', () => this.#bySocket.delete(socket));
    this.#bySocket.set(socket, { atMs, saysWhy });
  }

  /** It became a connection, whose protocol has deadlines of its own. */
  clear(socket: Socket): void {
    this.#bySocket.delete(socket);
  }

  /** Every second or so. `nowMs` as in `set`. */
  advance(nowMs: number): void {
    for (const [socket, { atMs, saysWhy }] of this.#bySocket) if (nowMs >= atMs) socket.destroy(saysWhy ? NOT_IN_TIME : undefined);
  }

  /** Destroys all of them. */
  close(): void {
    for (const socket of this.#bySocket.keys()) socket.destroy();
    this.#bySocket.clear();
  }
}

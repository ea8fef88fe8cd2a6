import type { MessagePort } from 'node:worker_threads';
import { Unavailable } from '../../../connectors/ports.js';
import type { GatewayRequests } from '../../core/threads/gateway-wire.js';
import { onPacked, postPacked } from '../../core/threads/gateway-wire.js';

/** A connector thread's end of the port to its shard. */
export class Gateway {
  readonly #open = new Map<number, { resolve(answer: never): void; reject(error: Error): void }>();
  #port: MessagePort | null = null;
  #ticketLast = 0;

  connect(port: MessagePort): void {
    this.#disconnect();
    this.#port = port;
    onPacked(port, ([ticket, , answer]) => {
      this.#open.get(ticket)?.resolve(answer as never); // The answer has the type of its request's kind.
      this.#open.delete(ticket);
    });
    port.on('close', () => {
      if (port === this.#port) this.#disconnect();
    });
  }

  ask<K extends keyof GatewayRequests>(kind: K, request: Parameters<GatewayRequests[K]>[0]): Promise<ReturnType<GatewayRequests[K]>> {
    return new Promise((resolve, reject) => {
      if (this.#port === null) throw shardIsRestarting();
      this.#ticketLast += 1;
      postPacked(this.#port, [this.#ticketLast, kind, request]);
      this.#open.set(this.#ticketLast, { resolve, reject });
    });
  }

  #disconnect(): void {
    this.#port?.close();
    this.#port = null;
    for (const { reject } of this.#open.values()) reject(shardIsRestarting());
    this.#open.clear();
  }
}

function shardIsRestarting(): Unavailable {
  return new Unavailable('a shard of the broker is restarting');
}

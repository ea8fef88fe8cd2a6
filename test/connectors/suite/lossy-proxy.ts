import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/**
 * `answer`: the server gets the request, and the connection is cut when it answers.
 * `request`: the server gets nothing more and its connection stays open, as when the client's machine has died.
 */
export type Loss = 'answer' | 'request';

/** Bytes of the previous chunk that are searched again, for a text that spans two. */
const OVERLAP_BYTES = 32;

/** A TCP proxy in front of a server on the loopback address. */
export class LossyProxy {
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer({ noDelay: true }, (client) => this.#onClient(client));
  readonly #serverPort: number;
  #onLost = (): void => {};
  #plan: { readonly loss: Loss; readonly texts: readonly string[] } | null = null;

  static async open(serverPort: number): Promise<LossyProxy> {
    const proxy = new LossyProxy(serverPort);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  private constructor(serverPort: number) {
    this.#serverPort = serverPort;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Causes one loss, as soon as a client has sent these texts in this order. Resolves when the client is cut off. */
  lose(loss: Loss, ...texts: readonly string[]): Promise<void> {
    this.#plan = { loss, texts };
    return new Promise((resolve) => {
      this.#onLost = resolve;
    });
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.#server.close();
    this.cut();
  }

  #onClient(client: Socket): void {
    const server = connect({ port: this.#serverPort, host: '127.0.0.1', noDelay: true });
    let loss: Loss | null = null;
    let seen = 0;
    let tail = '';
    for (const socket of [client, server]) {
      this.#sockets.add(socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket)));
    }
    client.on('close', () => loss === 'request' || server.end());
    server.on('close', () => client.end());
    client.on('data', (chunk) => {
      const plan = this.#plan;
      if (plan !== null && loss === null) {
        const text = tail + chunk.toString('latin1');
        tail = text.slice(-OVERLAP_BYTES);
        if (text.includes(plan.texts[seen])) seen += 1;
        if (seen === plan.texts.length) {
          loss = plan.loss;
          this.#plan = null;
          if (loss === 'request') this.#cutClient(client);
        }
      }
      if (loss !== 'request') server.write(chunk);
    });
    server.on('data', (chunk) => (loss === null ? client.write(chunk) : this.#cutClient(client)));
  }

  #cutClient(client: Socket): void {
    if (!client.destroyed) this.#onLost();
    client.destroy();
  }
}

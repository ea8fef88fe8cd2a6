import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ChannelModel, type ConfirmChannel, connect } from 'amqplib';
import { CONNECT_MS_MAX, endpointOf, isNetworkError, usesTls } from '../messaging/endpoint.js';
import { type TlsOptions, tlsOptionsFor } from '../options/tls.js';
import { type Target, Unavailable } from '../ports.js';

const HEARTBEAT_SECONDS = 30;
/** An orderly close sends the last acknowledgements, but a blocked server never answers it. */
const CLOSE_MS_MAX = 250;
/** A server may send this much in addition to the messages that are expected. */
const SPARE_BYTES = 2 ** 20;
/** amqplib has no codes for these failures of the handshake. */
const INTERRUPTED = /ETIMEDOUT|closed abruptly|Unexpected close|CONNECTION.FORCED|INTERNAL.ERROR/;

/** One connection with one channel. amqplib rejects calls without the cause, so the link keeps it. */
export class AmqpLink {
  /** Why the channel or the connection has ended. */
  fault: Error | null = null;
  readonly #connection: ChannelModel;
  readonly #socket: AbortController;
  #bytesLeft = SPARE_BYTES;

  static async open(target: Target<TlsOptions>): Promise<AmqpLink> {
    const { url, user, password, options, reach } = target;
    const isSecure = usesTls(target);
    const { host, port } = endpointOf(url, isSecure ? 5671 : 5672);
    // Without a user amqplib logs in as guest, whom RabbitMQ trusts because of the node's address.
    if (user === '' && (password !== '' || reach.isRestricted)) throw new Error('a login needs a user in the URL');
    const socket = new AbortController();
    const socketOptions = {
      ...(isSecure && tlsOptionsFor(host, options)),
      signal: socket.signal,
      timeout: CONNECT_MS_MAX,
      noDelay: true,
      clientProperties: { connection_name: `robustmq ${target.name}` },
    };
    const server = {
      protocol: isSecure ? 'amqps' : 'amqp',
      hostname: await reach.resolve(host, port),
      port,
      vhost: url.pathname.slice(1),
      heartbeat: HEARTBEAT_SECONDS,
      ...(user !== '' && { username: user, password }),
    };
    try {
      return new AmqpLink(await connect(server, socketOptions), socket);
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      const { message } = error;
      if (message.startsWith('Expected ConnectionOpenOk'))
        throw new Error(`the virtual host "${server.vhost || '/'}" is missing, down or closed to this user`, { cause: error });
      throw isNetworkError(error) || INTERRUPTED.test(message) ? new Unavailable(message, { cause: error }) : error;
    }
  }

  private constructor(connection: ChannelModel, socket: AbortController) {
    this.#connection = connection;
    this.#socket = socket;
    const onEnd = (cause?: Error): void => {
      this.fault ??= new Unavailable(`the connection has ended${cause ? `: ${cause.message}` : ''}`, { cause });
    };
    connection.on('error', onEnd).on('close', onEnd);
    // amqplib collects a message of any size, and its types do not show the socket.
    const stream: Socket = Reflect.get(connection.connection, 'stream');
    stream.on('data', ({ length }) => {
      this.#bytesLeft -= length;
      if (this.#bytesLeft >= 0) return;
      this.fault ??= new Error('the server sent more at once than the connector can hold');
      socket.abort();
    });
  }

  /** Limits what the server may send from now on. */
  expect(bytes: number): void {
    this.#bytesLeft = bytes + SPARE_BYTES;
  }

  async openChannel(): Promise<ConfirmChannel> {
    const channel = await this.explained(() => this.#connection.createConfirmChannel());
    return channel.on('error', (error: Error) => {
      this.fault ??= error;
    });
  }

  async explained<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      throw this.fault ?? error;
    }
  }

  async close(): Promise<void> {
    // The close fails if the connection has already ended.
    await Promise.race([this.#connection.close().catch(() => {}), sleep(CLOSE_MS_MAX)]);
    this.#socket.abort();
  }
}

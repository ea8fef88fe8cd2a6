import type { ServerHttp2Session } from 'node:http2';
import { Duplex } from 'node:stream';
import type { RocketMqSocket, Wire } from '../socket.js';
import { Http2Stream } from './http2-stream.js';
import { Renewals } from './renewals.js';

/** HTTP/2 gets its input in steps of this size, one in each turn. A step may open a thousand streams. */
const STEP_BYTES = 16 * 1024;
/** The socket is not read while so many bytes wait for their step. */
const WAITING_BYTES_MAX = 256 * 1024;
const WINDOW_BYTES = 2 ** 20;
const SESSION_OPTIONS = {
  settings: { maxConcurrentStreams: 16_384, initialWindowSize: WINDOW_BYTES, maxHeaderListSize: 16_384 },
  /** In megabytes. The socket's own limit is lower, and gives the client a reason. */
  maxSessionMemory: 128,
};
/** A push consumer whose connection has broken may reconnect and acknowledge its messages within this time. */
const RECONNECT_MS = 10_000;

/**
 * gRPC on one socket. The transport carries the bytes, so TLS, quotas and budgets apply as to any client, and node:http2 parses them.
 * The server of @grpc/grpc-js is of no use here: it cancels calls with the timeout of 60 years that Java's client gives its telemetry.
 */
export class Http2Wire implements Wire {
  readonly renewals: Renewals;
  readonly #socket: RocketMqSocket;
  readonly #duplex: Duplex;
  readonly #session: ServerHttp2Session;
  readonly #input: Buffer[] = [];
  #inputBytes = 0;
  #isPaused = false;
  #isStepArranged = false;
  /** HTTP/2 has not taken the last step yet. */
  #isFull = false;
  /** Lets HTTP/2 write again. */
  #onWritten: (() => void) | null = null;

  constructor(socket: RocketMqSocket) {
    const { host } = socket.model;
    this.#socket = socket;
    this.renewals = new Renewals(socket);
    this.#duplex = new Duplex({
      read: () => {
        this.#isFull = false;
        this.#arrangeStep();
      },
      writev: (chunks, done) =>
        host.later(() => {
          for (const { chunk } of chunks) socket.send(chunk);
          this.#onWritten = done;
          if (!socket.isCongested) this.onRelieved();
        }),
    });
    // Most shards never have a gRPC client, and need not load the module.
    this.#session = process.getBuiltinModule('node:http2').performServerHandshake(this.#duplex, SESSION_OPTIONS);
    this.#session.setLocalWindowSize(4 * WINDOW_BYTES);
    this.#session.on('stream', (stream, headers) => new Http2Stream(socket, this.renewals, stream, headers));
    this.#session.on('error', (error: Error) => host.later(() => socket.close(`it does not speak HTTP/2 correctly: ${error.message}`)));
    this.#session.once('close', () => host.later(() => socket.close('')));
    this.#duplex.on('error', () => host.later(() => socket.close('')));
  }

  onInput(bytes: Buffer): void {
    for (let at = 0; at < bytes.length; at += STEP_BYTES) this.#input.push(bytes.subarray(at, at + STEP_BYTES));
    this.#inputBytes += bytes.length;
    this.#followInput();
  }

  onRelieved(): void {
    const done = this.#onWritten;
    this.#onWritten = null;
    done?.();
  }

  onClosed(): void {
    this.renewals.endWithin(RECONNECT_MS, null);
    this.onRelieved();
    this.#session.destroy();
    this.#duplex.destroy();
  }

  #followInput(): void {
    const { model, connection, isOpen } = this.#socket;
    if (isOpen && this.#isPaused !== this.#inputBytes > WAITING_BYTES_MAX) {
      this.#isPaused = !this.#isPaused;
      if (this.#isPaused) model.host.pause(connection);
      else model.host.resume(connection);
    }
    this.#arrangeStep();
  }

  #arrangeStep(): void {
    if (this.#isStepArranged || this.#isFull || this.#input.length === 0) return;
    this.#isStepArranged = true;
    this.#socket.model.host.later(() => {
      const bytes = this.#input.shift();
      if (bytes === undefined || !this.#socket.isOpen || this.#duplex.destroyed) return;
      this.#inputBytes -= bytes.length;
      this.#isFull = !this.#duplex.push(bytes);
      this.#isStepArranged = false;
      this.#followInput();
    });
  }
}

import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { CONNECT_MS_MAX } from '../messaging/endpoint.js';
import { Refused, type Target, Unavailable } from '../ports.js';
import type { PeerOffer } from './peer-offer.js';
import type { MqttSinkOptions } from './sink-type.js';
import { type Carrier, type OutgoingMessage, WireClient } from './wire-client.js';

export const PACKET_TOO_LARGE = 0x95;
const KEEP_ALIVE_SECONDS = 30;
const TICK_MS = 1000;
/** A publisher gets only short packets, and the parser would collect 256 MiB for one. */
const BYTES_BETWEEN_ANSWERS_MAX = 2 ** 20;
/** The codes of CONNACK for a server that is unavailable, busy or over a quota. 0 means that it sent no refusal. */
const BUSY: ReadonlySet<number> = new Set([0, 3, 0x88, 0x89, 0x97, 0x9f]);
const WRONG_LOGIN: ReadonlySet<number> = new Set([4, 5, 0x86, 0x87]);
const WRONG_VERSION: ReadonlySet<number> = new Set([1, 0x84]);
/** The codes of DISCONNECT that blame a message: malformed, protocol error, topic name, size and payload format. */
const OVER_A_MESSAGE: ReadonlySet<number> = new Set([0x81, 0x82, 0x90, PACKET_TOO_LARGE, 0x99]);

/** One connection of an MQTT sink. Its session is clean, because the log has whatever must be sent again. */
export class SinkConnection {
  readonly #socket: Socket;
  readonly #target: Target<MqttSinkOptions>;
  readonly #version: 4 | 5;
  readonly #client: WireClient;
  #bytesSinceAnswer = 0;
  #onConnected: () => void = () => {};
  #onFailed: (error: Error) => void = () => {};

  constructor(socket: Socket, target: Target<MqttSinkOptions>) {
    this.#socket = socket;
    this.#target = target;
    this.#version = target.options.version === '5' ? 5 : 4;
    const client = new WireClient(this.#version, {
      onConnected: () => this.#onConnected(),
      onEnd: ({ why }) => this.#onFailed(this.#failureOf(why)),
      onMessage: () => {},
      onSubscribed: () => {},
      onDrained: () => {},
    });
    this.#client = client;
    const ticks = setInterval(() => client.onTick(performance.now()), TICK_MS);
    socket.on('data', (bytes: Buffer) => this.#take(bytes));
    socket.on('error', ({ message }) => client.onGone(message));
    socket.on('close', () => {
      clearInterval(ticks);
      client.onGone('the broker closed the connection');
    });
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  get offer(): PeerOffer {
    return this.#client.offer;
  }

  async logIn(): Promise<void> {
    const { user, password, options } = this.#target;
    const packet = {
      cmd: 'connect',
      protocolVersion: this.#version,
      clientId: options.client_id || `robustmq${randomBytes(7).toString('hex')}`, // Every broker takes 23 letters and digits.
      clean: true,
      keepalive: KEEP_ALIVE_SECONDS,
      ...(user !== '' && { username: user }),
      ...(password !== '' && { password: Buffer.from(password) }),
    } as const;
    const timer = setTimeout(() => this.#client.end('the broker does not answer'), CONNECT_MS_MAX);
    await new Promise<void>((resolve, reject) => {
      this.#onConnected = resolve;
      this.#onFailed = reject;
      this.#client.connect(carrierOf(this.#socket), packet, false, performance.now());
    }).finally(() => clearTimeout(timer));
    if (this.offer.qosMax === 0) throw new Error('the broker does not support QoS 1');
  }

  /** @returns the reason code of each message. */
  publish(messages: readonly OutgoingMessage[]): Promise<number[]> {
    const window = Math.min(this.#target.options.in_flight, this.offer.receiveMaximum);
    const codes: number[] = new Array(messages.length);
    let sent = 0;
    let inFlight = 0;
    return new Promise((resolve, reject) => {
      const fill = (): void => {
        for (; sent < messages.length && inFlight < window; sent += 1) {
          const place = sent;
          const onAnswer = (code: number): void => {
            codes[place] = code;
            inFlight -= 1;
            this.#bytesSinceAnswer = 0;
            fill();
          };
          if (this.#client.publish(messages[place], onAnswer, performance.now()) === 'too-large') codes[place] = PACKET_TOO_LARGE;
          else inFlight += 1;
        }
        if (sent === messages.length && inFlight === 0) resolve(codes);
      };
      this.#onFailed = reject;
      if (this.isOpen) this.#inOneWrite(fill);
      else reject(new Unavailable('the broker closed the connection'));
    });
  }

  close(): void {
    this.#client.leave();
    this.#socket.destroy();
    this.#onFailed(new Unavailable('the connection was closed'));
  }

  #take(bytes: Buffer): void {
    this.#bytesSinceAnswer += bytes.length;
    if (this.#bytesSinceAnswer > BYTES_BETWEEN_ANSWERS_MAX) this.#client.end('the broker sends more than acknowledgements');
    else this.#inOneWrite(() => this.#client.take(bytes, performance.now()));
  }

  #inOneWrite(send: () => void): void {
    this.#socket.cork();
    send();
    this.#socket.uncork();
  }

  #failureOf(why: string): Error {
    const { refusal, disconnectCode } = this.#client;
    if (OVER_A_MESSAGE.has(disconnectCode)) return new Refused(`the broker does not take the message, and ${why}`);
    if (WRONG_LOGIN.has(refusal)) return new Error(`${why}: the user or the password is not accepted`);
    if (WRONG_VERSION.has(refusal)) return new Error(`${why}: try the other value of the option version`);
    return BUSY.has(refusal) ? new Unavailable(why) : new Error(why);
  }
}

function carrierOf(socket: Socket): Carrier {
  return {
    write: (bytes) => socket.write(bytes),
    waiting: () => socket.writableLength,
    pause: () => socket.pause(),
    resume: () => socket.resume(),
    close: () => socket.destroy(),
  };
}

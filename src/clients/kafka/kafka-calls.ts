import { connect, type Socket } from 'node:net';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../protocols/kafka/messages/connection.js';
import type { Api, ApiDefinition } from '../../protocols/kafka/wire/api.js';
import type { Draft, Message } from '../../protocols/kafka/wire/fields.js';
import { readResponseHeader, writeRequestHeader } from '../../protocols/kafka/wire/headers.js';
import { KafkaReader } from '../../protocols/kafka/wire/kafka-reader.js';
import { KafkaWriter } from '../../protocols/kafka/wire/kafka-writer.js';

const LENGTH_BYTES = 4;
const ANSWER_MS_MAX = 20_000;
/** Of the programs that come with the broker. */
const CLIENT_ID = 'robustmq';

/** Nobody is there, or does not do what is asked. */
export class KafkaCallFailure extends Error {
  override readonly name = 'KafkaCallFailure';
  readonly kind: 'unreachable' | 'refused';

  constructor(kind: KafkaCallFailure['kind'], reason: string) {
    super(reason);
    this.kind = kind;
  }
}

/** A whole request, as it goes out. */
export function requestOf<D extends ApiDefinition>(
  writer: KafkaWriter,
  api: Api<D>,
  version: number,
  correlationId: number,
  request: Draft<D['request']>,
): Uint8Array {
  writer.reset();
  writer.writeI32(0);
  writeRequestHeader(writer, { key: api.definition.key, version, correlationId, clientId: CLIENT_ID }, api.isFlexible(version));
  api.writeRequest(writer, version, request);
  writer.bytes.writeUInt32BE(writer.position - LENGTH_BYTES);
  return writer.written();
}

/** A client of any Kafka broker that asks one question at a time. */
export class KafkaCalls {
  readonly #socket: Socket;
  readonly #writer = new KafkaWriter();
  #received: Buffer = Buffer.alloc(0);
  #onFrame: (frame: Buffer) => void = () => {};
  #onFailed: (error: KafkaCallFailure) => void = () => {};

  /** @throws KafkaCallFailure. */
  static async open(host: string, port: number): Promise<KafkaCalls> {
    const socket = connect({ host, port, timeout: ANSWER_MS_MAX });
    await new Promise<void>((resolve, reject) => {
      socket.once('connect', () => resolve());
      socket.once('error', ({ message }) => reject(new KafkaCallFailure('unreachable', message)));
    });
    return new KafkaCalls(socket, `${host}:${port}`);
  }

  private constructor(socket: Socket, name: string) {
    this.#socket = socket;
    const fail = (reason: string): void => {
      socket.destroy();
      this.#onFailed(new KafkaCallFailure('refused', `${name} ${reason}`));
    };
    socket.on('data', (bytes) => this.#take(bytes));
    socket.on('timeout', () => fail('does not answer'));
    socket.on('error', ({ message }) => fail(message));
    socket.on('close', () => fail('closed the connection: it may require a login or another protocol version'));
  }

  /** @throws KafkaCallFailure. */
  async ask<D extends ApiDefinition>(api: Api<D>, version: number, request: Draft<D['request']>): Promise<Message<D['response']>> {
    const frame = await new Promise<Buffer>((resolve, reject) => {
      this.#onFrame = resolve;
      this.#onFailed = reject;
      this.#socket.write(requestOf(this.#writer, api, version, 0, request));
    });
    const reader = new KafkaReader(frame, 0, frame.length);
    readResponseHeader(reader, api.isFlexible(version));
    return api.readResponse(reader, version);
  }

  /** By SASL PLAIN. @throws KafkaCallFailure. */
  async logIn(userName: string, password: string): Promise<void> {
    await this.ask(SASL_HANDSHAKE, 1, { mechanism: 'PLAIN' });
    const { errorCode, errorMessage } = await this.ask(SASL_AUTHENTICATE, 1, { authBytes: Buffer.from(`\0${userName}\0${password}`) });
    if (errorCode !== 0) throw new KafkaCallFailure('refused', errorMessage ?? `error ${errorCode}`);
  }

  close(): void {
    this.#onFailed = () => {};
    this.#socket.destroy();
  }

  #take(bytes: Buffer): void {
    this.#received = Buffer.concat([this.#received, bytes]);
    const end = this.#received.length < LENGTH_BYTES ? Number.POSITIVE_INFINITY : LENGTH_BYTES + this.#received.readUInt32BE();
    if (this.#received.length < end) return;
    const frame = this.#received.subarray(LENGTH_BYTES, end);
    this.#received = this.#received.subarray(end);
    this.#onFrame(frame);
  }
}

import { connect, type Socket } from 'node:net';
import { API_VERSIONS } from '../../../src/protocols/kafka/messages/connection.js';
import type { Api, ApiDefinition } from '../../../src/protocols/kafka/wire/api.js';
import type { Draft, Message } from '../../../src/protocols/kafka/wire/fields.js';
import { readResponseHeader, writeRequestHeader } from '../../../src/protocols/kafka/wire/headers.js';
import { KafkaReader } from '../../../src/protocols/kafka/wire/kafka-reader.js';
import { KafkaWriter } from '../../../src/protocols/kafka/wire/kafka-writer.js';

const LENGTH_BYTES = 4;

interface Waiting {
  readonly correlationId: number;
  readonly take: (frame: Buffer) => void;
  readonly fail: (error: Error) => void;
}

/** Asks what it is told to, in any version. Like Java's client it takes answers in the order of its requests alone. */
export class KafkaClient {
  /** Resolves when the connection is closed. */
  readonly closed: Promise<void>;
  readonly #socket: Socket;
  readonly #clientId: string;
  readonly #waiting: Waiting[] = [];
  #rest: Buffer = Buffer.alloc(0);
  #correlationId = 0;

  static async connect(port: number): Promise<KafkaClient> {
    const socket = connect(port, '127.0.0.1');
    await new Promise<void>((resolve, reject) => socket.once('connect', resolve).once('error', reject));
    return new KafkaClient(socket);
  }

  /** @param socket connected, or about to be; it may be one of TLS. */
  constructor(socket: Socket, clientId = 'test') {
    this.#clientId = clientId;
    this.#socket = socket;
    this.closed = new Promise((resolve) => socket.once('close', () => resolve()));
    socket.on('data', (bytes: Buffer) => this.#take(bytes));
    socket.on('error', () => {});
    socket.on('close', () => {
      for (const { fail } of this.#waiting.splice(0)) fail(new Error('the connection is closed'));
    });
  }

  /** @throws Error if the broker closes the connection, or answers something else first. */
  ask<D extends ApiDefinition>(api: Api<D>, version: number, request: Draft<D['request']>): Promise<Message<D['response']>> {
    const hasTags = api.isFlexible(version) && api.definition.key !== API_VERSIONS.definition.key;
    const correlationId = this.tell(api, version, request);
    return new Promise((resolve, reject) => {
      const take = (frame: Buffer): void => {
        const reader = new KafkaReader(frame, 0, frame.length);
        const answered = readResponseHeader(reader, hasTags);
        if (answered !== correlationId) reject(new Error(`answer ${answered} came before ${correlationId}`));
        else resolve(api.readResponse(reader, version));
      };
      this.#waiting.push({ correlationId, take, fail: reject });
    });
  }

  /** No answer is expected. @returns the correlation id. */
  tell<D extends ApiDefinition>(api: Api<D>, version: number, request: Draft<D['request']>): number {
    const writer = new KafkaWriter();
    this.#correlationId += 1;
    writer.writeI32(0);
    writeRequestHeader(
      writer,
      { key: api.definition.key, version, correlationId: this.#correlationId, clientId: this.#clientId },
      api.isFlexible(version),
    );
    api.writeRequest(writer, version, request);
    writer.bytes.writeUInt32BE(writer.position - LENGTH_BYTES);
    this.#socket.write(writer.written());
    return this.#correlationId;
  }

  /** Bytes as they are. @returns the next frame. */
  say(hex: string): Promise<Buffer> {
    const answer = new Promise<Buffer>((resolve, reject) => this.#waiting.push({ correlationId: 0, take: resolve, fail: reject }));
    this.#socket.write(Buffer.from(hex, 'hex'));
    return answer;
  }

  close(): void {
    this.#socket.destroy();
  }

  #take(bytes: Buffer): void {
    this.#rest = Buffer.concat([this.#rest, bytes]);
    while (this.#rest.length >= LENGTH_BYTES && this.#rest.length >= LENGTH_BYTES + this.#rest.readUInt32BE()) {
      const end = LENGTH_BYTES + this.#rest.readUInt32BE();
      this.#waiting.shift()?.take(this.#rest.subarray(LENGTH_BYTES, end));
      this.#rest = this.#rest.subarray(end);
    }
  }
}

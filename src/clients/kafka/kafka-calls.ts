import { connect, type Socket } from 'node:net';
import { API_VERSIONS, SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../protocols/kafka/messages/connection.js';
import type { Api, ApiDefinition } from '../../protocols/kafka/wire/api.js';
import type { Draft, Message } from '../../protocols/kafka/wire/fields.js';
import { readResponseHeader, writeRequestHeader } from '../../protocols/kafka/wire/headers.js';
import { KafkaReader } from '../../protocols/kafka/wire/kafka-reader.js';
import { KafkaWriter } from '../../protocols/kafka/wire/kafka-writer.js';

const LENGTH_BYTES = 4;
const ANSWER_MS_MAX = 20_000;
const ANSWER_BYTES_MAX = 64 * 2 ** 20;
/** Limits the list elements of an answer, each of which takes far more memory than its bytes. */
const ANSWER_COST_MAX = 2 ** 20;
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

/** The connection ended or fell silent, so the outcome of a request is unknown. */
export class ConnectionLost extends KafkaCallFailure {}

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
  readonly #name: string;
  /** The versions that the broker speaks, by API key. */
  #versions: ReadonlyMap<number, { readonly minVersion: number; readonly maxVersion: number }> = new Map();
  #chunks: Buffer[] = [];
  #receivedBytes = 0;
  #failure: KafkaCallFailure | null = null;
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

  /** @param socket is connected, with or without TLS. */
  constructor(socket: Socket, name: string) {
    this.#socket = socket;
    this.#name = name;
    const fail = (reason: string): void => this.#fail(new ConnectionLost('refused', `${name} ${reason}`));
    socket.setTimeout(ANSWER_MS_MAX);
    socket.on('data', (bytes: Buffer) => this.#take(bytes));
    socket.on('timeout', () => fail('does not answer'));
    socket.on('error', ({ message }) => fail(message));
    socket.on('close', () => fail('closed the connection: it may require a login or another protocol version'));
  }

  get isOpen(): boolean {
    return this.#failure === null;
  }

  /** Learns the broker's versions for `call`. */
  async negotiate(): Promise<void> {
    const { apiKeys } = await this.ask(API_VERSIONS, 0, { clientSoftwareName: '', clientSoftwareVersion: '' });
    this.#versions = new Map(apiKeys.map((api) => [api.apiKey, api]));
  }

  /** Asks in the newest version that both sides speak. @throws KafkaCallFailure. */
  async call<D extends ApiDefinition>(
    api: Api<D>,
    request: Draft<D['request']>,
    versionMax: number = api.definition.versions[1],
  ): Promise<Message<D['response']>> {
    const { key, name, versions } = api.definition;
    const { minVersion = 0, maxVersion = -1 } = this.#versions.get(key) ?? {};
    const version = Math.min(versionMax, maxVersion);
    if (version < Math.max(minVersion, versions[0]))
      throw new KafkaCallFailure('refused', `${this.#name} supports none of the versions ${versions[0]} to ${versionMax} of ${name}`);
    return await this.ask(api, version, request);
  }

  /** @throws KafkaCallFailure. */
  async ask<D extends ApiDefinition>(api: Api<D>, version: number, request: Draft<D['request']>): Promise<Message<D['response']>> {
    if (this.#failure !== null) throw this.#failure;
    const frame = await new Promise<Buffer>((resolve, reject) => {
      this.#onFrame = resolve;
      this.#onFailed = reject;
      this.#socket.write(requestOf(this.#writer, api, version, 0, request));
    });
    const reader = new KafkaReader(frame, 0, frame.length);
    reader.beginBudget(ANSWER_COST_MAX);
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

  /** Closes the connection, and rejects the call that is pending. */
  abort(): void {
    this.#fail(new ConnectionLost('refused', `the connection to ${this.#name} was closed`));
  }

  #fail(failure: KafkaCallFailure): void {
    this.#failure ??= failure;
    this.#socket.destroy();
    this.#onFailed(this.#failure);
  }

  #take(bytes: Buffer): void {
    this.#chunks.push(bytes);
    this.#receivedBytes += bytes.length;
    if (this.#receivedBytes < LENGTH_BYTES) return;
    const end = LENGTH_BYTES + Buffer.concat(this.#chunks.slice(0, LENGTH_BYTES), LENGTH_BYTES).readUInt32BE();
    if (end > ANSWER_BYTES_MAX || this.#receivedBytes > end) {
      this.#fail(new KafkaCallFailure('refused', `${this.#name} sent no Kafka answer of at most 64 MiB: it may require TLS`));
    } else if (this.#receivedBytes === end) {
      const frame = Buffer.concat(this.#chunks).subarray(LENGTH_BYTES);
      this.#chunks = [];
      this.#receivedBytes = 0;
      this.#onFrame(frame);
    }
  }
}

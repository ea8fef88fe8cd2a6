import type { Api, ApiDefinition } from '../../../../src/protocols/kafka/wire/api.js';
import type { Draft, Message } from '../../../../src/protocols/kafka/wire/fields.js';
import { readResponseHeader, writeRequestHeader } from '../../../../src/protocols/kafka/wire/headers.js';
import { KafkaReader } from '../../../../src/protocols/kafka/wire/kafka-reader.js';
import { KafkaWriter } from '../../../../src/protocols/kafka/wire/kafka-writer.js';
import type { Link } from '../machine/network.js';
import type { Actor } from '../scheduler.js';
import type { Stage } from './stage.js';

const LENGTH_BYTES = 4;
const LATENCY_MS = 0.5;
export const BACK_OFF_MS = 30;

/** The connection of a Kafka client. The first request after it was lost opens another one, to a random shard. */
export class KafkaLink {
  readonly #stage: Stage;
  readonly #client: Actor;
  /** Each takes the answer to one request, or null if the connection was lost. */
  readonly #waiting: ((frame: Buffer | null) => void)[] = [];
  #link: Link | null = null;
  #rest: Buffer = Buffer.alloc(0);
  #correlationId = 0;

  constructor(stage: Stage, client: Actor) {
    this.#stage = stage;
    this.#client = client;
  }

  /** @returns null if the connection was lost. */
  async ask<D extends ApiDefinition>(api: Api<D>, version: number, request: Draft<D['request']>): Promise<Message<D['response']> | null> {
    const { name: clientId, scheduler } = this.#client;
    const { key, name } = api.definition;
    const writer = new KafkaWriter();
    this.#correlationId += 1;
    const correlationId = this.#correlationId;
    writer.writeI32(0);
    writeRequestHeader(writer, { key, version, correlationId, clientId }, api.isFlexible(version));
    api.writeRequest(writer, version, request);
    writer.bytes.writeUInt32BE(writer.position - LENGTH_BYTES);
    this.#link ??= this.#open();
    scheduler.trace?.(`${clientId} -> ${name} ${describe(request)}`);
    this.#link.send(writer.written());
    const frame = await new Promise<Buffer | null>((resolve) => this.#waiting.push(resolve));
    if (frame === null) return null;
    const reader = new KafkaReader(frame, 0, frame.length);
    if (readResponseHeader(reader, api.isFlexible(version)) !== correlationId) throw new Error(`the answer to ${name} is out of order`);
    const response = api.readResponse(reader, version);
    scheduler.trace?.(`${clientId} <- ${name} ${describe(response)}`);
    return response;
  }

  close(): void {
    this.#link?.close();
    this.#link = null;
    this.#rest = Buffer.alloc(0);
    for (const take of this.#waiting.splice(0)) take(null);
  }

  #open(): Link {
    return this.#stage.machine.dial('kafka', {
      client: this.#client,
      latencyMs: LATENCY_MS,
      onBytes: (bytes) => this.#onBytes(bytes),
      onClose: () => this.close(),
    });
  }

  #onBytes(bytes: Buffer): void {
    this.#rest = Buffer.concat([this.#rest, bytes]);
    while (this.#rest.length >= LENGTH_BYTES && this.#rest.length >= LENGTH_BYTES + this.#rest.readUInt32BE()) {
      const end = LENGTH_BYTES + this.#rest.readUInt32BE();
      this.#waiting.shift()?.(this.#rest.subarray(LENGTH_BYTES, end));
      this.#rest = this.#rest.subarray(end);
    }
  }
}

function describe(message: object): string {
  const shown = (key: string, value: unknown): unknown => {
    if (key === 'records') return JSON.stringify(value).length > 30 ? 'some' : undefined;
    return key === 'topicId' || key === 'throttleTimeMs' || value === null ? undefined : value;
  };
  return JSON.stringify(message, shown).replaceAll('"', '');
}

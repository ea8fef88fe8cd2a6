import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { parseConnectorUrl } from '../../../src/base/connector-url.js';
import { parseJson } from '../../../src/base/exact-json.js';
import { isFields } from '../../../src/base/values.js';
import { type Batch, type Refusal, Refused, type Row, type SinkType, type SinkWriter, Unavailable } from '../../../src/connectors/ports.js';
import type { StoredRecord } from '../../../src/rules/ports.js';
import type { RigTarget } from '../suite/rig.js';

/** 2023-11-14 22:13:20.123 UTC. */
export const RECORD_MS = 1_700_000_000_123;

/** The row of a sink without a rule. @param payload JSON, or an object. */
export function rowOf(payload: string | object, facts: Partial<StoredRecord> = {}): Row {
  const value = Buffer.from(typeof payload === 'string' ? payload : JSON.stringify(payload));
  const fields = parseJson(value);
  const record: StoredRecord = {
    stream: 'plant',
    topicId: 'id',
    partition: 0,
    offset: 0,
    timestampMs: RECORD_MS,
    topic: 'plant/1',
    key: null,
    value,
    qos: 1,
    isRetained: false,
    contentType: null,
    responseTopic: null,
    correlationData: null,
    userHeaders: [],
    origin: null,
    isEvent: false,
    expiresAtMs: 0,
    republishers: [],
    ...facts,
  };
  return { record, index: 0, isPlain: true, fields: isFields(fields) ? fields : {} };
}

/** Calls a writer as delivery does. Every host resolves to the loopback address, and only the given ports are allowed. */
export class DrivenWriter {
  readonly writer: SinkWriter;
  #version = 0;
  #offset = 0;

  static async open<Options>(
    context: TestContext,
    type: SinkType<Options>,
    target: RigTarget,
    options: Readonly<Record<string, string>> = {},
    ports: readonly number[] = [Number(new URL(target.url).port)],
  ): Promise<DrivenWriter> {
    const url = parseConnectorUrl(target.url) ?? assert.fail('the URL is invalid');
    const writer = await type.open({
      tenant: 'default',
      name: 'test',
      url,
      user: url.username,
      password: target.secrets.password ?? '',
      options: type.options.parse({ ...target.options, ...options }),
      positionKey: Object.values(target.options)[0].replace(/\W/g, ''),
      reach: {
        isRestricted: true,
        resolve: (host, port) =>
          ports.includes(port) ? Promise.resolve('127.0.0.1') : Promise.reject(new Error(`${host} is not allowed`)),
        folder: () => assert.fail('a database needs no folder'),
      },
    });
    context.after(() => writer.close());
    await writer.check();
    const driven = new DrivenWriter(writer);
    driven.#version = (await writer.readPosition?.())?.version ?? 0;
    return driven;
  }

  private constructor(writer: SinkWriter) {
    this.writer = writer;
  }

  batchOf(payloads: readonly (string | object)[]): Batch {
    const rows = payloads.map((payload) => rowOf(payload, { offset: this.#offset++ }));
    return {
      name: 'batch',
      rows,
      expectedVersion: this.#version,
      position: { version: this.#version + 1, text: `'at' \\ ${this.#offset}` },
    };
  }

  async write(...payloads: readonly (string | object)[]): Promise<readonly Refusal[]> {
    const refusals = await this.writer.write(this.batchOf(payloads));
    this.#version += 1;
    return refusals;
  }

  /** Expects the batch to be refused. @returns the rows that were named. */
  async refused(reason: RegExp, ...payloads: readonly (string | object)[]): Promise<number[]> {
    const error: unknown = await this.write(...payloads).catch((thrown: unknown) => thrown);
    assert.ok(error instanceof Refused, `${JSON.stringify(payloads).slice(0, 200)} gave ${error}`);
    assert.match(error.message, reason);
    return error.refusals.map(({ row }) => row);
  }
}

/** Two writers begin at the same position, first without a stored one and then with one. Each time only `{ seq: 1 }` may be written. */
export async function raceWriters(open: () => Promise<DrivenWriter>): Promise<void> {
  for (const version of [1, 2]) {
    const [winner, loser] = [await open(), await open()];
    await winner.write({ seq: 1 });
    await assert.rejects(loser.write({ seq: 2 }), Unavailable);
    await loser.writer.close();
    assert.deepEqual(await winner.writer.readPosition?.(), { version, text: "'at' \\ 1" });
  }
}
